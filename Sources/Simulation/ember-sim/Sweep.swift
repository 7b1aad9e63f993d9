// The commands that run many seeds.

import ArgumentParser
import Glibc
import Simulator

struct SweepCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sweep", abstract: "Runs every seed that ever failed, and then fresh ones.")

    @Option(help: "How many fresh seeds, over all scenarios.") var seeds: UInt = 1_000
    @Flag(help: "Runs each seed in every scenario, instead of in one.") var perScenario = false
    @Option(help: "Only this scenario.", transform: { try findScenario($0) })
    var scenario: Scenario?
    @Option(help: "The first seed. (default: the time of day)") var from: UInt64?
    @Flag(help: "Leaves out the seeds that failed before.") var noCorpus = false
    @OptionGroup var sweep: Sweep

    func run() throws {
        let names = scenario.map { [$0.name] } ?? Scenario.all.map(\.name)
        var now = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        let first = from ?? UInt64(now.tv_sec) * 1_000_000 + UInt64(now.tv_nsec) / 1_000
        var failures = 0
        if !noCorpus {
            let corpus = try sweep.readCorpus().filter { names.contains($0.scenario) }
            failures += try sweep.run(corpus)
        }
        print("seeds \(first)..<\(first + UInt64(seeds))")
        let runsPerSeed = perScenario ? names.count : 1
        let requests = (0..<Int(seeds) * runsPerSeed).lazy.map { index -> RunRequest in
            let seed = first + UInt64(index / runsPerSeed)
            return RunRequest(scenario: names[index % names.count], seed: seed)
        }
        failures += try sweep.run(requests)
        guard failures == 0 else { throw ExitCode.failure }
    }
}

struct ReplayCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "replay", abstract: "Runs every seed that ever failed.")

    @OptionGroup var sweep: Sweep

    func run() throws {
        guard try sweep.run(sweep.readCorpus()) == 0 else { throw ExitCode.failure }
    }
}

/// Many runs, in several processes.
struct Sweep: ParsableArguments {
    /// Failures that are shrunk and explained; the others are only named.
    private static let explainedLimit = 3

    @Option(help: "Processes.") var jobs: UInt = 2
    @Option(help: "The directory of the repository.") var root = "."

    func readCorpus() throws(UsageError) -> [RunRequest] {
        let path = root + "/Tests/Simulation/SimulatorTests/corpus.txt"
        guard let text = readFile(path) else {
            throw UsageError("cannot read \(path); name the repository with --root")
        }
        return Corpus.parse(text)
    }

    /// - Returns: How many failed.
    func run(_ requests: some Sequence<RunRequest>) throws -> Int {
        let start = monotonicSeconds()
        var runs = 0
        var events = 0
        var simulated = Int64(0)
        var failures: [Failure] = []
        try WorkerPool(count: Int(jobs)).run(requests) { request, result in
            runs += 1
            events += result.events
            simulated += result.simulated
            guard let rule = result.rule else { return }
            failures.append(Failure(request: request, result: result))
            print("failed: \(request.scenario) \(request.seed)  # \(rule) \(result.message)")
            fflush(nil)
        }
        let elapsed = monotonicSeconds() - start
        let simulatedSeconds = Int(simulated / 1_000_000_000)
        print(
            "\(runs) runs, \(failures.count) failed, \(simulatedSeconds) s simulated, \(events) "
                + "events in \(Int(elapsed)) s")
        for failure in failures.prefix(Self.explainedLimit) { failure.explain(attemptLimit: 150) }
        return failures.count
    }
}
