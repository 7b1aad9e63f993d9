import ClusterEngine
import EmberCluster
import Testing

/// Replicas in the topology: who serves, who holds a lease, and when a join has ended.
@Suite struct ReplicaTests {
    private func replicated(seed: UInt64) throws -> VirtualCluster {
        let cluster = VirtualCluster(nodes: 3, seed: seed)
        for other in 1...2 { #expect(cluster.meet(0, other) != nil, "seed \(seed)") }
        let state = try #require(cluster.state(0))
        let primary = try #require(state.nodes[cluster.node(0)])
        let assignment = SlotAssignment(shard: primary.shard, slots: .all)
        expectChange(cluster.answer(1, .propose(.assignSlots([assignment]))))
        return cluster
    }

    private func expectChange(_ answer: Result<EngineAnswer, ClusterError>?) {
        guard case .success(.applied(.changed, _)) = answer else {
            return #expect(Bool(false), "\(String(describing: answer))")
        }
    }

    @Test func `a primary serves on while it gets a replica, which serves nothing`() throws {
        let cluster = try replicated(seed: 3)
        #expect(cluster.run(for: .seconds(5)) { cluster.hasLease(0) })
        let shard = try #require(cluster.state(0)?.nodes[cluster.node(0)]?.shard)
        var wasInterrupted = false
        let call = cluster.call(2, .propose(.replicate(cluster.node(2), shard, expecting: nil)))
        cluster.run(for: .seconds(3)) {
            if !cluster.hasLease(0) { wasInterrupted = true }
            return false
        }
        expectChange(cluster.answers[call])
        #expect(!wasInterrupted)
        #expect(cluster.state(1)?.role(of: cluster.node(2)) == .replica)
        #expect(!cluster.hasLease(2))
    }

    // MARK: Replica migration

    /// Nodes 0 and 1 serve slots. Nodes 2 and 3 are replicas of node 0, with all its data.
    private func lopsided(seed: UInt64) throws -> VirtualCluster {
        let cluster = VirtualCluster(nodes: 4, seed: seed)
        for other in 1...3 { #expect(cluster.meet(0, other) != nil, "seed \(seed)") }
        let shards = try (0...1).map {
            try #require(cluster.state(0)?.nodes[cluster.node($0)]).shard
        }
        for (shard, start) in zip(shards, [0, 8_000]) {
            let range = try #require(SlotRange(start: start, end: start + 99))
            let assignment = SlotAssignment(shard: shard, slots: SlotSet([range]))
            expectChange(cluster.answer(0, .propose(.assignSlots([assignment]))))
        }
        for replica in 2...3 {
            let node = cluster.node(replica)
            expectChange(cluster.answer(0, .propose(.replicate(node, shards[0], expecting: nil))))
        }
        let record = try #require(cluster.state(0)?.shards[shards[0]])
        let members = try (2...3).map { index in
            InSyncMember(
                node: cluster.node(index), boot: try #require(cluster.nodes[index].engine?.boot))
        }
        expectChange(
            cluster.answer(
                0,
                .propose(
                    .setInSync(
                        shards[0], primarySince: record.primarySince,
                        (record.inSync + members).sorted()))))
        return cluster
    }

    private func replicas(of primary: Int, in cluster: VirtualCluster) -> [NodeID]? {
        let state = cluster.state(0)
        return state?.nodes[cluster.node(primary)].flatMap { state?.shards[$0.shard]?.replicas }
    }

    @Test func `a shard without replicas gets one that another shard can spare`() throws {
        let cluster = try lopsided(seed: 4)
        cluster.run(for: .seconds(10))
        #expect(replicas(of: 1, in: cluster) == [])
        #expect(cluster.run(for: .seconds(20)) { replicas(of: 1, in: cluster)?.count == 1 })
        cluster.run(for: .seconds(60))
        #expect(replicas(of: 0, in: cluster)?.count == 1)
        #expect(cluster.hasLease(0) && cluster.hasLease(1))
    }

    @Test func `a shard spares no replica while one is under maintenance`() throws {
        let cluster = try lopsided(seed: 4)
        let replica = try #require(replicas(of: 0, in: cluster)?.first)
        let job = Job(
            id: JobID(high: 1, low: 1), kind: .maintenance(MaintenanceOrder(.nodes([replica]))),
            createdAt: 1, createdBy: "t")
        _ = cluster.answer(0, .propose(.createJob(job)))
        let grant = MaintenanceUpdate.grant([InSyncMember(node: replica, boot: .none)], at: 1)
        expectChange(cluster.answer(0, .propose(.updateJob(job.id, .maintenance(grant)))))
        cluster.run(for: .seconds(60))
        #expect(replicas(of: 1, in: cluster) == [])
    }

    @Test func `replicas stay while failovers are paused, or when they shall not migrate`() throws {
        let pause = AutomationPause(
            .failover, reason: "r", createdBy: "t", createdAt: 1_700_000_000_000,
            expiresAt: 1_700_000_600_000)
        let changes: [ClusterCommand] = [
            .automate(.pause(pause)), .configure(SettingsChange(\.migratesReplicas, false)),
            .configure(SettingsChange(\.replicaMigrationBarrier, 2)),
        ]
        for change in changes {
            let cluster = try lopsided(seed: 5)
            expectChange(cluster.answer(0, .propose(change)))
            cluster.run(for: .seconds(60))
            #expect(replicas(of: 1, in: cluster) == [], "\(change.name)")
        }
    }
}

extension VirtualCluster {
    func node(_ index: Int) -> NodeID { nodes[index].disk.identity.node }

    func hasLease(_ index: Int) -> Bool {
        nodes[index].engine.map { $0.leaseDeadline > now } ?? false
    }
}
