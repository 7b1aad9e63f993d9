// The phases of a run that are about the spec.

import ClusterEngine
import ClusterService
import EmberCluster
import ShardReplication

extension World {
    /// A step that has failed five times waits for more than a minute. In nanoseconds.
    private static let specLimit: Int64 = 180_000_000_000
    /// Longer than a restarted shard waits for its absent members. In nanoseconds.
    private static let outageLimit: Int64 = 15_000_000_000

    // MARK: Before the faults

    /// The remaining nodes join as spares, and an operator gives the cluster its spec. The replicas
    /// were chosen without regard to it, so the planner has work when the faults begin.
    func declareSpec() {
        guard let autopilot = plan.autopilot, violation == nil else { return }
        enter("spec")
        var random = streams.stream("spares")
        for spare in nodes.dropFirst(plan.nodeCount).dropLast(plan.replicaCount) {
            let job = makeJob(.join(JoinTarget(spare.address)), at: nodes[0], using: &random)
            propose(.createJob(job), at: nodes[0])
        }
        let hasAll = run(for: 30_000_000_000) { [self] in
            guard let state = reference?.state, isConverged, openWork.isEmpty else { return false }
            return state.nodes.count { !$0.zone.isEmpty && !$0.hostLabel.isEmpty } == nodes.count
                && state.shards.reduce(0) { $0 + $1.replicas.count } == plan.replicaCount
        }
        guard hasAll else { return fail(.setupTimedOut, "no spares within 30 s: \(differences)") }
        // The operators who make the replicas must see that they are done.
        run(for: 100_000_000)
        startLoad()
        propose(.automate(.specify(autopilot.spec)), at: nodes[0])
        let hasSpec = run(for: 10_000_000_000) { [self] in reference?.state.automation.spec != nil }
        if !hasSpec { fail(.setupTimedOut, "no spec within 10 s: \(differences)") }
    }

    // MARK: After the faults

    /// A healthy cluster reaches its spec, or its plan names a true blocker. It stays so for longer
    /// than the planner waits for anything.
    func reachSpec() {
        guard let autopilot = plan.autopilot, autopilot.maintenances != .aloneWithoutSpec,
            violation == nil
        else { return }
        enter("reach the spec")
        let restTime = autopilot.spec.repairWait.wholeNanoseconds + 2_000_000_000
        let end = time + Self.specLimit
        var restsSince = time
        var servedAt = time
        var revision = reference?.state.revision
        var open: [String] = []
        while time - restsSince < restTime {
            guard time < end else {
                return fail(
                    .specNotReached, "not in its spec within 180 s: \(open.joined(separator: "; "))"
                )
            }
            run(for: 500_000_000)
            guard violation == nil else { return }
            discardLostKeys()
            let needed = indispensableNodes
            if needed.isEmpty { servedAt = time }
            if time - servedAt > Self.outageLimit { needed.forEach(recover) }
            let found = reviewPlan() + needed.map { "n\($0.index) is needed" }
            if !found.isEmpty || revision != reference?.state.revision {
                open = found.isEmpty ? ["the topology keeps changing"] : found
                restsSince = time
                revision = reference?.state.revision
            }
        }
        checker(PlannerChecker.self)?.expectRest()
    }

    /// The destroyed nodes that the cluster may be waiting for: it has no leader, or their shard
    /// has no primary. Which nodes those are depends on all other faults, so no budget can say it.
    private var indispensableNodes: [SimNode] {
        let destroyed = nodes.filter(\.isDestroyed)
        guard let state = leaderView?.state else { return destroyed }
        let shards = unserved
        return destroyed.filter { node in
            node.identity.flatMap { state.nodes[$0.node] }.map { shards.contains($0.shard) } == true
        }
    }

    /// The autopilot leaves a replica with keys that its primary has lost to the operator.
    private func discardLostKeys() {
        guard let state = leaderView?.state else { return }
        for node in nodes {
            guard let id = node.identity?.node, state.holdsLostKeys(id) else { continue }
            if node.isDestroyed {
                recover(node)
            } else if node.process?.replicator.hasPrimaryLostKeys == true {
                removeKeys(of: node)
                start(node)
            }
        }
    }

    /// The operator gets the machine to run after all.
    private func recover(_ node: SimNode) {
        enter("n\(node.index) is recovered")
        node.brokenBy = nil
        start(node)
    }

    private var leaderView: ClusterView? {
        members.first { $0.process?.present.isLeader == true }?.process?.published.view
    }

    /// An operator reads the plan, lets the autopilot go on, and applies what it only advises.
    ///
    /// - Returns: What is left to do, or wrong in the plan; empty when there is nothing.
    func reviewPlan() -> [String] {
        guard let view = leaderView, let spec = view.state.automation.spec,
            let leader = members.first(where: { $0.identity?.node == view.selfID })
        else { return ["no leader has the spec: \(differences)"] }
        if view.state.automation.pauses[.autopilot] != nil {
            give(.resume, 0)
            return ["the autopilot is paused"]
        }
        if spec.shapeMode == .off {
            give(.shape, Int(ClusterSpec.Mode.auto.rawValue))
            return ["the shape is off"]
        }
        let now = leader.clock.now(at: time)
        let shown = ClusterPlan(for: spec, in: view, at: now)
        let ready = shown.steps.filter(\.isReady)
        if view.state.planJobs.isEmpty, ready.contains(where: { spec.mode(of: $0.goal) == .advise })
        {
            give(.apply, 0)
        }
        let census = SpecCensus(view: view, spec: spec, now: now)
        var found = [differences].filter { !$0.isEmpty } + openWork + misjudgedNodes(in: census)
        found += ready.map { "a step is ready: \($0.reason)" } + census.objections(to: shown)
        guard !found.isEmpty else { return [] }
        let blockers = shown.blockers.map { "\($0.code.rawValue): \($0.message)" }
        return found + ["the plan has the blockers \(blockers)", census.layout(in: self)]
    }

    /// Each node that runs is a member again, and the leader has given up each one that does not.
    private func misjudgedNodes(in census: SpecCensus) -> [String] {
        nodes.compactMap { node -> String? in
            guard let listed = node.identity.flatMap({ census.state.nodes[$0.node] }) else {
                return node.isDestroyed ? nil : "n\(node.index) is back, and no member"
            }
            return node.isDestroyed && !census.isLost(listed) ? "n\(node.index) is not lost" : nil
        }
    }
}
