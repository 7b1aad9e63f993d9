@_spi(Mutants) package import EmberCluster
package import WireCodec

/// Decides whether a replica may take over with `async` durability although the log does not list
/// it as in sync yet (see "Replicas and failover" in ShardReplication/DESIGN.md). The replica must
/// have had all effects of the present primary a short time ago. It must also have the keys of
/// every committed migration, because the source shards have dropped these keys.
struct CatchUpRule: Sendable {
    /// The longest allowed time since the replica was last fully caught up.
    let ageLimit: Duration
    /// The digest of the shard's slots and their generations, according to the log.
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

    /// How long after a closing a replica must have been caught up, to allow for the delays of its
    /// report and of the primary's heartbeat. A leader that has not seen the closing also assumes
    /// that the wall clocks of two nodes differ by less than this.
    private static let closingMargin = Duration.seconds(1)

    /// Makes the rule for a shard; nil if only listed replicas may take over. That is so while
    /// slots are paused on their way to the shard, because the log may still commit their move. It
    /// is also so while the shard has an open slot, because only listed replicas are sure to have
    /// the moved keys.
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
        // An open slot gets its generation before its keys arrive, so a matching digest does not
        // prove that the replica has them. It must also have caught up after the slot closed.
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
    /// When an open slot of the shard was last closed by an entry after `index`, in milliseconds
    /// since 1970. Such a slot is recognised by its job: a migration of one slot that failed, was
    /// cancelled, or handed over no batch.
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
