import EmberCluster
import Testing

/// The recovery of lost shards (see "An operation can close slots to clients" in
/// DataPath/DESIGN.md). Shards 0 and 1 have half of the slots each, and the other two are spares.
@Suite struct ShardRecoveryTests {
    private var journal = Journal(members: 4)
    private let shards: [ShardID]
    private let low = SlotSet.all.first(HashSlot.count / 2)

    private var state: ClusterState { journal.state }

    init() {
        shards = (1...4).map { [journal] in journal.state.nodes[node($0)]!.shard }
        journal.expectChange(
            .assignSlots([
                SlotAssignment(shard: shards[0], slots: low),
                SlotAssignment(shard: shards[1], slots: SlotSet.all.subtracting(low)),
            ]))
        journal.expectChange(.archive(.claim(writer: 1)))
    }

    private func job(_ kind: Job.Kind) -> Job {
        Job(id: JobID(high: journal.index, low: 1), kind: kind, createdAt: 1, createdBy: "test")
    }

    private mutating func recover(
        _ lost: Int, to receiver: Int?, from source: ShardRecoveryRequest.Source = .archive
    ) -> JobID {
        var part = ShardRecoveryRequest.Part(of: shards[lost], after: state.revision, at: 1)
        part.nodes = state.members(of: part.shard)
        part.slots = state.lostSlots(of: part.shard)
        if let receiver {
            part.receivers = [.init(shards[receiver], of: state.heldSlots(of: part.shard))]
        }
        let job = job(.shardRecovery(ShardRecoveryRequest([part], from: source)))
        #expect(journal.apply(.createJob(job)) == .job(job.id))
        return job.id
    }

    private func next(_ id: JobID) -> ShardRecoveryAction {
        state.nextAction(ofRecovery: state.jobs[id]!, at: 2)
    }

    private mutating func assign(_ id: JobID) {
        for entry in state.quarantine { journal.apply(.releaseSlots(entry.shard, upTo: .max)) }
        #expect(next(id) == .assign)
        journal.expectChange(.steerShardRecovery(id, .assign))
    }

    private func restoring(_ slots: SlotSet, for id: JobID) -> ClusterCommand {
        var request = RestoreRequest(ArchiveReading(JobID(high: 9, low: 9), of: state.id, at: 0))
        request.slots = slots
        request.closesSlots = true
        return .steerShardRecovery(
            id, .restore(request, as: JobID(high: journal.index, low: 2), at: 2))
    }

    /// Starts the restore, and lets the receiver write all keys.
    private mutating func write(_ slots: SlotSet, for id: JobID, at receiver: Int) -> JobID {
        journal.apply(restoring(slots, for: id))
        let restore = state.restores(of: id).last!.id
        journal.apply(.changeClosure(.init(.confirm(restore, revision: journal.index))))
        journal.expectChange(.steerArchiveJob(restore, .verified(slots, ArchiveCounts())))
        journal.expectChange(.steerArchiveJob(restore, .beginWriting))
        let since = state.shards[shards[receiver]]!.primarySince
        let history = History(shard: shards[receiver], since: since, boot: 1)
        journal.expectChange(
            .steerArchiveJob(restore, .written(slots, ArchiveCounts(), by: history)))
        return restore
    }

    @Test mutating func `the slots stay closed from the request until their keys are back`() {
        let id = recover(0, to: 2)
        #expect(state.closedSlots == low && state.slots.unassigned == low)
        #expect(next(id) == .wait)
        #expect(journal.apply(.steerShardRecovery(id, .assign)) != .changed)
        assign(id)
        #expect(state.closedSlots == low && state.slots.slots(of: shards[2]) == low)
        journal.expect(.unchanged, of: .endJob(id, .succeeded, at: 3))

        let restore = write(low, for: id, at: 2)
        #expect(next(id) == .wait && state.closedSlots == low)
        journal.expectChange(.endJob(restore, .succeeded, at: 3))
        #expect(state.closedSlots.isEmpty)
        // A former leader must not restore into slots that clients use again.
        journal.expect(.unchanged, of: restoring(low, for: id))

        let removal = MemberChange(.remove, node(1), shard: shards[0])
        #expect(next(id) == .changeMember(removal))
        journal.apply(.createJob(job(.membership(removal))))
        #expect(state.tombstones[node(1)]?.mayReturn == true && next(id) == .end(.succeeded))
    }

    @Test mutating func `a cache gets open slots as soon as the old owner is fenced`() {
        assign(recover(0, to: 1, from: .empty))
        #expect(state.closedSlots.isEmpty && state.slots.slots(of: shards[1]) == .all)
    }

    @Test mutating func `a recovery that is cancelled early leaves the old keys valid`() {
        let before = state
        let id = recover(0, to: 2)
        journal.expectChange(.endJob(id, .cancelled, at: 2))
        #expect(state.slots == before.slots && state.generations == before.generations)
        #expect(state.closedSlots.isEmpty && state.quarantine.isEmpty)
    }

    @Test mutating func `a failed restore fails the recovery, and another one takes its slots`() {
        let id = recover(0, to: 2)
        assign(id)
        let status = Job.Status.failed(.unsupported("no memory"))
        let restore = write(low, for: id, at: 2)
        journal.expectChange(.endJob(restore, status, at: 3))
        #expect(next(id) == .end(status))
        journal.expectChange(.endJob(id, status, at: 3))
        #expect(state.closedSlots == low && state.lostSlots(of: shards[0]) == low)

        let again = recover(0, to: nil)
        assign(again)
        #expect(next(again) == .restore(low, of: state.jobs[again]!.recoveryRequest!.parts[0]))
    }

    @Test mutating func `cancelling a recovery cancels its restore, and opens nothing`() {
        let id = recover(0, to: 2)
        assign(id)
        let restore = write(low, for: id, at: 2)
        journal.expectChange(.endJob(id, .cancelled, at: 3))
        #expect(state.jobs[restore]?.status == .cancelled && state.closedSlots == low)
    }

    @Test mutating func `a restore begins again when its receiver is lost too`() {
        let id = recover(0, to: 1)
        assign(id)
        let restore = write(low, for: id, at: 1)
        let second = recover(1, to: 2)
        #expect(state.jobs[second]?.recoveryRequest?.slots == SlotSet.all.subtracting(low))
        #expect(state.archiveJob(restore)?.remaining == low)
        assign(second)
        #expect(state.closures[restore]?.slots == low && state.slots.slots(of: shards[2]) == .all)
    }

    @Test mutating func `an upload takes the slots over, but only from their new owner`() {
        let id = recover(0, to: 2, from: .upload)
        var request = ImportRequest(
            from: .upload(ImportUpload(name: "a", byteCount: 1, keyCount: 1, slots: low)),
            by: node(2), boot: 1)
        request.closesSlots = true
        journal.expect(.refused(.conflictingJob(id)), of: .createJob(job(.keyImport(request))))
        assign(id)
        let opening = ClosureChange(.reopen(low, seen: .max))
        journal.expect(.refused(.conflictingJob(id)), of: .changeClosure(opening))
        let upload = job(.keyImport(request))
        #expect(journal.apply(.createJob(upload)) == .job(upload.id))
        journal.expectChange(.endJob(upload.id, .cancelled, at: 3))
        #expect(next(id) == .wait && state.closedSlots(of: id) == low)
    }

    @Test mutating func `moves of the lost shard end, and its open slots are recovered too`() {
        let slot = SlotSet(HashSlot(9_000)!)
        let open = job(.migration(MigrationPlan([SlotMove(slot, from: shards[1], to: shards[0])])))
        journal.apply(.openSlot(open))
        let move = SlotMove(low.first(5), from: shards[0], to: shards[2])
        let migration = job(.migration(MigrationPlan([move])))
        journal.apply(.createJob(migration))
        _ = recover(0, to: 2)
        #expect(state.openSlots.isEmpty && state.closedSlots == low.union(slot))
        #expect(state.slots.unassigned == low)
        #expect([open, migration].map { state.jobs[$0.id]?.status.isEnded } == [true, true])
    }
}
