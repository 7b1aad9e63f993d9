import ArchiveKit
import ArchiveReplay
import ClusterEngine
import ClusterService
import EmberCluster
@testable import HTTPAdapter
import KeyArchive
import RDBFormat
import Synchronization
import WireCodec

/// The archive of a ``StubCluster``: a location in memory, and a leader that writes real manifests
/// about streams without segments.
final class StubArchive: Sendable {
    /// The answers of the other nodes, and the pace of the leader.
    struct Script: Sendable {
        /// No manifest is written.
        var isStuck = false
        /// The primaries report no newer marks.
        var lags = false
        /// The answer to a probe and to a preview.
        var failure: ClusterError?
        /// A preview times out after these slots.
        var previewedSlots = SlotSet.all
        var memory = NodeMemory(byteCount: 1_000, limit: NodeMemory.Limit())
    }

    private typealias Write = @Sendable (ArchiveLocation) async throws -> Void

    private struct State {
        var script = Script()
        var catalog = Catalog(of: StubCluster.initialState.id)
        var time = StubCluster.created - 120_000
        /// Each is repeated before each call of the store, and fails if its object exists.
        var writes: [Write] = []
    }

    /// The window begins with the first backup, at ``windowStart``.
    static let backups = (1...2).map { JobID(high: 0x7000 + $0, low: 1 << 63) }
    static let windowStart = StubCluster.created - 100_000
    static let flushTime = StubCluster.created - 90_000
    static let point = "deploy"
    /// The keys of each shard in a dry run.
    static let counts = {
        var counts = ArchiveCounts()
        counts.keyCount = 10
        counts.byteCount = 520
        counts.createdCount = 7
        counts.keptCount = 2
        counts.expiredCount = 1
        return counts
    }()

    let memory = MemoryStore(pageSize: 1_000)
    private let state = Mutex(State())

    /// For the service. A request waits 15 s for a manifest, or until the clock is advanced.
    var node: NodeArchive {
        NodeArchive(
            at: ArchiveLocation(Store(archive: self), codec: PlainCodec()), url: "file:///archive",
            stream: IdleStream())
    }

    func follow(_ change: (inout Script) -> Void) { state.withLock { change(&$0.script) } }

    // MARK: The leader

    /// Gives all slots to the second and the third shard, and turns the archive on. It gets two
    /// backups, a flush and a restore point. Jobs run for ever.
    ///
    /// - Parameter end: Of the window.
    func fill(_ cluster: StubCluster, until end: Int64 = StubCluster.created) {
        cluster.follow { $0.holdsJobs = true }
        let shards = StubCluster.shardIDs
        let first = StubCluster.assignment(1, 0, 5_460)
        cluster.apply(.unassignSlots(first.slots, from: shards[0]))
        cluster.apply(.releaseSlots(shards[0], upTo: .max))
        cluster.apply(.assignSlots([first, StubCluster.assignment(2, 16_000, 16_383)]))
        state.withLock { state in
            cluster.apply(.archive(.claim(writer: 1)))
            record(cluster, &state)
            for (id, time) in zip(Self.backups, [Self.windowStart, Self.flushTime + 1]) {
                state.time = time
                backUp(cluster, as: id, &state)
            }
            let view = cluster.published.view
            let cuts = shards[1...2].map {
                Self.cut(of: $0, in: view.state, at: Self.flushTime + 1)
            }
            let point = RestorePoint(Self.point, createdBy: "rest:127.0.0.1", cuts: cuts)
            cluster.apply(.archive(.request(.createPoint(point))))
            state.time = end
            record(cluster, &state)
        }
    }

    /// Writes the manifest that a request waits for.
    func tick(_ cluster: StubCluster) {
        state.withLock { state in
            let archive = cluster.published.view.state.archive
            guard !state.script.isStuck else { return }
            if archive.adoptsLocation {
                cluster.apply(.archive(.claim(writer: 1)))
                state.catalog.adopt(after: archive.summary.manifest, at: state.catalog.time)
            } else if archive.pending.isEmpty || archive.trouble != nil
                || archive.summary.manifest == 0
            {
                return
            }
            if !state.script.lags { state.time += 1 }
            record(cluster, &state)
        }
    }

    /// Records the last manifest again under the next number, with this summary.
    func repeatManifest(in cluster: StubCluster, with summary: ArchiveSummary) -> ClusterCommand {
        state.withLock { state in
            state.catalog.number += 1
            state.writes.append { [catalog = state.catalog] in try await $0.write(catalog) }
            var summary = summary
            summary.manifest = state.catalog.number
            let command = ClusterCommand.archive(.record(summary, through: 0, by: 1))
            cluster.apply(command)
            return command
        }
    }

    private func backUp(_ cluster: StubCluster, as id: JobID, _ state: inout State) {
        let kind = Job.Kind.archive(ArchiveRequest(.backup(BackupRequest())))
        cluster.apply(.createJob(Job(id: id, kind: kind, createdAt: state.time, createdBy: "test")))
        record(cluster, &state)
        let known = cluster.published.view.state
        guard let job = known.archiveJob(id) else { preconditionFailure("no backup has started") }
        let saved = SavedState(bytes: ClusterBackup(known).bytes, wasClosed: false)
        var index = BackupIndex(id, of: known.id, state: saved)
        index.startedAt = state.time
        index.finishedAt = state.time
        index.parts = Self.saveParts(of: id, in: cluster)
        let folder = state.catalog.names.backup(id, after: job.record.manifest)
        state.writes.append { [index] in try await $0.write(index, to: folder) }
        state.catalog.add(index, of: job)
        cluster.apply(.endJob(id, .succeeded, at: state.time))
        record(cluster, &state)
    }

    /// The primaries report all slots of a backup, so that it can succeed.
    @discardableResult
    static func saveParts(of id: JobID, in cluster: StubCluster) -> [BackupPart] {
        let known = cluster.published.view.state
        return StubCluster.shardIDs[1...2].map { shard in
            var part = BackupPart(1, in: cut(of: shard, in: known, at: 0).history)
            part.slots = known.slots.slots(of: shard)
            part.offset = 100
            part.keyCount = 10
            part.byteCount = 400
            cluster.apply(.steerArchiveJob(id, .saved(part)))
            return part
        }
    }

    private func record(_ cluster: StubCluster, _ state: inout State) {
        let known = cluster.published.view.state
        let runs = StubCluster.shardIDs[1...2].map { shard in
            let cut = Self.cut(of: shard, in: known, at: state.time)
            var run = StreamRun(1, in: cut.history, after: 0, basis: 0)
            run.origin = .empty
            run.segmentCount = 1
            run.last = cut.mark
            run.end = cut.offset
            run.knownEnd = cut.offset
            run.knownTime = state.time
            if shard == StubCluster.shardIDs[1], state.time > Self.flushTime {
                run.flushes = [Self.flushTime]
            }
            return run
        }
        state.catalog.advance(to: known, with: runs)
        state.catalog.writer = 1
        state.catalog.time = state.time
        let catalog = state.catalog
        state.writes.append { try await $0.write(catalog) }
        cluster.apply(.archive(.record(catalog.summary, through: catalog.appliedIndex, by: 1)))
    }

    /// A stream has 1,000 bytes, and later marks take no room.
    private static func cut(of shard: ShardID, in state: ClusterState, at time: Int64) -> StreamCut
    {
        let history = History(shard: shard, since: state.shards[shard]?.primarySince ?? 0, boot: 2)
        return StreamCut(
            at: TimeMark(.point, at: time, revision: state.revision), offset: 1_000, in: history)
    }

    // MARK: The other nodes

    /// Nil while the archive is off, and for a request that is no question of its use cases.
    func reply(to request: ServiceRequest, in view: ClusterView) -> ServiceReply? {
        guard view.state.archive.isOn, case .question(let bytes, _) = request,
            let question = try? NodeQuestion(wireBytes: bytes),
            let shard = view.state.nodes[request.node]?.shard
        else { return nil }
        let (script, time) = state.withLock { ($0.script, $0.time) }
        let failure = script.failure.map(ArchiveAnswer.failed)
        let counted = view.state.slots.slots(of: shard).intersection(script.previewedSlots)
        let answer: NodeAnswer? =
            switch question {
            case .memory: .memory(script.memory)
            case .archive(.pause): .archive(.done)
            case .archive(.mark): .archive(.cut(Self.cut(of: shard, in: view.state, at: time + 1)))
            case .archive(.probe): .archive(failure ?? .done)
            case .archive(.preview(let restore)):
                .archive(
                    failure ?? .counts(counted, Self.counts, replaced: restore.keys?.names ?? []))
            default: nil
            }
        return answer.map { ServiceReply.answer($0.wireBytes) }
    }

    // MARK: The location

    /// The leader cannot wait, so its objects are written when somebody looks.
    private func flushed() async -> MemoryStore {
        for write in state.withLock({ $0.writes }) { try? await write(memory.location()) }
        return memory
    }

    private struct Store: ObjectStore {
        let archive: StubArchive

        func read(_ name: String, from offset: Int, count: Int) async throws(ArchiveError)
            -> [UInt8]
        {
            try await archive.flushed().read(name, from: offset, count: count)
        }

        func create(_ name: String, _ bytes: [UInt8]) throws(ArchiveError) {
            try archive.memory.create(name, bytes)
        }

        func beginUpload(_ name: String) throws(ArchiveError) -> any ObjectUpload {
            try archive.memory.beginUpload(name)
        }

        func remove(_ names: [String]) throws(ArchiveError) { try archive.memory.remove(names) }

        func objects(
            in folder: String, after last: String?
        ) async throws(ArchiveError) -> [StoredObject] {
            try await archive.flushed().objects(in: folder, after: last)
        }

        func folders(in folder: String, after last: String?) async throws(ArchiveError) -> [String]
        {
            try await archive.flushed().folders(in: folder, after: last)
        }

        func presence(of name: String) async throws(ArchiveError) -> ObjectPresence {
            try await archive.flushed().presence(of: name)
        }
    }
}

/// The stream of a node without slots.
private struct IdleStream: PrimaryStream {
    var hasAppendOnlyLog: Bool { true }

    func status(comparedWith history: History?) -> StreamStatus? { nil }
    func read(_ history: History, from offset: UInt64, byteLimit: Int) -> [UInt8]? { nil }
    func history() -> History? { nil }
    func secure(_ history: History) -> Bool { false }
    func pauseWrites(_ token: UInt64, for duration: Duration) -> Bool { false }
    func markPoint(_ token: UInt64) -> StreamCut? { nil }

    func write(
        _ keys: [ImportedKey], by rules: WriteRules, in history: History
    ) throws(ArchiveError) -> WrittenKeys {
        throw .interrupted("it has no slots")
    }
}
