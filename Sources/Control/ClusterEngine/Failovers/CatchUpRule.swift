@_spi(Mutants) package import EmberCluster
package import WireCodec

/// Decides whether a replica may take over with `async` durability although the log does not list
/// it as in sync yet (see "Replicas and failover" in ShardReplication/DESIGN.md). The replica must
/// have had all writes of the present primary a short time ago. It must also have the keys of every
/// committed migration, because the source shards have dropped these keys.
struct CatchUpRule: Sendable {
    /// The longest allowed time since the replica was last fully caught up.
    let ageLimit: Duration
    /// A hash of the shard's slots and their generations (the log index from which each slot's keys
    /// are valid). A replica that has missed a migration reports a different hash.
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
    /// The log entry that ended a manual slot migration (`CLUSTER SETSLOT`), and when it was
    /// applied here.
    struct Closing: Sendable {
        let index: Revision
        let appliedAt: Instant
    }

    /// How long after the end of a manual slot migration a replica must have been caught up, to
    /// allow for the delays of its report and of the primary's heartbeat. A leader that has not
    /// seen that end itself also assumes that two wall clocks differ by less than this.
    private static let closingMargin = Duration.seconds(1)

    /// Creates the rule for a shard; nil if only in-sync replicas may take over. That is so during
    /// the cutover of slots to the shard, because the log may still commit their move. It is also
    /// so while a slot is migrated manually (is open), because only in-sync replicas are sure to
    /// have the moved keys.
    ///
    /// - Parameters:
    ///   - silence: For how long the primary has not been heard. It has written nothing for most
    ///     of that time.
    ///   - closing: The last closing of an open slot of the shard that this process has seen.
    ///   - wallClock: Milliseconds since 1970.
    init?(
        for shard: ShardID, in state: ClusterState, silence: Duration, closing: Closing?,
        now: Instant, wallClock: Int64
    ) {
        let isArriving = state.pausedSlots.contains { $0.move.target == shard }
        guard state.settings.durability == .async, !isArriving,
            !state.openSlots.contains(where: { $0.involves(shard) })
        else { return nil }
        // In a manual migration, the slot's part of the digest changes before its keys arrive, so a
        // matching digest does not prove that the replica has them. The replica must also have
        // caught up after that migration ended.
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
    /// Returns when a manual slot migration of this shard last ended after the log entry `index`,
    /// in milliseconds since 1970. Such a migration is recognised by its job: a migration of one
    /// slot that failed, was cancelled, or handed over no batch.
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
    /// Returns a hash of the slots and their generations. A slot's generation is the log index from
    /// which its keys are valid, so the hash changes with each migration.
    package static func digest(of slots: SlotSet, generation: (HashSlot) -> Revision) -> UInt64 {
        slots.slots.reduce(0) { digest, slot in
            var mixer = SplitMix64(seed: digest ^ generation(slot) << 14 ^ UInt64(slot.index))
            return mixer.next()
        }
    }
}
