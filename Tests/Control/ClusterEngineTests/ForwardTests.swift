@testable import ClusterEngine
import EmberCluster
import GossipProtocol
import Testing
import WireCodec

/// Requests of clients that another node answers.
@Suite struct ForwardTests {
    private static let reply = ServiceReply.answer([1, 2, 3])

    private func ask(_ cluster: VirtualCluster, _ node: Int) -> CallID {
        let request = ForwardedRequest(to: cluster.id(node), operation: "getRaft")
        return cluster.call(0, .forward(.client(request), within: .seconds(3)))
    }

    /// The API of each node answers what it has been given.
    private func serve(_ cluster: VirtualCluster) {
        let requests = cluster.forwarded
        cluster.forwarded = []
        for (node, _, origin) in requests {
            cluster.nodes[node].engine?.served(.success(Self.reply), for: origin, at: cluster.now)
            cluster.carryOut(node)
        }
        cluster.run(for: .milliseconds(10))
    }

    @Test func `a few requests go to a node at a time, and all are answered`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 1)
        let calls = (0..<ForwardBook.window + 3).map { _ in ask(cluster, 1) } + [ask(cluster, 2)]
        cluster.run(for: .milliseconds(10))
        #expect(cluster.forwarded.count { $0.node == 1 } == ForwardBook.window)
        #expect(cluster.forwarded.count { $0.node == 2 } == 1)
        serve(cluster)
        #expect(cluster.forwarded.map(\.node) == [1, 1, 1])
        serve(cluster)
        for call in calls {
            #expect(cluster.answers[call] == .success(.forwarded(.answered(Self.reply))))
        }
        cluster.nodes[0].engine?.checkInvariants()
    }

    @Test func `long requests leave room for short ones`() {
        let cluster = VirtualCluster.bootstrapped(2, seed: 1)
        let long = ForwardedRequest(to: cluster.id(1), operation: "verifyShard")
        for _ in 0..<ForwardBook.window {
            _ = cluster.call(0, .forward(.client(long), within: .seconds(70)))
        }
        let short = ask(cluster, 1)
        cluster.run(for: .milliseconds(10))
        #expect(cluster.forwarded.count == ForwardBook.window / 2 + 1)
        serve(cluster)
        #expect(cluster.answers[short] == .success(.forwarded(.answered(Self.reply))))
        #expect(cluster.forwarded.count == ForwardBook.window / 2)
    }

    @Test func `a node that does not answer is given up in time, and a late answer is ignored`() {
        let cluster = VirtualCluster.bootstrapped(2, seed: 2)
        let call = ask(cluster, 1)
        cluster.run(for: .milliseconds(2_990))
        #expect(cluster.answers[call] == nil)
        cluster.run(for: .milliseconds(20))
        serve(cluster)
        #expect(cluster.answers[call] == .success(.forwarded(.silent)))
    }

    @Test func `a dead node is not waited for`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 3)
        cluster.kill(2)
        let call = ask(cluster, 2)
        cluster.run(for: .milliseconds(10))
        #expect(cluster.answers[call] == .success(.forwarded(.notReached(.refused))))
        cluster.run(for: .seconds(20)) {
            cluster.nodes[0].engine?.health(of: cluster.id(2)) == .dead
        }
        let next = ask(cluster, 2)
        #expect(cluster.answers[next] == .success(.forwarded(.silent)))
    }

    @Test func `a request reaches a member that has moved while there is no quorum`() {
        let cluster = VirtualCluster.bootstrapped(5, seed: 4)
        cluster.run(for: .seconds(5))
        for node in 1..<5 { cluster.kill(node) }
        cluster.run(for: .seconds(20))
        cluster.move(1, to: "127.0.0.1", port: 7101)
        cluster.run(for: .seconds(5))
        cluster.deliver(.request(id: 1, .standing), to: 0, from: 1)
        let call = ask(cluster, 1)
        cluster.run(for: .milliseconds(500))
        serve(cluster)
        #expect(cluster.state(0)?.nodes[cluster.id(1)]?.address != cluster.nodes[1].address)
        #expect(cluster.answers[call] == .success(.forwarded(.answered(Self.reply))))
    }

    @Test func `a node works on a limited number of requests, and only on its own`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 5)
        func deliver(to node: Int) {
            let request = ForwardedRequest(to: cluster.id(node), operation: "getRaft")
            cluster.deliver(.request(id: 1, .forward(.client(request))), to: 1, from: 2)
        }
        deliver(to: 0)
        #expect(cluster.forwarded.isEmpty)
        for _ in 0...ForwardBook.servedLimit { deliver(to: 1) }
        #expect(cluster.forwarded.count == ForwardBook.servedLimit)
        let call = ask(cluster, 1)
        cluster.run(for: .milliseconds(10))
        #expect(cluster.answers[call] == .failure(.overloaded))
    }
}
