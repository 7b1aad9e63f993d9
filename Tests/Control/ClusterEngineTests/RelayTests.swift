@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing
import WireCodec

/// Requests take a second route while a link is cut (see "A second route" in
/// ClusterEngine/DESIGN.md), through real engines.
@Suite struct RelayTests {
    /// Node 0 is the primary, node 1 its replica, and node 2 the leader. All five nodes vote.
    private func replicated(seed: UInt64 = 1) throws -> VirtualCluster {
        let cluster = try FailoverTests().replicated(seed: seed)
        #expect(cluster.meet(0, cluster.addNode()) != nil)
        #expect(cluster.convergeVoters(5, standbys: 0))
        _ = cluster.answer(2, .transferLeadership(to: cluster.id(2)))
        cluster.run(for: .seconds(2))
        try #require(cluster.leaders == [2])
        return cluster
    }

    private func relay(from node: Int, to other: Int, in cluster: VirtualCluster) -> Int? {
        let address = cluster.nodes[node].engine?.outbox.routes.relay(
            to: cluster.nodes[other].address)
        return cluster.nodes.firstIndex { $0.address == address }
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `a shard that is cut off from the leader keeps its lease`(seed: UInt64) throws {
        let cluster = try replicated(seed: seed)
        cluster.cuts = [[2, 0], [2, 1]]
        #expect(!cluster.run(for: .seconds(10)) { !cluster.holdsLease(0) })
        _ = try #require(cluster.change(through: 0)).get()
        let links = [0, 1].map { CutLink(cluster.id(2), cluster.id($0)) }
        #expect(cluster.state(0)?.cutLinks.elements == links.sorted())
        #expect(cluster.leaders == [2] && cluster.state(2)?.failovers.isEmpty == true)

        cluster.cuts = []
        #expect(cluster.run(for: .seconds(5)) { cluster.state(0)?.cutLinks.isEmpty == true })
        #expect(relay(from: 0, to: 2, in: cluster) == nil)
    }

    @Test func `a lease outlasts the loss of its relay`() throws {
        let cluster = try replicated()
        cluster.cuts = [[2, 0]]
        cluster.run(for: .seconds(3))
        cluster.kill(try #require(relay(from: 0, to: 2, in: cluster)))
        #expect(!cluster.run(for: .seconds(5)) { !cluster.holdsLease(0) })
    }

    @Test(arguments: [0, 5])
    func `a replica that is cut off from the leader takes over`(afterSeconds: Int) throws {
        let cluster = try replicated()
        cluster.cuts = [[2, 1]]
        cluster.run(for: .seconds(afterSeconds))
        cluster.kill(0)
        #expect(cluster.run(for: .seconds(3)) { cluster.holdsLease(1) })
    }

    @Test func `a dead node causes no relayed request`() throws {
        let cluster = try replicated()
        cluster.filter = { message, _ in
            if case .relay(.request, _) = message { Issue.record("\(message)") }
            return true
        }
        for node in [2, 0] {
            cluster.kill(node)
            cluster.run(for: .seconds(6))
        }
        #expect(cluster.holdsLease(1) && cluster.state(1)?.cutLinks.isEmpty == true)
    }

    @Test func `a relay that holds grants back does not prolong the lease`() throws {
        let cluster = try replicated()
        cluster.cuts = [[2, 0]]
        cluster.run(for: .seconds(3))
        var held: [(message: BusMessage, relay: Int)] = []
        cluster.filter = { message, sender in
            guard case .relayed(.reply(_, .leased), _) = message else { return true }
            held.append((message, sender))
            return false
        }
        cluster.run(for: .seconds(3))
        let first = try #require(held.first)
        cluster.deliver(first.message, to: 0, from: first.relay)
        #expect(!cluster.holdsLease(0))
    }

    @Test func `a relay that was frozen passes nothing on at first`() {
        var routes = PeerRoutes()
        func time(_ milliseconds: Int) -> Instant {
            .zero.advanced(by: .milliseconds(milliseconds))
        }
        routes.endTurn(heartbeat: .milliseconds(100), at: time(0))
        #expect(!routes.mayHaveOldMessages(at: time(300)))
        #expect(routes.mayHaveOldMessages(at: time(5_000)))
        routes.endTurn(heartbeat: .milliseconds(100), at: time(5_000))
        #expect(routes.mayHaveOldMessages(at: time(5_100)))
        #expect(!routes.mayHaveOldMessages(at: time(5_600)))
    }

    @Test func `a quiesce that its resume has overtaken pauses nothing`() throws {
        let cluster = try replicated()
        let leader = try #require(cluster.nodes[2].engine)
        let shard = try #require(leader.state.shards.first { !$0.replicas.isEmpty })
        let request = QuiesceRequest(shard: shard.id, primarySince: shard.primarySince, target: nil)
        func pauses(as id: UInt64) -> Bool {
            let message = BusMessage.request(id: id, .quiesce(request, leader.term))
            cluster.deliver(.relayed(message, from: leader.peerIdentity), to: 1, from: 3)
            return cluster.nodes[1].engine?.participant.isPaused == true
        }
        cluster.deliver(.request(id: 8, .resume(shard.id, leader.term)), to: 1, from: 2)
        #expect(!pauses(as: 7))
        #expect(pauses(as: 9))
    }
}
