@testable import ClusterEngine
import EmberCluster
import Testing
import WireCodec

@Suite struct GatherTests {
    private let nodes = (1...3).map { NodeID(high: $0, middle: 2, low: 3) }

    private func time(_ milliseconds: Int) -> Instant {
        Instant.zero.advanced(by: .milliseconds(milliseconds))
    }

    /// A round with the number 7, which has one second.
    private func asking(
        _ tally: Gather.Tally, _ awaited: Set<Gather.Target>, absent: Set<Gather.Target> = []
    ) -> Gather {
        var gather = Gather()
        gather.begin(
            Gather.Round(
                id: 7, tally: tally, awaited: awaited, absent: absent,
                callers: [CallID(rawValue: 1)], begunAt: .zero, timeout: .seconds(1)))
        return gather
    }

    @Test func `a round ends with its last answer, and names absent members`() {
        var gather = asking(
            .confirmations, [.member(nodes[0]), .member(nodes[1])], absent: [.member(nodes[2])])
        gather.answered(7, by: nodes[0], with: .confirmation, at: time(1))
        #expect(gather.takeEnded(at: time(1), includingLate: true).isEmpty)
        gather.answered(7, by: nodes[1], with: .confirmation, at: time(2))
        let ended = gather.takeEnded(at: time(2), includingLate: true)
        #expect(ended.map(\.silentMembers) == [[nodes[2]]])
        #expect(gather.callerCount() == 0)
    }

    @Test func `answers to another request, of another kind or from another node do not count`() {
        var gather = asking(.confirmations, [.member(nodes[0])])
        gather.answered(8, by: nodes[0], with: .confirmation, at: time(1))
        gather.answered(7, by: nodes[0], with: .report(NodeReport(), wallTime: 0), at: time(1))
        gather.answered(7, by: nodes[1], with: .confirmation, at: time(1))
        #expect(gather.takeEnded(at: time(999), includingLate: true).isEmpty)
        #expect(gather.takeEnded(at: time(1_000), includingLate: false).isEmpty)
        let ended = gather.takeEnded(at: time(1_000), includingLate: true)
        #expect(ended.map(\.silentMembers) == [[nodes[0]]])
    }

    @Test func `a repeated answer is merged once`() throws {
        var gather = asking(.primaries(.rooms([])), [.member(nodes[0]), .member(nodes[1])])
        let rooms = PrimaryAnswer.rooms([
            MemoryRoom(of: ShardID(ofFirstPrimary: nodes[0]), byteCount: 5)
        ])
        for _ in 0..<2 { gather.answered(7, by: nodes[0], with: .primary(rooms), at: time(1)) }
        let tally = gather.takeEnded(at: time(1_000), includingLate: true).first?.tally
        let merged: PrimaryAnswer? = if case .primaries(let all) = tally { all } else { nil }
        #expect(merged == rooms)
    }

    @Test func `the offset of a clock is as uncertain as the answer was slow`() {
        let addresses = [NodeAddress.none, .none]
        var gather = asking(.reports(of: addresses, [nil, nil]), [.address(0), .address(1)])
        var report = NodeReport()
        report.wallTime = 15_000
        for id in [UInt64(6), 8, 9] {
            gather.answered(id, by: nodes[0], with: .report(report, wallTime: 10_000), at: time(40))
        }
        #expect(gather.takeEnded(at: time(1_000), includingLate: true).count == 1)
        let answers = gather.recentReports(of: addresses, at: time(2_999))
        #expect(answers?.map { $0?.clockOffset } == [nil, 5_000...5_040])
        #expect(gather.recentReports(of: addresses, at: time(3_000)) == nil)
    }

    @Test func `callers share a survey, which ends when the node changes its cluster`() {
        var gather = asking(.levels(seen: 4), [.member(nodes[0])])
        let joined = [
            gather.join(CallID(rawValue: 2), where: \.isOfLevels),
            gather.join(CallID(rawValue: 3), where: \.isOfReports),
        ]
        #expect(joined == [true, false])
        #expect(gather.takeRoundsOfMembers().map(\.callers.count) == [2])
        #expect(gather.callerCount() == 0)
    }
}
