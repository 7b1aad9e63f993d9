import Testing

@testable import Simulator

@Suite struct MutantHuntTests {
    @Test func `a row stays while its seed breaks its rule`() {
        #expect(
            check(["a 1": .violated("commitNotDurable"), "a 3": .violated("commitNotDurable")])
                == .caught(row("a", 3)))
    }

    @Test func `an aged seed is replaced by the first one that breaks the same rule`() {
        let verdict = check([
            "a 1": .violated("notConverged"), "a 3": .violated("notConverged"),
            "b 2": .violated("commitNotDurable"),
            "b 4": .violated("commitNotDurable"),
        ])
        #expect(verdict == .caught(row("b", 2)))
    }

    @Test func `a catch by another rule does not count`() {
        let verdict = check([
            "a 3": .violated("topologyNotLinearizable"), "b 1": .violated("tooManyEvents"),
        ])
        let others = "other rules that do: tooManyEvents, topologyNotLinearizable"
        #expect(verdict == .failed("commitNotDurable does not catch it; \(others)"))
    }

    @Test func `a bug survives if none of the allowed seeds catches it`() {
        let verdict = check(["a 5": .violated("commitNotDurable")])
        #expect(verdict == .failed("commitNotDurable does not catch it; other rules that do: none"))
    }

    @Test func `a run that the system has ended is no catch`() {
        #expect(check(["a 3": .aborted]) == .failed("the run of a 3 was aborted"))
    }

    @Test(arguments: ["a 3", "b 1"])
    func `a seed that fails without the bug is reported, and not replaced`(run: String) {
        let verdict = check(
            [run: .violated("commitNotDurable"), "b 2": .violated("commitNotDurable")],
            withoutBug: [run: .violated("commitNotDurable")])
        #expect(verdict == .failed("\(run) fails without the bug too"))
    }

    private func row(_ scenario: String, _ seed: UInt64) -> KillTable.Kill {
        KillTable.Kill(
            mutant: "bug", scenario: scenario, seed: seed, seedCount: Int(seed),
            checker: "commitNotDurable")
    }

    /// Checks the row of scenario `a` and seed 3. All runs pass that are not listed.
    private func check(
        _ withBug: [String: MutantHunt.Outcome], withoutBug: [String: MutantHunt.Outcome] = [:]
    ) -> MutantHunt.Verdict {
        let hunt = MutantHunt(scenarios: ["a", "b"], seeds: 1..<5) { scenario, seed, isPlanted in
            (isPlanted ? withBug : withoutBug)["\(scenario) \(seed)"] ?? .passed
        }
        return hunt.check(row("a", 3))
    }
}
