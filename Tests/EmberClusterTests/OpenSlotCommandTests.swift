import EmberCluster
import Testing

/// The log's part in the per-key protocol (see "Migration" in SlotMigration/DESIGN.md). Slot 7 is
/// open from node 1 to node 2.
@Suite struct OpenSlotCommandTests {
    private var journal = Journal()
    private let shards: [ShardID]
    private let open: OpenSlot
    private let since: Revision
    private let seven = SlotSet(slot(7))

    init() throws {
        var journal = Journal()
        journal.apply(.found(founder: node(1), address: address(1), at: .highest))
        for number in 2...3 {
            let admission = admission(number)
            journal.apply(.admitNode(admission))
            journal.apply(.arriveNode(node(number), nonce: 1))
        }
        shards = (1...3).compactMap { journal.state.nodes[node($0)]?.shard }
        journal.apply(.assignSlots([SlotAssignment(shard: shards[0], slots: .all)]))
        journal.apply(.openSlot(Self.job(1, SlotMove(seven, from: shards[0], to: shards[1]))))
        open = try #require(journal.state.openSlots[slot(7)])
        since = try #require(journal.state.shards[shards[0]]).primarySince
        self.journal = journal
    }

    private static func job(_ number: UInt64, _ move: SlotMove) -> Job {
        Job(
            id: JobID(high: number, low: 1), kind: .migration(MigrationPlan([move])), createdAt: 0,
            createdBy: "test")
    }

    private func job(_ number: UInt64, of slots: SlotSet? = nil, to target: Int) -> Job {
        Self.job(number, SlotMove(slots ?? seven, from: shards[0], to: shards[target]))
    }

    private func closing(_ outcome: SlotClosing.Outcome) -> ClusterCommand {
        .closeSlot(SlotClosing(slot(7), opening: open.opening, outcome, at: 5))
    }

    private var hasChanged: ClusterError {
        .notReady(
            """
            cannot finish the migration of slot 7, because it has already ended or been cancelled, \
            or the source shard has failed over; check the slot with CLUSTER NODES
            """)
    }

    private func route(
        at number: Int, present: Int = 0, missing: Int = 0, isAsking: Bool = false
    ) -> SlotRoute {
        let keys = KeyPresence(present: present, missing: missing)
        return journal.state.route(slot(7), at: node(number), keys: keys, isAsking: isAsking)
    }

    @Test func `the source serves the keys that it has, and answers ASK for the others`() {
        #expect(route(at: 1, present: 2) == .serve)
        #expect(route(at: 1, missing: 1) == .ask(address(2)))
        #expect(route(at: 1, missing: 2, isAsking: true) == .ask(address(2)))
        #expect(route(at: 1, present: 1, missing: 1) == .tryAgain)
    }

    @Test func `only the target serves after ASKING, and it needs all of several keys`() {
        #expect(route(at: 2, present: 1) == .moved(to: address(1)))
        #expect(route(at: 2, missing: 1, isAsking: true) == .serve)
        #expect(route(at: 2, present: 2, isAsking: true) == .serve)
        #expect(route(at: 2, present: 1, missing: 1, isAsking: true) == .tryAgain)
        #expect(route(at: 2, missing: 2, isAsking: true) == .tryAgain)
        #expect(route(at: 3, missing: 1, isAsking: true) == .moved(to: address(1)))
    }

    @Test mutating func `no client is sent to the target while the keys return`() {
        journal.expectChange(.endJob(open.job, .cancelled, at: 1))
        #expect(route(at: 1, present: 1) == .serve)
        #expect(route(at: 1, missing: 1) == .tryAgain)
        #expect(route(at: 2, present: 1, isAsking: true) == .moved(to: address(1)))
    }

    @Test mutating func `the source owns the slot until it closes`() {
        let before = journal.state
        journal.expectChange(closing(.moved(sourceSince: since)))
        let owners = [before, journal.state].map { state in
            (1...3).filter { state.owns(slot: slot(7), by: node($0)) }
        }
        #expect(owners == [[1], [2]])
        #expect(route(at: 1, missing: 1) == .moved(to: address(2)))
        #expect(route(at: 2, missing: 2) == .serve)
    }

    @Test mutating func `opening again is a repeat, and another target a conflict`() {
        #expect(journal.state.revision == open.opening)
        #expect(journal.state.migrationQueue.isEmpty)
        journal.expect(.job(open.job), of: .openSlot(job(2, to: 1)))
        journal.expectRefusal(.conflictingJob(open.job), of: .openSlot(job(2, to: 2)))
    }

    @Test mutating func `the target gets the slot with the generation of its keys`() {
        journal.expectRefusal(hasChanged, of: closing(.moved(sourceSince: since + 1)))
        journal.expectRefusal(hasChanged, of: closing(.returned(sourceSince: since)))
        journal.expectChange(closing(.moved(sourceSince: since)))
        #expect(journal.state.slots.owner(of: slot(7)) == shards[1])
        #expect(journal.state.generations[slot(7)] == open.opening)
        #expect(journal.state.jobs[open.job]?.status == .succeeded)
        journal.expectRefusal(hasChanged, of: closing(.moved(sourceSince: since)))
    }

    @Test mutating func `a cancelled job runs until its keys are back`() {
        journal.expectRefusal(.conflictingJob(open.job), of: .endJob(open.job, .succeeded, at: 1))
        journal.expectChange(.endJob(open.job, .cancelled, at: 1))
        journal.expect(.unchanged, of: .endJob(open.job, .cancelled, at: 2))
        #expect(journal.state.jobs[open.job]?.status == .running)
        journal.expectRefusal(hasChanged, of: closing(.moved(sourceSince: since)))
        journal.expectChange(closing(.returned(sourceSince: since)))
        #expect(journal.state.slots.owner(of: slot(7)) == shards[0])
        #expect(journal.state.jobs[open.job]?.status == .cancelled)
        // A late entry does not close the next opening.
        journal.apply(.openSlot(job(2, to: 1)))
        journal.expectRefusal(hasChanged, of: closing(.moved(sourceSince: since)))
    }

    @Test mutating func `neither the slot nor its target can be taken away`() {
        journal.expectRefusal(.conflictingJob(open.job), of: .unassignSlots(.all, from: nil))
        let before = journal.state
        journal.apply(.removeNode(node(2)))
        journal.apply(.replicate(node(2), shards[2], expecting: nil))
        #expect(journal.state == before)
    }

    @Test mutating func `only a migration to its target takes an open slot`() {
        journal.expectRefusal(.conflictingJob(open.job), of: .createJob(job(2, to: 2)))
        let finishing = job(3, of: .all, to: 1)
        #expect(journal.apply(.createJob(finishing)) == .job(finishing.id))
        let pause = SlotPause(
            of: SlotMove(seven, from: shards[0], to: shards[1]), for: finishing.id,
            sourceSince: since, targetSince: journal.state.shards[shards[1]]?.primarySince ?? 0,
            keyCount: 0)
        journal.expectRefusal(
            .notReady(
                """
                cannot hand the slots over to the target shard, because the migration was stopped \
                or modified, or one of the shards has failed over; check the status of the \
                operation
                """),
            of: .pauseSlots(pause))
        journal.expectRefusal(
            .conflictingJob(finishing.id), of: .openSlot(job(4, of: SlotSet(slot(8)), to: 1)))
    }

    @Test mutating func `a source that is given up keeps the slot until its lease has ended`() {
        journal.expectChange(closing(.sourceLost))
        let assignment = ClusterCommand.assignSlots([SlotAssignment(shard: shards[1], slots: seven)]
        )
        journal.expectRefusal(.slotQuarantined(slot(7), shard: shards[0]), of: assignment)
        journal.expectChange(.releaseSlots(shards[0], upTo: journal.index))
        journal.expectChange(assignment)
        #expect(journal.state.generations[slot(7)] == open.opening)
    }

    /// A shard that comes back compares this text with stored records, so it must never change.
    @Test mutating func `the error of a forced end keeps its stored text`() throws {
        journal.expectChange(closing(.targetLost))
        let text = """
            the migration of slot 7 was ended by force; the slot's keys on shard \(shards[1]) \
            are lost
            """
        let ended = try #require(journal.state.jobs[open.job])
        #expect(ended.status == .failed(.unsupported(text)))
    }
}
