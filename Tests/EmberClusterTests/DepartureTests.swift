import EmberCluster
import Testing

/// What the log knows of nodes that the planner has taken out of their shards.
@Suite struct DepartureTests {
    private var journal = Journal(members: 3)
    private let served: ShardID

    /// Nodes 2 and 3 are replicas of node 1, which has all slots.
    init() throws {
        served = try #require(journal.state.nodes[node(1)]).shard
        journal.expectChange(.assignSlots([SlotAssignment(shard: served, slots: .all)]))
        for number in 2...3 {
            journal.expectChange(.replicate(node(number), served, expecting: nil))
        }
    }

    private mutating func take(_ action: MemberChange.Action) {
        let remaining = action == .add ? [] : journal.state.shards[served]?.inSync ?? []
        let change = MemberChange(action, node(3), shard: served, remaining: remaining)
        let id = JobID(high: journal.index, low: 1)
        let job = Job(id: id, kind: .membership(change), createdAt: 0, createdBy: "test")
        #expect(journal.apply(.createJob(job)) == .job(id))
    }

    private mutating func failOver(to number: Int, from history: History, at offset: UInt64) throws
    {
        let fork = StreamPosition(history: history.since, offset: offset)
        let candidate = FailoverCandidate(node: node(number), position: fork, verdict: .fit)
        let boot = Boot(epoch: 1, nonce: 1)
        let failover = Failover(
            shard: served, primarySince: try #require(journal.state.shards[served]).primarySince,
            successor: NodeProcess(id: node(number), boot: boot, place: .unknown),
            inSync: [InSyncMember(node: node(number), boot: boot)],
            account: FailoverAccount(
                mode: .graceful, cause: .requested, fence: .released, candidates: [candidate],
                beganAt: 0))
        journal.expectChange(.failOver(failover))
    }

    private var departure: Departure { Departure(in: journal.state) }

    private var history: History {
        History(shard: served, since: journal.state.shards[served]?.primarySince ?? 0, boot: 1)
    }

    @Test mutating func `the failovers say how much of a history the shard has`() throws {
        let first = history
        #expect(departure.commonEnd(with: first) == .max)
        try failOver(to: 2, from: first, at: 500)
        let second = history
        #expect(departure.commonEnd(with: first) == 500)
        // This successor had not even reached the first fork.
        try failOver(to: 3, from: second, at: 400)
        #expect(departure.commonEnd(with: first) == 400)
        // This one has never followed the second primary.
        try failOver(to: 1, from: first, at: 700)
        #expect(departure.commonEnd(with: first) == 700)
        #expect(departure.commonEnd(with: second) == nil)
    }

    @Test mutating func `forgotten failovers prove nothing`() throws {
        let first = history
        for count in 0...ClusterState.failoverLimit {
            try failOver(to: 2 + count % 2, from: history, at: 500)
        }
        #expect(departure.commonEnd(with: first) == nil)
    }

    @Test func `only a shard that is up holds its slots, and only their present keys`() {
        let slot = keySlot("a")
        let generation = journal.state.generations[slot]
        #expect(departure.isHeld(slot, keysOf: generation, of: served))
        #expect(!departure.isHeld(slot, keysOf: generation - 1, of: served))
        let down = Departure(in: journal.state, downShards: [served])
        #expect(!down.isHeld(slot, keysOf: generation, of: served))
    }

    @Test mutating func `one process of a removed node rejoins, at a free address`() {
        take(.remove)
        journal.expectRefusal(
            .joinRefused(.addressTaken(by: node(2), address: address(2).resp)),
            of: .rejoinNode(node(3), address(2), nonce: 7))
        journal.expectChange(.rejoinNode(node(3), address(9), nonce: 7))
        #expect(journal.state.isSpare(node(3)))
        #expect(journal.state.nodes[node(3)]?.raftID == journal.index)
        #expect(journal.state.tombstones.isEmpty)
        journal.expect(.unchanged, of: .rejoinNode(node(3), address(9), nonce: 7))
        journal.expectRefusal(
            .joinRefused(.duplicateNode(node(3))), of: .rejoinNode(node(3), address(8), nonce: 8))
    }

    @Test(arguments: [nil, "b"] as [String?])
    mutating func `a node rejoins with all that an operator has set`(zone: String?) throws {
        var description = NodeDescription(promotion: .mustNot, zone: zone)
        description.isLeaving = true
        journal.expectChange(.labelNode(node(3), zone: "a"))
        journal.expectChange(.describeNode(node(3), description))
        journal.expectChange(.preferVoting(node(3), .never))
        take(.remove)
        journal.expectChange(.rejoinNode(node(3), address(9), nonce: 7))
        let back = try #require(journal.state.nodes[node(3)])
        #expect(back.isLeaving && back.promotion == .mustNot && back.voting == .never)
        // It may run elsewhere now, and reports its own zone again.
        #expect(back.zone == zone ?? "" && back.hasFixedZone == (zone != nil))
    }

    @Test mutating func `an operator's removal makes that of the planner final`() {
        take(.remove)
        journal.expectChange(.removeNode(node(3)))
        journal.expect(.unchanged, of: .removeNode(node(3)))
        journal.expectRefusal(
            .joinRefused(.removed), of: .rejoinNode(node(3), address(3), nonce: 7))
    }
}
