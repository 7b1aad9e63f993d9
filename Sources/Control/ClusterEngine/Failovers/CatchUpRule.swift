@_spi(Mutants) package import EmberCluster
package import WireCodec

/// When a replica may take over in `async` although the log does not list it as in sync yet (see
/// "Replicas and failover" in ShardReplication/DESIGN.md): it has had all effects of the present
/// primary a short time ago, and it has the keys of every migration that the log has committed.
/// Their sources have dropped these keys.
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
    /// An entry that has closed an open slot.
    struct Closing: Sendable {
        let index: Revision
        let appliedAt: Instant
    }

    /// A replica must have caught up so long after a closing, because its report and the primary's
    /// heartbeat take time. A leader that has not seen the closing also takes the wall clocks of
    /// two nodes to differ by less than this.
    private static let closingMargin = Duration.seconds(1)

    /// Nil while slots are paused on their way to the shard: the log may still commit them. Nil
    /// also while the shard has an open slot, whose moved keys only listed replicas must have.
    ///
    /// - Parameters:
    ///   - silence: For how long the primary has not been heard. It has written nothing for most
    ///     of that time.
    ///   - closing: The shard's last one that this process has seen happen.
    ///   - wallClock: Milliseconds since 1970.
    init?(
        for shard: ShardID, in state: ClusterState, silence: Duration, closing: Closing?,
        now: Instant, wallClock: Int64
    ) {
        let isArriving = state.pausedSlots.contains { $0.move.target == shard }
        guard state.settings.durability == .async, !isArriving,
            !state.openSlots.contains(where: { $0.involves(shard) })
        else { return nil }
        // The generation of an open slot comes before its keys, so the digest proves nothing.
        let recorded = state.lastClosing(in: shard, after: closing?.index ?? 0)
        let ages = [
            closing?.appliedAt.duration(to: now), recorded.map { .milliseconds(wallClock &- $0) },
        ]
        ageLimit = ages.compactMap { $0 }.reduce(state.settings.lagMax + silence) {
            min($0, $1 - Self.closingMargin)
        }
        generationDigest = Freshness.digest(of: state.slots.slots(of: shard)) {
            state.generations[$0]
        }
    }
}

extension ClusterState {
    /// When an open slot of the shard has closed last behind the index, in milliseconds since 1970.
    /// Its job is a migration of one slot that failed, was cancelled, or handed over no batch.
    fileprivate func lastClosing(in shard: ShardID, after index: Revision) -> Int64? {
        jobs.compactMap { job in
            guard job.revision > index, case .migration(let plan) = job.kind,
                job.status != .succeeded || jobRecords.migrations[job.id] == nil,
                plan.moves.count == 1, let move = plan.moves.first, move.slots.count == 1,
                move.source == shard || move.target == shard
            else { return nil }
            return job.endedAt
        }.max()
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
