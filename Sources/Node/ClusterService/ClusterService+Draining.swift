package import ClusterEngine
package import EmberCluster

/// A way to empty a node. Afterwards it can be stopped or removed.
private enum Drain {
    /// A job is already draining the node, or has done so for the same idempotency key.
    case existing(Job)
    /// A replica becomes the primary of its shard.
    case handOver(FailoverRequest)
    /// The node's slots move to other shards. An empty plan means that there is nothing to do.
    case migrate(MigrationPlan)
}

extension ClusterService {
    /// Starts a job that leaves the node without slots to serve. If such a job is already running,
    /// that job is returned.
    ///
    /// - Throws: ``ClusterError/blocked(_:)`` when no other node can take over.
    ///   ``ClusterError/conflictingJob(_:)`` when a migration brings the node slots, and has not
    ///   ended after five seconds.
    package func startDrain(
        of node: NodeID, createdBy: String, idempotencyKey: String?
    ) async throws(ClusterError) -> Job {
        var drain = try await planningView().drain(of: node, idempotencyKey)
        // Operators drain one node after the other, and the last drain may still bring slots here.
        if case .migrate(let plan) = drain {
            drain = try await control.published.view(by: deadline(.seconds(5))) {
                $0.state.migration(to: plan.drained) == nil
            }.drain(of: node, idempotencyKey)
        }
        return switch drain {
        case .existing(let job): job
        case .handOver(let request):
            try await startFailover(
                request, for: .drain(node), in: view, createdBy: createdBy,
                idempotencyKey: idempotencyKey)
        case .migrate(let plan):
            try await startMigration(
                plan, for: .drain(node), createdBy: createdBy, idempotencyKey: idempotencyKey)
        }
    }

    /// Returns what ``startDrain(of:createdBy:idempotencyKey:)`` would do, for a dry run.
    package func planDrain(
        of node: NodeID, idempotencyKey: String?, in view: ClusterView
    ) async throws(ClusterError) -> ChangePlan {
        var plan: ChangePlan
        let step: Impact.Step
        switch try view.drain(of: node, idempotencyKey) {
        case .existing(let job): return try Self.plan(job.kind, idempotencyKey, in: view)
        case .handOver(let request):
            plan = try await planFailoverWithRisk(request, idempotencyKey: idempotencyKey, in: view)
            step = .handOver(request.shard, to: nil)
        case .migrate(let moves):
            plan = try await planMigration(moves, idempotencyKey: idempotencyKey, in: view)
            step = .move(moves)
        }
        if plan.blockers.isEmpty { plan.addRisk(ofStopping: node, after: step, in: view) }
        return plan
    }
}

extension ClusterView {
    fileprivate func drain(
        of id: NodeID, _ idempotencyKey: String?
    ) throws(ClusterError) -> Drain {
        guard let node = state.nodes[id] else { throw .unknownNode(id) }
        if let job = state.jobs.first(where: { state.drains(node, by: $0, idempotencyKey) }) {
            return .existing(job)
        }
        guard let shard = state.shards[node.shard], shard.primary == id else {
            return .migrate(MigrationPlan([]))
        }
        guard state.slots.hasSlots(shard.id) else {
            return .migrate(MigrationPlan([]).draining([shard.id]))
        }
        if state.hasDatabases {
            guard shard.replicas.isEmpty else {
                return .handOver(FailoverRequest(shard: shard.id, mode: .graceful))
            }
            throw .blocked(
                by: .noCandidate, of: "node:\(id)",
                message: """
                    cannot drain the primary, because there is no replica to take over its \
                    databases; add a replica with 'emberctl node replicate' (PUT \
                    /v1/nodes/{id}/replication)
                    """)
        }
        let preview = FailoverPreview(shard, mode: .graceful, in: self)
        // If no replica can take over, migrate the slots instead. That needs a live primary.
        let canMove = preview.isPrimaryPresent && preview.blocker(of: .graceful) != nil
        guard shard.replicas.isEmpty || canMove else {
            return .handOver(FailoverRequest(shard: shard.id, mode: .graceful))
        }
        // Plan a rebalance without this shard, and keep only the moves that start from it.
        let untouched = absentShards.union(state.emptiedShards).union(state.provisionalShards)
        let moves = state.balancingPlan(excluding: [shard.id], leaving: untouched)
            .moves.filter { $0.source == shard.id }
        guard !moves.isEmpty else {
            let advice =
                state.provisionalShards.isEmpty
                ? "add a node first" : "wait until the new nodes have been assigned their roles"
            throw .blocked(
                by: .lastNode, of: "node:\(id)",
                message: preview.isPrimaryPresent
                    ? "there is no replica or other shard to take over the node's slots; \(advice)"
                    : "the node is not responding, and no other node has a copy of its keys; if "
                        + "it is permanently lost, unassign its slots with DELETE "
                        + "/v1/slots/assignments")
        }
        return .migrate(MigrationPlan(moves).draining([shard.id]))
    }
}

extension ClusterState {
    /// The shards that migrations have emptied, or are emptying. When an operator drains several
    /// nodes in turn, the slots of the next node must not go to one that was just drained.
    fileprivate var emptiedShards: Set<ShardID> {
        let moves = jobs.flatMap { job in
            guard case .migration(let plan) = job.kind else {
                return [(job: Job, move: SlotMove)]()
            }
            return plan.moves.map { (job, $0) }
        }
        let emptied = shards.map(\.id).filter { shard in
            let leaving = moves.filter { $0.move.source == shard }
            let running = leaving.filter { $0.job.status == .running }
            return !leaving.isEmpty
                && running.reduce(0) { $0 + remaining(of: $1.move).count }
                    == slots.count(of: shard)
        }
        return Set(emptied)
    }

    /// Whether the job drains the node and can serve as the answer to this request, because it has
    /// the request's idempotency key or is still running.
    fileprivate func drains(_ node: ClusterNode, by job: Job, _ idempotencyKey: String?) -> Bool {
        let isRepeated = idempotencyKey != nil && job.idempotencyKey == idempotencyKey
        switch job.kind {
        case .failover(let request): return isRepeated && request.shard == node.shard
        case .migration(let plan):
            let leaving = plan.moves.filter { $0.source == node.shard }
            if isRepeated { return leaving.count == plan.moves.count }
            let rest = leaving.reduce(0) { $0 + remaining(of: $1).count }
            return job.status == .running && shards[node.shard]?.primary == node.id && rest > 0
                && rest == slots.count(of: node.shard) && migration(to: [node.shard]) == nil
        default: return false
        }
    }
}
