// A plan lists the risks of its change. A risk that would stop writes or lose keys blocks both the
// dry run and the real request, unless the client overrides it by name (see "Planner and impact" in
// ClusterEngine/DESIGN.md).

import ClusterEngine
import EmberCluster
import GossipProtocol

extension ClusterService {
    /// Whether risks are checked, which they are for the first attempt of a client's request.
    /// Retries are not checked again, and the node's own changes have their own rules.
    private var checksRisk: Bool { receipt == nil && (context != nil || !caller.isNode) }

    /// Returns a change that checks its plan before it commits. The commit is refused if the plan
    /// has a risk that the client has not overridden.
    ///
    /// - Parameter view: The view that the use case has already read; nil for the latest.
    func reviewed<Value>(
        in view: ClusterView? = nil, plan: @escaping PlannedChange<Value>.Plan,
        commit: @escaping () async throws(ClusterError) -> Value
    ) -> PlannedChange<Value> {
        PlannedChange(plan: plan) { () throws(ClusterError) in
            try await review(plan, in: view)
            return try await commit()
        }
    }

    /// Checks the risks of the plan in the given view, or else in the latest one.
    ///
    /// - Parameter implied: The overrides to assume for a Redis command, which cannot specify any.
    /// - Throws: ``ClusterError/blocked(_:)`` with the risk that the client has not overridden, or
    ///   for a change that contradicts the spec.
    func review(
        _ plan: PlannedChange<Void>.Plan, in view: ClusterView? = nil,
        implying implied: Set<Blocker.Code> = []
    ) async throws(ClusterError) {
        guard checksRisk else { return }
        let view = if let view { view } else { try await planningView() }
        let errors = try await plan(view).overriding(context?.overrides ?? implied).blockers
        let risks = errors.flatMap(\.overridable)
        guard !risks.isEmpty || errors.contains(where: \.contradictsSpec) else { return }
        // If there is a permanent error that cannot be overridden, throw that one, because
        // overriding the risks would not let the request succeed.
        throw errors.first { $0.overridable.isEmpty && !$0.isRetryable } ?? .blocked(risks)
    }

    /// Checks a cluster change that a Redis command makes. Such commands have no dry run and no
    /// overrides, so only the two risks below can stop them.
    ///
    /// - Throws: ``ClusterError/blocked(_:)`` if it contradicts the spec, or takes slots from a
    ///   replica with keys that its primary has lost.
    func checkUnplanned(_ step: Impact.Step) throws(ClusterError) {
        let view = view
        // Skip this check for a request that has a `context`, because its risks have already been
        // reviewed, taking its overrides into account.
        let guardsLostKeys =
            context == nil && view.state.impairments.contains { $0.cause == .primaryLostKeys }
        guard checksRisk, view.state.enforcedSpec != nil || guardsLostKeys else { return }
        var plan = ChangePlan(revision: view.state.revision)
        plan.addRisk(of: step, in: view)
        if let refusal = plan.blockers.first(where: \.contradictsSpec) { throw refusal }
        let losses = plan.blockers.flatMap(\.overridable).filter { $0.code == .losesKeys }
        if guardsLostKeys, !losses.isEmpty { throw .blocked(losses) }
    }

    /// Commits an entry that removes a member from its shard, unless the plan shows a risk.
    ///
    /// Two concurrent requests could each remove one replica and count on the other to stay. So the
    /// entry has a precondition that the shard still has the members that the plan has seen.
    func commit(
        _ command: ClusterCommand, taking node: NodeID,
        plannedBy plan: (ClusterView) throws(ClusterError) -> ChangePlan
    ) async throws(ClusterError) {
        try await commit(command) { () throws(ClusterError) in
            let view = view
            // `redis-cli --cluster` forgets failed nodes, and resets those that it has emptied, and
            // it cannot send an override. So `loses_keys` is implied unless the node is protected.
            let isLiveCopy =
                view.state.role(of: node) == .replica && view.health(of: node).isPresent
            let isProtected =
                isLiveCopy || view.state.holdsLostKeys(node) || view.mayHoldUnreportedKeys(node)
            try await review(plan, in: view, implying: isProtected ? [] : [.losesKeys])
            return view.state.conditionOnGrants ?? view.state.condition(onShardOfReplica: node)
        }
    }

    /// Commits an entry unless its plan shows a risk. If a maintenance is granted between the check
    /// and the commit, the check is repeated.
    func commit(
        _ command: ClusterCommand, plannedBy plan: PlannedChange<Void>.Plan
    ) async throws(ClusterError) {
        try await commit(command) { () throws(ClusterError) in
            let view = try await planningView()
            try await review(plan, in: view)
            return view.state.conditionOnGrants
        }
    }

    /// Commits the command after `check` has passed. If a concurrent change invalidates the check,
    /// both are repeated, up to three times in all.
    ///
    /// - Parameter check: Reviews the change, and returns the condition that it has relied on.
    private func commit(
        _ command: ClusterCommand, after check: () async throws(ClusterError) -> Precondition?
    ) async throws(ClusterError) {
        var attemptsLeft = 3
        while true {
            let condition = checksRisk ? try await check() : nil
            do {
                try await commit(command.expecting(condition))
                return
            } catch {
                attemptsLeft -= 1
                guard case .preconditionFailed = error, context?.condition == nil, attemptsLeft > 0
                else { throw error }
            }
        }
    }
}

extension ChangePlan {
    mutating func addRisk(
        of step: Impact.Step, in view: ClusterView, memory: [NodeID: NodeMemory] = [:]
    ) {
        let before = Impact(of: step.baseline, in: view, memory: memory)
        let after = Impact(of: step, in: view, memory: memory)
        if let refusal = after.contradiction(of: step, since: before, in: view) {
            blockers.append(refusal)
        }
        let risks = after.risks(since: before)
        for risk in risks { add(risk) }
        // A maintenance was granted on the basis of members and settings that this step may change.
        // So check the step again with the nodes under maintenance stopped.
        let granted = Set(view.state.nodesUnderMaintenance.keys)
        guard !granted.isEmpty, !risks.contains(where: { $0.code == .stopsWrites }) else { return }
        for risk in Impact.risks(of: step, stopping: granted, in: view, memory: memory)
        where risk.code == .stopsWrites {
            let message = "while the nodes under maintenance are stopped, \(risk.message)"
            add(Risk(code: risk.code, subject: risk.subject, message: message))
        }
    }

    /// Adds the risks of stopping the node after this step. They are only warnings, because the
    /// node may never be stopped.
    mutating func addRisk(ofStopping node: NodeID, after step: Impact.Step, in view: ClusterView) {
        let risks = Impact(of: step, stopping: [node], in: view)
            .risks(since: Impact(of: step, in: view))
        warnings += risks.map { .risk("while this node is stopped, \($0.message)") }
    }

    /// Adds a risk if the quorum would still depend on the removed voter. Voters leave the Raft
    /// group one at a time, and a removed one leaves first. If one of three is down and another is
    /// removed, the remaining two have no quorum. So the group keeps the removed node, and depends
    /// on it until the other voter is back.
    mutating func addRisk(ofRemovingVoter node: NodeID, in view: ClusterView) {
        let voters = view.voters
        let granted = view.state.nodesUnderMaintenance
        func isUp(_ id: NodeID) -> Bool { granted[id] == nil && view.health(of: id).isPresent }
        guard blockers.isEmpty, voters.contains(node), isUp(node),
            voters.count(where: isUp) > voters.count / 2,
            let absent = voters.first(where: { !isUp($0) })
        else { return }
        let others = view.state.nodes.count { $0.id != node && $0.voting != .never && isUp($0.id) }
        guard others <= (voters.count - 1) / 2 else { return }
        let reason = granted[absent] == nil ? "down" : "under maintenance"
        let message = """
            the quorum depends on node \(node.short) while node \(absent.short) is \(reason); \
            wait until node \(absent.short) is back, or add another node first
            """
        add(Risk(code: .stopsWrites, subject: "node:\(node)", message: message))
    }

    /// Adds a risk if the node's shard still holds the keys of unassigned slots. Those keys are
    /// served again if the shard gets the slots back, which is impossible once the node has left
    /// the shard.
    mutating func addRisk(ofDissolvingShardOf node: NodeID, in state: ClusterState) {
        guard blockers.isEmpty, state.role(of: node) == .primary else { return }
        let held = state.generations.formerOwners(besides: state.slots)
            .filter { $0.shard == state.nodes[node]?.shard }
        guard !held.isEmpty else { return }
        let count = SlotSet(held.map(\.range)).count
        let message = """
            node \(node.short) may hold the only copy of keys in \(count) unassigned slots; \
            assign these slots first
            """
        add(Risk(code: .losesKeys, subject: "node:\(node)", message: message))
    }

    /// Adds a risk if a replica in a shard without slots holds keys that its primary has lost. This
    /// happens when the empty primary has given all slots away. `Impact` misses it, because it
    /// covers only shards with slots.
    mutating func addRisk(ofErasingLostKeysOn node: NodeID, in state: ClusterState) {
        guard state.holdsLostKeys(node), let shard = state.nodes[node]?.shard,
            !state.slots.hasSlots(shard)
        else { return }
        let message = """
            node \(node.short) may hold the only copy of keys that its primary lost; if the node \
            runs with persistence, you can save them by promoting it with an unsafe failover and \
            exporting its recovery files
            """
        add(Risk(code: .losesKeys, subject: "node:\(node)", message: message))
    }

    /// Adds a risk if the node may hold keys that its primary has lost, but has not reported them,
    /// for example because it is down.
    mutating func addRisk(ofErasingUnreportedKeysOn node: NodeID, in view: ClusterView) {
        guard view.mayHoldUnreportedKeys(node), !view.state.holdsLostKeys(node) else { return }
        let message = """
            the shard of node \(node.short) may have lost keys in a restart or a failover, and \
            this node may hold their only copy; unless it is permanently lost, let it run until it \
            is in sync
            """
        add(Risk(code: .losesKeys, subject: "node:\(node)", message: message))
    }

    mutating func add(_ risk: Risk) {
        guard let code = risk.code else { return warnings.append(.risk(risk.message)) }
        let blocker = Blocker(
            code: code, subject: risk.subject, message: risk.message, isOverridable: true)
        blockers.append(.blocked([blocker]))
    }

    /// Returns a copy of the plan in which the blockers with these codes are only warnings.
    func overriding(_ codes: Set<Blocker.Code>) -> ChangePlan {
        var plan = self
        plan.blockers = []
        for error in blockers {
            if let blocker = error.overridable.first, codes.contains(blocker.code) {
                plan.warnings.append(.risk(blocker.message))
            } else {
                plan.blockers.append(error)
            }
        }
        return plan
    }
}

extension ClusterError {
    fileprivate var overridable: [Blocker] {
        if case .blocked(let blockers) = self { blockers.filter(\.isOverridable) } else { [] }
    }
}

extension ClusterView {
    /// Whether the node may have keys that its shard has lost, although it has not reported any.
    func mayHoldUnreportedKeys(_ node: NodeID) -> Bool {
        awaitsRestartedPrimary(node) || hasMissedKeyLoss(node)
    }

    /// Whether the replica's primary has restarted and does not serve yet, and no other replica is
    /// known to have the keys. Only the coming failover shows what the primary found on its disk.
    private func awaitsRestartedPrimary(_ node: NodeID) -> Bool {
        guard let shard = state.nodes[node].flatMap({ state.shards[$0.shard] }),
            shard.primary != node, state.holdsKeys(shard.id), health(of: shard.primary).isPresent,
            let admitted = state.processes[shard.primary], admitted.boot < boot(of: shard.primary)
        else { return false }
        return !shard.replicas.contains {
            $0 != node && health(of: $0).isPresent && isInSync($0, in: shard)
        }
    }

    /// Whether the node was down when its shard may have lost keys, and is not known to have
    /// compared its data with the shard's since.
    ///
    /// The state does not record that a node was in sync at some time. So this also holds for a
    /// node that has caught up and then failed again, unless a later failover shows newer data.
    private func hasMissedKeyLoss(_ node: NodeID) -> Bool {
        let missed = state.failovers.last {
            $0.mayHaveLostKeys && $0.candidate(node)?.verdict == .silent
        }
        guard let missed else { return false }
        let histories = state.failovers.compactMap { $0.candidate(node)?.position?.history }
        if histories.contains(where: { $0 >= missed.id }) { return false }
        // If the node is no longer a member, it counts only if the autopilot has removed it. It may
        // then still come back, and set its keys aside.
        guard let member = state.nodes[node] else {
            return state.tombstones[node]?.mayReturn == true
        }
        guard member.shard == missed.shard else { return !health(of: node).isPresent }
        return state.shards[member.shard]?.isActive(node) == false
    }
}

extension FailoverRecord {
    /// Whether this failover may have lost more than the failed primary's latest writes. That
    /// includes any restart with an unknown loss, because it cannot be distinguished from a restart
    /// after damaged files were repaired.
    fileprivate var mayHaveLostKeys: Bool {
        guard account.lostBytes != 0 else { return false }
        let verdict = candidate(primary)?.verdict
        return primary == formerPrimary || verdict == .incomplete || verdict == .otherHistory
    }

    fileprivate func candidate(_ node: NodeID) -> FailoverCandidate? {
        account.candidates.first { $0.node == node }
    }
}

extension ClusterState {
    /// A precondition that fails if a maintenance is granted after this state; nil if none is
    /// waiting.
    fileprivate var conditionOnGrants: Precondition? {
        guard openMaintenances.contains(where: { $0.state == .waiting }) else { return nil }
        return Precondition(cluster: id, subject: .topology, revisions: [revision])
    }

    /// A precondition that the members of the node's shard are unchanged; nil if the node is not a
    /// replica.
    fileprivate func condition(onShardOfReplica node: NodeID) -> Precondition? {
        guard let shard = nodes[node].flatMap({ shards[$0.shard] }), shard.primary != node else {
            return nil
        }
        return Precondition(cluster: id, subject: .shard(shard.id), revisions: [shard.revision])
    }
}
