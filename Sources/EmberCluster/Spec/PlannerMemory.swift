/// What the autopilot must remember about past jobs (see "Planner and impact" in
/// ClusterEngine/DESIGN.md).
///
/// The table of jobs cannot serve for this, because it forgets its oldest records. `redis-cli`
/// makes one job for each slot, so one resharding would make the autopilot forget what operators
/// have moved and which steps have failed.
package struct PlannerMemory: Hashable, Sendable {
    /// A job that has ended.
    package struct Ending: Hashable, Sendable {
        package let job: JobID
        /// Wall-clock milliseconds since 1970.
        package let time: Int64

        package init(of job: JobID, at time: Int64) {
            self.job = job
            self.time = time
        }

        package func age(at now: Int64) -> Duration { Duration(between: time, and: now) }
    }

    /// A step of the autopilot that has failed or was cancelled.
    package struct Setback: Hashable, Sendable {
        package let end: Ending
        /// The error with which the step failed; nil if an operator cancelled it.
        package let error: ClusterError?
        /// How many such steps have failed in a row; at most ``countLimit``.
        package let failureCount: Int

        package static let countLimit = 16
        /// The longest back-off: a step that keeps failing is retried once in this time.
        package static let backoffLimit = Duration.seconds(3_600)

        package init(_ end: Ending, error: ClusterError?, failureCount: Int) {
            self.end = end
            self.error = error
            self.failureCount = failureCount
        }
    }

    /// The last handovers of one shard.
    package struct Handovers: Identifiable, Hashable, Sendable {
        package let id: ShardID
        /// The last handover by which an operator has chosen the primary.
        package var choice: Ending?
        package var setback: Setback?

        package init(of shard: ShardID) { id = shard }
    }

    /// The slots of one migration, or of several that have ended at about the same time.
    package struct Move: Hashable, Sendable {
        /// Who started the migration. The raw values are stored in snapshots.
        package enum Origin: UInt8, Hashable, Sendable, CaseIterable {
            case client, load, shape
        }

        package let origin: Origin
        package let end: Ending
        package var slots: SlotSet
        /// The shards that have given slots away, ascending.
        package var sources: [ShardID]

        package init(_ origin: Origin, _ end: Ending, slots: SlotSet, sources: [ShardID]) {
            self.origin = origin
            self.end = end
            self.slots = slots
            self.sources = sources
        }
    }

    package var failures: OrderedTable<FailureRecord> = OrderedTable()
    package var handovers: OrderedTable<Handovers> = OrderedTable()
    /// The recent migrations, oldest first; at most ``moveLimit``.
    package var moves: [Move] = []
    package var migrationSetback: Setback?
    /// When a client last ended a key-by-key migration, as `redis-cli` does for each slot that it
    /// reshards.
    package var slotClosedAt: Int64?

    /// The maximum number of ``moves``. Beyond it, records are merged, which at worst makes the
    /// autopilot leave some slots alone for longer.
    package static let moveLimit = 32

    package init() {}

    fileprivate mutating func add(_ move: Move, keptFor span: Duration) {
        moves.removeAll { $0.end.age(at: move.end.time) >= span }
        moves.append(move)
        guard moves.count > Self.moveLimit else { return }
        let neighbors = moves.indices.compactMap { later in
            moves[..<later].lastIndex { $0.origin == moves[later].origin }.map { earlier in
                (earlier, later, gap: moves[earlier].end.age(at: moves[later].end.time))
            }
        }
        guard let (earlier, later, _) = neighbors.min(by: { $0.gap < $1.gap }) else { return }
        moves[later].slots = moves[later].slots.union(moves[earlier].slots)
        moves[later].sources = Set(moves[later].sources + moves[earlier].sources).sorted()
        moves.remove(at: earlier)
    }
}

extension ClusterSpec {
    /// How long a slot stays on its shard after it was moved to balance the load; half an hour by
    /// default.
    package var cooldown: Duration { loadWindow * 6 }
}

extension ClusterState {
    /// The last failed or cancelled handover of the shard. A handover that ended before the primary
    /// became impaired does not count, so that its back-off cannot delay the response to the
    /// impairment.
    package func handoverSetback(of shard: Shard) -> PlannerMemory.Setback? {
        guard let setback = automation.memory.handovers[shard.id]?.setback else { return nil }
        return setback.end.time < impairments[shard.primary]?.noticedAt ?? .min ? nil : setback
    }

    /// Keeps what the autopilot must know of a job that has ended.
    mutating func remember(_ job: Job, endedAt time: Int64) {
        let end = PlannerMemory.Ending(of: job.id, at: time)
        guard job.isOfClient || job.isCreated(by: .autopilot) else { return }
        if case .failover(let request) = job.kind, let shard = shards[request.shard] {
            remember(job, end, handingOver: shard)
        } else if case .migration(let plan) = job.kind {
            remember(job, end, moving: plan)
        }
    }

    private mutating func remember(
        _ job: Job, _ end: PlannerMemory.Ending, handingOver shard: Shard
    ) {
        var record = automation.memory.handovers[shard.id] ?? .init(of: shard.id)
        if !job.isOfClient {
            record.setback = job.setback(end, after: handoverSetback(of: shard))
        } else if job.status == .succeeded {
            record.choice = end
        }
        automation.memory.handovers[shard.id] = record
        automation.memory.handovers.removeAll { [shards] in shards[$0.id] == nil }
    }

    private mutating func remember(
        _ job: Job, _ end: PlannerMemory.Ending, moving plan: MigrationPlan
    ) {
        var origin = PlannerMemory.Move.Origin.client
        if !job.isOfClient {
            let last = automation.memory.migrationSetback
            automation.memory.migrationSetback = job.setback(end, after: last)
            guard job.status == .succeeded else { return }
            origin = if case .step(.load, _)? = job.purpose { .load } else { .shape }
        }
        let sources = job.status == .succeeded ? Set(plan.moves.map(\.source)).sorted() : []
        let spec = automation.spec ?? ClusterSpec(replicasPerShard: 0)
        automation.memory.add(
            PlannerMemory.Move(origin, end, slots: plan.slots, sources: sources),
            keptFor: max(spec.holdTime, spec.cooldown))
    }
}

extension Job {
    /// Returns the record of this job's failure or cancellation; nil if the job has succeeded.
    fileprivate func setback(
        _ end: PlannerMemory.Ending, after last: PlannerMemory.Setback?
    ) -> PlannerMemory.Setback? {
        typealias Setback = PlannerMemory.Setback
        guard case .failed(let error) = status else {
            return status == .cancelled ? Setback(end, error: nil, failureCount: 0) : nil
        }
        var count = 1
        if let last, last.end.age(at: end.time) < Setback.backoffLimit * 2 {
            count += last.failureCount
        }
        return Setback(end, error: error, failureCount: min(count, Setback.countLimit))
    }
}
