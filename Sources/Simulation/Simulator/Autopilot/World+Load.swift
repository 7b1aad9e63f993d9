// The runs in which the planner balances a load (see "Planner and impact" in
// ClusterEngine/DESIGN.md).

import ClusterEngine
import ClusterService
import EmberCluster

/// The load of a run, and the noise that follows its balance.
struct LoadPlan: Sendable {
    /// The slots that have any load. With few, one has more than a shard's share.
    let slotCount: Int
    let noise: ZipfLoad.NoiseScope
    let noiseDuration: Duration
}

extension Plan {
    /// Leaders and primaries are rarely lost while a window fills, because that prolongs the run.
    ///
    /// The window is a fifth of the default, so the nodes' averages tie its reports together. They
    /// outvote only the noise of single slots. ``BalanceBar`` has the default, and harder noise.
    static func balancing(_ random: inout SplitMix64) -> Plan {
        var plan = varied(nodeCount: 3 + random.below(3), &random)
        plan.drawReplicas(&random)
        // The planner makes a spare of the replica. With it, the checkers follow the moved keys.
        plan.spareCount = 1
        plan.replicaCount = 1
        plan.promisingShare = 0
        plan.clients.data = 1
        plan.clients.thinkTime = 500_000_000
        plan.workload.hasLargeBatches = true
        let window = Duration.seconds(60)
        let load = LoadPlan(
            slotCount: random.pick([12, 50, 200, 1_000]), noise: .slot, noiseDuration: window)
        plan.balance(load, window: window)
        plan.addFaults([.pause, .partition, .network], count: random.below(3), &random)
        if random.chance(300) {
            let step = random.pick(MoveStep.allCases)
            let ambush = Fault.Action.ambush(random.pick(MoveParty.processes), step)
            plan.schedule.add(Fault(at: 0, ambush, for: 500_000_000))
        }
        return plan
    }

    /// Gives the cluster a spec without replicas, by which it balances the load.
    mutating func balance(_ load: LoadPlan, window: Duration) {
        var spec = ClusterSpec(shardCount: nodeCount, replicasPerShard: 0)
        spec.loadMode = .auto
        spec.loadWindow = window
        spec.repairWait = .seconds(7)
        let hosts = (0..<nodeCount + spareCount).map { "a\($0)" }
        autopilot = AutopilotPlan(spec: spec, zones: hosts.map { _ in "a" }, hosts: hosts)
        autopilot?.load = load
    }
}

extension World {
    /// The hottest shard may have so many percent more than the least that is possible.
    static let excessLimit = 15

    /// The first window begins with the spec.
    func startLoad() {
        autopilotRun.load = plan.autopilot?.load.map {
            ZipfLoad(slotCount: $0.slotCount, random: streams.stream("load"))
        }
    }

    /// The hottest shard comes near the larger of the mean and the hottest slot. No slot moves
    /// twice for that. Noise in the reports moves nothing afterwards.
    func balanceLoad() {
        guard let autopilot = plan.autopilot, let loadPlan = autopilot.load, violation == nil
        else { return }
        enter("balance the load")
        var busyAt = time
        let isDone = run(for: 10 * autopilot.spec.loadWindow.wholeNanoseconds) { [self] in
            if !isLoadPlanEmpty { busyAt = time }
            // The leader's plan may be a second old.
            return time - busyAt > 2_000_000_000
        }
        guard isDone, let state = reference?.state,
            let excess = autopilotRun.load?.excess(in: state)
        else {
            return fail(
                .loadNotBalanced, "no balance within ten windows: \(openWork), \(differences)")
        }
        if excess > Self.excessLimit {
            fail(.loadNotBalanced, "the hottest shard has \(excess) % too much")
        }
        var moved = SlotSet()
        for slots in state.completedMoves {
            let again = moved.intersection(slots)
            if !again.isEmpty { fail(.slotMovedTwice, "\(again.count) slots have moved twice") }
            moved = moved.union(slots)
        }
        enter("noise after \(moved.count) slots have moved, with \(excess) % too much")
        autopilotRun.load?.noise = loadPlan.noise
        let steps = counters.plannerSteps
        let begin = time
        if run(
            for: loadPlan.noiseDuration.wholeNanoseconds, until: { counters.plannerSteps > steps })
        {
            fail(
                .noiseMovesSlots,
                "the planner takes a step after \(seconds(time - begin)) s of noise")
        }
    }

    /// Whether the leader has moved slots, and has nothing more to do or to wait for.
    private var isLoadPlanEmpty: Bool {
        guard let leader, let service = api(of: leader)?.service,
            service.view.state.jobs.allSatisfy(\.status.isEnded),
            service.view.state.jobs.contains(where: \.isMigration),
            let shown = service.latestPlan(in: service.view)
        else { return false }
        return shown.steps.isEmpty && shown.blockers.allSatisfy { $0.code == .hotSlot }
    }
}

extension Job {
    fileprivate var isMigration: Bool { if case .migration = kind { true } else { false } }
}

extension ClusterState {
    /// The slots of each migration on record that has succeeded.
    var completedMoves: [SlotSet] {
        jobs.compactMap { job in
            guard job.status == .succeeded, case .migration(let plan) = job.kind else { return nil }
            return plan.slots
        }
    }
}
