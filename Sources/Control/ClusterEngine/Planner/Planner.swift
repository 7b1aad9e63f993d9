// A pure function that computes the steps that bring a cluster to its spec (see
// "Planner and impact" in ClusterEngine/DESIGN.md).
//
// The planner takes each step in a model of the cluster, so later steps follow from earlier ones. A
// step is *ready* if it is safe in the cluster as it is, and no earlier step or running operation
// concerns its shard or its node. The caller plans again after each step, so no plan is ever
// stored.

@_spi(Mutants) package import EmberCluster

extension ClusterPlan {
    /// The plan for the spec. It is empty for goals whose mode is off.
    ///
    /// - Parameter now: The current time on the clock of the node that made the view.
    package init(
        for spec: ClusterSpec, in view: ClusterView, readings: PlannerReadings = PlannerReadings(),
        at now: Instant
    ) {
        var planner = Planner(spec, view, readings, at: now)
        planner.run()
        self = planner.plan
    }
}

struct Planner {
    typealias Goal = ClusterSpec.Goal

    let spec: ClusterSpec
    let view: ClusterView
    let readings: PlannerReadings
    let restraints: Restraints
    /// A model of the cluster as it will be after the steps that were planned so far.
    var layout: Layout
    var plan = ClusterPlan()

    /// How often the planner repeats its pass over the number of copies, the failure domains and
    /// the number of shards. Several passes are needed because emptied shards yield spares, which
    /// repair other shards, and that may allow further shards to be emptied.
    private static let passLimit = 3
    /// A slot that a tool such as redis-cli has left in the migrating state for longer than this
    /// counts as abandoned.
    private static let openSlotTimeLimit = Duration.seconds(600)

    init(_ spec: ClusterSpec, _ view: ClusterView, _ readings: PlannerReadings, at now: Instant) {
        self.spec = spec
        self.view = view
        self.readings = readings
        restraints = Restraints(in: view, spec)
        layout = Layout(view, spec, memory: readings.memory, at: now)
        markUnfitMembers()
    }

    var copyCount: Int { view.state.copyCount(by: spec) }

    var wholeCluster: String { "cluster:\(view.state.id)" }

    mutating func run() {
        guard view.state.slots.isComplete else { return awaitSlots() }
        let present = layout
        if spec.shapeMode != .off { planShape() }
        if spec.primariesMode != .off {
            relieveImpairedPrimaries(in: present)
            spreadPrimaries()
        }
        if spec.loadMode != .off, !view.state.hasDatabases { balanceLoad() }
        if let goal = plan.differences.first?.goal ?? plan.steps.first?.goal {
            applyBrakes(to: goal)
            awaitResharding()
            awaitShardRecovery()
        }
    }

    private mutating func planShape() {
        let present = layout
        noteShapeDifferences()
        for _ in 0..<Self.passLimit {
            let before = (steps: plan.steps.count, serving: layout.serving.count)
            // Drop the blockers of the earlier pass, because they may no longer apply. Keep those
            // of a delayed handover or replica swap, because the next pass would not add them
            // again.
            plan.blockers.removeAll {
                if $0.goal == .failureDomains { return $0.code != .waiting }
                return $0.goal != .copies || ![.paused, .stepFailed, .risky].contains($0.code)
            }
            keepCopies()
            separateMembers()
            keepShardCount()
            if before == (plan.steps.count, layout.serving.count) { break }
        }
        explainZoneOutages(in: present)
        noteWaits(in: present)
        notePersistentFaults(in: present)
        // If the autopilot only recommends the steps above, plan the primaries and the load for the
        // cluster as it is, so that they do not wait for steps that may never be taken.
        if !view.state.isAutomatic(.copies, by: spec) { layout = present }
    }

    // MARK: Brakes

    private mutating func awaitSlots() {
        guard let goal = Goal.allCases.first(where: { spec.mode(of: $0) != .off }) else { return }
        let count = HashSlot.count - view.state.slots.assignedCount
        differ(goal, wholeCluster, "\(count.of("slot")) without an owner")
        addBlocker(
            .slotsUnassigned, goal, wholeCluster,
            """
            the autopilot does nothing while slots are unassigned; bootstrap the cluster, or \
            assign the slots
            """)
    }

    /// Holds back all steps while the autopilot is paused, or too many nodes are down.
    private mutating func applyBrakes(to goal: Goal) {
        var failure = massFailure
        if Mutant.massFailureRepaired.isPlanted { failure = nil }
        if let pause = view.state.pause(of: .autopilot, at: view.wallMilliseconds) {
            addBlocker(.paused, goal, wholeCluster, "the autopilot is paused: \(pause.reason)")
        } else if let (down, all, zone) = failure {
            let scope = zone.map { "besides those of zone \($0), " } ?? ""
            addBlocker(
                .tooManyDown, goal, wholeCluster,
                """
                \(scope)\(down) of \(all) nodes are down, which is more than a third; start them, \
                remove them, or add spares
                """)
        } else {
            return
        }
        for index in plan.steps.indices { plan.steps[index].isReady = false }
    }

    /// Holds back all steps but repairs while a client moves slots, and for the repair wait
    /// afterwards. `redis-cli --cluster` reads the roles of the nodes once, and fails if one of
    /// them changes.
    private mutating func awaitResharding() {
        let state = view.state
        func isRecent(_ time: Int64?, within span: Duration) -> Bool {
            time.map { Duration(between: $0, and: view.wallMilliseconds) < span } ?? false
        }
        let isResharding =
            isRecent(state.automation.memory.slotClosedAt, within: spec.repairWait)
            || state.openSlots.contains {
                isRecent(state.jobs[$0.job]?.createdAt, within: Self.openSlotTimeLimit)
            }
        guard isResharding else { return }
        let held = plan.steps.indices.filter { !repairsFault(plan.steps[$0].job) }
        guard let first = held.first else { return }
        for index in held { plan.steps[index].isReady = false }
        addBlocker(
            .waiting, plan.steps[first].goal, wholeCluster,
            """
            the autopilot is waiting, because a client such as redis-cli is moving slots, or did \
            so recently
            """)
    }

    /// Holds back all steps but new replicas and repairs while a lost shard is being recovered,
    /// because moving slots or primaries would make the restore of its slots begin again.
    private mutating func awaitShardRecovery() {
        guard let recovery = view.state.shardRecoveries.first else { return }
        let held = plan.steps.indices.filter { index in
            let job = plan.steps[index].job
            if case .membership(let change) = job, change.action == .add { return false }
            return !repairsFault(job)
        }
        guard let first = held.first else { return }
        for index in held { plan.steps[index].isReady = false }
        addBlocker(
            .waiting, plan.steps[first].goal, wholeCluster,
            "the autopilot is waiting until operation \(recovery.id) has recovered a lost shard")
    }

    /// Whether the step helps a shard that refuses writes, or that has a failing member.
    private func repairsFault(_ job: Job.Kind) -> Bool {
        var id: ShardID?
        if case .membership(let change) = job, change.action == .add { id = change.shard }
        if case .failover(let request) = job { id = request.shard }
        let state = view.state
        guard let shard = id.flatMap({ state.shards[$0] }) else { return false }
        return state.writeRefusal(of: shard) != nil
            || ([shard.primary] + shard.replicas).contains { state.failures[$0]?.isFailing == true }
    }

    // MARK: The plan

    /// Records a difference from the spec. For the goals of primaries and load, it is only advice
    /// unless the autopilot acts on them. Differences in copies, failure domains and shards always
    /// count, because the cluster's safety depends on them.
    mutating func differ(
        _ goal: Goal, _ subject: String, _ message: String, isAdvice: Bool = false
    ) {
        let isAdvice = isAdvice || goal > .shards && !view.state.isAutomatic(goal, by: spec)
        plan.differences.append(
            .init(goal: goal, subject: subject, message: message, isAdvice: isAdvice))
    }

    mutating func addBlocker(
        _ code: ClusterPlan.Blocker.Code, _ goal: Goal, _ subject: String, _ message: String
    ) {
        plan.blockers.append(.init(code: code, goal: goal, subject: subject, message: message))
    }

    mutating func step(_ goal: Goal, _ job: Job.Kind, isReady: Bool, because reason: String) {
        plan.steps.append(.init(goal: goal, job: job, reason: reason, isReady: isReady))
    }
}

extension ClusterState {
    /// The running operations that operators have started to apply the plan for the present spec.
    package var planJobs: [Job] {
        let kind = Job.Kind.plan(PlanRequest(specRevision: automation.specRevision))
        return jobs.filter { $0.status == .running && $0.kind == kind }
    }

    /// Whether the autopilot carries out the steps for the goal: either its mode is `auto`, or its
    /// mode is `advise` and an operator is applying the plan.
    package func isAutomatic(_ goal: ClusterSpec.Goal, by spec: ClusterSpec) -> Bool {
        spec.mode(of: goal) == .auto || spec.mode(of: goal) == .advise && !planJobs.isEmpty
    }
}

extension Int {
    /// This number with the noun in the right form: "1 slot", "2 slots".
    func of(_ noun: String, _ plural: String? = nil) -> String {
        "\(self) \(self == 1 ? noun : plural ?? noun + "s")"
    }
}
