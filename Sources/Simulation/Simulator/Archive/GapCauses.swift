import ClusterEngine
import DurableLog
import EmberCluster
import KeyArchive
import ShardReplication

/// The events of a run that may give the restorable window a gap. All quotations are from
/// `reference/backups.md`.
///
/// A cause belongs to one shard or to one node, and it counts only until the archive has that
/// shard's stream beyond it. Otherwise one early fault would excuse every later gap. Times are true
/// ones, in nanoseconds.
struct GapCauses {
    /// A process that has written marks in one history.
    private struct Primary {
        let node: Int
        let beganEmpty: Bool
        /// It had taken a full copy, so its append-only log began after the end of the archive.
        let wasAheadOfArchive: Bool
    }

    private struct ShardRecord {
        var markTimes: [TimeMark: Int64] = [:]
        var lastMark: TimeMark?
        /// When two marks in a row were last more than a minute apart.
        var leaptAt: Int64?
        /// When replicas took over that were not in sync or had lost power, or nodes with damaged
        /// files.
        var lossyFailovers: [Revision] = []
        /// The last run that a manifest has listed, and when its last mark was written.
        var archived: StreamRun?
        var archivedThrough = Int64.min
        /// The archive has nothing before this offset that a new run could go on from.
        var firstOffset: UInt64 = 0
    }

    /// Within this time a node learns that the archive is on again, or that its disk has room.
    private static let noticeLimit: Int64 = 2_000_000_000

    private var shards: [ShardID: ShardRecord] = [:]
    private var primaries: [EmberCluster.History: Primary] = [:]
    /// When the archive was last off or being reset, and the log's manifest at that time.
    private var suspendedAt: Int64 = 0
    private var suspendedManifest: UInt64 = 0
    /// The first manifest of the survivors of a lost quorum.
    private var takeoverManifest: UInt64?
    /// The shards that have slots.
    private(set) var owners: Set<ShardID> = []
    /// The revision at which each shard gave its last slots away, until the archive has passed it.
    private var formerOwners: [ShardID: Revision] = [:]

    // These are kept by the number of the node.
    private var shortOfRoomAt: [Int: Int64] = [:]
    private var damagedNodes: Set<Int> = []
    private var copyCounts: [Int: Int] = [:]
    /// The offset at which the last full copy has ended; `.max` while the copy runs.
    private var copyEnds: [Int: UInt64] = [:]

    // MARK: Inputs

    mutating func note(_ entry: LogReplay.Entry, at time: Int64) {
        noteOwners(in: entry.after)
        noteSuspension(in: entry.after, at: time)
        guard case .failOver(let failover) = entry.command.action, entry.outcome == .changed,
            let since = entry.after.shards[failover.shard]?.primarySince
        else { return }
        let successor = failover.successor
        let member = entry.before.shards[failover.shard]?.inSync.first { $0.node == successor.id }
        // A replica stays listed through a power cut, in which it can lose its last writes.
        let hasLostWrites = member?.boot != successor.boot && failover.account.lostBytes ?? 0 > 0
        guard member == nil || hasLostWrites else { return }
        shards[failover.shard, default: ShardRecord()].lossyFailovers.append(since)
    }

    mutating func noteOwners(in state: ClusterState) {
        let present = Set(state.slots.runs.map(\.shard) + state.openSlots.map(\.target))
        for shard in owners.subtracting(present) { formerOwners[shard] = state.revision }
        for shard in present { formerOwners[shard] = nil }
        owners = present
    }

    mutating func noteSuspension(in state: ClusterState, at time: Int64) {
        guard !state.archivesStreams || state.archive.adoptsLocation else { return }
        suspendedAt = time
        suspendedManifest = state.archive.summary.manifest
    }

    /// `lost-quorum.md`: an archive "has a gap until the cluster has made a new backup".
    mutating func noteTakeover(by catalog: Catalog, at time: Int64) {
        suspendedAt = time
        takeoverManifest = catalog.number
    }

    mutating func noteDamage(at node: SimNode) { damagedNodes.insert(node.index) }

    mutating func noteStore(of node: SimNode, at time: Int64) {
        guard let process = node.process else { return }
        let store = process.replicator.store
        let former = copyCounts.updateValue(store.copyCount, forKey: node.index) ?? 0
        if store.copyCount > former { copyEnds[node.index] = .max }
        if copyEnds[node.index] == .max, let shard = store.histories?.current.shard {
            copyEnds[node.index] = store.completeData(of: shard)?.position.offset ?? .max
        }
        guard let space = node.volume.keys.space(), let disk = process.keyDisk else { return }
        // Old append-only logs may take a quarter of what the reserves and the next rewrite leave
        // free.
        let spare = space.available - 2 * (space.reserve + disk.keyByteCount)
        if node.volume.keys.byteCount > spare / 4 { shortOfRoomAt[node.index] = time }
    }

    mutating func note(_ cut: StreamCut, by node: SimNode, at time: Int64) {
        var shard = shards.removeValue(forKey: cut.shard) ?? ShardRecord()
        if let last = shard.lastMark, abs(last.time - cut.mark.time) > 60_000 {
            shard.leaptAt = time
        }
        shard.lastMark = cut.mark
        shard.markTimes[cut.mark] = time
        if primaries[cut.history] == nil {
            primaries[cut.history] = Primary(
                node: node.index, beganEmpty: cut.mark.kind == .empty,
                wasAheadOfArchive: isAheadOfArchive(node, in: cut.shard))
            if damagedNodes.remove(node.index) != nil {
                shard.lossyFailovers.append(cut.history.since)
            }
        }
        shards[cut.shard] = shard
    }

    /// The causes that this manifest has passed count no longer.
    mutating func noteProgress(of catalog: Catalog) {
        for stream in catalog.streams {
            guard let head = stream.head, var shard = shards[stream.id] else { continue }
            shard.archived = head
            shard.archivedThrough = shard.markTimes[head.last] ?? shard.archivedThrough
            if stream.runs.last?.origin != .continuation {
                shard.firstOffset = head.start + TimeMark.byteCount
            }
            shards[stream.id] = shard
        }
        formerOwners = formerOwners.filter { shard, revision in
            guard let stream = catalog.streams[shard] else {
                return catalog.appliedIndex < revision
            }
            let isAwaited = !stream.isCaughtUp || catalog.appliedIndex < revision
            return isAwaited && (stream.head?.last.revision ?? 0) < revision
        }
    }

    // MARK: Queries

    /// "`continuous_archive` was turned off", or "The archive was reset". One manifest may have
    /// been on its way by then. A takeover closes the streams too.
    func closesStreams(_ catalog: Catalog) -> Bool {
        catalog.number <= suspendedManifest + 2 || catalog.number == takeoverManifest
    }

    /// "A shard that is removed or fails right after giving up its last slots can also leave a gap
    /// of a few seconds".
    var lacksEndOfFormerOwner: Bool { !formerOwners.isEmpty }

    /// Whether the archive may lack the stream between the shard's last listed run and this one.
    func explainsGap(before run: StreamRun, _ recorder: StreamRecorder) -> Bool {
        guard let shard = shards[run.history.shard], let primary = primaries[run.history] else {
            return false
        }
        // See `closesStreams`. Each shard begins again in its own time.
        if suspendedAt + Self.noticeLimit >= shard.archivedThrough, shard.archived != nil {
            return true
        }
        // "A primary's clock jumped by more than a minute", or "Keys were migrated to a primary
        // whose clock was more than a minute ahead".
        if let time = shard.leaptAt, time >= shard.archivedThrough { return true }
        // "The archive was unavailable for longer than the nodes could keep their append-only
        // logs".
        if let time = shortOfRoomAt[primary.node], time + Self.noticeLimit >= shard.archivedThrough
        {
            return true
        }
        // All other causes come with a new primary.
        guard shard.archived?.history != run.history else { return false }
        // "A replica was promoted before the archive had caught up with its full sync".
        if primary.wasAheadOfArchive { return true }
        let path = recorder.path(to: HistoryPosition(history: run.history, offset: .max))
        guard let archived = shard.archived,
            let fork = path.first(where: { $0.history == archived.history })?.offset
        else {
            // There were "two failovers of which the replica missed the first", or the shard
            // "restarted without its keys". That "needs a backup only if a client writes before the
            // shard's first timestamp".
            return !primary.beganEmpty
        }
        // "A primary's data no longer matches the archive, for example after file damage, a forced
        // failover". Nor can it explain keys from within its last gap.
        let wasLossy = shard.lossyFailovers.contains {
            archived.history.since < $0 && $0 <= run.history.since
        }
        return (wasLossy && fork < archived.knownEnd) || fork < shard.firstOffset
    }

    private func isAheadOfArchive(_ node: SimNode, in shard: ShardID) -> Bool {
        guard let end = copyEnds[node.index] else { return false }
        guard let archived = node.process?.engine.state.archive.summary.positions[shard],
            let fork = node.process?.replicator.store.histories?.commonEnd(with: archived.history)
        else { return true }
        return min(archived.offset, fork) < end
    }
}
