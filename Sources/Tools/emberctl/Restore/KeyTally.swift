import EmberCluster

/// Counts the keys of a backup by slot, and by how long they live. After a restore it says how many
/// keys each slot must have, however long the restore has taken.
struct KeyTally {
    /// Class `n` has the keys that live from 2^(n-1) to 2^n seconds. The last one has the rest.
    private static let classCount = 32
    /// The clocks of the nodes may be ahead by so many seconds.
    private static let clockMargin: Int64 = 60

    /// In Unix milliseconds.
    private let start: Int64
    private var counts = [UInt32](repeating: 0, count: HashSlot.count * classCount)

    init(at start: Int64) { self.start = start }

    /// - Parameter expiry: In Unix milliseconds; nil for a key that never expires.
    mutating func count(in slot: HashSlot, expiry: Int64?) {
        let column = Self.ttlClass(seconds: expiry.map { (max($0, start) - start) / 1_000 } ?? .max)
        counts[slot.index * Self.classCount + column] &+= 1
    }

    /// The slots that have fewer keys than cannot have expired by `now`, and how many they lack.
    ///
    /// - Parameter found: The number of keys in each slot of the cluster.
    func shortage(
        of slots: SlotSet, found: [UInt64], at now: Int64
    ) -> (slots: SlotSet, keyCount: UInt64) {
        let elapsed = max(0, now - start) / 1_000 + Self.clockMargin
        let classes = (Self.ttlClass(seconds: elapsed) + 1)..<Self.classCount
        var shortage = (slots: SlotSet(), keyCount: UInt64.zero)
        for slot in slots.slots {
            let row = slot.index * Self.classCount
            let expected = classes.reduce(UInt64.zero) { $0 + UInt64(counts[row + $1]) }
            guard expected > found[slot.index] else { continue }
            _ = shortage.slots.insert(slot)
            shortage.keyCount += expected - found[slot.index]
        }
        return shortage
    }

    private static func ttlClass(seconds: Int64) -> Int {
        min(Int64.bitWidth - seconds.leadingZeroBitCount, classCount - 1)
    }
}
