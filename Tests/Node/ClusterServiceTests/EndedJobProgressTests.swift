import ClusterService
import EmberCluster
import KeyImport
import Testing

/// A job that has ended reports how far it got, whatever happens to the cluster afterwards.
@Suite struct EndedJobProgressTests {
    private static let earlyEnds: [Job.Status] = [.cancelled, .failed(.overloaded)]

    private var draft = ViewDraft.two

    private mutating func start(_ move: SlotMove) -> Job {
        let job = Job(
            id: JobID(high: 1, low: draft.applied), kind: .migration(MigrationPlan([move])),
            createdAt: 0, createdBy: "test")
        draft.apply(.createJob(job))
        return job
    }

    @discardableResult
    private mutating func complete(_ move: SlotMove) -> Job {
        let job = start(move)
        draft.finish(job)
        #expect(move.slots.subtracting(draft.state.slots.slots(of: move.target)).isEmpty)
        return job
    }

    private func movedSlotCount(of id: JobID) -> Int? {
        guard let job = draft.state.jobs[id], case .migration(let plan) = job.kind else {
            return nil
        }
        return MigrationProgress(of: job, plan, in: draft.state, at: 1).movedSlotCount
    }

    @Test mutating func `a migration stays complete when its slots move back`() {
        let job = complete(SlotMove(slots(0, 9), from: shard(1), to: shard(2)))
        complete(SlotMove(slots(0, 3), from: shard(2), to: shard(1)))
        #expect(movedSlotCount(of: job.id) == 10)
    }

    @Test(arguments: earlyEnds)
    mutating func `a migration that ended early counts only its own slots`(status: Job.Status) {
        let job = start(SlotMove(slots(0, 9), from: shard(1), to: shard(2)))
        let since = [shard(1), shard(2)].compactMap { draft.state.shards[$0]?.primarySince }
        let pause = SlotPause(
            of: SlotMove(slots(0, 2), from: shard(1), to: shard(2)), for: job.id,
            sourceSince: since[0], targetSince: since[1], keyCount: 0)
        draft.apply(.pauseSlots(pause))
        draft.apply(.moveSlots(draft.applied))
        draft.apply(.unassignSlots(slots(9, 9), from: nil))
        draft.apply(.endJob(job.id, status, at: 1))

        complete(SlotMove(slots(3, 8), from: shard(1), to: shard(2)))
        #expect(movedSlotCount(of: job.id) == 3)
        complete(SlotMove(slots(0, 8), from: shard(2), to: shard(1)))
        #expect(movedSlotCount(of: job.id) == 3)
    }

    @Test(arguments: earlyEnds + [.succeeded])
    func `an import that ended while copying is complete only if it succeeded`(status: Job.Status) {
        let request = ImportRequest(from: .file("dump.rdb"), by: node(1), boot: 1)
        let job = Job(
            id: JobID(high: 1, low: 1), kind: .keyImport(request), status: status, createdAt: 0,
            endedAt: 1, createdBy: "test")
        var progress = ImportProgress()
        progress.phase = .copying
        progress.totalKeyCount = 40
        progress.copiedKeyCount = 15
        progress.arrivedKeyCount = 10
        progress.waitingKeyCount = 5

        let report = ImportStatus(of: job, progress, in: draft.state)
        #expect(report.percent == (status == .succeeded ? 100 : 25))
        #expect(report.millisecondsLeft == nil)
    }

    @Test func `the progress of a copy counts the keys that the target has`() {
        let request = ExportRequest(toHost: "s", port: 1, by: node(1), boot: 1)
        let job = Job(
            id: JobID(high: 1, low: 1), kind: .keyExport(request), createdAt: 0, createdBy: "test")
        var progress = ImportProgress()
        progress.phase = .copying
        progress.totalKeyCount = 8_000
        progress.copiedKeyCount = 8_000
        progress.copyTime = .seconds(50)
        var report = ImportStatus(of: job, progress, in: draft.state)
        #expect(report.percent == 0 && report.millisecondsLeft == nil)

        progress.arrivedKeyCount = 2_000
        report = ImportStatus(of: job, progress, in: draft.state)
        #expect(report.percent == 25 && report.keysPerSecond == 40)
        #expect(report.millisecondsLeft == 150_000)

        // The source has got more keys since it was counted.
        progress.arrivedKeyCount = 9_000
        #expect(ImportStatus(of: job, progress, in: draft.state).percent == 99.9)
    }
}
