import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing
import WireCodec

@testable import ClusterService

/// A flush on its way from a node's audit buffer to an event and a finding.
@Suite struct FlushTests {
    private var draft = ViewDraft(replicas: [0, 0, 0])
    private let buffer = AuditBuffer()

    init() { draft.apply(.archive(.claim(writer: 1))) }

    private var shards: [ShardID] { draft.state.shards.map(\.id) }
    private var rounds: [FlushRound] { draft.state.archive.unresolvedFlushes }

    private func flush(_ shard: Int, at time: Int64, keys: Int = 1, in database: Int? = nil) {
        var record = AuditRecord(
            .change, at: time, on: node(1), user: "app", address: "h:1", action: "FLUSHALL",
            reason: "", subject: "", detail: "")
        record.flush = KeyFlush(
            of: shards[shard], at: time, keyCount: keys, in: database.flatMap { Database($0) })
        buffer.add(record)
    }

    /// Commits the buffer twice, as after a lost reply, and returns the flushes that are events.
    @discardableResult
    private mutating func commit() -> [KeyFlush] {
        var history = EventHistory(of: draft.state, at: .unknown)
        let batch = buffer.take(.change)
        for _ in 0..<2 {
            draft.apply(.audit(batch))
            history.record(draft.state, at: draft.position, time: 1)
        }
        return history.events.compactMap {
            if case .keysFlushed(let flush) = $0.change { flush } else { nil }
        }
    }

    /// Runs a restore that cuts the first shard at this time.
    private mutating func restore(
        at time: Int64, ending status: Job.Status = .succeeded,
        _ change: (inout RestoreRequest) -> Void = { _ in }
    ) {
        let id = JobID(high: 0x7001 + UInt64(draft.state.jobs.count), low: 1 << 63)
        let history = History(shard: shards[0], since: 1, boot: 1)
        let cut = StreamCut(at: TimeMark(.flush, at: time, revision: 1), offset: 99, in: history)
        var request = RestoreRequest(ArchiveReading(id, of: draft.state.id, cuts: [cut], at: time))
        change(&request)
        let kind = Job.Kind.archive(ArchiveRequest(.restore(request)))
        draft.apply(.createJob(Job(id: id, kind: kind, createdAt: 1, createdBy: "test")))
        // Without its record, the job has no work left.
        draft.state.jobRecords.archiveJobs[id] = nil
        draft.apply(.endJob(id, status, at: 2))
    }

    @Test mutating func `without an archive a flush is only an event`() {
        draft.apply(.archive(.reset))
        flush(0, at: 1_000, keys: 7)
        let events = commit()
        #expect(events.map(\.keyCount) == [7] && rounds.isEmpty)
    }

    @Test mutating func `shards that are flushed together are one round, in any order`() {
        flush(1, at: 1_010)
        flush(1, at: 2_010)
        flush(0, at: 1_000)
        flush(0, at: 2_000)
        flush(2, at: 7_001)
        commit()
        #expect(rounds.map(\.time) == [1_000, 2_000, 7_001])
        #expect(rounds.map(\.keyCount) == [2, 2, 1])
    }

    @Test mutating func `a round has only the first flush of each shard since its start`() {
        for (shard, time) in [(0, 0), (0, 200), (1, 500), (1, 700)] as [(Int, Int64)] {
            flush(shard, at: time)
        }
        commit()
        #expect(rounds.map { $0.flushes.map(\.time) } == [[0], [200, 500], [700]])
    }

    @Test mutating func `flushes beyond the limit are summed up until they are dismissed`() throws {
        for database in 0..<16 { flush(0, at: Int64(database) * 60_000, in: database) }
        commit()
        let archive = draft.state.archive
        let further = try #require(archive.furtherFlushes)
        #expect(rounds.count == 8 && further.roundCount == 8 && further.keyCount == 8)
        #expect(further.times == 0...420_000)
        #expect(try ArchiveState(wireBytes: archive.wireBytes) == archive)
        for round in rounds { draft.apply(.archive(.dismiss(subject: round.subject))) }
        #expect(draft.state.archive.lastUnresolvedFlushTime == 420_000)
        draft.apply(.archive(.dismiss(subject: further.subject)))
        #expect(draft.state.archive.lastUnresolvedFlushTime == nil)
    }

    @Test mutating func `a loop of flushes is bounded, and does not hide the large ones`() {
        for time in 0..<Int64(1_000) { flush(0, at: time, keys: time % 500 == 0 ? 900 : 1) }
        let events = commit()
        #expect(events.count == AuditBuffer.reportLimit && rounds.count == FlushRound.countLimit)
        #expect(rounds.filter { $0.keyCount == 900 }.map(\.time) == [0, 500])
    }

    @Test mutating func `only a whole and successful restore of its moment undoes a flush`() {
        flush(0, at: 1_000, in: 3)
        commit()
        restore(at: 1_001)
        restore(at: 1_000, ending: .cancelled)
        restore(at: 1_000) { $0.pattern = Array("a*".utf8) }
        restore(at: 1_000) { $0.database = Database(4) }
        #expect(rounds.count == 1)
        restore(at: 1_000) { $0.database = Database(3) }
        #expect(rounds.isEmpty && draft.state.archive.hasUndoneFlush(of: shards[0], at: 1_000))
    }

    @Test mutating func `a dismissal covers no later flush, and snapshots keep both`() throws {
        flush(0, at: 1_000, in: 3)
        commit()
        let subject = try #require(rounds.first).subject
        draft.apply(.archive(.dismiss(subject: subject)))
        flush(1, at: 2_000, in: 3)
        commit()
        #expect(rounds.map(\.time) == [2_000])
        let state = draft.state
        #expect(try ArchiveState(wireBytes: state.archive.wireBytes) == state.archive)
        #expect(try AuditLog(wireBytes: state.audit.wireBytes) == state.audit)
    }
}
