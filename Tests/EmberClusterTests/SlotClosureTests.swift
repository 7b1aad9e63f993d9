import EmberCluster
import Testing

private func range(_ start: Int, _ end: Int) -> SlotSet {
    SlotSet([SlotRange(start: start, end: end)!])
}

/// Slots that a restore closes to clients (see "An operation can close slots to clients" in
/// DataPath/DESIGN.md). The first of two shards has all slots.
@Suite struct SlotClosureTests {
    private var journal = Journal(members: 2)
    private let shards: [ShardID]

    private var closed: SlotSet { journal.state.closedSlots }

    init() {
        shards = [journal.state.nodes[node(1)]!.shard, journal.state.nodes[node(2)]!.shard]
        journal.expectChange(.assignSlots([SlotAssignment(shard: shards[0], slots: .all)]))
        journal.expectChange(.archive(.claim(writer: 1)))
    }

    private func upload(_ slots: SlotSet, closes: Bool = true) -> Job.Kind {
        let upload = ImportUpload(name: "a", byteCount: 1, keyCount: 1, slots: slots)
        var request = ImportRequest(from: .upload(upload), by: node(1), boot: 1)
        request.closesSlots = closes
        return .keyImport(request)
    }

    private func restore(_ slots: SlotSet, closes: Bool = true) -> Job.Kind {
        var request = RestoreRequest(ArchiveReading(JobID(high: 9, low: 9), of: seal.target, at: 0))
        request.slots = slots
        request.closesSlots = closes
        return .archive(ArchiveRequest(.restore(request)))
    }

    private func job(_ kind: Job.Kind) -> Job {
        Job(id: JobID(high: journal.index, low: 1), kind: kind, createdAt: 1, createdBy: "test")
    }

    private mutating func start(_ kind: Job.Kind) -> JobID {
        let job = job(kind)
        #expect(journal.apply(.createJob(job)) == .job(job.id))
        return job.id
    }

    private mutating func abandon(_ slots: SlotSet) -> JobID {
        let id = start(upload(slots))
        journal.expectChange(.endJob(id, .cancelled, at: 2))
        return id
    }

    private func confirmation(of id: JobID) -> ClusterCommand {
        let revision = journal.state.closures[id]?.revision ?? 0
        return .changeClosure(ClosureChange(.confirm(id, revision: revision)))
    }

    private func opening(of slots: SlotSet) -> ClusterCommand {
        .changeClosure(ClosureChange(.reopen(slots, seen: journal.state.revision)))
    }

    @Test mutating func `closing changes the revision of the owner, and of no other shard`() {
        let id = start(upload(range(0, 9)))
        #expect(journal.state.closures[id]?.slots == range(0, 9))
        #expect(journal.state.revision == journal.index)
        #expect(
            shards.map { journal.state.shards[$0]?.revision == journal.index } == [true, false])
    }

    @Test mutating func `an upload succeeds only after the confirmation, and opens its slots`() {
        let id = start(upload(range(0, 9)))
        journal.expect(.unchanged, of: .endJob(id, .succeeded, at: 2))
        journal.expect(.unchanged, of: .changeClosure(ClosureChange(.confirm(id, revision: 1))))
        journal.expectChange(confirmation(of: id))
        journal.expect(.unchanged, of: confirmation(of: id))
        journal.expectChange(.endJob(id, .succeeded, at: 2))
        #expect(closed.isEmpty && journal.state.revision == journal.index)
    }

    @Test mutating func `a restore writes after the confirmation, and opens when all is written`() {
        let id = start(restore(range(0, 9)))
        journal.expectChange(.steerArchiveJob(id, .verified(range(0, 9), ArchiveCounts())))
        journal.expect(.unchanged, of: .steerArchiveJob(id, .beginWriting))
        journal.expectChange(confirmation(of: id))
        journal.expectChange(.steerArchiveJob(id, .beginWriting))
        journal.expect(.unchanged, of: .endJob(id, .succeeded, at: 2))
        let since = journal.state.shards[shards[0]]!.primarySince
        let history = History(shard: shards[0], since: since, boot: 1)
        journal.expectChange(
            .steerArchiveJob(id, .written(range(0, 9), ArchiveCounts(), by: history)))
        #expect(closed == range(0, 9))
        journal.expectChange(.endJob(id, .succeeded, at: 2))
        #expect(closed.isEmpty)
    }

    @Test(arguments: [Job.Status.cancelled, .failed(.noLeader)], [true, false])
    mutating func `slots stay closed after any other end`(status: Job.Status, isUpload: Bool) {
        let id = start(isUpload ? upload(range(0, 9)) : restore(range(0, 9)))
        journal.expectChange(.endJob(id, status, at: 2))
        #expect(closed == range(0, 9))
    }

    @Test mutating func `only a restore that closes slots takes them over, and only its own`() {
        let first = abandon(range(0, 9))
        let file = Job.Kind.keyImport(ImportRequest(from: .file("a"), by: node(1), boot: 1))
        for kind in [upload(range(9, 20), closes: false), restore(.all, closes: false), file] {
            guard case .refused(.blocked(let blockers)) = journal.apply(.createJob(job(kind)))
            else {
                Issue.record("\(kind) was not refused")
                continue
            }
            #expect(blockers.map(\.code) == [.slotsClosed])
        }
        let second = start(restore(range(5, 20)))
        #expect(journal.state.closures[first]?.slots == range(0, 4))
        #expect(journal.state.closures[second]?.slots == range(5, 20))
        journal.expectRefusal(.conflictingJob(second), of: .createJob(job(upload(range(20, 30)))))
        _ = start(upload(range(21, 30), closes: false))
    }

    @Test mutating func `an admin opens only what has ended, and what the admin has seen`() {
        let id = start(upload(range(0, 9)))
        journal.expectRefusal(.conflictingJob(id), of: opening(of: .all))
        journal.expectChange(.endJob(id, .cancelled, at: 2))
        let late = opening(of: .all)
        let seen = journal.state.revision
        journal.expectChange(opening(of: range(0, 4)))
        journal.expect(.unchanged, of: opening(of: range(0, 4)))
        #expect(closed == range(5, 9))
        let again = abandon(range(5, 9))
        let revision = journal.state.closures[again]?.revision ?? 0
        journal.expectRefusal(.preconditionFailed(expected: seen, actual: revision), of: late)
    }

    @Test mutating func `a closure outlives the owner of its slots, and its job`() {
        let id = abandon(range(0, 9))
        journal.expectChange(.unassignSlots(range(0, 9), from: nil))
        journal.expectChange(.releaseSlots(shards[0], upTo: journal.index))
        journal.expectChange(.assignSlots([SlotAssignment(shard: shards[1], slots: range(0, 9))]))
        for _ in 0...ClusterState.endedJobLimit {
            let other = start(upload(range(10, 10), closes: false))
            journal.apply(.endJob(other, .cancelled, at: 2))
        }
        #expect(journal.state.jobs[id] == nil && closed == range(0, 9))
        journal.expectChange(opening(of: .all))
    }
}
