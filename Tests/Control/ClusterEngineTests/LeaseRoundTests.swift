import ClusterEngine
import EmberCluster
import Testing
import WireCodec

struct LeaseRoundTests {
    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `heartbeats confirm only the requests that came before them`(seed: UInt64) throws {
        let cluster = VirtualCluster(nodes: 3, seed: seed)
        for other in 1...2 { #expect(cluster.meet(0, other) != nil) }
        cluster.run(for: .seconds(5))
        let leader = try #require(cluster.leaders.first)
        let holder = (leader + 1) % 3
        var last: BusRequest?
        cluster.filter = { message, sender in
            if case .request(_, .lease(let lease)) = message, sender == holder {
                last = .lease(lease)
            }
            return true
        }
        cluster.run(for: .seconds(1)) { last != nil }
        let request = try #require(last)
        cluster.run(for: .milliseconds(220))

        var answers: [(BusMessage, Int)] = []
        var granted: [UInt64] = []
        cluster.filter = { message, sender in
            if case .reply(let id, .leased) = message { granted.append(id) }
            if case .raft = message, sender != leader { answers.append((message, sender)) }
            return sender == leader
        }
        cluster.deliver(.request(id: 1, request), to: leader, from: holder)
        cluster.deliver(.request(id: 2, request), to: leader, from: holder)
        cluster.run(for: .milliseconds(120))
        cluster.deliver(.request(id: 3, request), to: leader, from: holder)
        #expect(granted == [])
        for (answer, sender) in answers { cluster.deliver(answer, to: leader, from: sender) }
        #expect(granted == [1, 2])
    }
}
