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

    /// Other programs on the machine do not count.
    private func processorSeconds() -> Double { Double(clock()) / Double(CLOCKS_PER_SEC) }
}
