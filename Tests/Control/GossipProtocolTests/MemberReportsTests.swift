import EmberCluster
import GossipProtocol
import Testing

@Suite struct MemberReportsTests {
    /// Node 1 lists its members in a random way, and hears random rumors about them.
    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `snapshots answer as the reports that were read at their time`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var conversation = Conversation.quiet(members: 8)
        var earlier = conversation.core.reports
        var before = OrderedTable(earlier)
        for step in 0..<200 as Range<UInt32> {
            let subject = UInt32.random(in: 3...9, using: &random)
            switch Int.random(in: 0..<5, using: &random) {
            case 0:
                let listed = (0...9).filter { $0 == 2 || Int.random(in: 0..<4, using: &random) > 0 }
                conversation.core.setMembers(
                    listed.map { (node(UInt32($0)), address(UInt32($0) + step % 2)) }, at: .zero)
            case 1: conversation.hear(from: 2, [suspect(subject, by: 2)])
            case 2: conversation.hear(from: 2, [dead(subject, by: 2)])
            case 3: conversation.hear(from: 2, [alive(subject, boot: step < 150 ? 1 : 2)])
            default: break
            }
            conversation.core.checkInvariants()
            let reports = conversation.core.reports
            let now = OrderedTable((0...9).compactMap { conversation.core.report(of: node($0)) })
            #expect(Array(reports) == now.elements)
            #expect(Array(earlier) == before.elements)
            expect(reports, since: earlier, are: now, since: before)
            expect(MemberReports(now), since: earlier, are: now, since: before)
            earlier = reports
            before = now
        }
    }

    private func expect(
        _ reports: MemberReports, since earlier: MemberReports, are now: OrderedTable<MemberReport>,
        since before: OrderedTable<MemberReport>
    ) {
        for id in (0...9).map(node) {
            #expect(reports[id] == now[id])
            #expect(reports.health(of: id) == now[id]?.health)
        }
        #expect(reports.absent == now.filter { !$0.health.isPresent }.map(\.id))
        let changed = now.filter { $0.health != before[$0.id]?.health ?? .alive }
        #expect(reports.healthChanges(since: earlier).map(\.id) == changed.map(\.id))
        #expect(reports.healthChanges(since: earlier).map(\.new) == changed.map(\.health))
        let isSame = now.elementsEqual(before) {
            $0.id == $1.id && $0.health == $1.health && $0.boot == $1.boot
        }
        #expect(reports.hasSameHealth(as: earlier) == isSame)
    }
}
