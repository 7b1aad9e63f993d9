// The commands that work on one seed.

import ArgumentParser
@_spi(Mutants) import EmberCluster
import Simulator

/// The options that name one run.
struct RunOptions: ParsableArguments {
    @Option(help: "`ember-sim scenarios` lists them.", transform: { try findScenario($0) })
    var scenario: Scenario
    @Option(help: "It decides the plan, the faults and every delay.") var seed: UInt64
    @Option(
        help: "A file of faults, one a line, in place of the drawn ones.",
        transform: { try Self.readSchedule($0) })
    var schedule: Schedule?

    private static func readSchedule(_ path: String) throws -> Schedule {
        guard let text = readFile(path) else { throw UsageError("cannot read \(path)") }
        let parsed = Schedule.parse(text)
        guard let schedule = parsed.schedule else {
            throw UsageError("\(path):\(parsed.badLine) is no fault")
        }
        return schedule
    }
}

struct RunCommand: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "run", abstract: "Runs one seed.")

    @OptionGroup var options: RunOptions
    @Flag(help: "Prints everything that happens.") var trace = false
    @Flag(help: "Prints all counters of the run, one a line.") var counters = false
    #if EMBER_MUTANTS
        @Option(help: "The name of a bug to plant.") var plant: String?
    #endif

    func run() throws {
        #if EMBER_MUTANTS
            Mutant.planted = plant.flatMap { Mutant(rawValue: $0) }
            if let plant, Mutant.planted == nil { throw UsageError("there is no bug \(plant)") }
        #endif
        let scenario = options.scenario
        let seed = options.seed
        var sink: (@Sendable (String) -> Void)?
        if trace { sink = { print($0) } }
        let schedule = options.schedule ?? scenario.plan(seed: seed).schedule
        for fault in schedule.faults { print("# \(fault)") }
        let report = Simulation.run(scenario, seed: seed, schedule: options.schedule, sink: sink)
        print(
            "\(scenario.name) seed \(seed): trace \(report.traceHash.text), "
                + "\(report.counters.events) events, \(report.counters.operations) operations "
                + "(\(report.counters.undecided) undecided), "
                + "\(seconds(report.simulated)) s simulated")
        for (name, count) in Mirror(reflecting: report.counters).children where counters {
            print("\(name ?? ""): \(count)")
        }
        guard let violation = report.violation else { return }
        print("FAILED at \(seconds(violation.time)): \(violation.rule) \(violation.message)")
        throw ExitCode.failure
    }
}

struct ShrinkCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "shrink", abstract: "Finds a smaller schedule that breaks the same rule.")

    @OptionGroup var options: RunOptions
    @Option(help: "The most runs to try.") var limit: UInt = 300

    func run() throws {
        let request = RunRequest(
            scenario: options.scenario.name, seed: options.seed, schedule: options.schedule)
        let result = try WorkerPool.run(request)
        guard result.rule != nil else {
            return print("\(request.scenario) seed \(request.seed) breaks nothing")
        }
        Failure(request: request, result: result).explain(attemptLimit: Int(limit))
        throw ExitCode.failure
    }
}
