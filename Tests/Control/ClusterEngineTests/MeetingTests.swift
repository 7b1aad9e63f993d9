@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing
import WireCodec

/// Joins that do not go as planned: each ends, and both sides know how.
@Suite struct MeetingTests {
    private func target(_ cluster: VirtualCluster, _ index: Int) -> JoinTarget {
        let address = cluster.nodes[index].address
        return JoinTarget(
            host: address.host, respPort: address.respPort, busPort: address.busPort)
    }

    private func isAloneAndWell(_ cluster: VirtualCluster, _ index: Int) -> Bool {
        cluster.state(index)?.seal == nil && cluster.state(index)?.nodes.count == 1
            && cluster.holdsLease(index)
    }

    @Test func `a joiner that hears no answer is not sealed`() {
        let cluster = VirtualCluster(nodes: 2, seed: 1)
        cluster.run(for: .milliseconds(200))
        // What node 0 says does not arrive: its address is wrong, or a firewall is in the way.
        cluster.filter = { message, from in
            if case .reply = message { return from != 0 } else { return true }
        }
        let call = cluster.call(0, .meet(target(cluster, 1), .invite))
        let isSealed = cluster.run(for: .seconds(14)) { cluster.state(1)?.seal != nil }
        #expect(!isSealed)
        cluster.run(for: .seconds(2))
        #expect(cluster.answers[call] != nil)
        #expect(isAloneAndWell(cluster, 1))
    }

    @Test func `a node that nobody reaches does not say that the other side is silent`() {
        let cluster = VirtualCluster(nodes: 2, seed: 18)
        cluster.run(for: .milliseconds(200))
        // It announces an address from which nothing comes back.
        cluster.filter = { message, from in
            if case .reply = message { return from != 1 } else { return true }
        }
        let bus = cluster.nodes[1].address.bus
        #expect(cluster.meet(0, 1) == .failure(.notReached(bus: bus, .unanswered)))
    }

    @Test func `nodes of two clusters learn which clusters these are`() {
        let cluster = VirtualCluster(nodes: 4, seed: 19)
        cluster.run(for: .milliseconds(200))
        #expect(cluster.meet(0, 1) == .success(.met(cluster.id(1))))
        #expect(cluster.meet(2, 3) == .success(.met(cluster.id(3))))
        cluster.run(for: .seconds(1))
        guard
            case .failure(.joinRefused(.apart(let here, let there)))? = cluster.meet(1, 2)
        else {
            Issue.record("the clusters have merged, or the refusal names none")
            return
        }
        #expect(Set(here.members.map(\.respPort)) == [7_001, 7_002])
        #expect(Set(there.members.map(\.respPort)) == [7_003, 7_004])
        #expect([here.nodeCount, there.nodeCount] == [2, 2])
    }

    @Test func `a cluster without a leader takes nobody's service away`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 2)
        let joiner = cluster.addNode()
        #expect(cluster.run(for: .seconds(1)) { cluster.holdsLease(joiner) })
        let leader = cluster.leaders[0]
        for index in 0...2 where index != leader { cluster.kill(index) }
        cluster.run(for: .seconds(3))
        let result = cluster.meet(joiner, leader)
        #expect(result == .failure(.joinRefused(.leaderless)))
        #expect(isAloneAndWell(cluster, joiner))
    }

    /// Node 1 is sealed for node 0, which is gone.
    private func stranded(seed: UInt64) -> VirtualCluster {
        let cluster = VirtualCluster(nodes: 2, seed: seed)
        cluster.run(for: .milliseconds(200))
        _ = cluster.call(0, .meet(target(cluster, 1), .invite))
        #expect(cluster.run(for: .seconds(5)) { cluster.state(1)?.seal != nil })
        cluster.kill(0)
        return cluster
    }

    @Test func `a seal ends with time, and after a restart too`() {
        let cluster = stranded(seed: 3)
        cluster.run(for: .seconds(5))
        #expect(cluster.state(1)?.seal != nil)
        cluster.kill(1)
        cluster.start(1)
        #expect(cluster.run(for: .seconds(12)) { isAloneAndWell(cluster, 1) })
    }

    @Test func `the operator takes a join back, and nobody is listed who is not there`() {
        for seed in 4...9 as ClosedRange<UInt64> {
            let cluster = stranded(seed: seed)
            #expect(cluster.answer(1, .withdrawJoin) != nil)
            #expect(cluster.run(for: .seconds(1)) { isAloneAndWell(cluster, 1) }, "seed \(seed)")
            #expect(cluster.answer(1, .withdrawJoin) == .failure(.notJoining))
            // It may have been admitted before that; the other side learns of it.
            cluster.start(0)
            #expect(cluster.run(for: .seconds(5)) { cluster.state(0)?.nodes.count == 1 })
            cluster.run(for: .seconds(3))
            #expect(isAloneAndWell(cluster, 0) && isAloneAndWell(cluster, 1), "seed \(seed)")
        }
    }

    @Test func `a member whose copy is met is named with its address`() {
        let cluster = VirtualCluster.bootstrapped(2, seed: 10)
        let copy = cluster.addNode()
        var disk = cluster.nodes[copy].disk
        let identity = disk.identity
        disk.identity = NodeIdentity(
            node: cluster.id(1), cluster: identity.cluster, raftID: identity.raftID,
            generation: identity.generation)
        disk.entries = []
        disk.hardState = .init()
        cluster.restore(copy, from: disk)
        cluster.run(for: .seconds(1))
        let address = cluster.nodes[1].address.resp
        #expect(
            cluster.meet(0, copy)
                == .failure(.joinRefused(.memberElsewhere(cluster.id(1), address: address))))
    }

    @Test func `members that have all moved find each other by MEET`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 11)
        #expect(cluster.convergeVoters(3, standbys: 0))
        for index in 0...2 { cluster.kill(index) }
        for index in 0...2 { cluster.move(index, to: "127.0.0.1", port: UInt16(7_501 + index)) }
        cluster.run(for: .seconds(3))
        #expect(cluster.leaders.isEmpty)
        #expect(cluster.meet(0, 1) == .success(.met(cluster.id(1))))
        #expect(cluster.meet(0, 2) == .success(.met(cluster.id(2))))
        let isWell = cluster.run(for: .seconds(10)) {
            (0...2).allSatisfy { index in
                cluster.holdsLease(index)
                    && cluster.nodes.allSatisfy { node in
                        cluster.state(index)?.nodes[node.disk.identity.node]?.address
                            == node.address
                    }
            }
        }
        #expect(isWell, "\(cluster.trace)")
    }

    @Test func `a leader that removes itself learns that it is out`() {
        for seed in 12...15 as ClosedRange<UInt64> {
            let cluster = VirtualCluster.bootstrapped(3, seed: seed)
            let leader = cluster.leaders[0]
            let id = cluster.id(leader)
            let slots = cluster.state(leader)!.slots(servedBy: id)
            _ = cluster.answer(leader, .propose(.unassignSlots(slots, from: nil)))
            let answer = cluster.answer(leader, .propose(.removeNode(id)))
            guard case .success(.applied(.changed, _)) = answer else {
                Issue.record("seed \(seed): \(String(describing: answer))")
                continue
            }
            #expect(cluster.run(for: .seconds(5)) { isAloneAndWell(cluster, leader) })
        }
    }

    @Test func `a job names the address that it tried, and can be called off`() throws {
        let cluster = VirtualCluster(nodes: 1, seed: 16)
        cluster.run(for: .milliseconds(200))
        let target = JoinTarget(host: "127.0.0.1", respPort: 9, busPort: 10_009)
        let id = JobID(high: 1, low: 1)
        let job = Job(id: id, kind: .join(target), createdAt: 0, createdBy: "test")
        _ = cluster.answer(0, .propose(.createJob(job)))
        let blocker = JobBlocker(
            address: "127.0.0.1:9", reason: .notReached(bus: "127.0.0.1:10009", .refused))
        #expect(
            cluster.run(for: .seconds(2)) { cluster.state(0)?.jobs[id]?.blockers == [blocker] })
        _ = cluster.answer(0, .propose(.endJob(id, .cancelled, at: 1)))
        cluster.run(for: .seconds(3))
        #expect(cluster.state(0)?.jobs[id]?.status == .cancelled)
        #expect(cluster.nodes[0].engine?.meetings.isEmpty == true)
    }

    @Test func `a job whose node was removed again has not succeeded`() {
        let cluster = VirtualCluster(nodes: 2, seed: 17)
        cluster.run(for: .milliseconds(200))
        let id = JobID(high: 1, low: 1)
        let job = Job(
            id: id, kind: .join(target(cluster, 1)), createdAt: 0, createdBy: "test")
        _ = cluster.answer(0, .propose(.createJob(job)))
        // The node is listed, and gone before it arrives.
        #expect(cluster.run(for: .seconds(5)) { cluster.state(0)?.arrivals.isEmpty == false })
        cluster.kill(1)
        _ = cluster.answer(0, .propose(.removeNode(cluster.id(1))))
        cluster.run(for: .seconds(30)) { cluster.state(0)?.jobs[id]?.status.isEnded == true }
        guard case .failed = cluster.state(0)?.jobs[id]?.status else {
            Issue.record("\(String(describing: cluster.state(0)?.jobs[id]))")
            return
        }
    }
}
