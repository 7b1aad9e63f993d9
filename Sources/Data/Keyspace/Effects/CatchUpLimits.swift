import EmberCluster

/// How many bytes of effects may wait for the copy of a slot.
///
/// The write that passes a limit acts on it. So the limits hold also while the reader does nothing.
struct CatchUpLimits {
    /// ``urgent`` in a store without a memory limit, and in a large one.
    static let usualByteCount = 64 << 20

    /// Beyond this, no rate limit delays the copy.
    let urgent: Int
    /// Beyond this, the copy is given up. A new one is then smaller than the effects.
    let outrun: Int

    /// - Parameters:
    ///   - usual: See ``usualByteCount``.
    ///   - memoryLimit: Of the whole store; `Int.max` without one.
    ///   - evicts: A cache does not count the effects for its limit, so they get a quarter of it.
    init(usual: Int, slotByteCount: Int, memoryLimit: Int, evicts: Bool) {
        urgent = min(usual, max(1 << 20, memoryLimit / 16))
        let room = evicts ? max(2 * urgent, memoryLimit / 4) : .max
        outrun = min(2 * urgent + slotByteCount, room)
    }
}

extension StorePartition {
    /// The limits for a copy that begins now.
    func catchUpLimits(of slot: HashSlot) -> CatchUpLimits {
        CatchUpLimits(
            usual: usualCatchUpByteCount,
            slotByteCount: contents.tables[layout.place(of: slot)].byteCount,
            memoryLimit: memory.limitOfStore, evicts: clock.eviction.policy.evicts)
    }
}

extension EmbeddedKeyspace {
    /// For tests: replaces ``CatchUpLimits/usualByteCount``.
    package func setUsualCatchUp(byteCount: Int) {
        forEachPartition { $0.usualCatchUpByteCount = byteCount }
    }
}
