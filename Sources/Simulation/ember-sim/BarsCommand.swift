import ArgumentParser
import Glibc
import Simulator

/// Prints the bars that are measured on whole simulated clusters.
struct BarsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bars",
        abstract: "Measures how soon a lost leader is replaced, and whether a healthy one stays.")

    @Option(help: "Leaders to kill in each setup.") var kills: UInt = 400
    @Option(help: "The same seed gives the same results.") var seed: UInt64 = 1
    @Option(help: "Measures instead how soon this many shards recover from losing their primaries.")
    var shards: UInt?
    @Option(help: "Balances a Zipf load instead, and then adds noise to it for so many hours.")
    var noiseHours: UInt?
    @Option(help: "Measures instead the processor time of a plan for so many nodes, at least 10.")
    var planNodes: UInt?
    @Option(
        parsing: .upToNextOption,
        help: """
            Lets clusters of these sizes form, idle, grow and lose a zone instead, and compares \
            each with the first.
            """)
    var nodes: [Int] = []

    func validate() throws {
        let range = ScaleBar.nodeCountRange
        guard nodes.allSatisfy(range.contains) else {
            throw ValidationError("--nodes must be \(range.lowerBound) to \(range.upperBound)")
        }
    }

    func run() throws {
        var isMet = true
        func report(_ bars: [Bar]) {
            for bar in bars {
                print(bar.line)
                isMet = isMet && bar.isMet
            }
            fflush(nil)
        }
        print("seed \(seed)")
        if let shards {
            report([MassFailureBar(shardCount: Int(shards), seed: seed).measure()])
        } else if let noiseHours {
            report([BalanceBar(hours: Int(noiseHours), seed: seed).measure()])
        } else if let planNodes {
            report(PlanningBar(nodeCount: max(10, Int(planNodes))).measure(by: processorSeconds))
        } else if !nodes.isEmpty {
            var first: ScaleReport?
            for count in nodes {
                let result = ScaleBar(nodeCount: count, seed: seed).measure(progress: show)
                print(result.lines.joined(separator: "\n"))
                report(result.bars(comparedWith: first))
                first = first ?? result
            }
        } else {
            for nodes in [3, 5] {
                for loss in [0, 10] {
                    let bars = RaftBars(nodeCount: nodes, loss: loss, seed: seed)
                    report(bars.elections(kills: Int(kills)))
                    report([bars.quiet(timeouts: 1_000)])
                }
                report([RaftBars(nodeCount: nodes, seed: seed).quiet(timeouts: 1_000, flaps: true)])
            }
        }
        guard isMet else { throw ExitCode.failure }
    }

    /// Prints a line of progress, with the processor time and the peak memory of this program.
    private func show(_ line: String) {
        var usage = rusage()
        getrusage(RUSAGE_SELF.rawValue, &usage)
        print("[\(Int(processorSeconds())) s, \(usage.ru_maxrss * 1_024 / 1_000_000) MB] \(line)")
        fflush(nil)
    }

    /// Other programs on the machine do not count.
    private func processorSeconds() -> Double { Double(clock()) / Double(CLOCKS_PER_SEC) }
}
