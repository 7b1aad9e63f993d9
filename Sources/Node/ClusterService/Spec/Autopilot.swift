import ClusterEngine
@_spi(Mutants) import EmberCluster
import RaftConsensus

/// The leader's loop that runs the planner (see "Planner and impact" in ClusterEngine/DESIGN.md).
/// It runs as a task, so that a large plan delays no heartbeat. It keeps no state that the next
/// leader needs. It takes one step of a plan, and then plans again.
package struct Autopilot: Sendable {
    /// The leader plans at least this often, because a delay in the planner, such as the wait
    /// before a repair, can expire while the cluster state stays the same.
    private static let planInterval = Duration.seconds(1)
    /// The pause between two plans of a cluster that keeps changing.
    private static let planPause = Duration.milliseconds(50)
    /// The shortest time between two queries of the nodes' memory use, however many steps the
    /// autopilot takes.
    private static let surveyInterval = Duration.seconds(1)
    /// The interval between memory queries while the plan has only blockers, which may last for
    /// days.
    private static let blockedSurveyInterval = Duration.seconds(5)
    /// The longest time between two queries of the nodes' memory use. They are repeated because a
    /// shard can outgrow the memory of a replica.
    private static let surveyAgeLimit = Duration.seconds(30)

    /// The result of the last memory query: the answers, when they arrived, the applied log index
    /// before the query, and whether the memory of each slot was requested too.
    private typealias Survey = (
        readings: PlannerReadings, time: Instant, index: Revision, isWeighed: Bool
    )

    private let service: ClusterService

    package init(_ service: ClusterService) { self.service = service }

    /// Takes the planner's steps while this node leads, until the task is cancelled or the node
    /// stops.
    package func run() async {
        async let watching: Void = LoadSampler(service).run()
        var survey: Survey?
        while !Task.isCancelled, !service.published.isClosed {
            let view = await service.published.view(
                by: service.deadline(.seconds(60)), satisfying: \.isPiloting)
            guard view.isPiloting, !service.published.isClosed else { continue }
            let caller = Caller(
                principal: Principal(name: Job.Creator.autopilot.text, role: .operator),
                address: view.selfAddress.resp, action: "plan")
            var pause = Self.planPause
            do {
                if try await Autopilot(service.acting(for: caller)).pilot(view, &survey) {
                    continue
                }
            } catch {
                // Retry quickly only if a concurrent change has failed the step's precondition.
                // Other errors would recur, and each refused step adds an entry to the Raft log.
                if case .preconditionFailed = error {} else { pause = Self.planInterval }
            }
            await service.control.sleep(for: pause)
            let index = view.raft.applied
            _ = await service.published.view(by: service.deadline(Self.planInterval)) {
                $0.raft.applied != index
            }
        }
        await watching
    }

    /// - Returns: Whether this round has changed something, or has queried the nodes. A query may
    ///   take a while, so the next step is planned on a fresh view.
    private func pilot(
        _ view: ClusterView, _ survey: inout Survey?
    ) async throws(ClusterError) -> Bool {
        if let job = view.state.outdatedPlanJob {
            try await end(
                job,
                .failed(
                    .notReady(
                        "the spec has changed since this plan was made; apply the new plan")))
            return true
        }
        if let update = view.failureUpdate(at: service.now()) {
            try await service.acting(for: .node).commit(update)
            return true
        }
        guard let spec = view.state.automation.spec,
            ClusterSpec.Goal.allCases.contains(where: { view.state.isAutomatic($0, by: spec) })
                || service.published.plans.needsRefresh(in: view, at: service.now())
        else { return false }
        var readings = service.published.load.readings(for: spec, in: view, at: service.now())
        // Discard the nodes' answers if a maintenance window has ended since the query, because a
        // node may have been stopped in that window after it answered.
        if view.state.hasEndedMaintenance(after: survey?.index ?? .max) { survey = nil }
        let age = survey?.time.duration(to: service.now()) ?? Self.surveyAgeLimit
        let recent = age < Self.blockedSurveyInterval ? survey?.readings : nil
        if let survey, recent != nil || readings.memory.isEmpty {
            readings.memory = survey.readings.memory
        }
        readings.slotBytes = recent?.slotBytes ?? readings.slotBytes
        let plan = ClusterPlan(for: spec, in: view, readings: readings, at: service.now())
        let lacksWeights = plan.needsSlotBytes && survey?.isWeighed != true
        if age >= Self.surveyInterval(for: plan, in: view.state) || lacksWeights {
            let answers = await service.readings(for: plan, in: view, beside: readings)
            survey = (answers, service.now(), view.raft.applied.rawValue, plan.needsSlotBytes)
            return true
        }
        service.published.plans.record(plan, in: view, at: service.now())
        let due = plan.steps.first { $0.isReady && view.state.isAutomatic($0.goal, by: spec) }
        guard let step = due else { return try await endPlanJob(after: plan, in: view) }
        var condition: Precondition? = Precondition(
            cluster: view.state.id, subject: .topology, revisions: [view.state.revision])
        if Mutant.stepGuardIgnored.isPlanted { condition = nil }
        var caller = service.caller
        caller.reason = step.reason
        _ = try await service.acting(for: caller).start(
            step.job, for: .step(step.goal, because: step.reason),
            createdBy: Job.Creator.autopilot.text,
            idempotencyKey: nil, expecting: condition)
        return true
    }

    private static func surveyInterval(for plan: ClusterPlan, in state: ClusterState) -> Duration {
        if !plan.steps.isEmpty { return surveyInterval }
        return plan.needsMemory(in: state) ? blockedSurveyInterval : surveyAgeLimit
    }

    /// Ends the operation that an operator has started to apply the plan, once the cluster has
    /// converged or only blockers are left. Returns whether it has ended one.
    private func endPlanJob(
        after plan: ClusterPlan, in view: ClusterView
    ) async throws(ClusterError) -> Bool {
        guard let job = view.state.planJobs.first,
            !view.state.jobs.contains(where: {
                $0.status == .running && $0.isCreated(by: .autopilot)
            })
        else { return false }
        if plan.isConverged {
            try await end(job, .succeeded)
        } else if let blocker = plan.lastingBlockers.first, !plan.isWaiting {
            try await end(job, .failed(.notReady(blocker.message)))
        } else {
            return false
        }
        return true
    }

    /// Ends the job without an audit record, because the audit log already has the operator's
    /// request and each step.
    private func end(_ job: Job, _ status: Job.Status) async throws(ClusterError) {
        try await service.acting(for: .node).commit(
            .endJob(job.id, status, at: service.wallMilliseconds()))
    }
}

extension ClusterView {
    /// Whether this node is the Raft leader, has applied all committed entries, and has not stopped
    /// serving in order to join another cluster.
    var isLeading: Bool {
        raft.role == .leader && raft.applied == raft.commit && state.seal == nil
            && remembered == nil
    }

    /// Whether this node leads a cluster that has, or has had, a spec.
    fileprivate var isPiloting: Bool { isLeading && state.automation.specRevision > 0 }
}

extension ClusterPlan {
    func needsMemory(in state: ClusterState) -> Bool {
        !steps.isEmpty || lacksRoom || state.outages.contains { $0.kind == .memoryFull }
    }

    var needsSlotBytes: Bool {
        lacksRoom || steps.contains { if case .migration = $0.job { true } else { false } }
    }

    /// Whether the plan is waiting for something that needs no operator, so that more steps may
    /// follow. Waiting for enough load measurements does not count.
    fileprivate var isWaiting: Bool {
        blockers.contains { $0.code == .waiting && $0.goal != .load }
    }

    private var lacksRoom: Bool { blockers.contains { $0.code == .noRoom || $0.code == .risky } }
}

extension ClusterState {
    fileprivate func hasEndedMaintenance(after index: Revision) -> Bool {
        jobRecords.maintenances.contains { record in
            jobs[record.id].map { $0.status.isEnded && $0.revision > index } == true
        }
    }

    fileprivate var outdatedPlanJob: Job? {
        jobs.first { job in
            guard job.status == .running, case .plan(let request) = job.kind else { return false }
            return request.specRevision != automation.specRevision
        }
    }
}
