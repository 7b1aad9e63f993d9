// The leader's loop over the planner (DESIGN D26). It runs as a task, so a large plan delays no
// heartbeat. It keeps nothing that the next leader needs, and takes one step of each plan.

package import ClusterEngine
@_spi(Mutants) package import EmberCluster
import RaftConsensus

extension ClusterService {
    /// Waits run out without a change of the view, so the leader plans at least this often.
    private static let planInterval = Duration.seconds(1)
    /// The pause between two plans of a cluster that keeps changing.
    private static let planPause = Duration.milliseconds(50)

    /// Takes the planner's steps while this node leads, until the task is cancelled or the node
    /// stops.
    package func runAutopilot() async {
        async let watching: Void = watchLoad()
        while !Task.isCancelled, !published.isClosed {
            let view = await published.view(by: deadline(.seconds(60)), satisfying: \.isPiloting)
            guard view.isPiloting, !published.isClosed else { continue }
            let caller = Caller(
                principal: Principal(name: Job.autopilot, role: .operator),
                address: view.selfAddress.resp, action: "plan")
            if (try? await acting(for: caller).pilot(view)) == true { continue }
            await control.sleep(for: Self.planPause)
            _ = await published.view(by: deadline(Self.planInterval)) {
                [index = view.raft.applied] in
                $0.raft.applied != index
            }
        }
        await watching
    }

    /// The plan for a spec, which need not be the cluster's. The nodes are asked for their memory
    /// only if there are steps that may depend on it.
    package func plan(for spec: ClusterSpec, in view: ClusterView) async -> ClusterPlan {
        var readings = sampledReadings(for: spec, in: view)
        let draft = ClusterPlan(for: spec, in: view, readings: readings, at: now())
        let lacksRoom = draft.obstacles.contains { $0.code == .noRoom }
        guard !draft.steps.isEmpty || lacksRoom else { return draft }
        readings.memory = await memory(of: view.state.nodes.map(\.id), in: view)
        let movesSlots = draft.steps.contains { step in
            if case .migration = step.job { step.isReady } else { false }
        }
        if movesSlots || lacksRoom { readings.slotBytes = try? await weighSlots(.memory) }
        return ClusterPlan(for: spec, in: view, readings: readings, at: now())
    }

    /// - Returns: Whether it has changed something.
    private func pilot(_ view: ClusterView) async throws(ClusterError) -> Bool {
        if let job = view.state.outdatedPlanJob {
            try await end(job, .failed(.notReady("the spec has changed; apply its plan")))
            return true
        }
        guard let spec = view.state.automation.spec,
            ClusterSpec.Goal.allCases.contains(where: { view.state.isAutomatic($0, by: spec) })
                || published.plans.needsRefresh(in: view, at: now())
        else { return false }
        let plan = await plan(for: spec, in: view)
        published.plans.record(plan, in: view, at: now())
        guard
            let step = plan.steps.first(where: {
                $0.isReady && view.state.isAutomatic($0.goal, by: spec)
            })
        else { return try await endPlanJob(after: plan, in: view) }
        // The nodes may have taken a while to answer, and the log does not know who is up.
        guard self.view.isPiloting, self.view.hasSameAbsentMembers(as: view) else { return false }
        var condition: Precondition? = Precondition(
            cluster: view.state.id, subject: .topology, revisions: [view.state.revision])
        if Mutant.stepGuardIgnored.isPlanted { condition = nil }
        var caller = caller
        caller.reason = step.reason
        _ = try await acting(for: caller).start(
            step.job, for: .step(step.goal, because: step.reason), createdBy: Job.autopilot,
            idempotencyKey: nil, expecting: condition)
        return true
    }

    /// An operator's job ends when the cluster is in shape, or when only blockers are left.
    private func endPlanJob(
        after plan: ClusterPlan, in view: ClusterView
    ) async throws(ClusterError) -> Bool {
        guard let job = view.state.planJobs.first,
            !view.state.jobs.contains(where: {
                $0.status == .running && $0.createdBy == Job.autopilot
            })
        else { return false }
        if plan.isInShape {
            try await end(job, .succeeded)
        } else if let blocker = plan.blockers.first, plan.blockers.count == plan.obstacles.count {
            try await end(job, .failed(.notReady(blocker.message)))
        } else {
            return false
        }
        return true
    }

    /// The audit has the operator's request, and each step.
    private func end(_ job: Job, _ status: Job.Status) async throws(ClusterError) {
        try await acting(for: .node).commit(.endJob(job.id, status, at: wallMilliseconds()))
    }
}

extension ClusterView {
    /// Whether this node leads a cluster that has, or has had, a spec.
    var isPiloting: Bool {
        raft.role == .leader && raft.applied == raft.commit && state.automation.specRevision > 0
            && state.seal == nil && remembered == nil
    }
}

extension ClusterState {
    fileprivate var outdatedPlanJob: Job? {
        jobs.first { job in
            guard job.status == .running, case .plan(let order) = job.kind else { return false }
            return order.specRevision != automation.specRevision
        }
    }
}
