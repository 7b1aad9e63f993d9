package import ClusterEngine
package import EmberCluster
import GossipProtocol

extension ClusterService {
    /// Starts a job that moves slots with their keys. If a job with the same plan is running, that
    /// job is returned.
    ///
    /// - Throws: ``ClusterError/slotBusy(_:owner:)`` when a slot has left its source since the plan
    ///   was made. ``ClusterError/conflictingJob(_:)`` when another job moves some of the slots, or
    ///   brings slots to a shard that the plan drains.
    package func startMigration(
        _ plan: MigrationPlan, for purpose: Job.Purpose? = nil, createdBy: String,
        idempotencyKey: String?,
        expecting condition: Precondition? = nil
    ) async throws(ClusterError) -> Job {
        let state = view.state
        if let other = state.migration(to: plan.drained) { throw .conflictingJob(other) }
        try checkUnplanned(.move(plan))
        return try await start(
            .migration(plan), for: purpose, createdBy: createdBy, idempotencyKey: idempotencyKey,
            expecting: condition)
    }

    /// Changes the options of a running migration.
    ///
    /// - Throws: ``ClusterError/jobEnded(_:)`` when it is too late for that.
    package func steerMigration(
        _ id: JobID, _ change: MigrationOptionsChange
    ) async throws(ClusterError) {
        try await commit(.steerMigration(id, change))
    }

    /// Returns what ``startMigration(_:for:createdBy:idempotencyKey:expecting:)`` would do, for a
    /// dry run. It asks the primaries whether the keys fit.
    package func planMigration(
        _ migration: MigrationPlan, idempotencyKey: String?, in view: ClusterView
    ) async throws(ClusterError) -> ChangePlan {
        var plan = try Self.plan(.migration(migration), idempotencyKey, in: view)
        if plan.blockers.isEmpty, let other = view.state.migration(to: migration.drained) {
            plan.blockers = [.conflictingJob(other)]
        }
        plan.steps = migration.moves.map { .moveSlots($0.slots.ranges, to: $0.target) }
        plan.warnings = view.blockers(of: migration).map { .waits("\($0.reason)") }
        plan.addRisk(of: .move(migration), in: view)
        await compareMemory(for: migration, in: view, into: &plan)
        if isDryRun { await warnOfShortages(for: migration, in: view, into: &plan) }
        return plan
    }

    /// Plans a rebalance over the shards whose primaries are reachable; see
    /// ``ClusterState/balancingPlan(weights:excluding:leaving:tolerance:)``.
    ///
    /// - Parameter load: If given, the shards are balanced by this load per slot, and not by their
    ///   number of slots.
    /// - Throws: ``ClusterError/conflictingJob(_:)`` when slots that are on their way keep a shard
    ///   from getting its share.
    package static func balance(
        by weights: [ShardID: Int] = [:], of load: SlotWeights? = nil,
        excluding excluded: Set<ShardID>, tolerance: Int = 0, in view: ClusterView
    ) throws(ClusterError) -> MigrationPlan {
        let state = view.state
        if let unknown = excluded.union(weights.keys).first(where: { state.shards[$0] == nil }) {
            throw .unknownShard(unknown)
        }
        if state.slots.assignedCount == 0, let slot = state.slots.unassigned.ranges.first?.start {
            throw .slotUnassigned(slot)
        }
        let absent = view.absentShards
        let leaving = excluded.union(weights.filter { $0.value == 0 }.keys)
        if let shard = leaving.intersection(absent).min() {
            throw .notReady("the primary of shard \(shard) is not responding")
        }
        let untouched = view.shardsLeftOut(ofRebalanceBy: weights)
        let takers = state.shards.filter { !excluded.union(untouched).contains($0.id) }
        guard takers.contains(where: { weights[$0.id] != 0 }) else {
            throw .blocked(
                by: .lastNode, of: "cluster:\(state.id)",
                message: """
                    no shard can receive the slots; at least one available shard must have a \
                    weight above 0
                    """)
        }
        if let load {
            let silent = state.shards.first { shard in
                !absent.contains(shard.id)
                    && !state.slots.slots(of: shard.id).subtracting(load.slots).isEmpty
            }
            if let silent {
                throw .notReady(
                    """
                    node \(silent.primary) has not reported its slot statistics; retry, or use \
                    the strategy 'slots'
                    """)
            }
            return state.balancingPlan(
                by: load, weights: weights, excluding: excluded, leaving: untouched,
                tolerance: tolerance
            ).draining(leaving)
        }
        func balance(_ state: ClusterState) -> MigrationPlan {
            state.balancingPlan(
                weights: weights, excluding: excluded, leaving: untouched, tolerance: tolerance)
        }
        let plan = balance(state).draining(leaving)
        if let running = state.migration(to: state.shards.map(\.id)) {
            // Shares are rounded, so each shard may be off by one.
            let rest = balance(state.projected(after: plan)).moves
                .filter { !leaving.contains($0.source) && $0.slots.count > 1 }
            if let move = rest.first {
                throw .conflictingJob(state.migration(to: [move.source]) ?? running)
            }
        }
        return plan
    }

    /// Measures the load of each slot of these shards, or of all shards if nil. The slots of
    /// primaries that do not answer are missing from the result.
    package func weighSlots(
        _ measure: SlotMeasure, of shards: Set<ShardID>? = nil
    ) async throws(ClusterError) -> SlotWeights {
        guard
            case .primaries(.weights(let weights)) = try await control.call(
                .query(.weights(measure), of: shards))
        else { preconditionFailure("the answer has no weights") }
        return weights
    }

    /// The progress of a migration at each source shard. Sources that do not answer are omitted.
    package func moveStatuses(of job: JobID, _ plan: MigrationPlan) async -> [MoveStatus] {
        let sources = Set(plan.moves.map(\.source))
        guard
            case .primaries(.moves(let moves))? = try? await control.call(
                .query(.moves, of: sources))
        else { return [] }
        return moves.filter { $0.job == job }
    }
}

extension ClusterService {
    /// Brings slots to the shard of a primary, with their keys, and returns when they are there.
    ///
    /// - Parameter author: The name of the requester, which is stored in the job.
    package func bring(
        _ slots: SlotSet, to node: NodeID, createdBy author: String
    ) async throws(ClusterError) {
        let state = try await stableState()
        guard let target = state.nodes[node]?.shard else { throw .unknownNode(node) }
        let free = slots.intersection(state.slots.unassigned)
        if !free.isEmpty {
            try await assignWithoutKeys([SlotAssignment(shard: target, slots: free)], in: view)
        }
        let rest = slots.subtracting(free).subtracting(state.slots.slots(of: target))
        guard !rest.isEmpty else { return }
        await waitForEnd(ofMovesOf: rest)
        let job: Job
        do throws(ClusterError) {
            job = try await startMigration(
                MigrationPlan(bringing: rest, from: nil, to: target, in: state), createdBy: author,
                idempotencyKey: nil)
        } catch {
            guard await areComing(rest, to: target, despite: error) else { throw error }
            return try await bring(slots, to: node, createdBy: author)
        }
        try await waitForArrival(of: rest, at: target, by: job)
    }

    /// Whether `error` only means that another request has moved some of the slots to the target,
    /// or is moving them. If so, this waits until those slots have arrived.
    private func areComing(
        _ slots: SlotSet, to target: ShardID, despite error: ClusterError
    ) async -> Bool {
        let end = deadline(.seconds(5))
        switch error {
        case .slotBusy(let slot, target):
            let view = await control.published.view(by: end) {
                $0.state.slots.owner(of: slot) == target
            }
            return view.state.slots.owner(of: slot) == target
        case .conflictingJob(let id):
            let view = await control.published.view(by: end) { $0.state.jobs[id] != nil }
            guard let job = view.state.jobs[id], case .migration(let plan) = job.kind else {
                return false
            }
            let shared = plan.moves.filter { $0.target == target }
                .reduce(SlotSet()) { $0.union($1.slots.intersection(slots)) }
            guard !shared.isEmpty else { return false }
            return (try? await waitForArrival(of: shared, at: target, by: job)) != nil
        default: return false
        }
    }

    /// Waits until the target owns the slots, for up to a minute because they may have many keys.
    /// If the job is blocked, it waits only 5 seconds, which is enough for a failover.
    private func waitForArrival(
        of slots: SlotSet, at target: ShardID, by job: Job
    ) async throws(ClusterError) {
        @Sendable func areThere(_ view: ClusterView) -> Bool {
            slots.subtracting(view.state.slots.slots(of: target)).isEmpty
        }
        @Sendable func isOver(_ view: ClusterView) -> Bool {
            areThere(view) || view.state.jobs[job.id]?.status.isEnded ?? true
        }
        let end = deadline(.seconds(60))
        _ = await control.published.view(by: deadline(.seconds(5)), satisfying: isOver)
        let view = await control.published.view(by: end) { view in
            isOver(view) || view.state.jobs[job.id].map { !view.blockers(of: $0).isEmpty } == true
        }
        if areThere(view) { return }
        let found = view.state.jobs[job.id]
        if case .failed(let error) = found?.status { throw error }
        let trouble = found.flatMap(view.trouble).map { ": \($0)" } ?? ""
        throw .notReady(
            "the slots have not moved yet\(trouble); operation \(job.id) is still running")
    }

    /// Waits up to a second for completed migrations of these slots to be marked as ended. The
    /// leader ends such a job shortly after its last move, and until then a new job would conflict
    /// with it.
    func waitForEnd(ofMovesOf slots: SlotSet) async {
        _ = await control.published.view(by: deadline(.seconds(1))) { view in
            !view.state.jobs.contains { job in
                guard !job.status.isEnded, case .migration(let plan) = job.kind else {
                    return false
                }
                return !plan.slots.intersection(slots).isEmpty && view.state.isDone(plan)
            }
        }
    }
}

/// How far a migration is.
package struct MigrationProgress: Hashable, Sendable {
    package let slotCount: Int
    package let movedSlotCount: Int
    package let movedKeyCount: Int
    /// The average rate since the start; nil before the first slots have moved.
    package let keysPerSecond: Int?
    /// The estimated time left. It is nil before the first slots have moved, while the cutover is
    /// held back, and after the end.
    package let remainingTime: Duration?
    /// Number of migrations ahead of this one, at the source where most are ahead. Nil when it is
    /// paused or has ended.
    package let queuePosition: Int?

    /// - Parameter now: Wall-clock milliseconds since 1970.
    package init(of job: Job, _ plan: MigrationPlan, in state: ClusterState, at now: Int64) {
        slotCount = plan.slots.count
        let remaining = plan.moves.reduce(0) { $0 + state.unmovedSlots(of: $1, in: job).count }
        movedSlotCount = slotCount - remaining
        movedKeyCount = state.jobRecords.migrations[job.id]?.movedKeyCount ?? 0
        let queue = state.migrationQueue
        queuePosition = queue.firstIndex { $0.job == job.id }.map { position in
            let sources = Set(plan.moves.filter { !state.remaining(of: $0).isEmpty }.map(\.source))
            return sources.map { source in
                queue[..<position].count { other in
                    other.plan.moves.contains {
                        $0.source == source && !state.remaining(of: $0).isEmpty
                    }
                }
            }.max() ?? 0
        }
        let elapsed = Double(max(1, (job.endedAt ?? now) - job.createdAt))
        keysPerSecond =
            movedSlotCount > 0 ? Int(Double(movedKeyCount) * 1_000 / elapsed) : nil
        remainingTime =
            movedSlotCount > 0 && !job.status.isEnded
                && state.options(of: job.id, plan).allowsCutOver
            ? Self.estimate(for: remaining, moved: movedSlotCount, milliseconds: elapsed) : nil
    }

    /// The time that the remaining slots need at the rate so far, but at most a century. If a job
    /// is paused for a week after its first slot, the exact result overflows 64-bit nanoseconds.
    static func estimate(for remaining: Int, moved: Int, milliseconds: Double) -> Duration {
        let century: Double = 36_500 * 86_400_000
        return .milliseconds(Int64(min(milliseconds * Double(remaining) / Double(moved), century)))
    }
}

extension MigrationPlan {
    /// The moves needed to give each shard the slots that are listed for it.
    init(
        giving slots: [ShardID: SlotSet], in state: ClusterState
    ) throws(ClusterError) {
        var all: [SlotMove] = []
        for (target, slots) in slots.sorted(by: { $0.key < $1.key }) {
            all += try MigrationPlan(bringing: slots, from: nil, to: target, in: state).moves
        }
        self.init(all)
    }

    /// The moves that bring the slots to one shard.
    ///
    /// - Parameter source: If given, the slots must be of this shard, or at the target already.
    package init(
        bringing slots: SlotSet, from source: ShardID?, to target: ShardID, in state: ClusterState
    ) throws(ClusterError) {
        for shard in [source, target].compactMap(\.self) where state.shards[shard] == nil {
            throw .unknownShard(shard)
        }
        if let slot = slots.intersection(state.slots.unassigned).ranges.first?.start {
            throw .slotUnassigned(slot)
        }
        let moves = state.shards.filter { $0.id != target }.map {
            SlotMove(state.slots.slots(of: $0.id).intersection(slots), from: $0.id, to: target)
        }
        if let source, let other = moves.first(where: { $0.source != source && !$0.slots.isEmpty })
        {
            throw .slotBusy(other.slots.ranges[0].start, owner: other.source)
        }
        self.init(moves.filter { !$0.slots.isEmpty })
    }

    /// Returns a copy of the plan that also requires these shards to end up without slots.
    func draining(_ shards: Set<ShardID>) -> MigrationPlan {
        var plan = self
        plan.drained = shards.sorted()
        return plan
    }
}

extension ClusterView {
    /// The shards that a rebalance with these weights neither gives slots nor takes any from.
    func shardsLeftOut(ofRebalanceBy weights: [ShardID: Int]) -> Set<ShardID> {
        absentShards.union(state.provisionalShards.subtracting(weights.keys))
    }

    /// Shards whose primary does not answer. Their slots cannot move, and they can get none.
    var absentShards: Set<ShardID> {
        Set(state.shards.filter { !health(of: $0.primary).isPresent }.map(\.id))
    }
}

extension MigrationPlan: ServedJob {
    var cancellingRole: AccessRole { .operator }

    /// What the migration is waiting for. Unavailable shards are listed first, because they cause
    /// the other blockers.
    func blockers(of job: Job, in view: ClusterView) -> [JobBlocker] {
        let all = view.blockers(of: self) + job.blockers + view.cutOvers(before: job.id, self)
        return Array(all.prefix(JobBlocker.countLimit))
    }

    func update(for change: MigrationOptionsChange) -> Job.Update? { .migration(change) }
}

extension ClusterView {
    /// One blocker for each shard that still has slots to send or receive, but has no working
    /// primary.
    fileprivate func blockers(of plan: MigrationPlan) -> [JobBlocker] {
        let open = plan.moves.filter { !state.remaining(of: $0).isEmpty }
        return Set(open.flatMap { [$0.source, $0.target] }).sorted()
            .compactMap { state.shards[$0].flatMap { blocker(in: $0, to: "migration") } }
    }

    /// Returns a blocker for each migration that is queued ahead of this one at the same source
    /// shard and whose cutover is held back, possibly for a long time.
    fileprivate func cutOvers(before id: JobID, _ plan: MigrationPlan) -> [JobBlocker] {
        let queue = state.migrationQueue
        guard let position = queue.firstIndex(where: { $0.job == id }) else { return [] }
        return queue[..<position].compactMap { job, other in
            guard !state.options(of: job, other).allowsCutOver,
                let source = other.moves.first.flatMap({ state.shards[$0.source] }),
                plan.moves.contains(where: {
                    $0.source == source.id && !state.remaining(of: $0).isEmpty
                })
            else { return nil }
            return JobBlocker(
                address: state.nodes[source.primary]?.address.resp ?? "",
                reason: .notReady(
                    """
                    this migration is queued behind migration \(job), which is waiting for its \
                    cut-over; cut over or pause that migration, or give this migration a higher \
                    priority
                    """))
        }
    }
}
