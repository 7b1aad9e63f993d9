import EmberCluster
import RaftConsensus
import Testing
import WireCodec

@testable import ClusterEngine

/// Nodes differ in `--lease-ms`, and the cluster's length changes (see "Leases" in
/// ClusterEngine/DESIGN.md).
@Suite struct LeaseLengthTests {
    private static let long = Duration.seconds(10)
    private static let short = ClusterSettings.defaultLeaseLength

    /// Node 1 is the primary of all slots, and node 2 its replica. Node 0 has founded the cluster.
    private func replicated(longAt nodes: Set<Int>) throws -> VirtualCluster {
        let cluster = VirtualCluster(nodes: 3, seed: 1)
        cluster.ownSettings = { node, settings in
            if nodes.contains(node) { settings.leaseLength = Self.long }
        }
        cluster.run(for: .seconds(1))
        for node in 0...2 { cluster.restart(node) }
        cluster.run(for: .seconds(1))
        for other in 1...2 { #expect(cluster.meet(0, other) != nil) }
        let shard = try #require(cluster.state(0)?.nodes[cluster.id(1)]?.shard)
        cluster.expectChange(.assignSlots([SlotAssignment(shard: shard, slots: .all)]))
        cluster.expectChange(.replicate(cluster.id(2), shard, expecting: nil))
        #expect(cluster.convergeVoters(3, standbys: 0))
        cluster.run(for: .seconds(1))
        let record = try #require(cluster.state(0)?.shards[shard])
        let boot = try #require(cluster.nodes[2].engine?.boot)
        let members = record.inSync + [InSyncMember(node: cluster.id(2), boot: boot)]
        cluster.expectChange(.setInSync(shard, primarySince: record.primarySince, members.sorted()))
        let position = StreamPosition(history: record.primarySince, offset: 500)
        cluster.report = { _ in StreamReport(position: position, isComplete: true) }
        return cluster
    }

    private func lead(_ node: Int, in cluster: VirtualCluster) {
        if cluster.leaders != [node] {
            _ = cluster.call(node, .transferLeadership(to: cluster.id(node)))
        }
        #expect(cluster.run(for: .seconds(5)) { cluster.leaders == [node] })
        cluster.run(for: .seconds(1))
    }

    /// Cuts the primary off. Its replica must serve within the limit, and never beside it.
    private func expectFailover(
        in cluster: VirtualCluster, within limit: Duration,
        at location: SourceLocation = #_sourceLocation
    ) {
        #expect(cluster.holdsLease(1), sourceLocation: location)
        cluster.cuts = [[0, 1], [1, 2]]
        let isDone = cluster.run(for: limit) { cluster.holdsLease(2) }
        #expect(isDone, "\(cluster.trace)", sourceLocation: location)
        #expect(!cluster.holdsLease(1), "two primaries", sourceLocation: location)
    }

    @Test(arguments: [0, 1])
    func `a primary's own length does not outlast the leader's wait`(leader: Int) throws {
        let cluster = try replicated(longAt: [1])
        lead(leader, in: cluster)
        expectFailover(in: cluster, within: .seconds(4))
    }

    @Test(arguments: [0, 1])
    func `a lowering does not shorten the leases before it`(leader: Int) throws {
        let cluster = try replicated(longAt: [])
        lead(leader, in: cluster)
        cluster.expectChange(.configure(SettingsChange(\.leaseLength, Self.long)))
        cluster.run(for: .seconds(1))
        let deadline = try #require(cluster.nodes[1].engine?.leaseDeadline)
        #expect(cluster.now.duration(to: deadline) > .seconds(8))
        cluster.expectChange(.configure(SettingsChange(\.leaseLength, Self.short)))
        cluster.run(for: .seconds(4))
        expectFailover(in: cluster, within: .seconds(13))
    }

    @Test func `a lowering shortens failovers once the longer leases have ended`() throws {
        let cluster = try replicated(longAt: [])
        lead(1, in: cluster)
        for length in [Self.long, .seconds(5), Self.short] {
            cluster.expectChange(.configure(SettingsChange(\.leaseLength, length)))
        }
        cluster.run(for: .seconds(9))
        #expect(cluster.state(0)?.settings.longestLease == Self.long)
        cluster.run(for: .seconds(3))
        #expect(cluster.state(0)?.settings.longestLease == Self.short)
        expectFailover(in: cluster, within: .seconds(4))
    }

    @Test(arguments: [(0, 700), (1, 1_200)])
    func `the shortest lease alone makes a failover fast`(leader: Int, limit: Int) throws {
        let cluster = try replicated(longAt: [])
        lead(leader, in: cluster)
        cluster.expectChange(.configure(SettingsChange(\.leaseLength, LeaseTiming.leaseMin)))
        cluster.run(for: .seconds(3))
        #expect(!cluster.run(for: .seconds(5)) { !cluster.holdsLease(1) })
        #expect(cluster.leaders == [leader])
        for node in 0...2 { #expect(cluster.conflict(node) == nil) }
        expectFailover(in: cluster, within: .milliseconds(limit))
    }

    @Test func `a primary that hears nobody refuses commands as soon as its lease lapses`() throws {
        let cluster = try replicated(longAt: [])
        lead(0, in: cluster)
        cluster.cuts = [[0, 1], [1, 2]]
        #expect(cluster.run(for: .seconds(2)) { !cluster.holdsLease(1) })
        #expect(cluster.nodes[1].engine?.waitDeadline ?? .distantFuture <= cluster.now)
    }

    @Test func `a primary that hears its peers holds commands for the longest lease`() throws {
        let cluster = try replicated(longAt: [])
        lead(0, in: cluster)
        cluster.filter = { message, _ in
            if case .reply(_, .leased) = message { false } else { true }
        }
        #expect(cluster.run(for: .seconds(2)) { !cluster.holdsLease(1) })
        let lapse = cluster.now
        #expect(
            cluster.run(for: .seconds(11)) {
                cluster.nodes[1].engine?.waitDeadline ?? .zero <= cluster.now
            })
        #expect(lapse.duration(to: cluster.now) > .milliseconds(9_900))
    }

    @Test func `a failover waits for a raised lease, also under a new leader`() throws {
        let cluster = try replicated(longAt: [])
        lead(1, in: cluster)
        cluster.expectChange(.automate(.adaptLease(.seconds(6))))
        cluster.run(for: .seconds(1))
        let deadline = try #require(cluster.nodes[1].engine?.leaseDeadline)
        #expect(cluster.now.duration(to: deadline) > .seconds(4))
        expectFailover(in: cluster, within: .seconds(10))
    }

    @Test func `late grants are reported by the primary`() throws {
        let cluster = try replicated(longAt: [])
        lead(0, in: cluster)
        var held: [BusMessage] = []
        for _ in 0..<LeaseRisk.delayCountMin {
            #expect(cluster.view(1)?.condition.leaseRisk == nil)
            held = []
            cluster.filter = { message, sender in
                guard sender == 0, case .reply(_, .leased) = message else { return true }
                held.append(message)
                return false
            }
            #expect(cluster.run(for: .seconds(1)) { !held.isEmpty })
            cluster.run(for: .milliseconds(800))
            for message in held { cluster.deliver(message, to: 1, from: 0) }
            cluster.filter = { _, _ in true }
            cluster.run(for: .seconds(2))
        }
        let risk = try #require(cluster.view(1)?.condition.leaseRisk)
        #expect(risk.stall == nil)
        let roundTrip = try #require(risk.roundTrip)
        #expect(roundTrip >= .milliseconds(800))
    }

    @Test func `grants that never come are reported, too`() throws {
        let cluster = try replicated(longAt: [])
        lead(0, in: cluster)
        for _ in 0..<LeaseRisk.delayCountMin {
            #expect(cluster.view(1)?.condition.leaseRisk == nil)
            cluster.filter = { message, _ in
                if case .reply(_, .leased) = message { false } else { true }
            }
            #expect(cluster.run(for: .seconds(2)) { !cluster.holdsLease(1) })
            cluster.filter = { _, _ in true }
            cluster.run(for: .seconds(2))
        }
        #expect(cluster.view(1)?.condition.leaseRisk?.roundTrip != nil)
    }

    @Test func `the founder's length is the cluster's, and a slow election is reported`() {
        let cluster = VirtualCluster(nodes: 2, seed: 2) { node, settings in
            settings.leaseLength = .seconds(node == 0 ? 2 : 3)
            if node == 1 { settings.raft.electionTimeout = .seconds(1) }
        }
        cluster.run(for: .seconds(1))
        // The cluster of the node that is asked survives.
        #expect(cluster.meet(1, 0) != nil)
        cluster.run(for: .seconds(3))
        #expect(cluster.nodes[1].engine?.leaseLength == .seconds(2))
        #expect(cluster.conflict(0) == nil)
        #expect(
            cluster.conflict(1)
                == .shortLease(.seconds(2), electionTimeout: .seconds(1), minimum: .seconds(3)))
    }

    @Test func `a leader waits for a stopped primary as long as its replica asks`() throws {
        let cluster = try replicated(longAt: [])
        // With `sync`, this replica would have every acknowledged write, and nobody would wait.
        cluster.expectChange(.configure(SettingsChange(\.durability, .async)))
        lead(0, in: cluster)
        let boot = try #require(cluster.nodes[2].engine?.boot)
        let position = cluster.report(2).position
        cluster.report = { _ in
            StreamReport(position: position, isComplete: true, isRecovered: true, keptBoot: boot)
        }
        cluster.ownSettings = { _, settings in settings.restartWait = .seconds(20) }
        cluster.kill(1)
        cluster.restart(2)
        #expect(!cluster.run(for: .seconds(19)) { cluster.holdsLease(2) })
        #expect(cluster.run(for: .seconds(10)) { cluster.holdsLease(2) }, "\(cluster.trace)")
    }

    @Test func `a stream says the restart wait of its process`() throws {
        let identity = try #require(VirtualCluster(nodes: 1, seed: 3).nodes[0].engine?.peerIdentity)
        var reader = BusStreamReader(level: identity.level)
        reader.receive(identity.greeting)
        _ = try reader.next(in: identity.cluster)
        #expect(reader.peer == identity)
        #expect(reader.peer?.restartWait == EngineSettings().restartWait)
    }
}

extension VirtualCluster {
    fileprivate func conflict(_ node: Int) -> TimingConflict? {
        view(node)?.condition.timingConflict
    }

    fileprivate func restart(_ node: Int) {
        kill(node)
        start(node)
    }
}
