import ArchiveReplay
import ClusterEngine
import EmberCluster
import KeyArchive
import RDBFormat
import Synchronization

/// Maintains the archive's bucket or directory on the leader, while ``ArchiveLeader`` writes the
/// manifests (see "The archive checks itself" in KeyArchive/DESIGN.md). It deletes garbage, merges
/// segments, and checks that the listed objects can be read (scrubbing). Each of these has its own
/// task, because each can take minutes.
struct ArchiveMaintainer {
    let service: ClusterService
    let archive: NodeArchive

    /// The scrubber's rate limit for routine reads, in bytes per second. It does not apply to
    /// objects that are suspected of damage.
    private static let scrubByteRate = 32 << 20
    /// After an outage of the archive, the integrity check waits this many times
    /// ``ArchiveSettings/interval``, so that a manifest can first list the delayed uploads.
    private static let scrubDelay = 15

    func run() async {
        async let sweeps: Void = asWriter { await sweep(as: $0) }
        async let merges: Void = asWriter { await mergeSegments(as: $0) }
        await asWriter { await scrub(as: $0) }
        _ = await (sweeps, merges)
    }

    /// Calls `work` each time that this node has become the writer of the manifests.
    private func asWriter(_ work: (UInt64) async -> Void) async {
        while service.isRunning {
            await service.control.sleep(for: archive.settings.interval)
            if let writer = archive.state.withLock({ $0.maintenance.writer }) { await work(writer) }
        }
    }

    /// Returns the last manifest, without the entries whose removal the Raft log has recorded
    /// since. Nil unless `writer` still identifies the leader that writes the manifests, its
    /// manifest is up to date, and the archive is neither diverged nor being reset.
    private func catalog(maintainedBy writer: UInt64) -> Catalog? {
        let view = service.view
        let log = view.state.archive
        guard service.isRunning, view.isLeading, log.writers.last == writer, !log.adoptsLocation,
            log.trouble?.kind != .diverged, let catalog = archive.state.withLock({ $0.catalog }),
            catalog.cluster == view.state.id, catalog.number >= log.summary.manifest
        else { return nil }
        return catalog.applyingRemovals(of: view.state)
    }

    /// Answers ``ArchiveQuestion/damage``: returns the catalog with the results of this leader's
    /// integrity checks, if they differ from what the last manifest records.
    func reportUnrecordedDamage() -> ArchiveAnswer {
        let maintenance = archive.state.withLock { $0.maintenance }
        guard let writer = maintenance.writer,
            let recorded = catalog(maintainedBy: writer)
        else { return .done }
        var checked = recorded
        checked.apply(maintenance.report)
        return checked == recorded ? .done : .catalog(checked)
    }

    /// Returns the last manifest with the damage and the deletions that have followed it. The
    /// leader needs this while the location takes no writes.
    ///
    /// If the log records damage, this is nil on a new leader until its scrubber has checked all
    /// objects. Otherwise that leader would clear the damage that the former leader has found.
    func revisedCatalog() -> Catalog? {
        let maintenance = archive.state.withLock { $0.maintenance }
        let state = service.view.state
        guard maintenance.hasChecked || state.archive.summary.damage == nil,
            let writer = maintenance.writer,
            var checked = catalog(maintainedBy: writer)
        else { return nil }
        checked.apply(maintenance.report)
        checked.noteDamage(foundBy: state)
        return checked
    }

    private func isWriter(_ writer: UInt64) -> Bool {
        service.isRunning && service.view.state.archive.writers.last == writer
    }

    /// Runs a maintenance task, unless it has failed a short while ago, and records the outcome.
    ///
    /// - Parameter work: Returns the errors of the objects that it could not read.
    /// - Returns: Whether it has run to its end.
    @discardableResult
    private func attempt(
        _ chore: ArchiveMaintenance.Chore,
        _ work: () async throws(ArchiveError) -> [ArchiveError]
    ) async -> Bool {
        let start = service.now()
        guard archive.state.withLock({ $0.maintenance.isDue(chore, at: start) }) else {
            return false
        }
        do throws(ArchiveError) {
            let unreadable = try await work().compactMap(\.damagedObject)
            archive.state.withLock { state in
                state.maintenance.noteSuccess(of: chore)
                for name in unreadable { state.maintenance.suspect(name) }
            }
            return true
        } catch {
            let retryAt = service.deadline(archive.settings.baseBackoff)
            archive.state.withLock { $0.maintenance.note(error, of: chore, retryAt: retryAt) }
            return false
        }
    }

    // MARK: Deleting and merging

    /// Removes the objects that no manifest lists any more.
    ///
    /// Only the leader that currently writes the manifests may do that. A reset of the archive
    /// lists deleted backups again if their objects still exist, and a former leader would delete
    /// them as garbage according to its old catalog.
    private func sweep(as writer: UInt64) async {
        let names = ArchiveNames(of: service.view.state.id)
        let mayDelete = { archive.mayDelete && catalog(maintainedBy: writer) != nil }
        let sweeper = Sweeper(at: archive.location, names, while: mayDelete)
        while isWriter(writer) {
            if mayDelete(), let scope = archive.state.withLock({ $0.sweep.take() }) {
                let isDone = await attempt(.sweeping) { () throws(ArchiveError) in
                    try await sweep(scope, with: sweeper)
                    return []
                }
                if !isDone || !mayDelete() {
                    archive.state.withLock { $0.requestSweep(of: scope) }
                }
            }
            await service.control.sleep(for: archive.settings.interval)
        }
    }

    private func sweep(_ scope: Sweeper.Scope, with sweeper: Sweeper) async throws(ArchiveError) {
        guard var catalog = archive.state.withLock({ $0.catalog }) else { return }
        // A full location accepts no manifest until something is deleted, so also apply the
        // removals that are only in the log.
        let state = service.view.state
        if state.archive.isUnavailable { catalog = catalog.applyingRemovals(of: state) }
        try await sweeper.sweep(
            scope, by: catalog, at: state.featureLevel, isWritable: !state.archive.isUnavailable)
    }

    private func mergeSegments(as writer: UInt64) async {
        let merger = SegmentMerger(at: archive.location, ArchiveNames(of: service.view.state.id))
        while isWriter(writer) {
            if let catalog = catalog(maintainedBy: writer), archive.mayDelete {
                await attempt(.merging) { () throws(ArchiveError) in
                    try await merger.merge(in: catalog)
                }
                await attempt(.removingMerged, merger.removeReplaced)
            }
            await service.control.sleep(for: archive.settings.interval)
        }
    }

    // MARK: Scrubbing

    private func scrub(as writer: UInt64) async {
        let settings = archive.settings
        let scrubber = Scrubber(at: archive.location, ArchiveNames(of: service.view.state.id))
        scrubber.onChange = { report in
            archive.state.withLock {
                if $0.maintenance.writer == writer { $0.maintenance.report = report }
            }
        }
        let delay = settings.interval * Self.scrubDelay
        // Check soon after taking over, because the former leader may have stopped during an
        // outage.
        var dueAt = service.deadline(min(delay, settings.scrubInterval))
        var sampledUntil = service.wallMilliseconds() - settings.scrubInterval.wholeMilliseconds
        while isWriter(writer) {
            var pause = settings.interval
            let (suspects, hasRecovered) = archive.state.withLock { [time = service.now()] in
                ($0.maintenance.suspects, $0.maintenance.takeRecovery(after: delay, at: time))
            }
            if hasRecovered || !suspects.isEmpty { dueAt = service.now() }
            if dueAt <= service.now(), let catalog = catalog(maintainedBy: writer) {
                // While objects from earlier rounds are still waiting to be read, use an empty time
                // range, so that no more are added.
                let end = scrubber.hasSamples ? sampledUntil : service.wallMilliseconds()
                let times = min(sampledUntil, end)..<end
                await attempt(.scrubbing) { () throws(ArchiveError) in
                    let start = service.now()
                    try await scrubber.check(catalog, suspecting: suspects) {
                        settings.isRead($0, within: times)
                    }
                    archive.state.withLock {
                        $0.maintenance.suspects.removeAll(where: suspects.contains)
                        if $0.maintenance.writer == writer { $0.maintenance.hasChecked = true }
                    }
                    dueAt = start.advanced(
                        by: settings.scrubPeriod(after: start.duration(to: service.now())))
                    sampledUntil = end
                    return []
                }
            } else if scrubber.hasSamples {
                await attempt(.reading) { () throws(ArchiveError) in
                    let (byteCount, error) = try await scrubber.readNext()
                    let share = Duration.seconds(byteCount) / Self.scrubByteRate
                    pause = max(share, settings.interval / 50)
                    return error.map { [$0] } ?? []
                }
            }
            await service.control.sleep(for: pause)
        }
    }
}

extension NodeArchive {
    fileprivate var mayDelete: Bool { state.withLock { $0.maintenance.violation == nil } }
}

extension ArchiveSettings {
    /// The time from the start of one check to the start of the next, given how long the check
    /// took.
    fileprivate func scrubPeriod(after duration: Duration) -> Duration {
        min(max(scrubIntervalMin, duration * 20), scrubInterval)
    }

    /// Whether the object's routine read falls within this range of Unix milliseconds.
    ///
    /// An object's name gives it a fixed moment in each ``readInterval``. That spreads the reads
    /// evenly, and a new leader needs no record of what the last one has read.
    fileprivate func isRead(_ name: String, within times: Range<Int64>) -> Bool {
        let period = readInterval.wholeMilliseconds
        let hash = Array(name.utf8).withUnsafeBytes { CRC64(of: $0).value }
        let moment = Int64(hash % UInt64(period))
        let wait = ((moment - times.lowerBound) % period + period) % period
        return wait < times.upperBound - times.lowerBound
    }
}
