@testable import ClusterEngine
import EmberCluster
import GossipProtocol
import RaftConsensus
import Testing
import WireCodec

/// See "A quiet node does a fixed amount of work" in ClusterEngine/DESIGN.md.
@Suite struct QuietTests {
    private let cluster = VirtualCluster(nodes: 6, seed: 1, settings: .brisk)
    /// Replicas outside the Raft group.
    private let replicas = [3, 4, 5]

    init() throws {
        for other in 1..<6 { #expect(cluster.meet(0, other) != nil) }
        let shard = try #require(cluster.state(0)?.nodes[cluster.id(0)]?.shard)
        for node in replicas {
            _ = cluster.answer(0, .propose(.preferVoting(cluster.id(node), .never)))
            _ = cluster.answer(0, .propose(.replicate(cluster.id(node), shard, expecting: nil)))
        }
        cluster.run(for: .seconds(15))
        try #require(cluster.observers == replicas)
    }

    private func hasContact(_ node: Int) -> Bool {
        cluster.nodes[node].engine.map { cluster.now < $0.guide.contact.deadline } ?? false
    }

    /// How often the replicas ask for the leader during this time, which they must know throughout.
    private func questionCount(in duration: Duration) -> Int {
        var count = 0
        cluster.filter = { [replicas] message, sender in
            if case .request(_, .standing) = message, replicas.contains(sender) { count += 1 }
            return true
        }
        let isLost = cluster.run(for: duration) {
            replicas.contains { !hasContact($0) || cluster.nodes[$0].engine?.knownLeader == nil }
        }
        #expect(!isLost)
        return count
    }

    /// Hands the first replica an answer to a ping, with the sighting of the first voter.
    private func sight(_ change: (inout LeaderSighting) -> Void = { _ in }) throws {
        let sender = try #require(cluster.nodes[0].engine)
        var sighting = try #require(sender.sighting(at: cluster.now))
        change(&sighting)
        var packet = GossipPacket(
            sender: cluster.id(0), boot: sender.boot, topologyHint: .none, body: .ack(sequence: 1),
            rumors: [])
        packet.sighting = sighting
        cluster.nodes[3].engine?.receive(packet, at: cluster.now)
        cluster.carryOut(3)
    }

    private func isolate(_ island: [Int]) {
        for inside in island {
            for other in cluster.nodes.indices where !island.contains(other) {
                cluster.cuts.insert([inside, other])
            }
        }
    }

    @Test func `replicas know the leader without asking`() {
        #expect(questionCount(in: .seconds(15)) == 0)
    }

    @Test func `without sightings a replica asks only the leader, and keeps contact`() {
        cluster.expectChange(.configure(SettingsChange(\.lagMax, .seconds(1))))
        cluster.loss = { _, receiver in receiver == 3 ? 100 : 0 }
        #expect((8...11).contains(questionCount(in: .seconds(15))))
    }

    @Test func `a former primary does not wait for the answer to its last request`() throws {
        let node = cluster.addNode()
        #expect(cluster.meet(0, node) != nil)
        cluster.expectChange(.preferVoting(cluster.id(node), .never))
        cluster.filter = { message, sender in
            if case .request(_, .lease) = message { sender != node } else { true }
        }
        cluster.run(for: .seconds(3))
        #expect(cluster.nodes[node].engine?.isSeeking(at: cluster.now) == true)
        let shard = try #require(cluster.state(0)?.nodes[cluster.id(1)]?.shard)
        cluster.expectChange(.replicate(cluster.id(node), shard, expecting: nil))
        cluster.run(for: .seconds(2))
        #expect(cluster.nodes[node].engine?.isSeeking(at: cluster.now) == false)
    }

    @Test func `replicas that are cut off together lose contact after max_lag_ms`() {
        isolate(replicas)
        #expect(cluster.run(for: .milliseconds(10_100)) { !replicas.contains(where: hasContact) })
    }

    @Test func `a sighting is passed on until its last hop`() throws {
        isolate([3])
        for (hopCount, isPassedOn) in [(5, true), (6, false)] as [(UInt8, Bool)] {
            cluster.run(for: .milliseconds(500))
            try sight { $0.hopCount = hopCount }
            #expect((cluster.nodes[3].engine?.sighting(at: cluster.now) != nil) == isPassedOn)
        }
    }

    @Test func `a sighting of another timeline confirms nothing`() throws {
        isolate([3])
        cluster.run(for: .seconds(3))
        try sight { $0.timeline = 5 }
        #expect(cluster.nodes[3].engine?.guide.hint == nil)
        try sight()
        #expect(cluster.nodes[3].engine?.guide.hint != nil)
    }

    @Test func `an older sighting does not return contact to a replica that lacks entries`() throws
    {
        isolate([3])
        cluster.run(for: .seconds(11))
        let known = try #require(cluster.raft(3)?.commitIndex.rawValue)
        try sight { $0.committed = known + 1 }
        try sight { $0.committed = known }
        #expect(cluster.nodes[3].engine?.guide.hint != nil)
        #expect(!hasContact(3))
    }

    @Test func `a replica that hears gossip but gets no entries loses contact`() {
        cluster.filter = { _, sender in sender != 3 }
        cluster.expectChange(.configure(SettingsChange(\.lagMax, .seconds(9))))
        #expect(cluster.run(for: .seconds(11)) { !hasContact(3) })
        #expect(hasContact(4))
    }

    @Test func `replicas keep contact while a new leader is elected`() throws {
        let former = try #require(cluster.leaders.first)
        cluster.kill(former)
        let hasGap = cluster.run(for: .seconds(3)) { !replicas.allSatisfy(hasContact) }
        #expect(!hasGap)
        let leader = try #require(cluster.leaders.first)
        for node in replicas {
            #expect(cluster.nodes[node].engine?.knownLeader == cluster.raft(leader)?.id)
        }
    }

    @Test func `a quiet replica publishes one view a second, and never an ended contact`() {
        cluster.expectChange(.configure(SettingsChange(\.lagMax, .seconds(1))))
        cluster.run(for: .seconds(2))
        var deadlines: [Instant] = []
        cluster.onView = { view, node in if node == 3 { deadlines.append(view.contactDeadline) } }
        #expect(!cluster.run(for: .seconds(10)) { deadlines.last ?? .distantFuture <= cluster.now })
        #expect((9...15).contains(deadlines.count))
    }

    @Test func `only idle streams to outsiders are closed`() {
        let partner = cluster.nodes[0].address
        let outsider = cluster.nodes[1].address
        let busy = cluster.nodes[2].address
        var streams = IdleStreams()
        streams.setPartners([partner], of: IdleStreams.Version(applied: LogIndex(1), leader: nil))
        for address in [partner, outsider, busy] { streams.used(address) }
        #expect(streams.sweep(at: cluster.now).isEmpty)
        streams.used(busy)
        #expect(streams.sweep(at: cluster.now) == [outsider])
        #expect(streams.sweep(at: cluster.now) == [busy])
        streams.setPartners([], of: IdleStreams.Version(applied: LogIndex(2), leader: nil))
        #expect(streams.sweep(at: cluster.now) == [partner])
    }

    @Test func `the leader and a replica keep their streams to each other`() throws {
        let leader = try #require(cluster.leaders.first)
        let count = cluster.renewals.count
        cluster.run(for: .seconds(40))
        for (node, address) in cluster.renewals.dropFirst(count) {
            #expect(node != leader && address != cluster.nodes[leader].address)
        }
    }
}
