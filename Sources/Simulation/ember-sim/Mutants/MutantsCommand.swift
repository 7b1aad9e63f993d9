// `ember-sim mutants`: plants one bug after the other, and checks that its rule catches it.

import ArgumentParser
@_spi(Mutants) import EmberCluster
import Glibc
import Simulator

struct MutantsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mutants",
        abstract: "Checks that each planted bug is caught by the rule that the kill table names.")

    @Option(help: "The kill table.") var table = "Tests/Simulation/SimulatorTests/kill-table.txt"
    @Flag(help: "Writes new seeds into the table where the recorded ones have aged.")
    var renew = false
    @Option(help: "Seeds of each scenario, before a bug survives.") var seeds: UInt64 = 1_000
    @Option(help: "The first seed.") var from: UInt64 = 1
    @Option(help: "Only the bugs whose name contains this.") var only: String?
    @Option(help: "Processes.") var jobs: UInt = 2

    func run() throws {
        #if EMBER_MUTANTS
            try checkTable()
        #else
            throw UsageError("there are no planted bugs in this build: use Tests/Mutants/run")
        #endif
    }

    private func checkTable() throws {
        guard var current = readFile(table).flatMap(KillTable.init(text:)) else {
            throw UsageError("\(table) is not a kill table")
        }
        let rows = current.kills.filter { row in only.map { row.mutant.contains($0) } ?? true }
        guard !rows.isEmpty else { throw UsageError("no row of \(table) was chosen") }
        var failedCount = 0
        var agedCount = 0
        var isSaved = true
        Fork.run(rows, jobs: max(1, Int(jobs)), check) { recorded, lines in
            defer { fflush(nil) }
            guard let row = KillTable(text: lines.joined())?.kills.first else {
                failedCount += 1
                return print("failed: \(recorded.mutant)  \(lines.first ?? "# no result")")
            }
            let label = row == recorded ? "caught" : "caught with a new seed"
            print("\(label): \(row.mutant) by \(row.checker) in \(row.scenario) \(row.seed)")
            guard row != recorded else { return }
            agedCount += 1
            current.kills = current.kills.map { $0 == recorded ? row : $0 }
            if renew { isSaved = writeFile(table, current.text) }
        }
        print("\(rows.count) planted bugs, \(failedCount) of them not caught")
        if agedCount > 0, !renew { print("\(agedCount) seeds have aged; --renew replaces them") }
        guard isSaved else { throw UsageError("cannot write \(table)") }
        guard failedCount == 0 else { throw ExitCode.failure }
    }

    /// - Returns: A line of a kill table: the row that catches the bug, or a comment that says why
    ///   there is none.
    private func check(_ recorded: KillTable.Kill) -> String {
        guard let mutant = Mutant(rawValue: recorded.mutant) else {
            return "# there is no such bug"
        }
        let scenarios = MutantPlan.scenarios(for: mutant)
        let hunt = MutantHunt(scenarios: scenarios, seeds: from..<from + seeds) {
            name, seed, isPlanted in
            guard let scenario = Scenario.named(name) else { return .aborted }
            return Self.simulate(scenario, seed: seed, planting: isPlanted ? mutant : nil)
        }
        switch hunt.check(recorded) {
        case .caught(let row): return KillTable(kills: [row]).rows
        case .failed(let reason): return "# \(reason)"
        }
    }

    /// One run in a copy of this process, because a planted bug may break a precondition.
    private static func simulate(
        _ scenario: Scenario, seed: UInt64, planting mutant: Mutant?
    ) -> MutantHunt.Outcome {
        let end = Fork { report in
            // The limit on events cannot end an endless loop within one event. This limit counts
            // seconds of processor time, so a busy machine does not reach it. It is never a catch.
            var limit = rlimit(rlim_cur: 1_800, rlim_max: 1_800)
            setrlimit(__rlimit_resource_t(RLIMIT_CPU.rawValue), &limit)
            #if EMBER_MUTANTS
                Mutant.planted = mutant
            #endif
            report(RunResult(Simulation.run(scenario, seed: seed)).line)
        }.end()
        if end.signal == SIGILL || end.signal == SIGTRAP {
            return .violated("an invariant of the engine")
        }
        guard let line = end.lines.first, let result = RunResult(line) else { return .aborted }
        return result.rule.map { .violated($0) } ?? .passed
    }
}
