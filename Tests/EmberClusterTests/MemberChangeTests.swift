import EmberCluster
import Testing

/// The entry that makes the change, with the job of this number.
func step(_ change: MemberChange, as number: UInt64 = 1) -> ClusterCommand {
    .createJob(
        Job(
            id: JobID(high: 1, low: number), kind: .membership(change), createdAt: 7,
            createdBy: "test"))
}

/// The steps that change the members of a shard, and their guards (see "Planner and impact" in
/// ClusterEngine/DESIGN.md).
@Suite struct MemberChangeTests {
    /// Node 1 has all slots, and the nodes 2 and 3 as replicas in sync. Nodes 4 and 5 are spares.
    private var journal = Journal(members: 5)
    private let served: ShardID
    private let job = JobID(high: 1, low: 1)

    init() {
        served = journal.state.nodes[node(1)]!.shard
        journal.expectChange(.assignSlots([SlotAssignment(shard: served, slots: .all)]))
        for number in [2, 3] {
            journal.expectChange(.replicate(node(number), served, expecting: nil))
        }
        setInSync(copies(1, 2, 3))
    }

    private func shard(of number: Int) -> ShardID { journal.state.nodes[node(number)]!.shard }

    private func copies(_ numbers: Int...) -> [InSyncMember] {
        numbers.map { InSyncMember(node: node($0), boot: .none) }
    }

    private mutating func setInSync(_ members: [InSyncMember]) {
        let since = journal.state.shards[served]!.primarySince
        journal.expectChange(.setInSync(served, primarySince: since, members))
    }

    /// The step is taken once: its entry again finds its job, and another one is refused.
    private mutating func take(
        _ change: MemberChange, at location: SourceLocation = #_sourceLocation
    ) {
        #expect(journal.apply(step(change)) == .job(job), sourceLocation: location)
        #expect(journal.state.revision == journal.index, sourceLocation: location)
        #expect(ClusterInvariants.violations(of: journal.state) == [], sourceLocation: location)
        journal.expect(.job(job), of: step(change), at: location)
        let error: ClusterError =
            change.action == .remove ? .unknownNode(change.node) : otherRole(change.node)
        journal.expectRefusal(error, of: step(change, as: 2), at: location)
    }

    private mutating func expectRefusal(
        _ error: ClusterError, of change: MemberChange,
        at location: SourceLocation = #_sourceLocation
    ) {
        journal.expectRefusal(error, of: step(change), at: location)
    }

    private func otherRole(_ id: NodeID) -> ClusterError {
        .notReady(
            """
            node \(id.short) changed its role after the autopilot planned a change for it, so the \
            change was not made
            """)
    }

    private func fewerCopies(_ id: ShardID) -> ClusterError {
        .notReady(
            """
            the autopilot's planned change to shard \(id.short) is no longer safe, because the \
            shard has lost an in-sync copy
            """)
    }

    private mutating func beginMigration(to target: ShardID) {
        let plan = MigrationPlan([SlotMove(slots(0, 9), from: served, to: target)])
        let job = Job(
            id: JobID(high: 9, low: 9), kind: .migration(plan), createdAt: 0, createdBy: "test")
        #expect(journal.apply(.createJob(job)) == .job(job.id))
    }

    // MARK: Steps

    @Test mutating func `a spare becomes a replica, and the job waits for its copy`() {
        let own = shard(of: 4)
        take(MemberChange(.add, node(4), shard: served))
        #expect(journal.state.shards[served]?.replicas == [node(2), node(3), node(4)])
        #expect(journal.state.shards[served]?.inSync == copies(1, 2, 3))
        #expect(journal.state.shards[own] == nil)
        #expect(journal.state.jobs[job]?.status == .running)
        #expect(journal.state.jobs[job]?.phase == .copying)
    }

    @Test mutating func `a replica becomes a spare, with a new shard that its process leads`()
        throws
    {
        journal.expectChange(
            .admitProcess(NodeProcess(id: node(3), boot: 4, place: .unknown), after: .none))
        let before = try #require(journal.state.shards[served])
        take(MemberChange(.release, node(3), shard: served, remaining: copies(1, 2)))
        let after = try #require(journal.state.shards[served])
        #expect(after.replicas == [node(2)])
        #expect(after.inSync == copies(1, 2))
        #expect(after.epoch > before.epoch)
        #expect(after.primarySince == before.primarySince)
        #expect(journal.state.isSpare(node(3)))
        #expect(
            journal.state.shards[shard(of: 3)]?.inSync == [InSyncMember(node: node(3), boot: 4)])
        #expect(journal.state.jobs[job]?.status == .succeeded)
        #expect(journal.state.jobs[job]?.endedAt == 7)
    }

    @Test mutating func `only a node that the planner has removed may return`() {
        take(MemberChange(.remove, node(3), shard: served, remaining: copies(1, 2)))
        #expect(journal.state.shards[served]?.replicas == [node(2)])
        #expect(journal.state.tombstones[node(3)]?.mayReturn == true)
        #expect(journal.state.jobs[job]?.status == .succeeded)
        journal.expectChange(.removeNode(node(2)))
        #expect(journal.state.tombstones[node(2)]?.mayReturn == false)
    }

    @Test mutating func `a lost spare is removed with its shard`() {
        let own = shard(of: 4)
        take(MemberChange(.remove, node(4), shard: own))
        #expect(journal.state.shards[own] == nil)
    }

    @Test mutating func `a shard without keys needs no copies`() {
        let empty = shard(of: 4)
        journal.expectChange(.replicate(node(5), empty, expecting: nil))
        take(MemberChange(.release, node(5), shard: empty))
        #expect(journal.state.isSpare(node(4)) && journal.state.isSpare(node(5)))
    }

    // MARK: Guards

    @Test(arguments: MemberChange.Action.allCases)
    mutating func `a step needs its node and its shard`(action: MemberChange.Action) {
        expectRefusal(.unknownNode(node(9)), of: MemberChange(action, node(9), shard: served))
        let gone = ShardID(high: 9, middle: 9, low: 9)
        expectRefusal(.unknownShard(gone), of: MemberChange(action, node(4), shard: gone))
    }

    @Test mutating func `only a spare is added`() {
        let target = shard(of: 5)
        func add(_ number: Int) -> MemberChange { MemberChange(.add, node(number), shard: target) }
        // It has slots; is a replica; has a replica; is getting slots.
        expectRefusal(otherRole(node(1)), of: add(1))
        expectRefusal(otherRole(node(2)), of: add(2))
        journal.expectChange(.replicate(node(3), shard(of: 4), expecting: nil))
        expectRefusal(otherRole(node(4)), of: add(4))
        journal.expectChange(.replicate(node(3), served, expecting: nil))
        beginMigration(to: shard(of: 4))
        expectRefusal(otherRole(node(4)), of: add(4))
        expectRefusal(
            .invalidArgument(pointer: "/primary_id", message: "a node cannot replicate itself"),
            of: add(5))
    }

    @Test mutating func `a node that has not arrived takes part in no step`() {
        journal.expectChange(.admitNode(admission(6, nonce: 6)))
        let own = shard(of: 6)
        expectRefusal(otherRole(node(6)), of: MemberChange(.add, node(6), shard: served))
        expectRefusal(otherRole(node(6)), of: MemberChange(.remove, node(6), shard: own))
        expectRefusal(
            .notReady(
                """
                the replica or its new primary has not finished joining the cluster; try again \
                shortly
                """),
            of: MemberChange(.add, node(4), shard: own))
    }

    @Test(arguments: [MemberChange.Action.release, .remove])
    mutating func `a node that is in another shard by now stays there`(action: MemberChange.Action)
    {
        journal.expectChange(.replicate(node(3), shard(of: 4), expecting: nil))
        expectRefusal(
            otherRole(node(3)),
            of: MemberChange(action, node(3), shard: served, remaining: copies(1, 2)))
    }

    @Test mutating func `a primary is neither released nor removed`() throws {
        let others = copies(2, 3)
        expectRefusal(
            otherRole(node(1)),
            of: MemberChange(.release, node(1), shard: served, remaining: others))
        let blockers = journal.state.removalBlockers(of: try #require(journal.state.nodes[node(1)]))
        #expect(blockers.map(\.code) == [.servesSlots, .hasReplicas])
        expectRefusal(
            .blocked(blockers), of: MemberChange(.remove, node(1), shard: served, remaining: others)
        )
    }

    @Test(arguments: [MemberChange.Action.release, .remove])
    mutating func `a member leaves only while the others are in sync`(action: MemberChange.Action) {
        let served = served
        let error = fewerCopies(served)
        func leave(_ remaining: [InSyncMember]) -> MemberChange {
            MemberChange(action, node(3), shard: served, remaining: remaining)
        }
        // The shard has slots; the node counts itself; another process is in sync; none is.
        expectRefusal(error, of: leave([]))
        expectRefusal(error, of: leave(copies(1, 3)))
        setInSync(copies(1) + [InSyncMember(node: node(2), boot: 5)])
        expectRefusal(error, of: leave(copies(1, 2)))
        setInSync(copies(1, 3))
        expectRefusal(error, of: leave(copies(1, 2)))
    }

    @Test mutating func `a shard that is getting slots keeps its members`() {
        let target = shard(of: 4)
        beginMigration(to: target)
        expectRefusal(fewerCopies(target), of: MemberChange(.remove, node(4), shard: target))
        journal.expectChange(.replicate(node(5), target, expecting: nil))
        expectRefusal(fewerCopies(target), of: MemberChange(.release, node(5), shard: target))
    }
}
