import Testing

@testable import Simulator

/// A seed or two of each family; sweeps belong to `ember-sim`, in release.
@Suite struct ScenarioTests {
    @Test(arguments: [
        "raft-1", "raft-storage", "lease-drift", "slots-return", "failovers", "migrations",
        "damaged-keys", "lease-timing", "last-effects", "scans", "surveys",
    ])
    func `a fixed seed breaks nothing`(name: String) throws {
        let scenario = try #require(Scenario.named(name))
        let report = Simulation.run(scenario, seed: 11)
        #expect(report.violation == nil, "\(name) seed 11: \(String(describing: report.violation))")
        #expect(report.counters.faults > 0)
        #expect(report.simulated > 8_000_000_000)
    }

    @Test func `a migration survives the death of each party at each step`() throws {
        let scenario = try #require(Scenario.named("migration-steps"))
        let report = Simulation.run(scenario, seed: 1)
        #expect(report.violation == nil, "\(String(describing: report.violation))")
        #expect(report.counters.ambushes == MoveStep.allCases.count * MoveParty.processes.count)
    }

    @Test(arguments: ["autopilot", "reshaping"])
    func `the planner brings a cluster to its spec through faults`(name: String) throws {
        let report = Simulation.run(try #require(Scenario.named(name)), seed: 11)
        #expect(report.violation == nil, "\(name) seed 11: \(String(describing: report.violation))")
        #expect(report.counters.plannerSteps > 0)
    }

    @Test func `scripts kill the nodes that they are granted, and no shard suffers`() throws {
        let report = Simulation.run(try #require(Scenario.named("maintenance")), seed: 11)
        #expect(report.violation == nil, "\(String(describing: report.violation))")
        #expect(report.counters.maintainedNodes > 0)
    }

    @Test func `the archive restores what the stores have held`() throws {
        let report = Simulation.run(try #require(Scenario.named("restores")), seed: 11)
        #expect(report.violation == nil, "\(String(describing: report.violation))")
        #expect(report.counters.restoredMoments > 10)
    }

    @Test func `moved keys survive a power cut of all machines`() throws {
        let report = Simulation.run(try #require(Scenario.named("blackouts")), seed: 1)
        #expect(report.violation == nil, "\(String(describing: report.violation))")
        #expect(report.counters.ambushes == 4)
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
        let scenario = try #require(Scenario.named("founders"))
        let parsed = Schedule.parse(text)
        #expect(parsed.schedule != nil)
        let report = Simulation.run(scenario, seed: 298, schedule: parsed.schedule)
        #expect(report.violation == nil, "\(String(describing: report.violation))")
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
