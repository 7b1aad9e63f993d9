import EmberCluster

/// Finds out whether RDB files lack a shard of their cluster.
///
/// No file lists the slots of its node or the other shards. But names spread evenly over the hash
/// slots, so a missing shard leaves a long run of slots without a key. Few names, or names that
/// differ only in a few digits, can leave such a run by chance. So the evidence that is needed
/// depends on whether the files say that they come from a cluster.
package struct SlotCoverage: Sendable {
    /// The highest probability with which random names may leave a run that counts as a shard.
    private static let chanceLimit = 1e-9
    /// Files that do not say where they come from must also meet one of these pairs. Fewer names
    /// with a running number leave longer runs than random names do.
    private static let unmarkedMinima = [
        (usedCount: 256, runLength: 4_096), (usedCount: 1_024, runLength: 1_024),
        (usedCount: 4_096, runLength: 128),
    ]

    private var used = SlotSet()
    private var fileCount = 0
    /// Whether any of the files says that a node of a cluster has written it.
    package private(set) var isOfCluster = false

    package init() {}

    /// Notes a key of the present file, also one that has expired.
    package mutating func add(_ key: ImportedKey) { used.insert(keySlot(key.name)) }

    /// Call this after each file, with ``RDBStream/isOfClusterNode``.
    package mutating func endFile(isOfClusterNode: Bool) {
        fileCount += 1
        isOfCluster = isOfCluster || isOfClusterNode
    }

    /// Nil unless the files seem to lack a shard.
    package var missingShards: LeftOut? {
        let runs = SlotSet.all.subtracting(used).ranges
        guard !used.isEmpty, let longest = runs.max(by: { $0.count < $1.count }) else { return nil }
        // The shards on both sides of a middle one leave one run, which wraps around.
        let ends = runs.filter { $0.start.index == 0 || $0.end.index == HashSlot.count - 1 }
        let length = max(longest.count, ends.reduce(0) { $0 + $1.count })
        return isShard(runLength: length) ? LeftOut(.otherShards(longest)) : nil
    }

    private func isShard(runLength: Int) -> Bool {
        let usedCount = used.count
        guard isOfCluster else {
            return Self.unmarkedMinima.contains {
                usedCount >= $0.usedCount && runLength >= $0.runLength
            }
        }
        // Most clusters have several shards, so a single file must show that it is the whole.
        if fileCount == 1, runLength >= HashSlot.count / 2 { return true }
        // The run may follow any used slot, and all others must then fall outside it.
        let outside = 1 - Double(runLength) / Double(HashSlot.count)
        let chance = (1..<usedCount).reduce(Double(usedCount)) { chance, _ in chance * outside }
        return chance < Self.chanceLimit
    }
}
