import EmberCluster

/// The connection for one purpose. It is opened again when it breaks.
struct LinkState: Sendable {
    let purpose: ImportLink.Purpose
    private(set) var link: ImportLink
    private(set) var isOpen = false
    /// When to open the next one; nil while there is one.
    private var retryAt: Instant? = .zero

    private static let retryInterval = Duration.milliseconds(500)

    init(_ purpose: ImportLink.Purpose) {
        self.purpose = purpose
        link = ImportLink(purpose: purpose, number: 0)
    }

    /// - Returns: The connection to open now, if one is due.
    mutating func open(at now: Instant) -> ImportLink? {
        guard let time = retryAt, time <= now else { return nil }
        retryAt = nil
        link = ImportLink(purpose: purpose, number: link.number + 1)
        return link
    }

    mutating func opened() { isOpen = true }

    mutating func closed(at now: Instant) {
        isOpen = false
        retryAt = now.advanced(by: Self.retryInterval)
    }

    /// Gives the connection up. What it still reports is stale.
    ///
    /// - Returns: The connection to close, if there is one.
    mutating func abandon(at now: Instant) -> ImportLink? {
        guard retryAt == nil else { return nil }
        defer { link = ImportLink(purpose: purpose, number: link.number + 1) }
        closed(at: now)
        return link
    }
}
