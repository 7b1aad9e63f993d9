import ClusterEngine
import EmberCluster
import Testing

@testable import ClusterService

@Suite struct WriteLossFindingTests {
    private var draft = ViewDraft.replicated

    /// The other member of the first shard takes over.
    private mutating func failOver(losing lostBytes: UInt64?, hasData: Bool = true) throws {
        let record = try #require(draft.state.shards[shard(1)])
        let next = record.replicas[0]
        let fork = hasData ? StreamPosition(history: record.primarySince, offset: 100) : nil
        let account = FailoverAccount(
            mode: .unsafe, cause: .requested, fence: .expired,
            candidates: [FailoverCandidate(node: next, position: fork, verdict: .fit)], beganAt: 5,
            lostBytes: lostBytes)
        let failover = Failover(
            shard: record.id, primarySince: record.primarySince,
            successor: NodeProcess(id: next, boot: 1, place: .unknown),
            inSync: [InSyncMember(node: next, boot: 1)], account: account)
        try #require(draft.apply(.failOver(failover)) == .changed)
    }

    private func findings(at wallTime: Int64 = 10) -> [Finding] {
        let view = draft.view
        let found = FindingRules(view, ClusterSummary(view), wallTime: wallTime)
            .findings(.writeLoss)
        #expect(view.state.shardsWithWriteLoss(at: wallTime).count == found.count)
        return found
    }

    @Test mutating func `an exact zero and an empty primary are no such finding`() throws {
        try failOver(losing: 0)
        try failOver(losing: nil, hasData: false)
        #expect(findings().isEmpty)
    }

    @Test mutating func `the latest loss of a shard stays for a day, unless it is dismissed`()
        throws
    {
        try failOver(losing: nil)
        let first = try #require(findings().first)
        #expect(first.evidence.contains("may have lost acknowledged writes"))
        #expect(findings(at: 5 + FindingRules.lossMemory).isEmpty)
        // A later failover without a loss does not bring the writes back.
        try failOver(losing: 0)
        #expect(findings().map(\.id) == [first.id])
        draft.apply(.archive(.dismiss(subject: first.subject)))
        #expect(findings().isEmpty)

        try failOver(losing: 70)
        #expect(findings().map { $0.evidence.contains("has lost 70 bytes") } == [true])
        try failOver(losing: nil)
        let total = "3 such events within a day, which have lost at least 70 bytes"
        #expect(findings().map { $0.evidence.hasSuffix(total) } == [true])
    }

    @Test mutating func `an unclean restart is a finding without a failover`() {
        let restart = UncleanRestart(of: shard(2), primarySince: 40, at: 5)
        #expect(draft.apply(.raiseLevel(.eighth, seen: draft.applied)) == .changed)
        #expect(draft.apply(.configure(SettingsChange(founding: .async))) == .changed)
        draft.apply(.automate(.reportUncleanRestart(restart)))
        #expect(findings().map(\.id) == ["write_loss:restart:40"])
    }
}
