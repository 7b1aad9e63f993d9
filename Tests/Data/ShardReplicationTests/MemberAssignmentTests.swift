import EmberCluster
import Keyspace
import NodeDriver
import Testing
import WireCodec

@testable import ShardReplication

/// A node may have read less of the log than the leader.
@Suite struct MemberAssignmentTests {
    private typealias Member = ShardMember<UnguardedPartitions, UnguardedBacklog>

    private let now = Instant(nanoseconds: 1_000_000_000)

    private func assignment(
        _ role: ReplicationAssignment.Role, since: Revision, as boot: UInt64
    ) -> MemberAssignment {
        MemberAssignment(
            ReplicationAssignment(
                role, of: ShardWorld.shard, since: since, as: Boot(epoch: boot, nonce: 1)))
    }

    /// The position that the member reports when the leader chooses a successor of the primary.
    private func position(of member: Member, primarySince: Revision) -> StreamPosition? {
        let request = QuiesceRequest(
            shard: ShardWorld.shard, primarySince: primarySince, target: nil)
        guard member.quiesce(request, at: now) else { return nil }
        member.replicator.endTaking(at: now.advanced(by: .seconds(1)))
        return member.quiescedReport?.position
    }

    @Test func `a replica that has not heard of the last primary reports what it has`() {
        let node = TestNode(1, boot: 1, backlog: 30_000)
        let member = Member(node.replicator)
        member.follow(assignment(.primary(isFollowed: true), since: 1, as: 1), at: now)
        node.send("SET", "key", "1")
        let offset = node.replicator.store.offset
        member.follow(assignment(.replica(of: TestNode.id(2)), since: 5, as: 1), at: now)
        #expect(
            position(of: member, primarySince: 9) == StreamPosition(history: 1, offset: offset))
        // The leader has not heard of that primary itself.
        #expect(position(of: member, primarySince: 4) == nil)
    }

    @Test func `the journal has the level of the last assignment`() {
        let member = Member(TestNode(1, boot: 1, backlog: 30_000).replicator)
        var asked = assignment(.primary(isFollowed: true), since: 1, as: 1)
        var batch = StoreJournal.Batch()
        for level in FeatureLevel.all {
            asked.level = level
            member.follow(asked, at: now)
            _ = member.replicator.store.log.takeJournal(&batch)
            #expect(batch.level == level)
        }
    }

    // MARK: Released replicas

    /// Node 1 has the key of node 0.
    private func replicated() -> (ShardWorld, [Member]) {
        let world = ShardWorld(nodes: 2)
        world.nodes[0].send("SET", "key", "1")
        world.lead(0, since: 1)
        #expect(world.converge(0))
        return (world, world.nodes.map { Member($0.replicator) })
    }

    private func leading(_ member: Member, _ shard: ShardID, since: Revision) -> MemberAssignment {
        let role = ReplicationAssignment.Role.primary(isFollowed: shard == ShardWorld.shard)
        return MemberAssignment(
            ReplicationAssignment(role, of: shard, since: since, as: member.replicator.boot))
    }

    @Test(arguments: [false, true])
    func `a released replica has no keys, and can follow its former shard again`(hasSlots: Bool) {
        let (world, members) = replicated()
        var own = leading(members[1], ShardID(high: 4, middle: 5, low: 6), since: 9)
        own.hasNoSlots = !hasSlots
        own.followers = []
        own.departure = Departure(in: ClusterState(id: ClusterID(high: 1, middle: 1, low: 1)))
        members[1].follow(own, at: world.now)
        members[1].checkInvariants()
        #expect(world.nodes[1].keyspace.storedKeyCount() == 0)
        #expect(!world.nodes[1].keyspace.isCopy)
        world.pass(.milliseconds(200))
        world.nodes[0].send("SET", "key", "2")
        world.lead(0, since: 1, to: [1])
        #expect(world.converge(0))
        #expect(world.nodes[1].send("GET", "key") == "$1\r\n2\r\n")
    }

    @Test func `a primary serves no link of a node that is not its replica`() {
        let (world, members) = replicated()
        var own = leading(members[0], ShardWorld.shard, since: 1)
        own.followers = []
        members[0].follow(own, at: world.now)
        #expect(members[0].replicator.replicas.isEmpty)
        world.nodes[0].send("SET", "key", "2")
        #expect(!world.converge(0, limit: .seconds(3)))
        #expect(world.nodes[1].send("GET", "key") == "$1\r\n1\r\n")
        own.followers = [TestNode.id(1)]
        members[0].follow(own, at: world.now)
        #expect(world.converge(0))
    }
}
