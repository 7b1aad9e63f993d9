/// Checks one row of the kill table: its rule must catch its planted bug.
///
/// A catch by another rule does not count. It would hide that the recorded rule has become too
/// weak, for as long as the other rule happens to see the same bug.
package struct MutantHunt {
    /// How one run of the simulator ended.
    package enum Outcome: Equatable, Sendable {
        case passed
        /// With the rule that was violated.
        case violated(String)
        /// The system has ended the process, which says nothing about the bug.
        case aborted
    }

    package enum Verdict: Equatable, Sendable {
        /// With the recorded row, or with a new one if the recorded seed has aged.
        case caught(KillTable.Kill)
        /// With the reason, as a clause.
        case failed(String)
    }

    /// Runs one seed of a scenario, with the bug or without it.
    package typealias Run = (_ scenario: String, _ seed: UInt64, _ isPlanted: Bool) -> Outcome

    private let scenarios: [String]
    private let seeds: Range<UInt64>
    private let run: Run

    /// The seeds of the scenarios are tried in this order, if the recorded seed has aged.
    package init(scenarios: [String], seeds: Range<UInt64>, run: @escaping Run) {
        self.scenarios = scenarios
        self.seeds = seeds
        self.run = run
    }

    /// After a change of the engines, a seed gives another run. So a bug that survives its recorded
    /// seed is tried with the others, and only one that survives them all is a failure.
    package func check(_ recorded: KillTable.Kill) -> Verdict {
        var otherRules: Set<String> = []
        for row in [recorded] + candidates(toReplace: recorded) where row.seedCount > 0 {
            let name = "\(row.scenario) \(row.seed)"
            switch run(row.scenario, row.seed, true) {
            case .passed: continue
            case .aborted: return .failed("the run of \(name) was aborted")
            case .violated(let rule) where rule != row.checker: otherRules.insert(rule)
            case .violated:
                let isDueToBug = run(row.scenario, row.seed, false) == .passed
                return isDueToBug ? .caught(row) : .failed("\(name) fails without the bug too")
            }
        }
        let others = otherRules.isEmpty ? "none" : otherRules.sorted().joined(separator: ", ")
        return .failed("\(recorded.checker) does not catch it; other rules that do: \(others)")
    }

    private func candidates(toReplace recorded: KillTable.Kill) -> [KillTable.Kill] {
        let ordered = [recorded.scenario] + scenarios.filter { $0 != recorded.scenario }
        return ordered.flatMap { scenario in
            seeds.enumerated().map { index, seed in
                KillTable.Kill(
                    mutant: recorded.mutant, scenario: scenario, seed: seed, seedCount: index + 1,
                    checker: recorded.checker)
            }
        }
    }
}
