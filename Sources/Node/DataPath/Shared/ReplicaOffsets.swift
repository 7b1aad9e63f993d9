/// The offsets that the replicas with a complete copy have acknowledged. An I/O thread answers
/// `WAIT` from them if it need not wait, which saves two wake-ups.
package struct ReplicaOffsets: Hashable, Sendable {
    package private(set) var count = 0
    package private(set) var lowest = UInt64.max

    /// No replica.
    package init() {}

    /// Adds a replica that has acknowledged this offset.
    package mutating func add(_ offset: UInt64) {
        count += 1
        lowest = min(lowest, offset)
    }
}
