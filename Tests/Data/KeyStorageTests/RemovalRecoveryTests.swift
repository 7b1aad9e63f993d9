import ClusterEngine
import ClusterService
import DurableLog
import EmberCluster
import GossipProtocol
import Keyspace
import NodeDriver
import RaftConsensus
import ShardReplication
import Testing

@testable import Simulator

/// A removed node founds a cluster of its own. In these tests it gets slots there, and restarts.
@Suite struct RemovalRecoveryTests {
    private static let node = NodeID(high: 1, middle: 0, low: 0)
    private static let former = ClusterID(high: 1, middle: 0, low: 0)
    private static let founded = ClusterID(high: 2, middle: 0, low: 0)

    private final class Ports: AssignmentPorts {
        let published = PublishedState(view: viewOfFounder())
        var foundKeys: FoundKeys?
        var assignment: MemberAssignment?

        func send(_ task: DataTask) {
            if case .follow(let sent, _) = task { assignment = sent }
        }

        func send(afterThreadsPolled task: DataTask) {}
        func show(_ view: ClusterView) {}
    }

    private static func viewOfFounder(hasReplica: Bool = false) -> ClusterView {
        var state = ClusterState(id: founded)
        _ = state.apply(.found(founder: node, address: .none, at: .highest), at: 1)
        let slots = SlotAssignment(shard: state.nodes[node]!.shard, slots: .all)
        _ = state.apply(.assignSlots([slots]), at: 2)
        let process = NodeProcess(id: node, boot: 1, place: .unknown)
        _ = state.apply(.admitProcess(process, after: .none), at: 3)
        if hasReplica {
            let replica = NodeID(high: 2, middle: 0, low: 0)
            let address = NodeAddress(host: "h", respPort: 2, httpPort: 2, busPort: 2)
            let admission = NodeAdmission(id: replica, address: address, slots: SlotSet(), nonce: 1)
            _ = state.apply(.admitNode(admission), at: 4)
            _ = state.apply(.arriveNode(replica, nonce: 1), at: 5)
            _ = state.apply(.replicate(replica, slots.shard, expecting: nil), at: 6)
        }
        let raft = RaftView(
            selfID: RaftID(1), role: .leader, term: Term(1), leader: RaftID(1), commit: LogIndex(3),
            applied: LogIndex(3), lastIndex: LogIndex(3), snapshotIndex: .zero, isJoint: false,
            members: [], quorumDeadline: nil)
        return ClusterView(
            selfID: node, selfAddress: .none, boot: 1, state: state, members: OrderedTable(),
            raft: raft, gossip: GossipCounters(), localHealthScore: 0)
    }

    /// Writes keys in the first of these clusters, and crashes in the last.
    ///
    /// - Returns: Whether the next process tells its data thread of a removal.
    private func findsRemoval(after clusters: ClusterID..., losesCheckpoint: Bool = false) throws
        -> Bool
    {
        let kept = try KeptStore(SimVolume())
        kept.lead(since: 1)
        for (index, cluster) in clusters.enumerated() {
            let owned = OwnedSlots(
                number: UInt64(index + 1), cluster: cluster, revision: 1,
                memberSince: ClusterState.founderRaftID, slots: index == 0 ? .all : SlotSet(),
                generations: SlotGenerations())
            kept.store.keyspace.follow(owned, at: .zero)
            if index == 0 { try kept.fill(20) }
        }
        try kept.commit()
        if losesCheckpoint { try kept.disk.remove("checkpoint") }

        let next = try KeptStore(kept.volume)
        #expect(next.store.cluster == clusters.last)
        let ports = Ports()
        ports.foundKeys = FoundKeys(next.store)
        var dispatcher = AssignmentDispatcher()
        dispatcher.publish(ports.published.view, through: ports)
        return try #require(ports.assignment).removal != nil
    }

    @Test func `files of the former cluster are set aside`() throws {
        #expect(try findsRemoval(after: Self.former))
    }

    @Test func `old keys are set aside although their files already name the new cluster`() throws {
        #expect(try findsRemoval(after: Self.former, Self.founded))
    }

    @Test func `a log that may have lost newer keys is no evidence of a removal`() throws {
        #expect(try !findsRemoval(after: Self.former, Self.founded, losesCheckpoint: true))
    }

    @Test func `a removed primary ends the links to its replicas before it changes its cluster`() {
        let ports = Ports()
        ports.foundKeys = FoundKeys()
        var dispatcher = AssignmentDispatcher()
        var view = Self.viewOfFounder(hasReplica: true)
        dispatcher.publish(view, through: ports)
        #expect(ports.assignment?.replication.role == .primary(isFollowed: true))
        #expect(ports.assignment?.followers == nil)
        view.condition.isFenced = true
        view.condition.isAdopting = true
        dispatcher.publish(view, through: ports)
        #expect(ports.assignment?.followers == [])
    }

    @Test func `keys of the new cluster stay`() throws {
        #expect(try !findsRemoval(after: Self.founded))
    }
}
