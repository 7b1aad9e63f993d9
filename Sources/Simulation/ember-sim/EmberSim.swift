// The command line of the simulator. Each subcommand is a type that declares its own options.

import ArgumentParser
// It links jemalloc, which is faster than the allocator of the C library.
import CAllocator
import Glibc
import Simulator

@main struct EmberSim: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ember-sim",
        abstract: "Runs whole clusters in virtual time, breaks them, and checks what they promise.",
        discussion: """
            A failing run prints its seed, the command that replays it, a shrunken schedule and \
            the last lines of every node. The status is 0 when nothing failed, 1 when something \
            did, 2 when the command line is wrong.
            """,
        subcommands: [
            ScenariosCommand.self, RunCommand.self, SweepCommand.self, ReplayCommand.self,
            ShrinkCommand.self, CheckCommand.self, BarsCommand.self, MutantsCommand.self,
            WorkerCommand.self,
        ])

    /// Replaces the library's `main`, which ends with 64 after a wrong command line.
    static func main() {
        do {
            var command = try parseAsRoot()
            try command.run()
        } catch {
            guard error is UsageError || exitCode(for: error) == .validationFailure else {
                exit(withError: error)
            }
            print(fullMessage(for: error))
            Glibc.exit(2)
        }
    }
}

/// The command could not do its work. The status is 2, because no simulated run has failed.
struct UsageError: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}

/// Converts the value of `--scenario`.
func findScenario(_ name: String) throws -> Scenario {
    guard let scenario = Scenario.named(name) else {
        throw UsageError("there is no such scenario; `ember-sim scenarios` lists all")
    }
    return scenario
}

struct ScenariosCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scenarios", abstract: "Lists the families of runs.")

    func run() {
        for scenario in Scenario.all {
            let gap = String(repeating: " ", count: max(1, 18 - scenario.name.utf8.count))
            print("\(scenario.name)\(gap)\(scenario.summary)")
        }
    }
}
