import TestKit
import Testing

@testable import Simulator

@Suite struct BookkeepingTests {
    @Test func `shrinking keeps the faults that matter, and makes them short`() {
        let culprits: Set<Int> = [3, 11]
        let faults = (0..<16).map {
            Fault(at: Int64($0) * 1_000_000_000, .pause($0), for: 2_000_000_000)
        }
        var shrinker = Shrinker(Schedule(faults), breaking: "twoLeadersInTerm") { schedule in
            let present = schedule.faults.filter { fault in
                guard case .pause(let node) = fault.action else { return false }
                return culprits.contains(node) && fault.duration >= 500_000_000
            }
            return present.count == 2 ? "twoLeadersInTerm" : nil
        }
        shrinker.run()
        #expect(shrinker.schedule.faults.map(\.duration) == [500_000_000, 500_000_000])
        #expect(shrinker.schedule.faults.map(\.at) == [3_000_000_000, 11_000_000_000])
    }

    @Test func `a schedule that breaks another rule is not taken`() {
        let schedule = Schedule([Fault(at: 0, .pause(0), for: 1), Fault(at: 1, .pause(1), for: 1)])
        var shrinker = Shrinker(schedule, breaking: "twoLeadersInTerm") {
            $0.faults.count == 2 ? "twoLeadersInTerm" : "quorumStuck"
        }
        shrinker.run()
        #expect(shrinker.schedule == schedule)
    }

    @Test func `every seed of the corpus names a scenario`() throws {
        let corpus = Corpus.parse(
            try Repository.text(of: "Tests/Simulation/SimulatorTests/corpus.txt"))
        #expect(!corpus.isEmpty)
        for request in corpus {
            #expect(Scenario.named(request.scenario) != nil, "\(request.scenario)")
        }
    }

    @Test func `a result survives being written down`() {
        let crash = RunResult(endedBy: "the process ended")
        #expect(RunResult(crash.line) == crash)
        let scenario = Scenario.all[0]
        let result = RunResult(Simulation.run(scenario, seed: 1, schedule: Schedule()))
        #expect(RunResult(result.line) == result)
    }
}
