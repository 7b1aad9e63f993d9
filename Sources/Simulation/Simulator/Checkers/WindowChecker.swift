import ClusterEngine
import EmberCluster
import KeyArchive
import RaftConsensus

/// The archive loses only what `reference/backups.md` says that it may lose. Each manifest is
/// compared with the one before it. Damage only hides times, so it excuses nothing here.
///
/// - Each gap has a cause of its own; see ``GapCauses``.
/// - Retention drops no time within `archive_window_ms`, and no backup that must stay.
/// - The archive never diverges.
///
/// Confined to the thread that runs the world.
final class WindowChecker: Checker, @unchecked Sendable {
    /// The backups that an operator has deleted, or that retention was allowed to drop.
    private(set) var droppedBackups: Set<JobID> = []
    private var deletedBackups: Set<JobID> = []
    private var log = LogReplay()
    private var causes = GapCauses()
    private var lastManifest: Catalog?
    /// The last true time at which no clock had leapt yet, in Unix milliseconds.
    private var timeBeforeLeap: Int64 = 0
    /// No clock showed a later time when retention last decided through the log. The manifest that
    /// follows may be that of a leader with another clock.
    private var expiredAt: Int64 = 0

    func stepped(_ node: SimNode, in world: World) {
        guard world.storage.archive != nil, let process = node.process,
            process.summary.identity.cluster == world.cluster
        else { return }
        if let entries = log.advance(to: process) {
            for entry in entries { note(entry, in: world) }
            causes.noteOwners(in: process.engine.state)
        }
        if let state = log.state { causes.noteSuspension(in: state, at: world.time) }
        if world.largestWallError < ArchivePlan.setback { timeBeforeLeap = world.wallMilliseconds }
    }

    func dataStepped(_ node: SimNode, in world: World) {
        if world.storage.archive != nil { causes.noteStore(of: node, at: world.time) }
    }

    func keysWillBeDamaged(at node: SimNode, flushed: [String: Int]) { causes.noteDamage(at: node) }

    /// The node has written a mark in this event.
    func marked(_ cut: StreamCut, by node: SimNode, in world: World) {
        causes.note(cut, by: node, at: world.time)
    }

    /// The location has got a new object, which may be the next manifest.
    func stored(_ name: String, in world: World) {
        guard let cluster = world.cluster, name.hasPrefix(ArchiveNames(of: cluster).manifests),
            let location = world.copyOfLocation()
        else { return }
        world.spawn { [self] in
            guard let next = try? await location.catalog(of: cluster) else {
                return world.fail(.archiveObjectLost, "the manifest \(name) cannot be read")
            }
            world.checker(DamageChecker.self)?.stored(next, in: world)
            check(next, in: world)
        }
    }

    private func note(_ entry: LogReplay.Entry, in world: World) {
        causes.note(entry, at: world.time)
        if let trouble = entry.after.archive.trouble, trouble.kind == .diverged {
            world.fail(.windowLostWithoutCause, "the archive has diverged: \(trouble.message)")
        }
        for pending in entry.after.archive.pending {
            // Jobs go by these requests before a manifest has them.
            switch pending.request {
            case .deleteBackup(let id):
                deletedBackups.insert(id)
                droppedBackups.insert(id)
            case .expire(let id, let keepsBackup) where pending.index == entry.index.rawValue:
                expiredAt = world.wallMilliseconds + world.largestWallError
                if !keepsBackup { droppedBackups.insert(id) }
            default: break
            }
        }
    }

    // MARK: Manifests

    private func check(_ next: Catalog, in world: World) {
        let last = lastManifest ?? Catalog(of: next.cluster)
        guard next.number > last.number else { return }
        if next.number == world.checker(ArchiveTakeoverChecker.self)?.firstManifest {
            causes.noteTakeover(by: next, at: world.time)
        }
        let dropped = last.backups.filter { next.backup($0.id) == nil }
        for backup in dropped { check(dropped: backup, by: next, in: world) }
        if next.epoch != last.epoch { checkStreamGap(from: last, to: next, in: world) }
        let deletedStarts = dropped.filter { deletedBackups.contains($0.id) }
            .compactMap { $0.base?.startTime }
        checkRetention(from: last, to: next, deletedSince: deletedStarts.min(), in: world)
        if next.epoch == last.epoch, deletedStarts.isEmpty {
            checkShortGap(from: last, to: next, in: world)
        }
        causes.noteProgress(of: next)
        lastManifest = next
    }

    /// A gap that needs a new backup, because the archive lacks a part of some stream.
    private func checkStreamGap(from last: Catalog, to next: Catalog, in world: World) {
        guard let recorder = world.storage.archive?.recorder, !causes.closesStreams(next) else {
            return
        }
        let runs = next.runs(since: last, withOrigin: .gap)
        // The manual: "A shard whose clock was more than a minute ahead lost all its slots before
        // the window had resumed."
        if runs.isEmpty, last.isSpanOpen, let span = last.spans.last,
            span.end < span.start - 60_000,
            last.streams.contains(where: {
                !causes.owners.contains($0.id)
                    && $0.runs.contains { $0.run.knownTime > span.end + 60_000 }
            })
        {
            return
        }
        let unexplained = runs.filter { !causes.explainsGap(before: $0, recorder) }
        // A shard loses nothing if it has no slots, or if this is the beginning of its stream.
        let hasOtherLoss = unexplained.map(\.history.shard).contains {
            causes.owners.contains($0) && last.streams[$0]?.head != nil
        }
        if unexplained.count < runs.count, !hasOtherLoss { return }
        let heads = runs.compactMap { last.streams[$0.history.shard]?.head }
        world.fail(
            .windowLostWithoutCause,
            "manifest \(next.number) has a gap without a cause, from \(heads) to \(runs)")
    }

    /// A gap after which the window goes on over the same backup.
    private func checkShortGap(from last: Catalog, to next: Catalog, in world: World) {
        guard last.isSpanOpen, let span = last.spans.last else { return }
        let hasNewSpan = next.spans.dropLast().contains { $0.end >= max(span.start, span.end) }
        guard hasNewSpan || !next.isSpanOpen else { return }
        // The manual: "A shard restarted without its keys. This gap is short".
        guard next.runs(since: last, withOrigin: .empty).isEmpty else { return }
        if causes.closesStreams(next) || causes.lacksEndOfFormerOwner { return }
        // The manual: if all nodes of a shard are lost, "the restorable window ends at the last
        // write that this shard has archived. A new window begins when all its slots have a new
        // owner."
        if let lost = world.storage.archive?.lostShard?.id, !causes.owners.contains(lost),
            last.streams[lost]?.head != nil
        {
            return
        }
        world.fail(.windowLostWithoutCause, "manifest \(next.number) ends \(span) without a cause")
    }

    /// - Parameter deletedSince: The first time that was served by a backup that an operator has
    ///   deleted with this manifest, in Unix milliseconds.
    private func checkRetention(
        from last: Catalog, to next: Catalog, deletedSince: Int64?, in world: World
    ) {
        guard let length = log.state?.settings.archiveWindow.wholeMilliseconds else { return }
        // The manual: "Backups and the window age at most twice as fast as real time".
        let now = world.wallMilliseconds
        let fastest = now + (now - timeBeforeLeap) + 2 * Int64(ArchivePlan.skewLimit)
        let horizon = min(max(next.time, expiredAt), fastest) - length
        for span in last.recordedWindow where span.end >= horizon {
            // The manual: "When the clock is corrected, times that are still in the future leave
            // the window".
            if TimeMark.isSetback(from: span.end, to: now) { continue }
            var start = max(span.start, horizon)
            // The manual: the window "begins with a backup". So it loses the times between a
            // deleted backup and the next one.
            if let deletedSince, deletedSince <= span.end {
                let starts = next.backups.filter { !$0.isDamaged }.compactMap { $0.base?.startTime }
                let remaining = starts.filter { span.start <= $0 && $0 <= span.end }
                guard let first = remaining.min() else { continue }
                start = max(start, first)
            }
            let window = next.recordedWindow
            if window.contains(where: { $0.start <= start && span.end <= $0.end }) { continue }
            world.fail(
                .windowLostWithoutCause,
                "the window had \(start) to \(span.end), and is \(window) now")
        }
    }

    /// The quotations are from the manual's table of how long a backup stays. `restoredKeysWrong`
    /// and ``checkRetention(from:to:in:)`` notice if the window has needed the backup.
    private func check(dropped backup: ListedBackup, by next: Catalog, in world: World) {
        let mayExpire: Bool
        switch backup.origin {
        case .request:
            // Until "you delete it".
            mayExpire = false
        case .schedule(let name):
            // Until "it is not among the newest `--keep`".
            let newer = next.backups.filter {
                $0.origin == backup.origin && $0.manifest >= backup.manifest && !$0.isDamaged
            }
            mayExpire = newer.count >= (log.state?.archive.schedules[name]?.keepCount ?? .max)
        case .archive:
            // Until "the window does not need it".
            mayExpire = true
        }
        guard mayExpire || deletedBackups.contains(backup.id) else {
            return world.fail(
                .windowLostWithoutCause, "manifest \(next.number) drops the backup \(backup)")
        }
        droppedBackups.insert(backup.id)
    }
}

extension Catalog {
    /// The runs that this manifest is the first to list.
    fileprivate func runs(since last: Catalog, withOrigin origin: StreamRun.Origin) -> [StreamRun] {
        streams.compactMap { stream -> StreamRun? in
            guard let head = stream.head, stream.runs.last?.origin == origin else { return nil }
            return last.streams[stream.id]?.head?.id == head.id ? nil : head
        }
    }
}
