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
}
