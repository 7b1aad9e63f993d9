// `ember-sim mutants`: plants one bug after the other and shows what catches each.

import ArgumentParser
@_spi(Mutants) import EmberCluster
import Simulator

struct MutantsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mutants",
        abstract: "Plants one bug after the other and prints what catches each.")

    @Option(help: "Seeds of each scenario, before a bug survives.") var seeds: UInt = 1_000
    @Option(help: "The first seed.") var from: UInt64 = 1
    @Option(help: "Only the bugs whose name contains this.") var only: String?
    @Option(help: "Processes.") var jobs: UInt = 2
    @Option(help: "A printed table. Repeats its kills, and hunts anew for what survives its seed.")
    var recorded: String?

    func run() throws {
        #if EMBER_MUTANTS
            guard try recorded.map(verify) ?? hunt() else { throw ExitCode.failure }
        #else
            throw UsageError("there are no planted bugs in this build: use Tests/Mutants/run")
        #endif
    }
}

#if EMBER_MUTANTS
    extension MutantsCommand {
        private func isChosen(_ name: String) -> Bool { only.map { name.contains($0) } ?? true }

        /// - Returns: Whether every mutant was killed.
        func hunt() -> Bool {
            let mutants = Mutant.allCases.filter { isChosen($0.rawValue) }
            let lines = Fork.map(mutants, jobs: max(1, Int(jobs))) { mutant, report in
                guard let kill = hunt(for: mutant).kill() else { return }
                report(KillTable(kills: [kill]).rows)
            }
            var table = KillTable()
            var survivors: [String] = []
            for (mutant, lines) in zip(mutants, lines) {
                let kills = KillTable(text: lines.joined(separator: "\n"))?.kills ?? []
                table.kills += kills
                if kills.isEmpty { survivors.append(mutant.rawValue) }
            }
            print(table.text, terminator: "")
            for survivor in survivors { print("# \(survivor) survives") }
            return survivors.isEmpty
        }

        /// After a change of the engines, a seed gives another run. So a bug that survives its seed
        /// is hunted again, and only one that survives all seeds is a failure.
        ///
        /// - Returns: Whether every bug of the table is caught.
        func verify(_ path: String) throws -> Bool {
            guard let text = readFile(path), let table = KillTable(text: text) else {
                throw UsageError("\(path) is not a table of kills")
            }
            let kills = table.kills.filter { isChosen($0.mutant) }
            let results = Fork.map(kills, jobs: max(1, Int(jobs))) { kill, report in
                guard let mutant = Mutant(rawValue: kill.mutant) else {
                    return report("there is no such mutant")
                }
                let hunt = hunt(for: mutant)
                guard let objection = hunt.objection(to: kill) else { return }
                report(objection)
                if let fresh = hunt.kill() { report(KillTable(kills: [fresh]).rows) }
            }
            var escaped = 0
            for (kill, lines) in zip(kills, results) where !lines.isEmpty {
                print("\(kill.mutant), \(kill.scenario) \(kill.seed): \(lines[0])")
                if lines.count == 1 { escaped += 1 }
                for line in lines.dropFirst() where !line.isEmpty { print("  now: \(line)") }
            }
            print("\(kills.count) planted bugs, \(escaped) of them not caught")
            return escaped == 0
        }

        private func hunt(for mutant: Mutant) -> MutantHunt {
            MutantHunt(
                mutant: mutant.rawValue, scenarios: MutantPlan.scenarios(for: mutant),
                firstSeed: from, seedLimit: Int(seeds)
            ) { name, seed, isPlanted in
                guard let scenario = Scenario.named(name) else {
                    fatalError("there is no scenario \(name)")
                }
                Mutant.planted = isPlanted ? mutant : nil
                let report = Simulation.run(scenario, seed: seed)
                return report.violation.map { .caught($0.rule) } ?? .passed
            }
        }
    }
#endif
