@_spi(Mutants) package import EmberCluster
package import WireCodec

/// When a replica may take over in `async` although the log does not list it as in sync yet (DESIGN
/// D6): it has had all effects of the present primary a short time ago, and it has the keys of
/// every migration that the log has committed. Their sources have dropped these keys.
struct CatchUpRule: Sendable {
    /// The longest time since the replica has had everything.
    let ageLimit: Duration
    /// Of the shard's slots, by the log.
    let generationDigest: UInt64

    func admits(_ report: StreamReport) -> Bool {
        guard let freshness = report.freshness, !report.isRecovered,
            Duration.milliseconds(freshness.ageMilliseconds) <= ageLimit
        else { return false }
        if Mutant.unlistedLacksMigration.isPlanted { return true }
        return freshness.generationDigest == generationDigest
    }
}

extension CatchUpRule {
    /// Nil while slots are paused on their way to the shard. The log may still commit them.
    ///
    /// - Parameter silence: For how long the primary has not been heard. It has written nothing for
    ///   most of that time.
    init?(for shard: ShardID, in state: ClusterState, silence: Duration) {
        let isArriving = state.pausedSlots.contains { $0.move.target == shard }
        guard state.settings.durability == .async, !isArriving else { return nil }
        ageLimit = state.settings.lagMax + silence
        generationDigest = Freshness.digest(of: state.slots.slots(of: shard)) {
            state.generations[$0]
        }
    }
}

extension Freshness {
    /// Returns a digest of the slots with their generations.
    package static func digest(of slots: SlotSet, generation: (HashSlot) -> Revision) -> UInt64 {
        slots.slots.reduce(0) { digest, slot in
            var mixer = SplitMix64(seed: digest ^ generation(slot) << 14 ^ UInt64(slot.index))
            return mixer.next()
        }
    }
}
