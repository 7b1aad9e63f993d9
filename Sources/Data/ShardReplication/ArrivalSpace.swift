/// The disk space that keys from another shard need. The target of a migration and the planner
/// share this rule, because a planned migration that the target refuses would wait forever.
///
/// Arriving keys are written to the append-only log, and its next rewrite needs room for all keys.
/// A tenth of the rewrite's size stays free for the node's own clients.
package struct ArrivalSpace: Sendable {
    private let keyByteCount: Int

    /// - Parameter keyByteCount: The size of a copy of the keys that the node already has.
    package init(keyByteCount: Int) {
        self.keyByteCount = keyByteCount
    }

    /// Returns how many bytes must be free on the disk to receive `arriving` bytes of keys.
    package func neededByteCount(for arriving: Int) -> Int {
        let rewritten = keyByteCount + arriving
        return arriving + rewritten + rewritten / 10
    }

    /// The bytes of keys that may arrive: the inverse of ``neededByteCount(for:)``, rounded down.
    package func room(in freeByteCount: Int) -> Int {
        let fixed = neededByteCount(for: 0)
        let perTenBytes = neededByteCount(for: 10) - fixed
        return max(0, freeByteCount - fixed) / perTenBytes * 10
    }
}
