import EmberCluster

/// How many bytes of effects may wait for the copy of a slot.
///
/// The write that passes a limit acts on it. So the limits hold also while the reader does nothing.
struct CatchUpLimits {
    /// ``urgent`` in a store without a memory limit, and in a large one.
    static let usualByteCount = 64 << 20
    /// Effects beyond the size of so many pieces go to the disk, if there is one: 16 MiB with the
    /// usual pieces, or ``urgent`` if that is less.
    static let keptPieceCount = 256
    /// So many pieces at most go to the disk before one part, so that the reader goes on soon.
    static let spillStepPieceCount = 64

    /// Beyond this, no rate limit delays the copy.
    let urgent: Int
    /// Beyond this, the copy is given up. A new one is then smaller than the effects.
    fileprivate(set) var outrun: Int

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
    ///
    /// - Parameter restartsOfBase: Nil unless the copy is a base of the append-only log. A base
    ///   must end, and each attempt stays on the disk. So it gets twice the room with each one.
    func catchUpLimits(of slot: HashSlot, restartsOfBase: Int?) -> CatchUpLimits {
        var limits = CatchUpLimits(
            usual: usualCatchUpByteCount,
            slotByteCount: contents.tables[layout.tableIndex(of: slot)].byteCount,
            memoryLimit: memory.limitOfStore,
            evicts: clock.eviction.policy.evicts && restartsOfBase == nil)
        limits.outrun <<= min(restartsOfBase ?? 0, 16)
        return limits
    }
}

extension EmbeddedKeyspace {
    /// For tests: replaces ``CatchUpLimits/usualByteCount``.
    package func setUsualCatchUp(byteCount: Int) {
        forEachPartition { $0.usualCatchUpByteCount = byteCount }
    }
}
