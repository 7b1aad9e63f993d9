import ArchiveKit
import EmberCluster
import KeyArchive
import Testing

/// A leader's catalog, with primaries that report runs and have no keys.
struct Leader {
    var log = TopologyLog.formed
    var catalog: Catalog
    /// The reports of the primaries.
    var runs: [StreamRun] = []
    var time: Int64 = 1_000_000

    /// The first manifest lists a run of each shard.
    init() {
        catalog = Catalog(of: log.state.id)
        runs = (0..<3).map { newRun(of: $0, .empty, at: 0) }
        step()
    }

    /// The window has begun.
    static func withBase() -> Leader {
        var leader = Leader()
        leader.backUp()
        return leader
    }

    var window: [ClosedRange<Int64>] { catalog.window.map { $0.start...$0.end } }
    var wantsBase: Bool { catalog.wantsBase(in: log.state, interval: 86_400_000, at: time) }

    func newRun(of shard: Int, _ origin: StreamRun.Origin, at offset: UInt64) -> StreamRun {
        let basis = log.state.archive.summary.positions[log.shards[shard]]?.run ?? 0
        var run = StreamRun(
            basis + 1, in: log.history(of: shard), after: catalog.number, basis: basis)
        run.origin = origin
        run.fork = origin == .continuation ? offset : 0
        run.startTime = time
        run.start = offset
        run.end = offset
        run.knownEnd = offset
        return run
    }

    mutating func failOver(_ shard: Int, _ origin: StreamRun.Origin, at offset: UInt64) {
        log.replacePrimary(of: shard)
        runs[shard] = newRun(of: shard, origin, at: offset)
    }

    /// A second passes. Each primary writes a segment, unless it is idle or silent, and the leader
    /// writes a manifest.
    mutating func step(idle: [Int] = [], silent: [Int] = []) {
        time += 1_000
        for shard in runs.indices where !silent.contains(shard) {
            runs[shard].knownEnd += 100
            runs[shard].knownTime = time
            guard !idle.contains(shard) else { continue }
            runs[shard].end = runs[shard].knownEnd
            runs[shard].last = TimeMark(.periodic, at: time, revision: log.state.revision)
            runs[shard].segmentCount += 1
            runs[shard].byteCount += 10
        }
        catalog.advance(to: log.state, with: runs.filter { $0.segmentCount > 0 })
        catalog.writer = TopologyLog.writer
        catalog.time = time
        catalog.prune(for: log.state, at: time)
        #expect(catalog.violation == nil)
        log.apply(
            .archive(.record(catalog.summary, through: catalog.appliedIndex, by: catalog.writer)))
    }

    mutating func beginBackup(_ origin: BackupOrigin = .archive) -> JobID {
        log.start(.archive(ArchiveRequest(.backup(BackupRequest(origin)))), at: time)
    }

    /// Each primary has read its slots at the end of its last report.
    mutating func finishBackup(_ id: JobID) {
        let job = log.state.archiveJob(id)!
        var index = BackupIndex(
            id, of: log.state.id, state: SavedState(bytes: [], wasClosed: false))
        index.startedAt = job.job.createdAt
        index.finishedAt = time
        for (shard, run) in zip(log.shards, runs) {
            var part = BackupPart(1, in: run.history)
            part.slots = log.state.slots.slots(of: shard)
            part.offset = run.knownEnd
            guard !part.slots.isEmpty else { continue }
            index.parts.append(part)
            log.apply(.steerArchiveJob(id, .saved(part)))
        }
        catalog.add(index, of: job)
        log.apply(.endJob(id, .succeeded, at: time))
    }

    @discardableResult
    mutating func backUp(_ origin: BackupOrigin = .archive) -> JobID {
        let id = beginBackup(origin)
        step()
        finishBackup(id)
        step()
        return id
    }
}
