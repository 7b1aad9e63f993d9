@testable import ClusterEngine
import EmberCluster
import Testing
import WireCodec

/// Members that are alive but cannot do their job (see "Impaired members" in
/// ClusterEngine/DESIGN.md), through real engines.
@Suite struct ImpairmentTests {
    /// Node 0 is the primary, node 1 its replica, and nodes 2 and 3 are spares.
    private func replicated(isInSync: Bool = true) throws -> VirtualCluster {
        try FailoverTests().replicated(seed: 1, isInSync: isInSync)
    }

    private func impairments(_ cluster: VirtualCluster) -> [Impairment] {
        cluster.state(2)?.impairments.elements ?? []
    }

    /// Each record that the log has had.
    private func history(_ cluster: VirtualCluster) -> [Impairment] {
        cluster.events.compactMap {
            if $0.node == 2, case .memberImpaired(let record) = $0.event { record } else { nil }
        }
    }

    private func fsync(of node: Int, hangs: Bool, in cluster: VirtualCluster) {
        let activity = KeyDiskActivity(flushingSince: hangs ? cluster.now : nil)
        cluster.nodes[node].engine?.keyDisk(activity)
    }

    @Test func `a restart and a short cut make no reports`() throws {
        let cluster = try replicated()
        var reportCount = 0
        cluster.filter = { message, _ in
            if case .request(_, .health) = message { reportCount += 1 }
            return true
        }
        cluster.kill(0)
        cluster.run(for: .seconds(6))
        cluster.start(0)
        cluster.cuts = [[1, 3], [2, 3]]
        cluster.run(for: .seconds(2))
        cluster.cuts = []
        cluster.run(for: .seconds(10))
        #expect(reportCount == 0 && history(cluster) == [])
        #expect(cluster.state(2)?.clockSkews.isEmpty == true)
    }

    @Test func `an impaired leader resigns, and the next one keeps the record`() throws {
        let cluster = try replicated()
        let leader = try #require(cluster.leaders.first)
        fsync(of: leader, hangs: true, in: cluster)
        #expect(cluster.run(for: .seconds(9)) { !impairments(cluster).isEmpty })
        #expect(!cluster.run(for: .seconds(20)) { impairments(cluster).isEmpty })
        #expect(cluster.leaders.count == 1 && cluster.leaders != [leader])
        fsync(of: leader, hangs: false, in: cluster)
        #expect(cluster.run(for: .seconds(12)) { impairments(cluster).isEmpty })
        #expect(history(cluster).map(\.cause) == [.fsyncOverdue])
    }

    @Test(arguments: [ClientProblem.Symptoms.slow, .lockedOut, .all])
    func `a problem of clients reaches every node, and moves no role`(
        _ symptoms: ClientProblem.Symptoms
    ) throws {
        let cluster = try replicated()
        let before = (leaders: cluster.leaders, shards: cluster.state(2)?.shards)
        func isListed(_ expected: [ClientProblem.Symptoms]) -> Bool {
            (0..<4).allSatisfy { cluster.state($0)?.clientProblems.map(\.symptoms) == expected }
        }
        cluster.nodes[0].engine?.clients(have: symptoms)
        #expect(cluster.run(for: .seconds(3)) { isListed([symptoms]) })
        #expect(!cluster.run(for: .seconds(30)) { !isListed([symptoms]) })
        #expect(history(cluster) == [] && cluster.leaders == before.leaders)
        #expect(cluster.state(2)?.shards == before.shards)
        cluster.nodes[0].engine?.clients(have: [])
        #expect(cluster.run(for: .seconds(3)) { isListed([]) })
    }

    @Test(arguments: [true, false])
    func `a problem of clients ends with its process`(isRestarted: Bool) throws {
        let cluster = try replicated()
        cluster.nodes[3].engine?.clients(have: .slow)
        #expect(cluster.run(for: .seconds(3)) { cluster.state(2)?.clientProblems.count == 1 })
        cluster.kill(3)
        if isRestarted { cluster.start(3) }
        #expect(cluster.run(for: .seconds(15)) { cluster.state(2)?.clientProblems.isEmpty == true })
    }

    @Test func `a leader with a wrong clock resigns if the cluster has a spec`() throws {
        let cluster = try replicated()
        let leader = try #require(cluster.leaders.first)
        _ = cluster.call(leader, .propose(.automate(.specify(nil))))
        cluster.clockSkews[leader] = 3_600_000
        cluster.run(for: .seconds(10))
        #expect(cluster.leaders == [leader] && cluster.state(2)?.clockSkews.count == 1)
        _ = cluster.call(leader, .propose(.automate(.specify(ClusterSpec(replicasPerShard: 1)))))
        cluster.run(for: .seconds(5))
        #expect(cluster.leaders.count == 1 && cluster.leaders != [leader])
    }

    @Test func `a fault of the whole shard is widespread from its beginning to its end`() throws {
        let cluster = try replicated()
        for hangs in [true, false] {
            fsync(of: hangs ? 0 : 1, hangs: hangs, in: cluster)
            cluster.run(for: .seconds(1))
            fsync(of: hangs ? 1 : 0, hangs: hangs, in: cluster)
            cluster.run(for: .seconds(15))
        }
        #expect(history(cluster).map(\.isWidespread) == [true, true])
        #expect(impairments(cluster) == [])
    }

    @Test(arguments: [3, 6], 1...3 as ClosedRange<UInt64>)
    func `only the lossy node is impaired`(count: Int, seed: UInt64) {
        let cluster = VirtualCluster.bootstrapped(count, seed: seed)
        cluster.loss = { _, to in to == 1 ? 30 : 0 }
        // The measurement begins only when gossip happens to lose a ping.
        #expect(cluster.run(for: .seconds(15)) { !impairments(cluster).isEmpty })
        cluster.run(for: .seconds(20))
        #expect(history(cluster).map(\.id) == [cluster.id(1)])
        #expect(impairments(cluster).map(\.cause) == [.packetLoss])
        #expect(impairments(cluster).first?.isWidespread == false)
    }

    @Test func `a link that is not measured yet does not clear a lossy node`() throws {
        let cluster = try replicated()
        let limits = HealthLimits(lease: .milliseconds(1_500))
        var meter = LossMeter()
        var now = Instant.zero
        var losses: [Int] = []
        for nodes in [[1, 2], [1, 2], [1, 2], [1, 3]] {
            let peers = nodes.map { cluster.id($0) }
            let pings = meter.beginRound(to: peers, skipping: [], limits, at: now)
            for (index, ping) in pings.enumerated() where index % 5 >= 2 {
                meter.answered(ping.sequence, by: ping.peer)
            }
            now = now.advanced(by: limits.interval)
            _ = meter.expirePings(limits, at: now)
            losses = meter.endInterval().map(\.loss)
        }
        #expect(losses == [40, 40])
    }

    @Test func `a lossy link within a shard counts against the replica`() throws {
        let cluster = try replicated()
        cluster.loss = { from, to in Set([from, to]) == [0, 1] ? 30 : 0 }
        cluster.run(for: .seconds(20))
        #expect(history(cluster).map(\.id) == [cluster.id(1)])
        #expect(impairments(cluster).first?.peers == [cluster.id(0)])
    }

    @Test(arguments: [true, false])
    func `a stalled replica is impaired only if its primary serves`(serves: Bool) throws {
        let cluster = try replicated(isInSync: false)
        if !serves { cluster.kill(0) }
        cluster.nodes[1].engine?.replication(isStalled: true)
        cluster.run(for: .seconds(serves ? 8 : 20))
        #expect(history(cluster).map(\.cause) == (serves ? [.outOfSync] : []))
    }

    @Test func `a stalled replica that is cut off from the leader reports through another node`()
        throws
    {
        let cluster = try replicated(isInSync: false)
        _ = cluster.answer(0, .transferLeadership(to: cluster.id(0)))
        try #require(cluster.leaders == [0])
        cluster.cuts = [[0, 1], [1, 0]]
        cluster.nodes[1].engine?.replication(isStalled: true)
        #expect(cluster.run(for: .seconds(10)) { impairments(cluster).first?.cause == .outOfSync })
        cluster.nodes[1].engine?.replication(isStalled: false)
        #expect(cluster.run(for: .seconds(15)) { impairments(cluster).isEmpty })
    }

    @Test func `a replica with lost keys stays listed until it follows its primary`() throws {
        let cluster = try replicated(isInSync: false)
        cluster.nodes[1].engine?.primary(hasLostKeys: true)
        cluster.run(for: .seconds(3))
        #expect(impairments(cluster).map(\.cause) == [.primaryLostKeys])
        cluster.kill(1)
        cluster.run(for: .seconds(20))
        cluster.start(1)
        cluster.nodes[1].engine?.replication(isStalled: true)
        cluster.run(for: .seconds(20))
        #expect(impairments(cluster).map(\.cause) == [.primaryLostKeys])
        cluster.nodes[1].engine?.replication(isStalled: false)
        #expect(cluster.run(for: .seconds(15)) { impairments(cluster).isEmpty })
    }

    @Test func `a former primary whose log hangs redirects to its successor`() throws {
        let cluster = try replicated()
        let slot = try #require(HashSlot(0))
        cluster.hangDisk(of: 0, for: .seconds(20))
        cluster.nodes[0].engine?.keysAreWritten(since: cluster.now)
        cluster.run(for: .seconds(15))
        let view = try #require(cluster.view(0))
        #expect(view.state.role(of: view.selfID) == .primary)
        #expect(view.lastKnown.state.role(of: view.selfID) == .replica)
        let routing = RoutingSnapshot(
            state: view.state, selfID: view.selfID, member: view.raft.selfID, preview: view.preview)
        let successor = try #require(view.preview?.primary(of: slot))
        #expect(routing.route(slot) == .moved(RedirectTarget(successor)))
        cluster.nodes[0].engine?.keysAreWritten(since: nil)
        cluster.run(for: .seconds(15))
        #expect(cluster.view(0)?.preview == nil)
    }

    @Test func `a shard whose grants never arrive is reported as unserved`() throws {
        let cluster = try replicated(isInSync: false)
        try #require(cluster.leaders != [0])
        cluster.filter = { message, _ in
            if case .reply(_, .leased) = message { false } else { true }
        }
        let outages = { cluster.state(2)?.outages.map(\.kind) }
        #expect(cluster.run(for: .seconds(8)) { outages() == [.unserved] })
        cluster.filter = { _, _ in true }
        #expect(cluster.run(for: .seconds(2)) { outages() == [] })
    }

    @Test func `a cut link does not clear a lossy node`() throws {
        let cluster = try replicated()
        cluster.cuts = [[2, 3], [3, 2]]
        cluster.loss = { _, to in to == 3 ? 30 : 0 }
        cluster.run(for: .seconds(20))
        #expect(history(cluster).map(\.id) == [cluster.id(3)])
    }

    @Test func `a healthy follower knows that the disks of most voters hang`() throws {
        let cluster = VirtualCluster.bootstrapped(5, seed: 1)
        let leader = try #require(cluster.leaders.first)
        cluster.run(for: .seconds(30))
        var followers = cluster.nodes.indices.filter { $0 != leader }
        let healthy = followers.removeLast()
        for node in followers {
            cluster.hangDisk(of: node, for: .seconds(20))
            fsync(of: node, hangs: true, in: cluster)
        }
        cluster.run(for: .seconds(19))
        #expect(cluster.state(healthy)?.impairments.isEmpty == true)
        #expect(cluster.view(healthy)?.impairments.count == 3)
        for node in followers { fsync(of: node, hangs: false, in: cluster) }
        cluster.run(for: .seconds(20))
        #expect(cluster.view(healthy)?.impairments == [])
    }

    @Test func `a spare with a full disk is impaired until it is down`() throws {
        let cluster = try replicated()
        cluster.nodes[3].engine?.keysAreWritten(since: nil, isFull: true)
        #expect(cluster.run(for: .seconds(8)) { impairments(cluster).first?.cause == .diskFull })
        cluster.kill(3)
        #expect(cluster.run(for: .seconds(20)) { impairments(cluster).isEmpty })
    }

    @Test func `a slow answer is no skew, and the majority's clock is right`() throws {
        let cluster = try replicated()
        var state = try #require(cluster.state(0))
        func judge(_ offsets: ClosedRange<Int64>...) -> [Int64] {
            var survey = ClockSurvey()
            survey.ended(
                with: Dictionary(uniqueKeysWithValues: zip(state.nodes.map(\.id), offsets)))
            state.clockSkews = survey.judge(state)
            return state.clockSkews.map(\.milliseconds)
        }
        #expect(judge(0...0, -1_400...(-200), 0...1, 0...1) == [])
        #expect(judge(0...0, 5_000...5_001, 5_000...5_001, 5_000...5_001) == [-5_000])
        #expect(judge(0...0, 5_100...5_101, 5_100...5_101, 5_100...5_101) == [-5_000])
        #expect(judge(0...0, 0...1) == [-5_000])
        #expect(judge(0...0, 0...1, 0...1) == [])
    }
}
