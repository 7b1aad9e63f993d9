import EmberCluster
import TestKit
import Testing

@Suite struct FeatureLevelTests {
    /// The level of an imaginary next release.
    private let next = FeatureLevel(number: FeatureLevel.highest.number + 1, release: "next")

    private func founded() -> Journal {
        var journal = Journal()
        journal.expectChange(.found(founder: node(1), address: address(1), at: .oldest))
        return journal
    }

    private func admission(_ number: Int, nonce: UInt64, slots: SlotSet = SlotSet())
        -> NodeAdmission
    {
        NodeAdmission(id: node(number), address: address(number), slots: slots, nonce: nonce)
    }

    /// A was the primary of S and is its replica now. Its removal and return are not the business
    /// of S.
    @Test func `a node that returns does not take the shard that another one leads`() throws {
        let shard = shard(1)
        var slots = SlotMap()
        slots.assign(.all, to: shard)
        let members = [1, 2].map {
            ClusterNode(id: node($0), address: address($0), shard: shard, raftID: UInt64($0))
        }
        var journal = Journal(
            state: ClusterState(
                id: ClusterID(high: 1, middle: 0, low: 0), revision: 9,
                nodes: members,
                shards: [
                    Shard(
                        id: shard, epoch: ShardEpoch(rawValue: 5), primary: node(2),
                        replicas: [node(1)], configEpoch: 7)
                ], slots: slots, quarantine: [], tombstones: [], jobs: [], seal: nil,
                generations: SlotGenerations(of: slots)))
        journal.expectChange(.removeNode(node(1)))
        journal.expectChange(.admitNode(admission(1, nonce: 3)))
        let kept = try #require(journal.state.shards[shard])
        #expect(kept.primary == node(2))
        #expect(kept.epoch > ShardEpoch(rawValue: 5))
        #expect(journal.state.slots(servedBy: node(2)) == .all)
        #expect(journal.state.role(of: node(1)) == .primary)
        #expect(journal.state.nodes[node(1)]?.shard != shard)
    }

    @Test func `each entry that makes a shard gives it an id of its own`() throws {
        var journal = founded()
        var ids: Set<ShardID> = [journal.state.shards[0].id]
        for nonce in 1...3 as ClosedRange<UInt64> {
            journal.expectChange(.admitNode(admission(2, nonce: nonce)))
            ids.insert(try #require(journal.state.nodes[node(2)]).shard)
            journal.expectChange(.cancelJoin(node(2), nonce: nonce))
        }
        #expect(ids.count == 4)
    }

    @Test func `a node that returns may bring the slots that were taken from it`() {
        var journal = founded()
        let own = slots(0, 9)
        journal.expectChange(.admitNode(admission(2, nonce: 1, slots: own)))
        journal.expectChange(.cancelJoin(node(2), nonce: 1))
        #expect(journal.state.quarantine.map(\.slots) == [own])
        // Another node has to wait.
        journal.expectRefusal(
            .joinRefused(.overlap(own.ranges)), of: .admitNode(admission(3, nonce: 2, slots: own)))
        journal.expectChange(.admitNode(admission(2, nonce: 3, slots: own)))
        #expect(journal.state.quarantine.isEmpty)
        #expect(journal.state.slots(servedBy: node(2)) == own)
    }

    @Test func `the primary's process is in the in-sync set`() {
        var journal = founded()
        #expect(journal.state.shards[0].inSync == [InSyncMember(node: node(1), boot: .none)])
        let revision = journal.state.revision
        journal.expectChange(
            .admitProcess(NodeProcess(id: node(1), boot: 4, place: .unknown), after: .none))
        #expect(journal.state.shards[0].inSync == [InSyncMember(node: node(1), boot: 4)])
        #expect(journal.state.shards[0].primarySince == journal.index)
        #expect(journal.state.revision == revision)
    }

    @Test func `a level rises once, and not past a node that nobody asked`() {
        var journal = Journal(nodes: 2)
        let seen = journal.index
        journal.expectChange(
            .addNode(
                NodeAdmission(
                    id: node(3), address: address(3), slots: SlotSet(), nonce: 1)))
        journal.expectRefusal(
            .notReady(
                "a node joined while the versions of the nodes were being checked; try again"),
            of: .raiseLevel(next, seen: seen))
        journal.expectChange(.raiseLevel(next, seen: journal.index))
        #expect(journal.state.featureLevel == next)
        journal.expect(.unchanged, of: .raiseLevel(next, seen: journal.index))
        journal.expect(.unchanged, of: .raiseLevel(.oldest, seen: journal.index))
    }

    @Test func `a setting is refused below its level, and taken after the rise`() {
        var journal = Journal()
        let earlier = FeatureLevel(number: FeatureLevel.oldest.number - 1, release: "earlier")
        journal.expectChange(.found(founder: node(1), address: address(1), at: earlier))
        let change = ClusterCommand.configure(SettingsChange(\.failsOver, false))
        journal.expectRefusal(.needs(.oldest), of: change)
        journal.expectChange(.raiseLevel(.oldest, seen: journal.index))
        journal.expectChange(change)
    }

    @Test func `an admission from before the level rose is asked for again`() {
        var journal = founded()
        var early = admission(2, nonce: 1)
        early.level = FeatureLevel.oldest.number
        journal.expectChange(.raiseLevel(next, seen: journal.index))
        journal.expectRefusal(
            .notReady("the cluster's feature level was raised during the join; try again"),
            of: .admitNode(early))
    }
}
