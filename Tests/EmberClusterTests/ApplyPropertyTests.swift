import EmberCluster
import Testing

/// Random logs. Rules are those of "One Raft group" in ClusterEngine/DESIGN.md and
/// "Shards, epochs, slots" in EmberCluster/DESIGN.md: a command does its work or is a no-op with a
/// reason, and nothing a log can hold leads to a state that contradicts itself.
@Suite struct ApplyPropertyTests {
    /// How often each outcome occurred. A generator that draws too few kinds fails the test.
    private struct Tally {
        var changed: Set<String> = []
        var refusals = 0
    }

    /// The first seeds begin with a state that is built by hand, the others as a node does.
    @Test(arguments: 1...8 as ClosedRange<UInt64>)
    func `whatever the log holds, the state keeps its promises`(seed: UInt64) {
        var draw = Draw(seed: seed)
        let isByHand = seed <= 4
        var journal = isByHand ? Journal(nodes: 1) : Journal(members: 4)
        var former = FormerOwners()
        var tally = Tally()
        for step in 0..<100 {
            let before = journal.state
            let command = draw.command(for: before)
            let outcome = journal.apply(command)
            let comment = Comment("seed \(seed), step \(step): \(command.name), \(outcome.name)")
            expectHonest(outcome, before, journal.state, at: journal.index, comment)
            #expect(ClusterInvariants.violations(of: journal.state) == [], comment)
            if before.seal != nil { expectSameTopology(before, journal.state, comment) }
            let stolen = former.observe(command, from: before, to: journal.state)
            // A node that returns gets another shard, and may bring what was taken from it.
            if isByHand { #expect(stolen == [], comment) }
            note(command, outcome, in: &tally)
            expectNoEffect(ofRepeating: command, in: &journal, comment)
        }
        #expect(tally.refusals > 10, "seed \(seed)")
        #expect(tally.changed.count >= 8, "seed \(seed): only \(tally.changed.sorted())")
    }

    @Test func `whatever steps the log holds, no shard is left without its keys`() {
        var taken: Set<MemberChange.Action> = []
        var tally = Tally()
        for seed in 1...8 as ClosedRange<UInt64> {
            var draw = Draw(seed: seed)
            var journal = Journal(members: 7)
            let served = journal.state.nodes[node(1)]!.shard
            journal.expectChange(.assignSlots([SlotAssignment(shard: served, slots: slots(0, 9))]))
            for step in 0..<100 {
                let before = journal.state
                let command = draw.plannerCommand(for: before)
                let outcome = journal.apply(command)
                let comment = Comment("seed \(seed), step \(step): \(command), \(outcome.name)")
                expectHonest(outcome, before, journal.state, at: journal.index, comment)
                #expect(ClusterInvariants.violations(of: journal.state) == [], comment)
                if let change = command.memberChange, case .job = outcome {
                    taken.insert(change.action)
                    expectSafe(change, before, journal.state, comment)
                }
                note(command, outcome, in: &tally)
                expectNoEffect(ofRepeating: command, in: &journal, comment)
            }
        }
        #expect(taken == Set(MemberChange.Action.allCases))
        #expect(tally.changed.isSuperset(of: ["set_spec", "delete_spec", "resume"]))
    }

    @Test(arguments: 1...2 as ClosedRange<UInt64>)
    func `whatever the log holds, its tenures name the holders of the slots`(seed: UInt64) {
        var draw = Draw(seed: seed)
        var journal = Journal(members: 4)
        journal.expectChange(.archive(.claim(writer: 1)))
        for step in 0..<100 {
            let command = draw.archiveCommand(for: journal.state)
            let comment = Comment("seed \(seed), step \(step): \(command.name)")
            journal.apply(command)
            expectNoEffect(ofRepeating: command, in: &journal, comment)
        }
        journal.apply(.archive(.claim(writer: 1)))
        var noted: [HashSlot: Tenure] = [:]
        for pending in journal.state.archive.pending {
            switch pending.request {
            case .restart(let tenures), .tenures(let tenures):
                for tenure in tenures { for slot in tenure.slots.slots { noted[slot] = tenure } }
            default: break
            }
        }
        let generations = journal.state.generations
        let held = SlotSet.all.slots.filter { generations.holder(of: $0) != nil }
        let wrong = held.filter {
            noted[$0]?.shard != generations.holder(of: $0)
                || noted[$0]?.generation != generations[$0]
        }
        #expect(!held.isEmpty && wrong.isEmpty, "seed \(seed)")
    }

    /// A step moves one node and no slot. Shards with slots keep their primaries, and all other
    /// copies.
    private func expectSafe(
        _ change: MemberChange, _ before: ClusterState, _ after: ClusterState, _ comment: Comment
    ) {
        #expect(after.slots == before.slots, comment)
        let moved = before.nodes.filter { after.nodes[$0.id]?.shard != $0.shard }
        #expect(moved.map(\.id) == [change.node], comment)
        for shard in before.shards where before.holdsKeys(shard.id) {
            let kept = after.shards[shard.id]
            #expect(kept?.primary == shard.primary, comment)
            #expect(kept?.inSync == shard.inSync.filter { $0.node != change.node }, comment)
            #expect(kept?.inSync.isEmpty == false, comment)
        }
    }

    private func expectNoEffect(
        ofRepeating command: ClusterCommand, in journal: inout Journal, _ comment: Comment
    ) {
        let applied = journal.state
        let again = journal.apply(command)
        #expect(journal.state == applied, "repeated: \(comment)")
        #expect(again != .changed, "repeated: \(comment)")
    }

    /// The outcome says what happened. The revision moves with the topology, and with what
    /// operators say about the cluster.
    private func expectHonest(
        _ outcome: ApplyOutcome, _ before: ClusterState, _ after: ClusterState, at index: Revision,
        _ comment: Comment
    ) {
        switch outcome {
        case .unchanged, .refused: #expect(after == before, comment)
        case .changed: #expect(after != before, comment)
        case .job(let id): #expect(after.jobs[id] != nil, comment)
        }
        // The first keys of a shard concern only its primary.
        var before = before
        before.automation.keyOrigins.shards = after.automation.keyOrigins.shards
        let hasMoved =
            after.nodes != before.nodes
            || after.shards.map(\.visible) != before.shards.map(\.visible)
            || after.slots != before.slots || after.settings != before.settings
            || after.automation != before.automation
            || after.skippedFailovers != before.skippedFailovers || after.outages != before.outages
            || after.failovers != before.failovers || after.pausedSlots != before.pausedSlots
        #expect(after.revision == (hasMoved ? index : before.revision), comment)
        #expect(after.id == before.id, comment)
    }

    private func expectSameTopology(
        _ before: ClusterState, _ after: ClusterState, _ comment: Comment
    ) {
        #expect(after.nodes.map(\.id) == before.nodes.map(\.id), comment)
        #expect(after.shards == before.shards, comment)
        #expect(after.slots == before.slots, comment)
    }

    private func note(
        _ command: ClusterCommand, _ outcome: ApplyOutcome, in tally: inout Tally
    ) {
        switch outcome {
        case .changed, .job: tally.changed.insert(command.name)
        case .refused: tally.refusals += 1
        case .unchanged: break
        }
    }

    @Test func `the same log leads to the same state`() {
        var draw = Draw(seed: 7)
        var one = Journal(nodes: 1)
        var commands: [ClusterCommand] = []
        for _ in 0..<60 {
            commands.append(draw.command(for: one.state))
            one.apply(commands[commands.count - 1])
        }
        var other = Journal(nodes: 1)
        for command in commands { other.apply(command) }
        #expect(one.state == other.state, "seed 7")
        #expect(one.state.hashValue == other.state.hashValue)
    }
}

extension Shard {
    /// What clients see of it.
    fileprivate var visible: Shard {
        Shard(
            id: id, epoch: epoch, primary: primary, replicas: replicas, configEpoch: configEpoch,
            revision: revision)
    }
}

@Suite struct NameTests {
    @Test func `commands and outcomes have names for logs and metrics`() {
        #expect(ClusterCommand.removeNode(node(1)).name == "remove_node")
        #expect(ApplyOutcome.changed.name == "changed")
        #expect(ApplyOutcome.unchanged.name == "unchanged")
        #expect(
            ApplyOutcome.job(JobID(high: 1, low: 2)).name
                == "job 00000000-0000-0001-0000-000000000002")
        #expect(
            ApplyOutcome.refused(.joinRefused(.leaderless)).name
                == "refused: the node cannot join: the cluster being joined has no leader")
    }

    @Test func `only what may go away by itself is worth a second try`() {
        let retryable: [ClusterError] = [
            .slotQuarantined(slot(1), shard: shard(1)), .joining(target: seal.target),
            .unreachable(address: "h:1"), .noLeader, .outcomeUnknown, .overloaded, .notReady(""),
        ]
        let final: [ClusterError] = [
            .invalidArgument(pointer: "", message: ""), .unknownNode(node(1)),
            .unknownShard(shard(1)), .unknownJob(""), .slotBusy(slot(1), owner: shard(1)),
            .slotUnassigned(slot(1)), .blocked([]), .preconditionFailed(expected: 1, actual: 2),
            .idempotencyKeyReused(""), .conflictingJob(JobID(high: 1, low: 2)),
            .joinRefused(.bothHaveSeveralNodes), .unsupported(""), .internal(""),
        ]
        for error in retryable { #expect(error.isRetryable, "\(error)") }
        for error in final { #expect(!error.isRetryable, "\(error)") }
    }
}
