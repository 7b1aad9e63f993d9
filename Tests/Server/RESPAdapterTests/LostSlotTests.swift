import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import RESPAdapter
import Testing

/// What a client holds ends when its node loses the slot or the shard.
@Suite struct LostSlotTests {
    enum Change: CaseIterable {
        case moved, unassigned, opened, otherPrimary
    }

    private let ok = "+OK\r\n"
    private let watchedSlot = keySlot("b")

    private static var healthy: ClusterFixture {
        var fixture = ClusterFixture()
        fixture.health = [:]
        return fixture
    }

    /// - Parameter source: The other end is the first or the second node.
    private func open(_ slot: HashSlot, from source: NodeID, at opening: Revision, _ node: TestNode)
    {
        var fixture = Self.healthy
        fixture.revision = opening
        var state = fixture.state
        var random = SplitMix64(seed: 1)
        let isSource = source == ClusterFixture.first
        state.openSlots[slot] = OpenSlot(
            slot, opening: opening, job: JobID(at: 0, using: &random),
            from: ShardID(ofFirstPrimary: source),
            to: ShardID(ofFirstPrimary: isSource ? ClusterFixture.second : ClusterFixture.first))
        let rules = OpenSlotRules(opening: opening, mode: isSource ? .migrating : .importing)
        node.keyspace.setRules(rules, of: slot)
        node.control.published.publish(fixture.view(of: state), at: NodeClock.now())
    }

    private func carryOut(_ change: Change, at node: TestNode) {
        var fixture = Self.healthy
        fixture.revision += 1
        let rest = [(ClusterFixture.first, watchedSlot.index + 1, 5_460)] + fixture.slots[1...]
        switch change {
        case .moved: fixture.slots = rest + [(ClusterFixture.second, 0, watchedSlot.index)]
        case .unassigned: fixture.slots = rest
        case .otherPrimary: fixture.primarySince = fixture.revision
        case .opened: return open(watchedSlot, from: ClusterFixture.first, at: 41, node)
        }
        node.publish(fixture)
    }

    @Test(arguments: Change.allCases, [true, false])
    func `a watch in another slot than the transaction's ends with that slot`(
        change: Change, exists: Bool
    ) async throws {
        try await withNode(Self.healthy) { node, client in
            if exists { try await client.expect("SET", "b", "1", is: ok) }
            try await client.expect("WATCH", "b", is: ok)
            carryOut(change, at: node)
            try await client.expect("MULTI", is: ok)
            try await client.expect("SET", "bar", "1", is: "+QUEUED\r\n")
            // The source of an open slot serves the keys that it has.
            try await client.expect(
                "EXEC", is: change == .opened && exists ? "*1\r\n+OK\r\n" : "*-1\r\n")
        }
    }

    @Test func `a watch outlasts a pause that is given up`() async throws {
        try await withNode(Self.healthy) { node, client in
            let serving = node.control.published.serving
            try await client.expect("WATCH", "b", is: ok)
            try await client.expect("MULTI", is: ok)
            try #require(await serving.hold(watchedSlot))
            try await client.send("PING\r\nEXEC\r\n")
            try await client.expectReply(is: "+QUEUED\r\n")
            serving.release(watchedSlot)
            try await client.expectReply(is: "*1\r\n+PONG\r\n")
        }
    }

    @Test func `ASKING does not count in a later opening`() async throws {
        try await withNode(Self.healthy) { node, client in
            open(keySlot("c"), from: ClusterFixture.second, at: 41, node)
            try await client.expect("ASKING", is: ok)
            try await client.expect("MULTI", is: ok)
            try await client.expect("SET", "c", "1", is: "+QUEUED\r\n")
            open(keySlot("c"), from: ClusterFixture.second, at: 43, node)
            try await client.expect("EXEC", begins: "-MOVED")
            try await client.expect("ASKING", is: ok)
            try await client.expect("SET", "c", "1", is: ok)
        }
    }

    private struct PromptReplicas: ShardReplicas {
        var status: ReplicationStatus? { nil }
        func compare() async -> ReplicaComparison? { nil }
        func wait(for count: Int, until deadline: Instant) async -> Int { count }
    }

    @Test func `WAIT waits for the renewal of a lapsed lease`() async throws {
        let node = try await TestNode.start(Self.healthy, replicas: PromptReplicas())
        let client = try await node.client()
        let other = try await node.client()
        let end = NodeClock.now().advanced(by: .seconds(1))
        node.control.published.publishLease(until: end, orWaitUntil: .distantFuture)
        try await client.expect("SET", "b", "1", is: ok)
        try await other.wait { NodeClock.now() > end }
        try await client.send("WAIT 1 0\r\n")
        try await other.wait { NodeClock.now() > end.advanced(by: .milliseconds(200)) }
        node.control.published.publishLease(until: .distantFuture)
        try await client.expectReply(is: ":1\r\n")
        await node.stop()
    }

    @Test func `WAIT counts no replica for a write from before a failover`() async throws {
        let node = try await TestNode.start(Self.healthy, replicas: PromptReplicas())
        let client = try await node.client()
        var offsets = ReplicaOffsets()
        offsets.add(.max)
        node.control.published.effects.noteAcknowledged(offsets)
        try await client.expect("SET", "b", "1", is: ok)
        try await client.expect("WAIT", "1", "0", is: ":1\r\n")
        carryOut(.otherPrimary, at: node)
        try await client.expect("WAIT", "1", "0", is: ":0\r\n")
        try await client.expect("WAITAOF", "0", "1", "0", is: "*2\r\n:0\r\n:0\r\n")
        try await client.expect("SET", "b", "1", is: ok)
        try await client.expect("WAIT", "1", "0", is: ":1\r\n")
        await node.stop()
    }
}
