// What a node needs to take part in archiving (see "The archive" in KeyArchive/DESIGN.md): access
// to the bucket or directory, and to its shard's replication stream.

package import ArchiveReplay
package import EmberCluster
package import KeyArchive
package import RDBFormat
import Synchronization

/// The archive's interface to a primary's keys and replication stream. Each call ends within a
/// bounded time.
package protocol PrimaryStream: StreamSource {
    /// Whether this node keeps its keys on a disk. The archiver reads the stream from there.
    var hasAppendOnlyLog: Bool { get }

    /// Identifies the replication stream that this primary is writing, like a replication ID in
    /// Redis; nil unless the node is a primary.
    func history() async -> History?

    /// Waits until the disk and all replicas in sync have the stream up to its present end.
    ///
    /// - Returns: False if this node is no longer the primary of that history, or if the wait takes
    ///   more than a few seconds.
    func secure(_ history: History) async -> Bool

    /// Writes restored keys to the store. Like a client's write, it waits for the lease, for paused
    /// slots, for the links to other nodes and for the disk. A large value replaces its key only
    /// when it is complete. Keys are evicted only if `rules` allows it.
    ///
    /// - Throws: ``ArchiveError/interrupted(_:)`` if this node has left the history;
    ///   ``ArchiveError/unavailable(_:)`` if it has taken no key for some seconds, as with a full
    ///   memory; ``ArchiveError/refused(_:)`` for a value that no store takes.
    func write(
        _ keys: [ImportedKey], by rules: WriteRules, in history: History
    ) async throws(ArchiveError) -> WrittenKeys

    /// Holds all writes back until ``markPoint(_:)`` with the same token, or for this long.
    ///
    /// - Returns: False unless this node is a primary that writes timestamp marks into its
    ///   replication stream for the archive.
    func pauseWrites(_ token: UInt64, for duration: Duration) async -> Bool

    /// Writes a timestamp mark for a restore point into the replication stream, and resumes the
    /// writes that ``pauseWrites(_:for:)`` has paused.
    ///
    /// - Returns: The mark and its position; nil if the pause with this token had already ended.
    func markPoint(_ token: UInt64) async -> StreamCut?
}

/// The outcome of writing some keys of a restore.
package struct WrittenKeys: Hashable, Sendable {
    /// The keys that were created, replaced, kept, or had expired.
    package var counts = ArchiveCounts()
    /// The slots whose keys were skipped, because this node no longer serves them alone.
    package var unserved = SlotSet()

    package init() {}
}

/// Says whether a restore may overwrite or evict the keys that a store has.
package struct WriteRules: Hashable, Sendable {
    /// Whether a key of the same name is overwritten.
    package var replaces: Bool
    /// Whether a cache evicts keys to make room, as it does for the writes of clients.
    package var evicts: Bool
    /// The restore's job. Its writes are admitted to the slots that it has closed to clients.
    package var job: JobID?

    package init(replaces: Bool, evicts: Bool = false, job: JobID? = nil) {
        self.job = job
        self.replaces = replaces
        self.evicts = evicts
    }
}

/// The intervals and limits of the archive's background work. The simulator shortens them.
package struct ArchiveSettings: Sendable {
    /// The time between two rounds of the archive's work: manifests, retries, jobs and reports of
    /// trouble. Segments follow ``ClusterSettings/archiveInterval``; see ``SegmentPace``.
    package var interval = Duration.seconds(1)
    /// The time between two manifests while no client writes. The end of the restorable window then
    /// lags by this much.
    package var idleInterval = Duration.seconds(5)
    /// The longest time between two base backups. If higher, a restore replays more of the stream.
    package var baseInterval = Duration.seconds(86_400)
    /// The longest time between two listings of all objects by the scrubber.
    package var scrubInterval = Duration.seconds(600)
    /// The shortest time between two listings. It applies while a listing takes less than a
    /// twentieth of it. Lower costs more requests.
    package var scrubIntervalMin = Duration.seconds(600)
    /// The scrubber reads each object once within this time.
    package var readInterval = Duration.seconds(7 * 86_400)
    /// The delay before a failed base backup or maintenance task is tried again.
    package var baseBackoff = Duration.seconds(30)
    /// A job fails when a node has made no progress on it for this long.
    package var stallLimit = Duration.seconds(300)
    /// The size in bytes after which a backup ends its current part, at the next slot that is
    /// confirmed as complete. A failover loses only the work on the unfinished part.
    package var partByteLimit = 256 << 20
    package var archiver = StreamArchiver.Settings()
    package var reader = ArchiveReader.Settings()

    package init() {}
}

/// One node's access to the archive, and what its tasks share.
package final class NodeArchive: Sendable {
    struct State {
        /// The segments that this primary has uploaded. The leader asks for them.
        var run: StreamRun?
        /// Why this primary cannot upload segments; nil if it can.
        var trouble: String?
        /// Whether a node has asked this primary to upload its pending writes now
        /// (``ArchiveQuestion/catchUp``). The uploader resets it.
        var isAskedToCatchUp = false
        /// The last manifest of this cluster that was read or recorded here.
        var catalog: Catalog?
        /// Which garbage the leader wants removed.
        var sweep: Sweeper.Scope?
        /// Whether a dry run is counting keys. Only one may, because each needs a scratch store.
        var isPreviewing = false
        var maintenance = ArchiveMaintenance()
        var foreignChecks = ForeignChecks()
        var foreignManifest: ForeignManifest?

        /// Asks for this garbage to be removed, unless a pending sweep covers it.
        mutating func requestSweep(of scope: Sweeper.Scope) {
            if sweep != .everything { sweep = scope }
        }
    }

    package let location: ArchiveLocation
    /// The location's URL for display, without credentials.
    package let url: String
    package let settings: ArchiveSettings
    let stream: any PrimaryStream
    /// Runs the work that compresses, replays or waits for a disk; nil for the caller's executor.
    let executor: (any TaskExecutor)?
    let state = Mutex(State())

    package init(
        at location: ArchiveLocation, url: String, stream: any PrimaryStream,
        settings: ArchiveSettings = ArchiveSettings(), executor: (any TaskExecutor)? = nil
    ) {
        self.location = location
        self.url = url
        self.stream = stream
        self.settings = settings
        self.executor = executor
    }

    /// Checks that this node's location has the last manifest, so that the node never writes to
    /// another location than the leader's.
    func confirmLocation(of state: ClusterState) async throws(ArchiveError) {
        let number = state.archive.summary.manifest
        guard number > 0, state.archive.trouble?.kind != .diverged else {
            throw .interrupted("the leader has not initialized the archive yet")
        }
        do throws(ArchiveError) {
            let name = ArchiveNames(of: state.id).manifest(number)
            _ = try await ObjectReader(name, in: location).read(upTo: 1)
        } catch {
            guard case .missing = error else { throw .unavailable("\(error)") }
            throw .unavailable("\(error); all nodes need the same directory or bucket")
        }
    }
}

extension ClusterService {
    /// Runs the archive's workers on this node, until the task is cancelled or the node stops.
    package func runArchive() async {
        await withTaskExecutorPreference(archive?.executor) {
            let uploader = archive.map { SegmentUploader(service: self, archive: $0) }
            let maintainer = archive.map { ArchiveMaintainer(service: self, archive: $0) }
            async let streams: Void? = uploader?.run()
            async let jobs: Void = ArchiveJobWorker(service: self).run()
            async let maintenance: Void? = maintainer?.run()
            await ArchiveLeader(service: self).run()
            _ = await (streams, jobs, maintenance)
        }
    }

    var isRunning: Bool { !Task.isCancelled && !published.isClosed }

    var archiveSettings: ArchiveSettings { archive?.settings ?? ArchiveSettings() }

    /// - Throws: ``ArchiveError/unavailable(_:)`` for a node without a location.
    func requireArchive() throws(ArchiveError) -> NodeArchive {
        guard let archive else { throw .unavailable("the node was started without --archive-url") }
        return archive
    }

    /// Commits a Raft log entry for the archive's background work, on behalf of the node instead of
    /// a client.
    func commitForArchive(_ command: ClusterCommand) async throws(ArchiveError) {
        do { try await acting(for: .node).commit(command) } catch { throw .interrupted("\(error)") }
    }

    func end(_ job: ArchiveJob, _ status: Job.Status) async throws(ArchiveError) {
        try await commitForArchive(.endJob(job.id, status, at: wallMilliseconds()))
    }
}
