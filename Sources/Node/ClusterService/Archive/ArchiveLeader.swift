import ArchiveReplay
import ClusterEngine
import EmberCluster
import KeyArchive
import Synchronization

/// What the leader remembers between writing one manifest (the archive's index) and the next.
private struct ManifestWriter {
    var number: UInt64?
    /// The last manifest; nil until it has been read from the archive and checked against the Raft
    /// log.
    var catalog: Catalog?
    /// Whether ``catalog`` must be written even if nothing changes.
    var isAdopted = false
    /// Garbage is deleted again once the manifest with this number is written. Only then do the
    /// objects left by a failed or interrupted manifest count as garbage.
    var sweepNumber: UInt64 = 0
    /// The catalog for which garbage was last deleted. While the archive refuses writes, its
    /// catalog is reread in each round, and this avoids deleting garbage again each time.
    var swept: Catalog?
    /// A manifest for which this writer has stored the signposts.
    var signposted: UInt64?
    /// When the archive's current problem began; nil if there is none.
    var troubleSince: Instant?
    /// When the catalog's time was last advanced.
    var passedAt: Instant?
    /// ``passedAt`` as of the last manifest that was written. After a failure the catalog is read
    /// again, and its retention clock continues from here. So backups and segments still expire
    /// while the location is full.
    var writtenAt: Instant?
}

/// The leader's loop over the archive (see "The archive" in KeyArchive/DESIGN.md). It writes one
/// numbered chain of manifests, starts the backups that are due, and takes the jobs of the archive
/// through their phases.
///
/// 1) A leader commits a random number, and is the *writer* until another one does that.
/// 2) It compares the location's last manifest with the log. The location may be one manifest
///    ahead, if a former writer stopped before recording it. Any other difference means that the
///    archive has diverged, for example because a clone of the cluster writes to it. The
///    exception is the takeover after a quorum recovery (`ArchiveLeader+Takeover.swift`).
/// 3) It creates the next manifest only if there is none of that number, and then records it.
struct ArchiveLeader {
    let service: ClusterService

    /// A problem with the archive is reported after this many times ``ArchiveSettings/interval``.
    private static let troubleDelay = 3

    func run() async {
        var writer = ManifestWriter()
        var restores = RestoreLeader(service: service)
        let hasLocation = service.archive != nil
        let interval = service.archiveSettings.interval
        while service.isRunning {
            let view = await service.published.view(by: service.deadline(.seconds(60))) {
                $0.leadsArchive(hasLocation: hasLocation)
            }
            guard view.leadsArchive(hasLocation: hasLocation), service.isRunning else { continue }
            let next = service.deadline(interval)
            var trouble: ArchiveTrouble?
            do throws(ArchiveError) {
                await restores.advance(in: view)
                await service.updateEmptiedSlots()
                trouble = try await lead(as: &writer)
            } catch {
                writer.catalog = nil
                if isRetriedAtOnce(after: error) {
                    await service.control.sleep(for: interval / 10)
                    continue
                }
                trouble = ArchiveTrouble(.unavailable, "node \(view.selfAddress.resp): \(error)")
                service.archive?.state.withLock { $0.maintenance.excuseFailures() }
            }
            if trouble != nil {
                service.archive?.state.withLock { [time = service.now()] in
                    $0.maintenance.outageAt = time
                }
            }
            await reviseSummary(as: writer)
            await report(trouble, &writer)
            repeat {
                await service.control.sleep(for: interval / 10)
            } while service.now() < next && service.isRunning
                && !(trouble == nil && service.view.state.awaitsArchiveLeader)
        }
    }

    /// Updates the log's summary of the archive while no manifest can be written, so that metrics
    /// and findings stay true. When the location works again, it undoes any update that no manifest
    /// has confirmed.
    private func reviseSummary(as writer: ManifestWriter) async {
        let log = service.view.state.archive
        let wasRevised = writer.catalog.flatMap(log.summary.revision) != nil
        guard log.isUnavailable || wasRevised, let number = writer.number,
            let archive = service.archive,
            let catalog = ArchiveMaintainer(service: service, archive: archive).revisedCatalog(),
            let revised = log.summary.revision(by: catalog)
        else { return }
        // A failed commit can be ignored, because the next round tries again.
        try? await service.commitForArchive(.archive(.revise(revised, by: number)))
    }

    private func report(_ trouble: ArchiveTrouble?, _ writer: inout ManifestWriter) async {
        let since = writer.troubleSince ?? service.now()
        writer.troubleSince = trouble == nil ? nil : since
        let known = service.view.state.archive.trouble
        let hasLasted =
            since.duration(to: service.now()) >= service.archiveSettings.interval
            * Self.troubleDelay
        // Limit the reports, because the text of an error may differ with each attempt, and each
        // report is a log entry.
        guard trouble?.kind != known?.kind || trouble != known && hasLasted,
            trouble?.kind != .unavailable || hasLasted, service.view.isLeading
        else { return }
        try? await service.commitForArchive(.archive(.report(trouble)))
        if trouble != nil { writer.troubleSince = service.now() }
    }

    /// Runs one round: writes a manifest, ends finished jobs, and starts a backup if one is due.
    /// Returns a problem to report: the archive has diverged, or a primary cannot upload.
    private func lead(as writer: inout ManifestWriter) async throws(ArchiveError) -> ArchiveTrouble?
    {
        let archive = try service.requireArchive()
        if writer.number == nil || writer.number != service.view.state.archive.writers.last {
            let number = service.control.randomNumber()
            try await service.commitForArchive(.archive(.claim(writer: number)))
            writer.number = number
            writer.catalog = nil
            writer.swept = nil
            writer.signposted = nil
            writer.writtenAt = service.now()
            var maintenance = ArchiveMaintenance(writer: number)
            // Have the scrubber (the background integrity check) reread an object that the Raft log
            // records as damaged. The manifest may not say so, and a listing hides corrupted bytes.
            if let name = service.view.state.reportedDamagedObject { maintenance.suspect(name) }
            archive.state.withLock { [maintenance] in $0.maintenance = maintenance }
        }
        if writer.catalog == nil, let divergence = try await open(archive, as: &writer) {
            for job in service.view.state.archiveJobs where job.request.restore == nil {
                if job.request.backup != nil {
                    try await service.end(job, .failed(.unsupported(divergence.message)))
                } else if job.remaining.isEmpty {
                    try await service.end(job, .succeeded)
                }
            }
            return divergence
        }
        // A verification must not wait for a manifest that a full location does not take, because
        // no backup can be deleted while it runs.
        for job in service.view.state.archiveJobs where service.view.state.archive.isUnavailable {
            if case .verify = job.request.action, job.remaining.isEmpty {
                try await service.end(job, .succeeded)
            }
        }
        // An adopted catalog lists no existing run. Waiting for lost primaries would only give the
        // other writer time to take the manifest's number.
        let (runs, trouble) = writer.isAdopted ? ([], nil) : await surveyRuns()
        // Note which jobs are done before the manifest is written. A verification that finishes
        // during the write is not in that manifest, and must wait for the next one.
        let finished = Set(
            service.view.state.archiveJobs.filter { $0.remaining.isEmpty }.map { $0.id })
        let catalog = try await writeManifest(with: runs, to: archive, as: &writer)
        let state = service.view.state
        for job in state.archiveJobs where job.remaining.isEmpty && job.request.restore == nil {
            let isListed =
                job.request.backup == nil
                ? finished.contains(job.id) : catalog.backup(job.id) != nil
            if isListed { try await service.end(job, .succeeded) }
            // An operator who has repaired damaged objects then runs a verification. Recheck the
            // damage now, so that they need not wait for the next scrub.
            if job.request.reading != nil, let damage = catalog.damage.first {
                archive.state.withLock { $0.maintenance.suspect(damage.object) }
            }
        }
        try await startDueBackup(after: catalog)
        return trouble
    }

    // MARK: Manifests

    /// Compares the location's last manifest with the log (step 2 above). Returns the trouble if
    /// the archive has diverged.
    private func open(
        _ archive: NodeArchive, as writer: inout ManifestWriter
    ) async throws(ArchiveError) -> ArchiveTrouble? {
        let state: ClusterState
        do { state = try await service.linearizableView().state } catch {
            throw .interrupted("\(error)")
        }
        var catalog = try await archive.location.catalog(of: state.id) ?? Catalog(of: state.id)
        let known = state.archive.summary
        writer.isAdopted = state.archive.adoptsLocation
        if writer.isAdopted {
            catalog.adopt(after: known.manifest, at: service.wallMilliseconds())
            try await archive.location.relistBackups(in: &catalog)
        } else if state.mayTakeOver(catalog) {
            try await takeOver(&catalog, in: state)
            writer.isAdopted = true
        } else if state.hasWrittenUnrecorded(catalog) {
            writer.writtenAt = service.now()
            try await record(catalog, in: archive, as: writer)
        } else if catalog.number != known.manifest || catalog.writer != known.writer {
            // This is no divergence if a newer leader has written manifests while this one was
            // reading.
            guard
                (try? await service.linearizableView())?.state.archive.writers.last == writer.number
            else {
                throw .interrupted(
                    """
                    this node stopped updating the archive, because another node has become the \
                    Raft leader
                    """)
            }
            return ArchiveTrouble(divergenceOf: catalog, from: known)
        }
        writer.catalog = catalog
        writer.passedAt = writer.writtenAt
        writer.sweepNumber = catalog.number + 3
        guard !writer.isAdopted else { return nil }
        let remaining = state.archive.isUnavailable ? catalog.applyingRemovals(of: state) : catalog
        let isNew = exchange(&writer.swept, with: remaining) != remaining
        publish(catalog, in: archive, sweeping: isNew ? .everything : nil)
        return nil
    }

    private func surveyRuns() async -> (runs: [StreamRun], trouble: ArchiveTrouble?) {
        let view = service.view
        guard view.state.archivesStreams else { return ([], nil) }
        let primaries = view.state.shards.map(\.primary)
        let answers = await service.survey(.archive(.run), of: primaries, in: view)
        var runs: [StreamRun] = []
        var trouble: ArchiveTrouble?
        for node in primaries {
            guard case .archive(.run(let run, trouble: let text))? = answers[node] else { continue }
            if let run, view.state.nodes[node]?.shard == run.history.shard { runs.append(run) }
            if let text, trouble == nil, let address = view.state.nodes[node]?.address.resp {
                trouble = ArchiveTrouble(.unavailable, "node \(address): \(text)")
            }
        }
        return (runs, trouble)
    }

    /// Writes the next manifest if one is due (step 3 above). Returns the last manifest, whether it
    /// is new or not.
    private func writeManifest(
        with runs: [StreamRun], to archive: NodeArchive, as writer: inout ManifestWriter
    ) async throws(ArchiveError) -> Catalog {
        // Read linearizably, so that the state includes every job and slot move that preceded the
        // segments which the primaries have reported, even if this leader has been deposed.
        guard
            let state = runs.isEmpty
                ? service.view.state : try? await service.linearizableView().state
        else {
            throw .interrupted(
                """
                this node cannot update the archive, because it could not confirm that it is \
                still the Raft leader
                """)
        }
        let time = service.wallMilliseconds()
        let elapsed = writer.passedAt?.duration(to: service.now()) ?? .zero
        let retentionTime = writer.catalog?.passTime(elapsed, to: time) ?? time
        writer.passedAt = service.now()
        guard let last = writer.catalog, let number = writer.number,
            state.archive.writers.last == number, state.id == last.cluster
        else {
            throw .interrupted(
                """
                this node stopped updating the archive, because another node has become the Raft \
                leader
                """)
        }
        if state.archive.isUnavailable, !writer.isAdopted, !state.hasArchiveReader,
            let expiry = last.expiry(for: state, at: retentionTime)
        {
            // A failed commit can be ignored: the next round or manifest expires the same objects.
            try? await service.commitForArchive(.archive(.request(expiry)))
        }
        var next = last
        next.apply(archive.state.withLock { $0.maintenance.report })
        next.advance(to: state, with: runs)
        next.writer = number
        next.time = time
        let location = archive.location.writing(at: state.featureLevel)
        try await addFinishedJobs(of: state, to: &next, at: location)
        try await addState(state, to: &next, at: location)
        applyRetention(to: &next, for: state, at: retentionTime, in: archive)
        let age = Duration.milliseconds((time - last.time).magnitude)
        let isDue = state.archivesStreams && age >= idleInterval(from: last, to: next, in: state)
        guard isDue || writer.isAdopted || next.hasNews(since: last) else { return last }
        // Check that the last manifest still exists. An emptied or unmounted location would
        // otherwise accept a manifest that lists objects which it does not have.
        if last.number > 0, !writer.isAdopted {
            _ = try await location.store.read(last.names.manifest(last.number), from: 0, count: 1)
        }
        writer.signposted = try await location.writeSignposts(to: next, after: writer.signposted)
        try await location.write(next)
        writer.writtenAt = writer.passedAt
        try await record(next, in: archive, as: writer)
        writer.catalog = next
        writer.isAdopted = false
        if next.hasDropped(since: last) || next.number == writer.sweepNumber {
            publish(next, in: archive, sweeping: .everything)
        } else if next.number.isMultiple(of: Catalog.keptManifestCount) {
            publish(next, in: archive, sweeping: .manifests)
        }
        return next
    }

    /// How long to wait before writing a new manifest although nothing has changed. While primaries
    /// postpone their uploads, a new manifest would not even extend the restorable window.
    private func idleInterval(from last: Catalog, to next: Catalog, in state: ClusterState)
        -> Duration
    {
        let usual = service.archiveSettings.idleInterval
        guard let interval = state.settings.longArchiveInterval, next.isSpanOpen,
            next.window.last?.end == last.window.last?.end
        else { return usual }
        return usual + interval
    }

    /// Drops expired data from the catalog, unless the catalog is inconsistent before or
    /// afterwards.
    private func applyRetention(
        to catalog: inout Catalog, for state: ClusterState, at time: Int64, in archive: NodeArchive
    ) {
        var pruned = catalog
        if !state.hasArchiveReader { pruned.prune(for: state, at: time) }
        let violation = catalog.violation ?? pruned.violation
        if violation == nil { catalog = pruned }
        catalog.maintenanceError = archive.state.withLock { shared in
            shared.maintenance.violation = violation
            return shared.maintenance.error
        }
    }

    private func record(
        _ catalog: Catalog, in archive: NodeArchive, as writer: ManifestWriter
    ) async throws(ArchiveError) {
        try await service.commitForArchive(
            .archive(
                .record(catalog.summary, through: catalog.appliedIndex, by: writer.number ?? 0)))
        publish(catalog, in: archive, sweeping: nil)
    }

    private func publish(
        _ catalog: Catalog, in archive: NodeArchive, sweeping scope: Sweeper.Scope?
    ) {
        archive.state.withLock { state in
            state.catalog = catalog
            if let scope { state.requestSweep(of: scope) }
        }
    }

    private func addFinishedJobs(
        of state: ClusterState, to catalog: inout Catalog, at location: ArchiveLocation
    ) async throws(ArchiveError) {
        for job in state.archiveJobs where job.remaining.isEmpty {
            if let backup = job.request.verifiedBackup {
                catalog.noteVerified(backup, at: catalog.time)
            }
            guard job.request.backup != nil, catalog.backup(job.id) == nil else { continue }
            var index = BackupIndex(job.id, of: state.id, state: saved(state))
            index.startedAt = job.job.createdAt
            index.finishedAt = catalog.time
            // A slot that is being moved key by key is saved in two parts, one by each shard. Leave
            // out the source's part if the target's is missing.
            index.parts = job.record.parts.filter {
                $0.slots.intersection(job.record.pending).isEmpty
            }
            let folder = catalog.names.backup(job.id, after: job.record.manifest)
            catalog.add(try await location.write(index, to: folder), of: job)
        }
    }

    private func addState(
        _ state: ClusterState, to catalog: inout Catalog, at location: ArchiveLocation
    ) async throws(ArchiveError) {
        let revision = max(state.access.revision, state.functions.revision, state.settings.revision)
        guard state.archivesStreams, catalog.needsState(of: revision) else { return }
        // Date this snapshot of users, functions and settings after the end of the restorable
        // window, even if the leader's clock is behind. Otherwise it would change what a restore to
        // an already restorable time brings back.
        var time = max(catalog.time, catalog.recordedWindow.last.map { $0.end + 1 } ?? .min)
        // A change that came just before a restore point belongs to that point.
        for pending in state.archive.pending where pending.index > revision {
            if case .createPoint(let point) = pending.request { time = min(time, point.time) }
        }
        // Each backup lists the same snapshot again. It must not get an earlier time than before,
        // or it would hide older snapshots.
        if let last = catalog.states.last, last.revision == revision { time = max(time, last.time) }
        let listed = ListedState(
            service.control.randomNumber(), after: catalog.number, revision: revision, at: time)
        try await location.write(saved(state), as: listed, for: catalog)
        catalog.states.append(listed)
    }

    private func saved(_ state: ClusterState) -> SavedState {
        var state = state
        state.archive = ArchiveState()
        state.jobRecords.archiveJobs = OrderedTable()
        let isOpen = service.user(named: User.defaultName, in: state)?.isOpen == true
        return SavedState(bytes: ClusterBackup(state).bytes, wasClosed: !isOpen)
    }

    // MARK: Jobs

    private func startDueBackup(after catalog: Catalog) async throws(ArchiveError) {
        let view = service.view
        let time = service.wallMilliseconds()
        let state = view.state
        let settings = service.archiveSettings
        let schedule = state.archive.schedules.first {
            $0.dueAt ?? .max <= time || TimeMark.isSetback(from: $0.coveredUntil, to: time)
        }
        let interval = min(settings.baseInterval, state.settings.archiveWindow).wholeMilliseconds
        guard
            schedule != nil
                || catalog.wantsBase(in: state, interval: interval, at: time)
        else { return }
        let request = ArchiveRequest(
            .backup(BackupRequest(schedule.map { .schedule($0.id) } ?? .archive)))
        guard request.refusal(in: state) == nil else { return }
        // An automatic base backup that has failed or was cancelled is not started again at once.
        if schedule == nil, let last = state.jobs.last(where: { $0.kind == .archive(request) }),
            last.status != .succeeded,
            (time - (last.endedAt ?? time)).magnitude < settings.baseBackoff.wholeMilliseconds
        {
            return
        }
        let job = service.makeJob(
            .archive(request),
            createdBy: (schedule.map { .schedule($0.id) } ?? Job.Creator.archive).text)
        try await service.commitForArchive(.createJob(job))
    }
}

extension ArchiveSummary {
    /// Returns a copy of this summary that is updated from the catalog; nil if nothing changes, or
    /// if the catalog is that of another manifest.
    fileprivate func revision(by catalog: Catalog) -> ArchiveSummary? {
        var revised = self
        revised.revise(to: catalog.summary)
        return catalog.number == manifest && revised != self ? revised : nil
    }
}

extension ClusterView {
    /// Whether this node should run the leader's loop. A cluster without slots starts no archive,
    /// because it may still join another cluster.
    fileprivate func leadsArchive(hasLocation: Bool) -> Bool {
        isLeading && (state.archive.isOn || hasLocation && state.slots.assignedCount > 0)
    }
}

extension ClusterState {
    /// The name of the damaged archive object, extracted from the text of
    /// ``ArchiveSummary/damage``.
    fileprivate var reportedDamagedObject: String? {
        let folder = ArchiveNames(of: id).folder
        return archive.summary.damage?.split(separator: " ").first { $0.hasPrefix(folder) }
            .map(String.init)
    }

    /// Whether a restore or a verification may be reading what retention would drop, or the
    /// recovery of a lost shard may still need it.
    fileprivate var hasArchiveReader: Bool {
        archiveJobs.contains { $0.request.reading?.cluster == id } || !slotsInRecovery.isEmpty
    }

    /// Whether a client waits for the leader's next step.
    fileprivate var awaitsArchiveLeader: Bool {
        archive.pending.contains { if case .tenures = $0.request { false } else { true } }
            || archiveJobs.contains(where: \.remaining.isEmpty)
    }
}
