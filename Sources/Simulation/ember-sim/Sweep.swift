// The commands that run many seeds, and the files in which the repository records them.

import ArgumentParser
import Glibc
import Simulator

struct SweepCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sweep", abstract: "Runs every seed that ever failed, and then fresh ones.")

    @Option(help: "How many fresh seeds, over all scenarios.") var seeds: UInt = 1_000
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
            let corpus = sweep.records.corpus.filter { names.contains($0.scenario) }
            failures += try sweep.run(corpus, of: scenario)
        }
        print("seeds \(first)..<\(first + UInt64(seeds))")
        let requests = (0..<Int(seeds)).lazy.map { index in
            RunRequest(scenario: names[index % names.count], seed: first + UInt64(index))
        }
        failures += try sweep.run(requests, of: scenario)
        guard failures == 0 else { throw ExitCode.failure }
    }
}

struct ReplayCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "replay", abstract: "Runs every seed that ever failed.")

    @OptionGroup var sweep: Sweep

    func run() throws {
        guard try sweep.run(sweep.records.corpus, of: nil) == 0 else { throw ExitCode.failure }
    }
}

struct LedgerCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ledger", abstract: "Adds the ledger up and rewrites the README's counter.")

    @OptionGroup var records: RecordBook

    func run() throws { try records.publish() }
}

/// Many runs, in several processes.
struct Sweep: ParsableArguments {
    /// Failures that are shrunk and explained; the others are only named.
    private static let explainedLimit = 3

    @Option(help: "Processes.") var jobs: UInt = 2
    @Flag(help: "Writes the sweep to the ledger, and its failures to the corpus.") var record =
        false
    @Option(help: "The commit that the ledger names.") var commit = "unknown"
    @OptionGroup var records: RecordBook

    /// - Parameter scenario: For the ledger; nil stands for all.
    /// - Returns: How many failed.
    func run(_ requests: some Sequence<RunRequest>, of scenario: Scenario?) throws -> Int {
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
        if record {
            records.remember(failures)
            try records.add(
                Ledger.Entry(
                    commit: commit, scenarios: scenario?.name ?? "all", seeds: runs,
                    seconds: simulatedSeconds))
        }
        return failures.count
    }
}

/// The ledger, the corpus and the README's counter, in their places in the repository.
struct RecordBook: ParsableArguments {
    @Option(help: "The directory of the repository.") var root = "."

    private var ledgerPath: String { root + "/Tests/Simulation/SimulatorTests/ledger.txt" }
    private var corpusPath: String { root + "/Tests/Simulation/SimulatorTests/corpus.txt" }
    private var readmePath: String { root + "/README.md" }

    /// Empty when there is none.
    var corpus: [RunRequest] { Corpus.parse(readFile(corpusPath) ?? "") }

    func add(_ entry: Ledger.Entry) throws(UsageError) {
        guard entry.seeds > 0 else { return }
        let text = readFile(ledgerPath) ?? ""
        guard writeFile(ledgerPath, text + entry.line + "\n") else {
            throw UsageError("cannot write \(ledgerPath)")
        }
    }

    /// Adds the failures to the corpus, so that every later sweep runs them.
    func remember(_ failures: [Failure]) {
        guard !failures.isEmpty else { return }
        let known = Set(corpus)
        var text = readFile(corpusPath) ?? ""
        for failure in failures where !known.contains(failure.request) {
            let request = failure.request
            text += "\(request.scenario) \(request.seed)  # \(failure.result.rule ?? "")\n"
        }
        if !writeFile(corpusPath, text) { print("cannot write \(corpusPath)") }
    }

    func publish() throws(UsageError) {
        guard let text = readFile(ledgerPath), let ledger = Ledger(text) else {
            throw UsageError("cannot read \(ledgerPath)")
        }
        print(ledger.counter)
        guard let readme = readFile(readmePath), let updated = ledger.updating(readme) else {
            throw UsageError("\(readmePath) has no place for the counter")
        }
        guard updated == readme || writeFile(readmePath, updated) else {
            throw UsageError("cannot write \(readmePath)")
        }
    }
}
