import EmberCluster
import Testing

/// The log records whether a failover or a restart may have lost writes.
@Suite struct WriteLossTests {
    private var journal = Journal(members: 3)
    private let id: ShardID

    private var shard: Shard { journal.state.shards[id]! }

    /// Node 2 replicates node 1, under `async`.
    init() throws {
        id = try #require(journal.state.nodes[node(1)]?.shard)
        journal.expectChange(.configure(SettingsChange(founding: .async)))
        journal.expectChange(.replicate(node(2), id, expecting: nil))
    }

    private mutating func configure(_ durability: ClusterSettings.Durability) {
        journal.apply(.configure(SettingsChange(\.durability, durability)))
    }

    /// The other member takes over at offset 100 of the history.
    private mutating func failOver(losing lostBytes: UInt64?, in history: Revision? = nil) {
        let next = shard.replicas[0]
        let fork = StreamPosition(history: history ?? shard.primarySince, offset: 100)
        let account = FailoverAccount(
            mode: .unsafe, cause: .requested, fence: .expired,
            candidates: [FailoverCandidate(node: next, position: fork, verdict: .fit)], beganAt: 0,
            lostBytes: lostBytes)
        let failover = Failover(
            shard: id, primarySince: shard.primarySince,
            successor: NodeProcess(id: next, boot: 1, place: .unknown),
            inSync: [InSyncMember(node: next, boot: 1)], account: account)
        journal.expectChange(.failOver(failover))
    }

    private func confirmation(of pending: SyncSwitch) -> ClusterCommand {
        .automate(.confirmSwitch(pending, primarySince: shard.primarySince))
    }

    @Test mutating func `a shard with replicas must confirm each switch to sync`() throws {
        configure(.sync)
        let lone = try #require(journal.state.nodes[node(3)]?.shard)
        #expect(journal.state.hasConfirmedSync(in: lone))
        #expect(!journal.state.hasConfirmedSync(in: id))
        let first = try #require(journal.state.pendingSwitch(of: id))
        configure(.async)
        #expect(!journal.state.hasConfirmedSync(in: lone))
        configure(.sync)
        journal.expect(.unchanged, of: confirmation(of: first))

        let second = try #require(journal.state.pendingSwitch(of: id))
        let ofFormerPrimary = confirmation(of: second)
        failOver(losing: nil)
        journal.expect(.unchanged, of: ofFormerPrimary)
        let revision = journal.state.revision
        journal.expectChange(confirmation(of: second))
        #expect(journal.state.hasConfirmedSync(in: id) && journal.state.revision == revision)
        journal.expect(.unchanged, of: confirmation(of: second))
    }

    @Test func `entries of the first builds of level 8 leave no records`() throws {
        var old = Journal(members: 2)
        let id = try #require(old.state.nodes[node(1)]?.shard)
        old.expectChange(.replicate(node(2), id, expecting: nil))
        old.expectChange(.configure(SettingsChange(\.durability, .sync)))
        #expect(old.state.automation.losses == LossRecords())
        #expect(!old.state.hasConfirmedSync(in: id))

        old.expectChange(.configure(SettingsChange(\.withoutReplicas, .auto)))
        #expect(old.state.pendingSwitch(of: id) != nil)
        old.expectChange(.configure(SettingsChange(\.withoutReplicas, .degrade)))
        #expect(old.state.keepsLossRecords)
    }

    @Test mutating func `a recovered quorum trusts no in-sync set`() throws {
        configure(.sync)
        journal.expectChange(confirmation(of: try #require(journal.state.pendingSwitch(of: id))))
        var state = journal.state
        state.assumeLostEntries(before: 1_000)
        #expect(!state.hasConfirmedSync(in: id))
    }

    @Test mutating func `only an exact zero proves where a primary's acknowledged writes end`() {
        configure(.sync)
        let first = shard.primarySince
        failOver(losing: 0)
        let second = shard.primarySince
        failOver(losing: nil)
        // This successor has not reached the third history, and says nothing about the second.
        failOver(losing: 0, in: second)
        failOver(losing: 7)
        let losses = journal.state.failovers.map(\.writeLoss)
        #expect(losses == [WriteLoss.none, .possible, WriteLoss.none, .certain])
        let ends = journal.state.acknowledgedEnds(in: id)
        #expect(ends == [StreamPosition(history: first, offset: 100)])
        configure(.async)
        #expect(journal.state.acknowledgedEnds(in: id).isEmpty)
    }

    @Test mutating func `the log keeps the latest unclean restart of a shard`() {
        let restarts = [5, 6].map { UncleanRestart(of: id, primarySince: $0, at: 7) }
        let reports = restarts.map { ClusterCommand.automate(.reportUncleanRestart($0)) }
        #expect(reports[0].level == .eighth)
        for report in reports { journal.expectChange(report) }
        for report in reports { journal.expect(.unchanged, of: report) }
        #expect(Array(journal.state.uncleanRestarts) == [restarts[1]])
        let unknown = ShardID(high: 1, middle: 2, low: 3)
        let foreign = UncleanRestart(of: unknown, primarySince: 5, at: 7)
        journal.expectRefusal(.unknownShard(unknown), of: .automate(.reportUncleanRestart(foreign)))
    }
}
