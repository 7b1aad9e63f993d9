import EmberCluster
import Testing

/// When the log raises, keeps and lowers a shard's floor (see "The floor of copies" in
/// EmberCluster/DESIGN.md).
@Suite struct FloorTests {
    /// Node 1 has all slots, and the nodes 2 and 3 as replicas in sync. Nodes 4 to 6 are spares.
    private var journal = Journal(members: 6)
    private let served: ShardID

    init() {
        served = journal.state.nodes[node(1)]!.shard
        journal.expectChange(.configure(SettingsChange(founding: .sync)))
        journal.expectChange(.assignSlots([SlotAssignment(shard: served, slots: .all)]))
        for number in [2, 3] { add(number, to: served) }
        report(1, 2, 3)
    }

    private var record: Shard { journal.state.shards[served]! }
    private var listed: [NodeID] { record.inSync.map(\.node) }

    private func shard(of number: Int) -> ShardID { journal.state.nodes[node(number)]!.shard }

    private mutating func add(_ number: Int, to shard: ShardID) {
        journal.expectChange(.replicate(node(number), shard, expecting: nil))
    }

    private mutating func specify(replicas: Int) {
        journal.expectChange(.automate(.specify(ClusterSpec(replicasPerShard: replicas))))
    }

    /// The primary of the first node's shard reports these nodes as in sync.
    @discardableResult
    private mutating func report(_ numbers: Int...) -> ApplyOutcome {
        let shard = journal.state.shards[shard(of: numbers[0])]!
        return journal.apply(
            .setInSync(shard.id, primarySince: shard.primarySince, copies(numbers)))
    }

    private func copies(_ numbers: [Int]) -> [InSyncMember] {
        numbers.map { InSyncMember(node: node($0), boot: .none) }
    }

    private mutating func failOver(to numbers: Int..., mode: FailoverAccount.Mode = .forced) {
        let failover = Failover(
            shard: served, primarySince: record.primarySince,
            successor: NodeProcess(id: node(numbers[0]), boot: .none, place: .unknown),
            inSync: copies(numbers),
            account: FailoverAccount(
                mode: mode, cause: .leaseExpired, fence: .expired, candidates: [], beganAt: 7))
        journal.expectChange(.failOver(failover))
    }

    // MARK: Rising

    @Test func `the value auto needs level 8`() {
        var old = Journal()
        old.expectChange(.found(founder: node(1), address: address(1), at: .seventh))
        let change = SettingsChange(\.withoutReplicas, .auto)
        old.expectRefusal(.needs(.eighth), of: .configure(change))
        old.expectChange(.configure(SettingsChange(\.withoutReplicas, .degrade)))
    }

    @Test mutating func `an operator's second replica raises the floor once one is in sync`() {
        let other = shard(of: 4)
        add(5, to: other)
        #expect(journal.state.shards[other]?.floor == .one)
        add(6, to: other)
        #expect(journal.state.shards[other]?.floor == .rising)
        #expect(!journal.state.requiresReplica(in: other))
        report(4, 5)
        #expect(journal.state.requiresReplica(in: other))
    }

    @Test mutating func `with a spec, a borrowed replica does not count`() {
        specify(replicas: 1)
        add(4, to: served)
        report(1, 2, 3, 4)
        #expect(record.floor == .one)
        specify(replicas: 2)
        #expect(record.floor == .two)
    }

    @Test mutating func `without its spec a shard keeps its floor, and a spare has none`() {
        specify(replicas: 2)
        journal.apply(
            step(MemberChange(.release, node(3), shard: served, remaining: copies([1, 2]))))
        journal.expectChange(.automate(.specify(nil)))
        #expect(record.floor == .two)
        #expect(journal.state.shards[shard(of: 4)]?.floor == .one)
    }

    @Test mutating func `after async the floor waits until the replicas have the earlier writes`()
        throws
    {
        for durability in [ClusterSettings.Durability.async, .sync] {
            journal.expectChange(.configure(SettingsChange(\.durability, durability)))
        }
        #expect(record.floor == .rising)
        let pending = try #require(journal.state.pendingSwitch(of: served))
        journal.expectChange(.automate(.confirmSwitch(pending, primarySince: record.primarySince)))
        #expect(record.floor == .two)
    }

    // MARK: The in-sync set

    @Test(arguments: 1...8 as ClosedRange<UInt64>)
    mutating func `no random log takes an in-sync set below its floor`(seed: UInt64) {
        var draw = Draw(seed: seed)
        for step in 0..<100 {
            let state = journal.state
            journal.apply(
                step.isMultiple(of: 4) ? draw.command(for: state) : draw.plannerCommand(for: state))
            let thin = journal.state.shards.filter { $0.floor.needsReplica && $0.inSync.count < 2 }
            #expect(thin == [], "step \(step)")
        }
    }

    @Test mutating func `the last replica stays listed, until one entry replaces it`() {
        report(1, 2)
        #expect(report(1) == .changed)
        #expect(listed == [node(1), node(2)])
        #expect(record.absentReplicas == [node(2)])
        #expect(journal.state.writeRefusal(of: record) == .noReplica)
        #expect(report(1) == .unchanged)
        report(1, 3)
        #expect(listed == [node(1), node(3)])
        #expect(journal.state.writeRefusal(of: record) == nil)
    }

    @Test mutating func `an absent replica that returns is in sync again`() {
        report(1, 2)
        report(1)
        #expect(report(1, 2) == .changed)
        #expect(record.floor == .two)
    }

    @Test mutating func `a failover keeps the members listed that it would leave out`() {
        failOver(to: 2)
        #expect(record.absentReplicas == [node(1), node(3)])
        failOver(to: 1, 3)
        #expect(listed == [node(1), node(3)])
        #expect(record.floor == .two)
    }

    @Test mutating func `after an unsafe failover the floor returns with the first replica`() {
        failOver(to: 2, mode: .unsafe)
        #expect(listed == [node(2)])
        #expect(record.floor == .rising)
        report(2, 3)
        #expect(record.floor == .two)
    }

    // MARK: Falling

    @Test(arguments: [
        ClusterCommand.configure(SettingsChange(\.withoutReplicas, .degrade)),
        .configure(SettingsChange(\.withoutReplicas, .refuse)),
        .configure(SettingsChange(\.durability, .async)),
        .automate(.specify(ClusterSpec(replicasPerShard: 1))), .removeNode(node(3)),
    ])
    mutating func `the entry that lowers the floor drops the absent replica`(entry: ClusterCommand)
    {
        report(1, 2)
        report(1)
        journal.expectChange(entry)
        #expect(record.floor == .one)
        #expect(listed == [node(1)])
    }

    @Test mutating func `an operator may remove the last replica, and the autopilot may not`() {
        specify(replicas: 2)
        report(1, 2)
        report(1)
        let removal = MemberChange(.remove, node(2), shard: served, remaining: copies([1]))
        #expect(removal.refusal(in: journal.state) != nil)
        journal.apply(step(MemberChange(.remove, node(3), shard: served, remaining: copies([1]))))
        #expect(record.replicas == [node(2)])
        #expect(record.floor == .unmet)
        journal.expectChange(.removeNode(node(2)))
        #expect(record.floor == .rising)
        #expect(journal.state.writeRefusal(of: record) == nil)
    }

    @Test mutating func `a shard without slots can be dissolved`() {
        specify(replicas: 2)
        let other = shard(of: 4)
        add(5, to: other)
        report(4, 5)
        journal.apply(step(MemberChange(.release, node(5), shard: other)))
        #expect(journal.state.isSpare(node(4)))
        #expect(!journal.state.requiresReplica(in: other))
    }

    @Test(arguments: [([3], CopyFloor.two), ([2, 3], .rising), ([1, 3], .rising), ([1], .two)])
    mutating func `a quorum recovery suspends the floor of a last copy`(
        lost: [Int], floor: CopyFloor
    ) {
        var state = journal.state
        state.assumeLostEntries(before: journal.index + 1, on: lost.map(node))
        journal = Journal(state: state)
        specify(replicas: 2)
        #expect(record.floor == floor)
        guard lost == [1, 3] else { return }
        failOver(to: 2)
        #expect(journal.state.writeRefusal(of: record) == nil)
    }

    // MARK: Slots

    @Test mutating func `no route gives slots to a shard before its replica is in sync`() {
        specify(replicas: 2)
        journal.expectChange(.unassignSlots(slots(0, 9), from: nil))
        journal.expectChange(.releaseSlots(served, upTo: journal.index))
        let other = shard(of: 4)
        add(5, to: other)
        func migration(of number: Int) -> Job {
            let move = SlotMove(SlotSet(slot(number)), from: served, to: other)
            return Job(
                id: JobID(high: 2, low: UInt64(number)), kind: .migration(MigrationPlan([move])),
                createdAt: 7, createdBy: "test")
        }
        let routes: [ClusterCommand] = [
            .assignSlots([SlotAssignment(shard: other, slots: slots(0, 9))]),
            .createJob(migration(of: 10)), .openSlot(migration(of: 11)),
        ]
        let refusal = journal.state.refusal(ofSlotsFor: other)!
        for route in routes { journal.expectRefusal(refusal, of: route) }
        report(4, 5)
        for route in routes { #expect(journal.apply(route) != .refused(refusal)) }
        #expect(journal.state.slots.slots(of: other) == slots(0, 9))
        #expect(journal.state.jobs.count == 2)
    }

    @Test mutating func `shards that serve with one copy may exchange slots, and get no others`() {
        journal.expectChange(.unassignSlots(slots(0, 9), from: nil))
        journal.expectChange(.releaseSlots(served, upTo: journal.index))
        for number in [4, 5] {
            let assignment = SlotAssignment(shard: shard(of: number), slots: SlotSet(slot(number)))
            journal.expectChange(.assignSlots([assignment]))
        }
        specify(replicas: 2)
        let state = journal.state
        #expect(state.refusal(ofMovingFrom: shard(of: 4), to: shard(of: 5)) == nil)
        #expect(state.refusal(ofMovingFrom: shard(of: 4), to: shard(of: 6)) != nil)
        #expect(state.refusal(ofMovingFrom: served, to: shard(of: 5)) != nil)
    }

    @Test mutating func `a new cluster gets its members first, and its slots later`() {
        journal = Journal(members: 3)
        journal.expectChange(.configure(SettingsChange(founding: .sync)))
        let layout = ClusterCommand.formation(.layOutDatabases([1, 2, 3].map(node)))
        journal.expectChange(layout)
        #expect(journal.state.role(of: node(3)) == .replica)
        #expect(!journal.state.hasHadSlots && !journal.state.hasDatabases)
        journal.expect(.unchanged, of: layout)
        report(1, 3)
        journal.expectChange(layout)
        #expect(journal.state.slots.isComplete && journal.state.hasDatabases)
    }
}
