/// The client-side caching invalidations that result from one batch of key changes.
///
/// Their total size is the number of clients times the number of keys, and all I/O threads wait
/// while they are sent. So a client whose keys exceed the limits gets one flush message instead.
struct InvalidationList: Sendable {
    /// The maximum approximate size of one invalidation message, in bytes. It is far below a
    /// subscriber's buffer limits.
    private static let messageCostLimit = 1 << 20
    /// The maximum approximate size of all invalidations, in bytes. Sending that much takes some
    /// tenths of a second.
    static let costLimit = 32 << 20

    private var invalidations: [Invalidation] = []
    private var flushedClients: Set<UInt64> = []
    private var cost = 0

    /// The approximate bytes that a key of this length adds to one client's invalidation.
    static func cost(ofKey byteCount: Int) -> Int { byteCount + 32 }

    /// Adds an invalidation of `keys` for the client. If that would exceed a size limit, the client
    /// is told to drop its whole cache instead, and `keys` is not called.
    mutating func add(for client: UInt64, cost added: Int, keys: () -> [[UInt8]]) {
        guard added <= Self.messageCostLimit, cost + added <= Self.costLimit else {
            return flush(client)
        }
        cost += added
        invalidations.append(Invalidation(client, keys()))
    }

    /// Tells the client to drop all keys. That replaces its other invalidations.
    mutating func flush(_ client: UInt64) { flushedClients.insert(client) }

    mutating func take() -> [Invalidation] {
        defer { self = Self() }
        guard !flushedClients.isEmpty else { return invalidations }
        return invalidations.filter { !flushedClients.contains($0.client) }
            + flushedClients.sorted().map { Invalidation($0, nil) }
    }
}
