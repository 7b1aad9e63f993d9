package import ClusterEngine
package import EmberCluster
import GossipProtocol

extension ClusterService {
    /// Starts a job that gives a shard another primary. If a job for the same request is running,
    /// that job is returned.
    ///
    /// - Throws: ``ClusterError/blocked(_:)`` when the job could not succeed.
    package func startFailover(
        _ request: FailoverRequest, createdBy: String, idempotencyKey: String?
    ) async throws(ClusterError) -> Job {
        try await startFailover(
            request, in: planningView(), createdBy: createdBy, idempotencyKey: idempotencyKey)
    }

    func startFailover(
        _ request: FailoverRequest, for purpose: Job.Purpose? = nil, in view: ClusterView,
        isStopping: Bool = false, createdBy: String, idempotencyKey: String?
    ) async throws(ClusterError) -> Job {
        let plan = try Self.planFailover(
            request, idempotencyKey: idempotencyKey, isStopping: isStopping, in: view)
        if let refusal = plan.blockers.first { throw refusal }
        return try await start(
            .failover(request), for: purpose, createdBy: createdBy, idempotencyKey: idempotencyKey)
    }

    /// Returns what ``startFailover(_:createdBy:idempotencyKey:)`` would do, for a dry run.
    ///
    /// - Parameter isStopping: Whether the primary stops in any case. Then a replica under
    ///   maintenance is better than none.
    package static func planFailover(
        _ request: FailoverRequest, idempotencyKey: String?, isStopping: Bool = false,
        in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        guard let shard = view.state.shards[request.shard] else {
            throw .unknownShard(request.shard)
        }
        if let node = request.successor, view.state.nodes[node] == nil { throw .unknownNode(node) }
        // A retry gets the same answer as the first request, so it skips the check of the
        // successor.
        let isRepeated = view.state.jobs.contains {
            $0.kind == .failover(request)
                && (!$0.status.isEnded
                    || idempotencyKey != nil && $0.idempotencyKey == idempotencyKey)
        }
        if !isRepeated, let blocker = shard.blocker(ofSuccessor: request.successor, in: view.state)
        {
            return ChangePlan(
                steps: [.failOver(request.shard)], blockers: [.blocked([blocker])],
                revision: view.state.revision)
        }
        var plan = try plan(.failover(request), idempotencyKey, in: view)
        plan.steps = [.failOver(request.shard)]
        guard !isRepeated else { return plan }
        let preview = FailoverPreview(
            shard, naming: request.successor, mode: request.mode, in: view)
        if let blocker = preview.blocker(of: request.mode) {
            plan.blockers.append(.blocked([blocker]))
        }
        if plan.blockers.isEmpty, request.mode == .graceful, !isStopping,
            let conflict = preview.successor.flatMap({
                view.state.conflict(withMaintenanceOf: [$0])
            })
        {
            plan.blockers = [conflict]
        }
        plan.warnings = preview.warnings(of: request.mode)
        return plan
    }

    /// The plan of a failover, with its risks. It asks the nodes whether the keys fit the memory
    /// limit of the successor.
    func planFailoverWithRisk(
        _ request: FailoverRequest, idempotencyKey: String?, in view: ClusterView
    ) async throws(ClusterError) -> ChangePlan {
        var plan = try Self.planFailover(request, idempotencyKey: idempotencyKey, in: view)
        guard plan.blockers.isEmpty, let shard = view.state.shards[request.shard],
            let successor = FailoverPreview(
                shard, naming: request.successor, mode: request.mode, in: view
            ).successor
        else { return plan }
        // Only a graceful failover asks the primary, because in other modes it may be down.
        let asked = request.mode == .graceful ? [shard.primary, successor] : [successor]
        let memory = await self.memory(of: asked, in: view)
        plan.addRisk(of: .handOver(shard.id, to: successor), in: view, memory: memory)
        return plan
    }
}

extension Shard {
    /// The blocker for a failover that has no candidate. It is nil if `node` is a replica of the
    /// shard, or if `node` is nil and the shard has any replica.
    fileprivate func blocker(ofSuccessor node: NodeID?, in state: ClusterState) -> Blocker? {
        guard !replicas.contains(where: { node == nil || $0 == node }) else { return nil }
        let lack =
            node.map { "node \($0) is not a replica of the shard" } ?? "the shard has no replica"
        return Blocker(
            code: .noCandidate, subject: "shard:\(id)",
            message:
                """
                \(lack); add a replica with 'emberctl node replicate' (PUT \
                /v1/nodes/{id}/replication)
                """
                    + state.clusterAdvice(" or CLUSTER REPLICATE"))
    }
}

// MARK: Before a stop

/// The outcome of the handover of a node that is about to stop.
package enum Handover: Hashable, Sendable {
    /// No handover is needed: the node is not a primary, or no other node has the shard's data.
    case notNeeded
    /// The handover has succeeded, and the given node is the new primary.
    case done(NodeID)
    /// The shard is not served until this node is back, or another one takes over.
    case failed(ClusterError)
}

extension ClusterService {
    /// Gives this node's shard to a replica, if there is one. Clients wait for some milliseconds,
    /// and are then redirected to the new primary.
    package func handOver(within limit: Duration) async -> Handover {
        let view = view
        guard let shard = view.ownShard, !shard.replicas.isEmpty,
            view.state.slots.hasSlots(shard.id)
        else { return .notNeeded }
        let deadline = deadline(limit)
        let heirs = shard.replicas.filter { view.state.nodes[$0]?.promotion != .mustNot }
        if !heirs.isEmpty { await awaitSuccessor(among: heirs, within: limit / 2) }
        var reason = ClusterError.notReady("no replica is in sync")
        while let present = self.view.ownShard, self.view.hasSuccessor(of: present),
            now() < deadline
        {
            do throws(ClusterError) {
                if let error = try await handOver(shard.id, until: deadline) { reason = error }
            } catch {
                return .failed(error)
            }
        }
        guard let primary = self.view.state.shards[shard.id]?.primary, primary != view.selfID else {
            return .failed(reason)
        }
        return .done(primary)
    }

    /// Waits for a connected replica to become eligible as successor. A replica that has just
    /// restarted may report itself ready before this node has learned that it is in sync and alive.
    /// Its replication link shows that it is worth waiting for.
    private func awaitSuccessor(among heirs: [NodeID], within limit: Duration) async {
        let end = deadline(limit)
        let hasSuccessor: @Sendable (ClusterView) -> Bool = { view in
            view.ownShard.map { view.hasSuccessor(of: $0) } ?? true
        }
        while now() < end {
            // Check again after 200 ms, because the status of the replication links is only
            // refreshed periodically.
            let next = deadline(.milliseconds(200))
            let view = await control.published.view(by: next, satisfying: hasSuccessor)
            if hasSuccessor(view) || now() < next { return }
            let linked = (replicas.status?.replicas ?? []).filter { $0.link == .connected }
            guard linked.contains(where: { heirs.contains($0.node) }) else { return }
        }
    }

    /// Makes one attempt to hand the shard over to a replica. Returns the error if the failover has
    /// failed, and nil otherwise.
    private func handOver(
        _ shard: ShardID, until deadline: Instant
    ) async throws(ClusterError) -> ClusterError? {
        let request = FailoverRequest(shard: shard, successor: nil, mode: .graceful)
        // A node that stops may be unable to follow the log, so it does not wait for a newer view.
        let job = try await startFailover(
            request, in: self.view, isStopping: true,
            createdBy: Job.Creator.shutdown(self.view.selfID).text, idempotencyKey: nil)
        let view = await control.published.view(by: deadline) { view in
            // Stop waiting if this node is no longer the primary, or no successor is left. A
            // suspect replica still counts, because it may only have stalled for a moment.
            view.ownShard.map { !view.hasSuccessor(of: $0, atWorst: .suspect) } ?? true
                || view.state.jobs[job.id]?.status.isEnded ?? true
        }
        guard case .failed(let error) = view.state.jobs[job.id]?.status else { return nil }
        return error
    }
}

extension ClusterView {
    /// The shard whose primary this node is.
    fileprivate var ownShard: Shard? {
        guard let shard = selfNode.flatMap({ state.shards[$0.shard] }), shard.primary == selfID
        else { return nil }
        return shard
    }

    /// Whether the shard has an in-sync replica that may be promoted, and whose health is no worse
    /// than `worst`.
    fileprivate func hasSuccessor(of shard: Shard, atWorst worst: MemberHealth = .alive) -> Bool {
        shard.replicas.contains {
            isInSync($0, in: shard) && health(of: $0) <= worst
                && state.nodes[$0]?.promotion != .mustNot
        }
    }
}
