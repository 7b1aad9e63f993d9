import ClusterEngine
import EmberCluster
import TestKit
import Testing

@testable import Simulator

/// CI runs seeds 11 and 12 of every scenario with `deploy/sweep`. These tests check what a sweep
/// cannot see: that a run really does what its scenario is for.
@Suite struct ScenarioTests {
    /// These run in this process, so that the nightly debug build finds overlapping accesses.
    @Test(arguments: ["raft-1", "failovers", "migrations", "databases"])
    func `a fixed seed breaks nothing in a checked build`(name: String) throws {
        let scenario = try #require(Scenario.named(name))
        let report = Simulation.run(scenario, seed: 11)
        #expect(report.violation == nil, "\(name) seed 11: \(String(describing: report.violation))")
        #expect(report.counters.faults > 0)
        #expect(report.simulated > 8_000_000_000)
    }

    @Test(arguments: [
        "raft-storage", "lease-drift", "slots-return", "damaged-keys", "lease-timing",
        "last-effects", "scans", "surveys",
    ])
    func `a fixed seed has faults, and breaks nothing`(name: String) throws {
        let run = try PassedRun(name, seed: 11)
        #expect(try run.count(of: "faults") > 0)
        #expect(try run.wholeSeconds >= 8)
    }

    @Test func `a run fails when it reaches the limit on events`() throws {
        let scenario = try #require(Scenario.named("raft-3"))
        let report = Simulation.run(scenario, seed: 11, eventLimit: 500)
        #expect(report.violation?.rule == Rule.tooManyEvents)
        #expect(report.counters.events == 500)
    }

    @Test func `a migration survives the death of each party at each step`() throws {
        let ambushes = try PassedRun("migration-steps", seed: 1).count(of: "ambushes")
        #expect(ambushes == MoveStep.allCases.count * MoveParty.processes.count)
    }

    @Test(arguments: ["autopilot", "reshaping", "shared-hosts", "mixed-hosts"])
    func `the planner brings a cluster to its spec through faults`(name: String) throws {
        #expect(try PassedRun(name, seed: 11).count(of: "plannerSteps") > 0)
    }

    @Test func `spares stand in for a lost zone, and go when it is back`() throws {
        #expect(try PassedRun("lost-zones", seed: 1).count(of: "plannerSteps") >= 2)
    }

    private final class FinalState: Checker {
        var state: ClusterState?

        func finished(in world: World) { state = world.reference?.state }
    }

    @Test func `a primary that is cut off from both replicas is replaced`() throws {
        let seed: UInt64 = 98_200_005
        let plan = try #require(Scenario.named("cut-links")).plan(seed: seed)
        #expect(plan.schedule.text.contains(#/split n1 n4\n.* split n1 n7/#))
        let world = World(plan: plan, seed: seed)
        let end = FinalState()
        world.checkers = [LastingFaultChecker(), end]
        world.runToEnd()
        #expect(world.violation == nil)
        let state = try #require(end.state)
        #expect(state.failovers.count == 1)
        let cutOff = try #require(world.nodes[1].identity).node
        #expect(state.shards.allSatisfy { $0.primary != cutOff })
    }

    @Test func `scripts kill the nodes that they are granted, and no shard suffers`() throws {
        #expect(try PassedRun("maintenance", seed: 11).count(of: "maintainedNodes") > 0)
    }

    @Test func `the window has only times that a damaged location can restore`() throws {
        #expect(try PassedRun("damaged-archive", seed: 11).count(of: "damagedObjects") > 0)
    }

    @Test func `the archive restores what the stores have held`() throws {
        #expect(try PassedRun("restores", seed: 11).count(of: "restoredMoments") > 10)
    }

    @Test func `the window stays true when a shard is lost while the bucket is away`() throws {
        let folder = try TemporaryDirectory()
        let text = "1.0 bucket dead for 3.0\n2.5 loseshard n2 for 2.0\n"
        try folder.write(Array(text.utf8), to: "faults")
        let run = try PassedRun("lost-shards", seed: 11, ["--schedule", folder("faults")])
        #expect(try run.count(of: "lostShards") == 1)
    }

    @Test(arguments: ["kill 2", "cut 2"])
    func `the survivors recover once more when the chosen node is lost`(loss: String) throws {
        let folder = try TemporaryDirectory()
        let text = "1.0 quorum doomed 1\n1.0 quorum \(loss)\n2.0 quorum ask 1\n2.0 quorum ask 2\n"
        try folder.write(Array(text.utf8), to: "faults")
        let run = try PassedRun("lost-quorum", seed: 258, ["--schedule", folder("faults")])
        #expect(try run.count(of: "recoveries") == 2)
    }

    @Test(arguments: ["kill", "cut"])
    func `the survivors take the archive over from dead and running nodes`(loss: String) throws {
        let folder = try TemporaryDirectory()
        try folder.write(Array("2.0 quorum \(loss) 2\n6.0 quorum ask 1\n".utf8), to: "faults")
        let run = try PassedRun("archive-takeover", seed: 11, ["--schedule", folder("faults")])
        #expect(try run.count(of: "takeovers") == 1)
        // The request of a dead node may have been on its way.
        #expect(try (run.count(of: "abandonedManifests") > 1) == (loss == "cut"))
    }

    @Test func `a replica gets the effects that have spilled during its copy`() throws {
        #expect(try PassedRun("databases", seed: 40_040).count(of: "spills") > 0)
    }

    @Test func `no acknowledged write is lost when power fails during an overwrite`() throws {
        #expect(try PassedRun("torn-overwrites", seed: 3).count(of: "cutOverwrites") > 0)
    }

    @Test func `moved keys survive a power cut of all machines`() throws {
        #expect(try PassedRun("blackouts", seed: 1).count(of: "ambushes") == 4)
    }

    @Test func `a follower does not ask a member whose address was taken over`() throws {
        let text = """
            0.000000 kill n1 for 0.998000
            0.000000 kill n4 for 0.995000
            0.000000 kill n6 for 9.466000
            0.000000 kill n7 for 6.738000
            0.611287 pause n0 for 1.731000
            3.293000 wipe n1 for 1.342000
            3.708339 reset n6 n3
            12.742000 wipe n0 for 1.523000
            17.000000 reset n6 n3
            """
        let folder = try TemporaryDirectory()
        try folder.write(Array(text.utf8), to: "faults")
        let run = try PassedRun("founders", seed: 298, ["--schedule", folder("faults")])
        #expect(try run.count(of: "faults") > 0)
    }

    @Test func `a schedule is drawn before the run, and survives being written down`() {
        for scenario in Scenario.all {
            for seed in 1...20 as ClosedRange<UInt64> {
                let plan = scenario.plan(seed: seed)
                #expect(plan.schedule == scenario.plan(seed: seed).schedule)
                let parsed = Schedule.parse("# seed \(seed)\n" + plan.schedule.text)
                #expect(parsed.schedule?.text == plan.schedule.text, "\(scenario.name) \(seed)")
                let request = RunRequest(
                    scenario: scenario.name, seed: seed, schedule: parsed.schedule)
                #expect(RunRequest(request.line) == request)
            }
        }
    }

    @Test func `a schedule that says something else is refused by its line`() {
        let text = "1.000000 kill n1 for 0.500000\n2.0 explode n1\n"
        #expect(Schedule.parse(text).badLine == 2)
        #expect(Schedule.parse("1.0 kill 1").schedule == nil)
        #expect(Schedule.parse("x kill n1").schedule == nil)
        #expect(
            Schedule.parse("1.0 split n0,n1 n2 for 1.5").schedule?.faults.first
                == Fault(at: 1_000_000_000, .split(0b11, 0b100), for: 1_500_000_000))
    }

    @Test func `a given schedule takes the place of the drawn one`() throws {
        let scenario = try #require(Scenario.named("raft-1"))
        let report = Simulation.run(scenario, seed: 5, schedule: Schedule())
        #expect(report.counters.faults == 0)
        #expect(report.violation == nil)
    }
}

/// A run of `ember-sim` that has broken no rule.
private struct PassedRun {
    private let text: String

    init(_ scenario: String, seed: Int, _ options: [String] = []) throws {
        let run = ["run", "--counters", "--scenario", scenario, "--seed", "\(seed)"] + options
        let output = try Tool([Tool.built("ember-sim")] + run, within: .seconds(1_800)).finish()
        try #require(output.status == 0, "\(output.text)")
        text = output.text
    }

    /// How long it has run in simulated time.
    var wholeSeconds: Int {
        get throws {
            let digits = text.firstMatch(of: #/(\d+)\.\d+ s simulated/#)?.1
            return try #require(digits.flatMap { Int($0) }, "\(text)")
        }
    }

    /// - Parameter counter: The name of a field of `RunCounters`.
    func count(of counter: String) throws -> Int {
        let line = text.split(separator: "\n").first { $0.hasPrefix(counter + ": ") }
        return try #require(line.flatMap { Int($0.dropFirst(counter.count + 2)) }, "\(text)")
    }
}
