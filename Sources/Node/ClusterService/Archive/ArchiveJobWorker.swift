import ArchiveReplay
import BackupExport
import ClusterEngine
@_spi(Mutants) import EmberCluster
import KeyArchive
import RDBFormat

/// Runs a primary's share of backups, verifications and restores (see "The archive" in
/// KeyArchive/DESIGN.md). Each primary handles the slots that it currently owns, and records the
/// finished ones in the Raft log. So after a migration or a failover, the new owner of a slot
/// continues the work.
struct ArchiveJobWorker {
    let service: ClusterService

    /// If the work stays interrupted for this many times ``ArchiveSettings/interval``, that is
    /// reported as a blocker of the job, and retries slow down.
    private static let interruptionLimit = 5
    /// The minimum number of attempts before a job fails for lack of progress. One attempt at a
    /// large database can outlast ``ArchiveSettings/stallLimit`` while it makes steady progress.
    private static let attemptCountMin = 4

    func run() async {
        /// Since when the work on each job has failed, and how often.
        var failures: [JobID: (since: Instant, count: Int)] = [:]
        /// The result of this node's verification of each restore, until the job ends.
        var verified: [JobID: VerifiedKeys] = [:]
        while service.isRunning {
            let restores = Array(verified.keys)
            let view = await service.published.view(by: service.deadline(.seconds(60))) { view in
                view.state.archiveJobs.contains { view.share(of: $0) != nil }
                    || restores.contains { view.state.archiveJob($0) == nil }
            }
            verified = verified.filter { view.state.archiveJob($0.key) != nil }
            failures = failures.filter { view.state.archiveJob($0.key) != nil }
            var pause = service.archiveSettings.interval / 20
            for job in view.state.archiveJobs where service.isRunning {
                guard let share = view.share(of: job) else {
                    failures[job.id] = nil
                    continue
                }
                do throws(ArchiveError) {
                    try await work(on: share, of: job, in: view.state, &verified[job.id])
                    failures[job.id] = nil
                } catch {
                    let isAhead = await hasAdvanced(job, since: share)
                    let (since, count) = (isAhead ? nil : failures[job.id]) ?? (service.now(), 0)
                    failures[job.id] = (since, count + 1)
                    let duration = since.duration(to: service.now())
                    let mayGiveUp = count + 1 >= Self.attemptCountMin
                    if await report(error, of: job, failingFor: duration, mayGiveUp: mayGiveUp) {
                        pause = service.archiveSettings.interval
                    }
                }
            }
            await service.control.sleep(for: pause)
        }
    }

    /// Whether the failed attempt has made progress, which normally means that it has finished some
    /// slots. A numbered database is a single slot, so a higher count of created keys is progress
    /// too. That does not hold on a node that evicts keys, because each attempt recreates the keys
    /// that the last one has evicted.
    private func hasAdvanced(_ job: ArchiveJob, since share: ArchiveShare) async -> Bool {
        let view = service.view
        let later = view.state.archiveJob(job.id)
        guard view.share(of: later) == share else { return true }
        guard later?.record.counts.createdCount ?? 0 > job.record.counts.createdCount else {
            return false
        }
        return await ownMemory()?.isCache != true
    }

    /// Handles a failed attempt: fails the job if the error is permanent or has lasted too long,
    /// and otherwise records it as a blocker.
    ///
    /// - Returns: False for a short interruption, which is not recorded and is retried at once.
    private func report(
        _ error: ArchiveError, of job: ArchiveJob, failingFor duration: Duration,
        mayGiveUp: Bool = true
    ) async -> Bool {
        if case .interrupted = error {
            // An interruption never fails the job, because this node may be cut off while its
            // successor does the work.
            guard duration >= service.archiveSettings.interval * Self.interruptionLimit else {
                return false
            }
        } else if !error.isRetryable
            || (mayGiveUp && duration >= service.archiveSettings.stallLimit)
        {
            await service.notifyScrubber(of: error)
            try? await service.end(job, .failed(error.clusterError))
            return true
        }
        // Report only one blocker. That is enough to find the cause, and each report is a log
        // entry.
        guard service.view.state.jobs[job.id]?.blockers.isEmpty == true else { return true }
        let blocker = JobBlocker(address: service.view.selfAddress.resp, reason: error.clusterError)
        try? await service.commitForArchive(.blockJob(job.id, [blocker]))
        return true
    }

    private func work(
        on share: ArchiveShare, of job: ArchiveJob, in state: ClusterState,
        _ verified: inout VerifiedKeys?
    ) async throws(ArchiveError) {
        let archive = try service.requireArchive()
        guard let history = await archive.stream.history(), history.shard == share.shard else {
            throw .interrupted(
                """
                this node cannot run its part of the operation, because it is not the shard's \
                primary yet
                """)
        }
        guard let reading = job.request.reading else {
            return try await save(share, of: job, in: history, state, to: archive)
        }
        let reader = try await service.reader(
            of: reading, for: job.request.restore, in: archive, isWriting: job.record.isWriting)
        reader.checkpoint = { () throws(ArchiveError) in try requireWork(on: job, in: history) }
        reader.isVerified = job.record.isWriting
        let memory = await ownMemory()
        // The reader has two temporary files (spools). The free disk space is twice `diskRoom`, so
        // with this limit they leave at least half of it free.
        reader.spoolByteLimit = (memory?.diskRoom ?? .max) / 2
        var counts = ArchiveCounts()
        if let request = job.request.restore, job.record.isWriting {
            if memory?.isDiskTight == true { verified?.discardSpool() }
            reader.verified = verified
            return try await restore(share.slots, by: request, of: job, from: reader, in: history)
        } else if let request = job.request.restore {
            verified = nil
            let target = try await target(of: request, by: reader.mapping, with: memory, in: state)
            verified = try await reader.verify(share.slots, matching: request.pattern, for: target)
        } else {
            try await reader.read(share.slots, matching: nil) { batch in
                counts.keyCount += batch.keyCount
                counts.byteCount += batch.byteCount
                return true
            }
        }
        try await service.commitForArchive(.steerArchiveJob(job.id, .verified(share.slots, counts)))
    }

    private func requireWork(on job: ArchiveJob, in history: History) throws(ArchiveError) {
        let state = service.view.state
        guard service.isRunning, state.jobs[job.id]?.status == .running,
            state.shards[history.shard]?.primarySince == history.since
        else {
            throw .interrupted(
                """
                this node stopped working on the operation, because the operation has ended or \
                the shard has a new primary
                """)
        }
    }

    // MARK: Backups

    /// Saves the keys of some slots as one part of a backup, and records that part in the Raft log.
    private func save(
        _ share: ArchiveShare, of job: ArchiveJob, in history: History, _ state: ClusterState,
        to archive: NodeArchive
    ) async throws(ArchiveError) {
        try await archive.confirmLocation(of: state)
        var part = BackupPart(service.control.randomNumber(), in: history)
        part.half = share.half
        part.revision = share.openRevision ?? state.revision
        part.keyspace = state.settings.keyspace
        let folder = ArchiveNames(of: state.id).backup(job.id, after: job.record.manifest)
        let location = archive.location.writing(at: state.featureLevel)
        let writer = PartWriter(part, of: share.slots, to: folder, in: location)
        let saved: BackupPart?
        do throws(ArchiveError) {
            try await export(share, to: writer) { () throws(ArchiveError) in
                try requireWork(on: job, in: history)
            }
            saved = try await writer.finish()
        } catch {
            await writer.abort()
            throw error
        }
        // Wait until the disk and the in-sync replicas have everything in the part, so that a
        // failover within the in-sync set cannot lose writes that the backup contains.
        guard let saved, await archive.stream.secure(history) else {
            if saved != nil { try await archive.location.store.remove([folder.part(part.id)]) }
            throw .interrupted("this backup attempt was interrupted before it saved any slots")
        }
        try await service.commitForArchive(.steerArchiveJob(job.id, .saved(saved)))
    }

    private func export(
        _ share: ArchiveShare, to writer: PartWriter, checkpoint: () throws(ArchiveError) -> Void
    ) async throws(ArchiveError) {
        let export: KeyExport
        do throws(ClusterError) {
            export = try await service.openExport(
                of: share.shard, slots: share.slots, openRevision: share.openRevision,
                hasOffsets: true
            ).export
        } catch {
            throw .interrupted("\(error)")
        }
        var failure: ArchiveError?
        _ = await export.run {
            try? await service.linearizableView().state
        } send: { bytes in
            let before = writer.confirmed.count
            do throws(ArchiveError) {
                try checkpoint()
                try bytes.withUnsafeBufferPointer { bytes throws(ArchiveError) in
                    try writer.receive(UnsafeRawBufferPointer(bytes))
                }
                try await writer.upload()
            } catch {
                failure = error
                return false
            }
            return writer.byteCount < service.archiveSettings.partByteLimit
                || writer.confirmed.count == before
        }
        if let failure { throw failure }
    }

    // MARK: Restores

    /// This node's memory usage and limits. If a client's command keeps the data thread busy, this
    /// waits instead of giving up, because a restore that does not know the limits could fill the
    /// node.
    private func ownMemory() async -> NodeMemory? {
        guard let usage = try? service.published.responder.usage else { return nil }
        return await service.keys.read(usage).memory
    }

    private func target(
        of request: RestoreRequest, by mapping: KeyMapping, with memory: NodeMemory?,
        in state: ClusterState
    ) async throws(ArchiveError) -> RestoreTarget {
        var target = RestoreTarget(databaseCount: state.settings.databaseCount)
        target.isReplacing = request.onConflict == .replace
        target.time = service.wallMilliseconds()
        target.diskRoom = memory?.diskRoom ?? .max
        target.logByteCount = service.persistence?.status.byteCount ?? 0
        var memory = memory
        // If the restore also brings back the settings, use their `maxmemory`, because that limit
        // applies when the keys are written.
        if request.takesSettings, memory != nil {
            do throws(ClusterError) {
                let saved = try await service.savedState(of: request.reading).state.settings
                let settings = SettingsChange(restoring: saved).changed(state.settings)
                memory?.follow(settings.parameters, after: state.settings.parameters)
            } catch {
                // Other errors are ignored here, because the leader reads the same object and then
                // fails the job.
                if error.isRetryable { throw .unavailable("\(error)") }
            }
        }
        if let memory, memory.limit.byteCount > 0 {
            if !request.acceptsEviction(in: memory, by: mapping) {
                target.memoryRoom = max(0, memory.limit.byteCount - memory.byteCount)
            } else if memory.limit.policy.hasPrefix("volatile") {
                // Count the memory of existing keys as available, because those that an earlier
                // attempt has restored can be evicted too.
                target.memoryRoom = max(0, memory.limit.byteCount - memory.fixedByteCount)
                target.evictsExpiringKeys = true
            }
        }
        let keys = service.keys
        guard await keys.read({ keys.totalKeyCount }) > 0 else { return target }
        target.existingByteCounts = { batch in
            await keys.perform {
                batch.map { keys.describe($0.name, in: $0.database)?.memoryBytes }
            }
        }
        return target
    }

    /// Restores the keys of these slots in batches. The next batch is read from the archive while
    /// the previous one is being written to the store.
    private func restore(
        _ slots: SlotSet, by request: RestoreRequest, of job: ArchiveJob,
        from reader: ArchiveReader,
        in history: History
    ) async throws(ArchiveError) {
        let (batches, sink) = AsyncStream.makeStream(of: KeyBatch.self)
        let (receipts, receiptSink) = AsyncStream.makeStream(of: Void.self)
        let isRetrying = reader.mapping != .slots
        let rules = WriteRules(
            replaces: request.onConflict == .replace, evicts: request.mayEvict(by: reader.mapping),
            job: job.id)
        @Sendable func writeAll() async -> ArchiveError? {
            defer { receiptSink.finish() }
            do throws(ArchiveError) {
                try await write(batches, by: rules, of: job, in: history, retrying: isRetrying) {
                    receiptSink.yield()
                }
                return nil
            } catch {
                return error
            }
        }
        async let writeFailure = writeAll()
        var readFailure: ArchiveError?
        var receipt = receipts.makeAsyncIterator()
        do throws(ArchiveError) {
            try await reader.read(slots, matching: request.pattern) { batch throws(ArchiveError) in
                sink.yield(batch)
                guard await receipt.next() != nil else {
                    throw .interrupted("the restore was interrupted before all keys were written")
                }
                return true
            }
        } catch {
            readFailure = error
        }
        sink.finish()
        if let failure = await writeFailure ?? readFailure { throw failure }
    }

    /// Writes the batches, and reports the slots that they finish.
    ///
    /// - Parameter acknowledge: Called when the work on a batch begins.
    private func write(
        _ batches: AsyncStream<KeyBatch>, by rules: WriteRules, of job: ArchiveJob,
        in history: History, retrying: Bool, acknowledge: () -> Void
    ) async throws(ArchiveError) {
        let stream = try service.requireArchive().stream
        var written = SlotSet()
        var unserved = SlotSet()
        var counts = ArchiveCounts()
        var reportDue = service.deadline(service.archiveSettings.interval)
        func report() async throws(ArchiveError) {
            var waits = true
            if Mutant.restoreReportedEarly.isPlanted { waits = false }
            if waits, await !stream.secure(history) {
                throw .interrupted(
                    "could not confirm that the restored keys were replicated and written to disk")
            }
            let done = written.subtracting(unserved)
            try await service.commitForArchive(
                .steerArchiveJob(job.id, .written(done, counts, by: history)))
            written = SlotSet()
            counts = ArchiveCounts()
            reportDue = service.deadline(service.archiveSettings.interval)
        }
        for await batch in batches {
            try requireWork(on: job, in: history)
            acknowledge()
            let result = try await write(
                batch, by: rules, of: job, in: history, retrying: retrying && !batch.hasContinuation
            )
            counts.add(result.counts)
            counts.keyCount += batch.keyCount
            counts.byteCount += batch.byteCount
            unserved = unserved.union(result.unserved)
            written = written.union(batch.finished)
            if reportDue <= service.now() { try await report() }
        }
        if !written.isEmpty { try await report() }
    }

    /// Writes one batch of restored keys to the store.
    ///
    /// - Parameter retrying: Whether to retry a batch that the node cannot write now. Otherwise its
    ///   slots are restored again from their start, which is too much work for a whole database.
    private func write(
        _ batch: KeyBatch, by rules: WriteRules, of job: ArchiveJob, in history: History,
        retrying: Bool
    ) async throws(ArchiveError) -> WrittenKeys {
        let stream = try service.requireArchive().stream
        let start = service.now()
        while true {
            do throws(ArchiveError) {
                return try await stream.write(batch.keys, by: rules, in: history)
            } catch {
                guard retrying, case .unavailable = error else { throw error }
                // Give up this attempt if the disk is nearly full. The next attempt discards the
                // restore's temporary file, which may free all the space that the append-only log
                // needs.
                if await ownMemory()?.isDiskTight == true { throw error }
                _ = await report(error, of: job, failingFor: start.duration(to: service.now()))
            }
            await service.control.sleep(for: service.archiveSettings.interval)
            try requireWork(on: job, in: history)
        }
    }
}

extension NodeMemory {
    /// Whether the disk is so full that writing the next batches of a restore to the append-only
    /// log may fail.
    fileprivate var isDiskTight: Bool { diskRoom ?? .max < 64 << 20 }
}

/// The next slots of a job that one primary can work on.
private struct ArchiveShare: Hashable {
    let shard: ShardID
    let slots: SlotSet
    var half = BackupPart.Half.whole
    var openRevision: Revision?
}

extension ClusterView {
    /// The slots of the job that this node should work on next; nil if there are none now.
    fileprivate func share(of job: ArchiveJob?) -> ArchiveShare? {
        guard let job, let shard = ledShard, !state.isClosingSlots(job.id) else { return nil }
        var slots = job.remaining.intersection(state.slots.slots(of: shard))
        // A backup skips the slots of a lost shard that is being recovered, because only some of
        // their keys may be back yet.
        if job.request.backup != nil { slots = slots.subtracting(state.slotsInRecovery) }
        // Leave out open slots, whose keys are being moved one by one between two shards. A restore
        // waits until the move has ended, and a backup saves them separately, below.
        if job.request.backup != nil || job.record.isWriting {
            for open in state.openSlots { slots.remove(open.slot) }
        }
        // Resharding tools move slots in ascending order, and starting to move a slot aborts the
        // backup of that slot and the higher ones. So save the upper half of the slots first.
        if job.request.backup != nil, state.openSlots.contains(where: { $0.source == shard }) {
            slots = slots.subtracting(slots.first(slots.count / 2))
        }
        guard slots.isEmpty else { return ArchiveShare(shard: shard, slots: slots) }
        guard job.request.backup != nil else { return nil }
        for open in state.openSlots where job.remaining.contains(open.slot) {
            guard let revision = state.revision(ofOpen: open.slot) else { continue }
            // Save the source's keys of the slot before the target's, so that a key which moves in
            // between is not missed.
            let isAtTarget = job.record.hasSourceHalf(of: open.slot, revision: revision)
            guard shard == (isAtTarget ? open.target : open.source) else { continue }
            return ArchiveShare(
                shard: shard, slots: SlotSet(open.slot), half: isAtTarget ? .target : .source,
                openRevision: revision)
        }
        return nil
    }
}
