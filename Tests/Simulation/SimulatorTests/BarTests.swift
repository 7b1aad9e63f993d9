import Testing

@testable import Simulator

/// The bars that `ember-sim bars` measures for longer.
@Suite struct BarTests {
    @Test(arguments: [3, 5])
    func `a lost leader is soon replaced`(nodes: Int) {
        for bar in RaftBars(nodeCount: nodes, seed: 7).elections(kills: 15) {
            #expect(bar.isMet, "\(bar.line)")
            // Nobody notices before the shortest time-out, less a heartbeat.
            #expect(bar.measured >= 200, "\(bar.line)")
        }
    }

    @Test func `nobody campaigns in a quiet cluster, nor because of a flapping node`() {
        let bars = RaftBars(nodeCount: 3, seed: 7)
        for bar in [bars.quiet(timeouts: 60), bars.quiet(timeouts: 60, flaps: true)] {
            #expect(bar.isMet, "\(bar.line)")
        }
    }

    @Test func `each situation of the planning bar but the first has steps`() {
        let bars = PlanningBar(nodeCount: 40, repetitions: 1).measure { 0 }
        #expect(bars.filter { $0.remark.hasSuffix("; 0 steps") } == [bars[0]], "\(bars)")
    }

    @Test func `thirty nodes form, grow, and serve again after the loss of a zone`() {
        let report = ScaleBar(nodeCount: 30).measure()
        for bar in report.bars() { #expect(bar.isMet, "\(bar.line)") }
        // Without a death notice, the lost primaries keep their leases for a while.
        #expect(report.zoneLoss.duration > 1_000_000_000, "\(report.lines)")
        #expect(report.ordinary.messagesPerMinute > 0, "\(report.lines)")
        // One in each direction to the leader, the feeder and two members of its shard, two for
        // replication, and a few of gossip.
        #expect(report.ordinary.connectionCount <= 12, "\(report.lines)")
        #expect(report.leader.bytesPerSecond > report.ordinary.bytesPerSecond, "\(report.lines)")
    }

    @Test func `entries may grow with the nodes, and an idle node's traffic may double`() {
        var base = ScaleReport(nodeCount: 100)
        base.forming.entryCount = 40
        base.ordinary = ScaleReport.Load(messagesPerMinute: 600, bytesPerSecond: 900)
        var large = ScaleReport(nodeCount: 1_000)
        #expect(large.bars(comparedWith: base).map(\.limit) == [10_000, 400, 1_200, 1_800])
        large.failure = "no leader"
        #expect(large.bars(comparedWith: base).map(\.isMet) == [false])
    }

    @Test func `a bar is missed by what exceeds it`() {
        let bar = Bar(name: "b", measured: 451, limit: 450, unit: "ms", remark: "why")
        #expect(!bar.isMet)
        #expect(bar.line == "FAIL  b: 451 ms (at most 450)\n        why")
        #expect([Int64](1...200).quantile(permille: 500) == 100)
        #expect([Int64](1...200).quantile(permille: 990) == 198)
        #expect([Int64]().quantile(permille: 500) == 0)
    }
}
