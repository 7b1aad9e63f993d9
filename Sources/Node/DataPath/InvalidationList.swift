/// The invalidations of one batch of events.
///
/// Their total size is the number of clients times the number of keys, and all I/O threads wait
/// while they are sent. So a client whose keys exceed the limits gets one flush message instead.
struct InvalidationList: Sendable {
    /// Maximum cost of one invalidation. It is far below the limits of a subscriber.
    private static let messageCostLimit = 1 << 20
    /// Maximum cost of all invalidations. Sending them takes some tenths of a second at most.
    static let costLimit = 32 << 20

    private var invalidations: [Invalidation] = []
    private var flushedClients: Set<UInt64> = []
    private var cost = 0

    /// The cost of naming a key of this length to one client.
    static func cost(ofKey byteCount: Int) -> Int { byteCount + 32 }

    /// Adds an invalidation, or a flush if its cost exceeds a limit. A flush does not call `keys`.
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
