/// The offsets that the replicas with a complete copy have acknowledged. An I/O thread answers
/// `WAIT` from them if it need not wait, which saves two wake-ups.
package struct ReplicaOffsets: Hashable, Sendable {
    package private(set) var count = 0
    package private(set) var lowest = UInt64.max
    private var highest: UInt64 = 0

    /// No replica.
    package init() {}

    /// Adds a replica that has acknowledged this offset.
    package mutating func add(_ offset: UInt64) {
        count += 1
        lowest = min(lowest, offset)
        highest = max(highest, offset)
    }

    /// The number of replicas that have the stream up to `offset`; nil if only some of them do.
    package func count(at offset: UInt64) -> Int? {
        if offset <= lowest { return count }
        return offset > highest ? 0 : nil
    }
}
