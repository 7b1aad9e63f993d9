import EmberCluster
import Testing

/// Replicas and failovers, as the log decides them (see "Shards, epochs, slots" in
/// EmberCluster/DESIGN.md and "Replicas and failover" in ShardReplication/DESIGN.md).
@Suite struct RoleCommandTests {
    /// Nodes 1 and 2 are primaries, and the first one serves slots. Node 3 is a replica of it.
    private func replicated() -> Journal {
        var journal = Journal(members: 3)
        journal.expectChange(.assignSlots([SlotAssignment(shard: shard(1, journal), slots: .all)]))
        journal.expectChange(.replicate(node(3), shard(1, journal), expecting: nil))
        return journal
    }

    private func shard(_ number: Int, _ journal: Journal) -> ShardID {
        journal.state.nodes[node(number)]!.shard
    }

    private func record(_ number: Int, _ journal: Journal) -> Shard {
        journal.state.shards[shard(number, journal)]!
    }

    private func process(_ number: Int, _ boot: Boot = 2) -> NodeProcess {
        NodeProcess(id: node(number), boot: boot, place: .unknown)
    }

    private func failover(
        to process: NodeProcess, in journal: Journal, since: Revision? = nil,
        inSync: [InSyncMember]? = nil
    ) -> ClusterCommand {
        let shard = record(1, journal)
        return .failOver(
            Failover(
                shard: shard.id, primarySince: since ?? shard.primarySince, successor: process,
                inSync: inSync ?? [InSyncMember(node: process.id, boot: process.boot)],
                account: FailoverAccount(
                    mode: .forced, cause: .leaseExpired, fence: .expired, candidates: [],
                    beganAt: 7)))
    }

    // MARK: Replicas

    @Test func `an empty primary becomes a replica, and its shard is gone`() {
        var journal = Journal(members: 2)
        let own = shard(2, journal)
        let target = record(1, journal)
        journal.expectChange(.replicate(node(2), target.id, expecting: target.epoch))
        #expect(journal.state.shards[own] == nil)
        #expect(journal.state.role(of: node(2)) == .replica)
        let joined = record(2, journal)
        #expect(joined.replicas == [node(2)])
        #expect(joined.epoch > target.epoch)
        // Its lease and its migrations go on.
        #expect(joined.primarySince == target.primarySince)
        #expect(joined.inSync.map(\.node) == [node(1)])
        #expect(journal.state.nodes[node(2)]?.revision == journal.index)
        #expect(ClusterInvariants.violations(of: journal.state) == [])
        journal.expect(.unchanged, of: .replicate(node(2), target.id, expecting: target.epoch))
    }

    @Test func `a replica changes its primary`() {
        var journal = replicated()
        journal.expectChange(.replicate(node(3), shard(2, journal), expecting: nil))
        #expect(record(1, journal).replicas == [])
        #expect(record(2, journal).replicas == [node(3)])
    }

    @Test func `only a node without slots and replicas replicates another`() {
        var journal = replicated()
        journal.expectChange(.unassignSlots(slots(0, 9), from: nil))
        let refused = journal.apply(.replicate(node(1), shard(2, journal), expecting: nil))
        guard case .refused(.blocked(let blockers)) = refused else {
            return #expect(Bool(false), "\(refused)")
        }
        #expect(blockers.map(\.code) == [.servesSlots, .hasReplicas])
        journal.expectRefusal(
            .invalidArgument(pointer: "/primary_id", message: "a node cannot replicate itself"),
            of: .replicate(node(1), shard(1, journal), expecting: nil))
        journal.expectRefusal(
            .unknownNode(node(9)), of: .replicate(node(9), shard(1, journal), expecting: nil))
        let gone = ShardID(madeAt: 99, in: journal.state.id)
        journal.expectRefusal(
            .unknownShard(gone), of: .replicate(node(2), gone, expecting: nil))
        let epoch = record(1, journal).epoch
        journal.expectRefusal(
            .preconditionFailed(expected: epoch.rawValue - 1, actual: epoch.rawValue),
            of: .replicate(
                node(2), shard(1, journal), expecting: ShardEpoch(rawValue: epoch.rawValue - 1)))
    }

    @Test func `a node that has not arrived has no replicas and is none`() {
        var journal = Journal(members: 2)
        journal.expectChange(.admitNode(admission(3, nonce: 3)))
        let reason = ClusterError.notReady(
            """
            the replica or its new primary has not finished joining the cluster; try again shortly
            """)
        journal.expectRefusal(
            reason, of: .replicate(node(3), shard(1, journal), expecting: nil))
        journal.expectRefusal(
            reason, of: .replicate(node(2), shard(3, journal), expecting: nil))
    }

    @Test func `a primary with replicas stays, and a replica goes`() {
        var journal = replicated()
        let refused = journal.apply(.removeNode(node(1)))
        guard case .refused(.blocked(let blockers)) = refused else {
            return #expect(Bool(false), "\(refused)")
        }
        #expect(blockers.map(\.code) == [.servesSlots, .hasReplicas])
        // Without its slots the shard would have no keys. A replica can serve them.
        #expect(blockers.allSatisfy { !$0.message.contains("unassign") })
        #expect(blockers[1].message.contains("/v1/failovers"))
        journal.expectChange(.removeNode(node(3)))
        #expect(record(1, journal).replicas == [])
        #expect(journal.state.slots(servedBy: node(1)) == .all)
    }

    // MARK: The in-sync set

    @Test func `the primary names the members whose data is complete`() {
        var journal = replicated()
        let shard = record(1, journal)
        let both = shard.inSync + [InSyncMember(node: node(3), boot: 5)]
        let command = ClusterCommand.setInSync(shard.id, primarySince: shard.primarySince, both)
        let revision = journal.state.revision
        journal.expectChange(command)
        #expect(record(1, journal).inSync == both)
        #expect(journal.state.revision == revision)
        journal.expect(.unchanged, of: command)
        journal.expectRefusal(
            .preconditionFailed(
                expected: shard.primarySince + 1, actual: shard.primarySince),
            of: .setInSync(shard.id, primarySince: shard.primarySince + 1, shard.inSync))
        let wrong = ClusterError.invalidArgument(
            pointer: "/in_sync",
            message: "the list of in-sync replicas does not match the members of the shard")
        for members in [
            [], [both[1]], both.reversed(), shard.inSync + [InSyncMember(node: node(2), boot: 1)],
            [InSyncMember(node: node(1), boot: 99)],
        ] {
            journal.expectRefusal(
                wrong, of: .setInSync(shard.id, primarySince: shard.primarySince, members))
        }
    }

    // MARK: Failovers

    @Test func `the successor begins a history, and the former primary is its replica`() {
        var journal = replicated()
        let before = record(1, journal)
        let command = failover(to: process(3), in: journal)
        journal.expectChange(command)
        let after = record(1, journal)
        #expect(after.primary == node(3))
        #expect(after.replicas == [node(1)])
        #expect(after.epoch > before.epoch)
        #expect(after.primarySince == journal.index)
        #expect(after.configEpoch == journal.index)
        #expect(after.inSync == [InSyncMember(node: node(3), boot: 2)])
        #expect(journal.state.slots(servedBy: node(3)) == .all)
        #expect(journal.state.slots(servedBy: node(1)).isEmpty)
        #expect(journal.state.processes[node(3)] == process(3))
        let record = journal.state.failovers[journal.index]
        #expect(record?.formerPrimary == node(1))
        #expect(record?.primary == node(3))
        #expect(ClusterInvariants.violations(of: journal.state) == [])
        // A copy that arrives late finds another primary.
        journal.expectRefusal(
            .preconditionFailed(expected: before.primarySince, actual: after.primarySince),
            of: command)
    }

    @Test func `another process of the primary gets the shard in the same way`() {
        var journal = replicated()
        journal.expectChange(.admitProcess(process(1, 4), after: .none))
        journal.expectRefusal(
            .notReady("the node is already the primary"),
            of: failover(to: process(1, 4), in: journal))
        journal.expectRefusal(
            .notReady("the node chosen as the new primary has restarted since the failover began"),
            of: failover(to: process(1, 3), in: journal))
        let since = record(1, journal).primarySince
        journal.expectChange(failover(to: process(1, 5), in: journal))
        #expect(record(1, journal).primary == node(1))
        #expect(record(1, journal).replicas == [node(3)])
        #expect(record(1, journal).primarySince > since)
    }

    @Test func `a non-member, or a set without the successor, gets no shard`() {
        var journal = replicated()
        journal.expectRefusal(.unknownNode(node(2)), of: failover(to: process(2), in: journal))
        let wrong = ClusterError.invalidArgument(
            pointer: "/in_sync",
            message: "the list of in-sync replicas does not match the members of the shard")
        for members in [
            [], [InSyncMember(node: node(1), boot: 0)], [InSyncMember(node: node(3), boot: 9)],
        ] {
            journal.expectRefusal(
                wrong, of: failover(to: process(3), in: journal, inSync: members))
        }
    }

    @Test func `the latest failovers are remembered`() {
        var journal = replicated()
        for turn in 0..<ClusterState.failoverLimit + 2 {
            let number = turn.isMultiple(of: 2) ? 3 : 1
            journal.expectChange(failover(to: process(number), in: journal))
        }
        #expect(journal.state.failovers.count == ClusterState.failoverLimit)
        #expect(journal.state.failovers.last?.id == journal.index)
    }
}

extension Journal {
    /// Nodes that have joined, each a primary without slots.
    init(members count: Int) {
        self.init()
        apply(.found(founder: node(1), address: address(1), at: .highest))
        for number in stride(from: 2, through: count, by: 1) {
            apply(.admitNode(admission(number, nonce: UInt64(number))))
            apply(.arriveNode(node(number), nonce: UInt64(number)))
        }
    }
}
