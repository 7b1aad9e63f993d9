// The one function from a spec and a cluster to the steps between them (DESIGN D26). It is pure.
//
// The planner takes each step in a model of the cluster, so later steps follow from earlier ones.
// A step is *ready* if it is safe in the cluster as it is, and no earlier step or running operation
// concerns its shard or its node. Whoever takes a step plans again, so no plan is ever kept.

@_spi(Mutants) package import EmberCluster

extension ClusterPlan {
    /// The plan for the spec. It is empty for goals whose mode is off.
    ///
    /// - Parameter now: On the clock of the view's node.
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
    /// The cluster after the steps so far.
    var layout: Layout
    var plan = ClusterPlan()

    /// Emptied shards give spares, and these repair other shards. That may empty further ones.
    private static let passLimit = 3

    init(_ spec: ClusterSpec, _ view: ClusterView, _ readings: PlannerReadings, at now: Instant) {
        self.spec = spec
        self.view = view
        self.readings = readings
        restraints = Restraints(in: view, spec)
        layout = Layout(view, spec, at: now)
    }

    var copyCount: Int { view.state.copyCount(by: spec) }

    var wholeCluster: String { "cluster:\(view.state.id)" }

    mutating func run() {
        guard view.state.slots.isComplete else { return awaitSlots() }
        if spec.shapeMode != .off { planShape() }
        if spec.primariesMode != .off { spreadPrimaries() }
        if spec.loadMode != .off, !view.state.hasDatabases { balanceLoad() }
        if let goal = plan.differences.first?.goal ?? plan.steps.first?.goal {
            applyBrakes(to: goal)
        }
    }

    private mutating func planShape() {
        let present = layout
        noteShapeDifferences()
        for _ in 0..<Self.passLimit {
            let before = (steps: plan.steps.count, serving: layout.serving.count)
            // An obstacle of an earlier pass may be gone. A delayed handover is planned only once.
            plan.obstacles.removeAll {
                $0.goal != .copies || ![.paused, .stepFailed].contains($0.code)
            }
            keepCopies()
            separateMembers()
            keepShardCount()
            if before == (plan.steps.count, layout.serving.count) { break }
        }
        noteWaits(in: present)
        // Steps that nobody takes must not hold up the lower goals.
        if !view.state.isAutomatic(.copies, by: spec) { layout = present }
    }

    // MARK: Brakes

    private mutating func awaitSlots() {
        guard let goal = Goal.allCases.first(where: { spec.mode(of: $0) != .off }) else { return }
        let count = HashSlot.count - view.state.slots.assignedCount
        differ(goal, wholeCluster, "\(count.of("slot")) without an owner")
        obstruct(
            .slotsUnassigned, goal, wholeCluster,
            "no step is taken while slots have no owner; bootstrap the cluster, or assign them")
    }

    /// Many nodes that fail together are a partition or a lost zone. Copies would load the rest.
    private mutating func applyBrakes(to goal: Goal) {
        let down = layout.downCount
        let all = view.state.nodes.count
        var isMassFailure = down * 3 > all
        if Mutant.massFailureRepaired.isPlanted { isMassFailure = false }
        if let pause = view.state.pause(of: .autopilot, at: view.wallMilliseconds) {
            obstruct(.paused, goal, wholeCluster, "the autopilot is paused: \(pause.reason)")
        } else if isMassFailure {
            obstruct(
                .tooManyDown, goal, wholeCluster,
                "\(down) of \(all) nodes are down, which is more than a third; start them, remove "
                    + "them, or add spares")
        } else {
            return
        }
        for index in plan.steps.indices { plan.steps[index].isReady = false }
    }

    // MARK: The plan

    mutating func differ(_ goal: Goal, _ subject: String, _ message: String) {
        plan.differences.append(.init(goal: goal, subject: subject, message: message))
    }

    mutating func obstruct(
        _ code: ClusterPlan.Obstacle.Code, _ goal: Goal, _ subject: String, _ message: String
    ) {
        plan.obstacles.append(.init(code: code, goal: goal, subject: subject, message: message))
    }

    mutating func step(_ goal: Goal, _ job: Job.Kind, isReady: Bool, because reason: String) {
        plan.steps.append(.init(goal: goal, job: job, reason: reason, isReady: isReady))
    }
}

extension ClusterState {
    /// The running jobs by which operators apply the plan of the present spec.
    package var planJobs: [Job] {
        let kind = Job.Kind.plan(PlanOrder(specRevision: automation.specRevision))
        return jobs.filter { $0.status == .running && $0.kind == kind }
    }

    /// Whether the autopilot takes the steps of the goal: by its mode, or for an operator.
    package func isAutomatic(_ goal: ClusterSpec.Goal, by spec: ClusterSpec) -> Bool {
        spec.mode(of: goal) == .auto || spec.mode(of: goal) == .advise && !planJobs.isEmpty
    }
}

extension Int {
    /// "1 slot", "2 slots".
    func of(_ noun: String, _ plural: String? = nil) -> String {
        "\(self) \(self == 1 ? noun : plural ?? noun + "s")"
    }
}
