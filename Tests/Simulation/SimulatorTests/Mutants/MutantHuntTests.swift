import Testing

@testable import Simulator

@Suite struct MutantHuntTests {
    @Test func `a row stays while its seed breaks its rule`() {
        #expect(check(["a 1": .violated("I5"), "a 3": .violated("I5")]) == .caught(row("a", 3)))
    }

    @Test func `an aged seed is replaced by the first one that breaks the same rule`() {
        let verdict = check([
            "a 1": .violated("L2"), "a 3": .violated("L2"), "b 2": .violated("I5"),
            "b 4": .violated("I5"),
        ])
        #expect(verdict == .caught(row("b", 2)))
    }

    @Test func `a catch by another rule does not count`() {
        let verdict = check(["a 3": .violated("W1"), "b 1": .violated("L4")])
        #expect(verdict == .failed("I5 does not catch it; other rules that do: L4, W1"))
    }

    @Test func `a bug survives if none of the allowed seeds catches it`() {
        let verdict = check(["a 5": .violated("I5")])
        #expect(verdict == .failed("I5 does not catch it; other rules that do: none"))
    }

    @Test func `a run that the system has ended is no catch`() {
        #expect(check(["a 3": .aborted]) == .failed("the run of a 3 was aborted"))
    }

    @Test(arguments: ["a 3", "b 1"])
    func `a seed that fails without the bug is reported, and not replaced`(run: String) {
        let verdict = check(
            [run: .violated("I5"), "b 2": .violated("I5")], withoutBug: [run: .violated("I5")])
        #expect(verdict == .failed("\(run) fails without the bug too"))
    }

    private func row(_ scenario: String, _ seed: UInt64) -> KillTable.Kill {
        KillTable.Kill(
            mutant: "bug", scenario: scenario, seed: seed, seedCount: Int(seed), checker: "I5")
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
