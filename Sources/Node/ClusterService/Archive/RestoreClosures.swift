// A restore that needs empty slots closes them to clients, and counts their keys again once the
// closure is in force (see "A restore into empty slots closes them" in KeyArchive/DESIGN.md). This
// applies to restores from the archive and to uploads.

import ClusterEngine
package import EmberCluster

extension Job.Kind {
    /// Whether this is a restore or an upload that needs empty slots.
    fileprivate var needsEmptySlots: Bool {
        switch self {
        case .archive(let request): request.restore?.onConflict == .refuse
        case .keyImport(let request): request.upload != nil && !request.merges
        default: false
        }
    }

    /// Whether both are attempts to fill empty slots with the same keys.
    func isSameRestore(as other: Job.Kind) -> Bool {
        guard needsEmptySlots, other.needsEmptySlots else { return false }
        switch (self, other) {
        case (.archive(let one), .archive(let two)):
            guard let first = one.restore, let second = two.restore else { return false }
            return first.hasSameKeys(as: second)
        case (.keyImport(let one), .keyImport(let two)): return one.upload == two.upload
        default: return false
        }
    }
}

extension ClusterState {
    /// Whether a restore without `close_slots` closes its slots.
    func closesByDefault(_ request: RestoreRequest) -> Bool {
        request.onConflict == .refuse
            && mayTakeOver(
                request.targetSlots(in: self), for: .archive(ArchiveRequest(.restore(request))),
                isFiltered: request.isFiltered)
    }

    /// Whether an import without `close_slots` closes its slots. Only an upload does.
    func closesByDefault(_ request: ImportRequest) -> Bool {
        guard let upload = request.upload, !request.merges else { return false }
        return mayTakeOver(
            upload.slots, for: .keyImport(request),
            isFiltered: upload.origin?.completeSlots.isEmpty ?? true)
    }

    /// Whether a restore may take over closed slots without being told to. It would open them in
    /// the end, so it must bring the keys for which they wait. If it may not, it closes nothing,
    /// and the log refuses it with the advice to set `close_slots`.
    private func mayTakeOver(_ slots: SlotSet, for kind: Job.Kind, isFiltered: Bool) -> Bool {
        closures(of: slots).allSatisfy {
            $0.mode == .all && (!isFiltered || jobs[$0.id]?.kind.isSameRestore(as: kind) == true)
        }
    }

    /// The unfinished attempt at the same restore that may have written keys; nil if there is none.
    ///
    /// - Parameter current: The job of `kind`, if it has started.
    private func interruptedAttempt(at kind: Job.Kind, before current: JobID? = nil) -> Job? {
        unfinishedRestores(without: current).first { job in
            guard job.kind.isSameRestore(as: kind) else { return false }
            guard job.importRequest != nil else {
                return jobRecords.archiveJobs[job.id]?.isWriting == true
            }
            // A cancelled upload has lost its phase, but has logged its count of keys.
            return job.copyPhase == .copying || copyRecord(of: job.id).keyCount > 0
        }
    }

    /// The unfinished attempt at the same restore that has written all keys of these slots, because
    /// they have been closed to clients ever since; nil if there is none.
    func attempt(resumedBy kind: Job.Kind, in slots: SlotSet) -> Job? {
        let own = closures.filter { jobs[$0.id]?.kind.isSameRestore(as: kind) == true }
        guard own.reduce(slots, { $0.subtracting($1.slots) }).isEmpty else { return nil }
        return interruptedAttempt(at: kind)
    }

    /// The slots that the job has closed, and in which any key would be a client's. A job that
    /// resumes an attempt has none, because its plan has checked that no client had access since.
    fileprivate func slotsToCount(for job: Job) -> SlotSet? {
        guard job.kind.needsEmptySlots,
            interruptedAttempt(at: job.kind, before: job.id) == nil
        else { return nil }
        return closures[job.id]?.slots
    }

    /// How to finish a restore or an upload that has failed or was cancelled, as a clause.
    func adviceToFinish(_ job: Job) -> String {
        let closes = job.restoreRequest?.closesSlots ?? job.importRequest?.closesSlots ?? false
        let slots = job.restoreRequest?.targetSlots(in: self) ?? job.importRequest?.upload?.slots
        let isOpen = job.hasFoundClientKeys || slots?.subtracting(closedSlots).isEmpty == false
        let hasClients = closes && isOpen && job.kind.needsEmptySlots
        guard job.importRequest?.upload?.isOfBackup != false else {
            return "upload the same files again with 'emberctl import --file'"
                + (hasClients ? ", and add --merge if the cluster has keys" : "")
        }
        var advice = "run the same restore again"
        if let request = job.restoreRequest, request.isClusterRecovery {
            advice = "run the same 'emberctl recover cluster' command again"
        } else if let request = job.restoreRequest, !request.reading.cuts.isEmpty,
            !request.isPerShard
        {
            advice += ", to exactly the time that the operation shows"
        }
        guard hasClients else { return advice }
        return """
            \(advice); clients can use the slots, so choose what happens to their keys with \
            on_conflict (emberctl: --on-conflict keep or replace)
            """
    }

    /// A sentence for the error of a failed restore that says how to go on; nil for other jobs, and
    /// once a later restore has made up for it.
    package func sentenceToFinish(_ job: Job) -> String? {
        guard case .failed = job.status, !job.isStepOfRecovery,
            job.restoreRequest != nil || job.importRequest?.upload?.isOfBackup == true,
            unfinishedRestores.contains(where: { $0.id == job.id })
        else { return nil }
        guard let closure = closures[job.id], !job.hasFoundClientKeys else {
            return "To go on, \(adviceToFinish(job))."
        }
        return """
            The restore has left \(name(of: closure.slots)) closed to clients. Fix the cause, and \
            \(adviceToFinish(job)). To accept that keys are missing, run 'emberctl slots open'.
            """
    }
}

extension ClusterService {
    /// The number of keys that clients wrote between the plan of a restore and its closure. It is 0
    /// for a job that allows keys, or has closed no slots. Call it when the closure is in force,
    /// and before the job writes.
    ///
    /// - Throws: ``ClusterError/notReady(_:)`` if a silent primary may have keys.
    package func clientKeyCount(beside job: Job) async throws(ClusterError) -> UInt64 {
        let state = view.state
        guard let slots = state.slotsToCount(for: job) else { return 0 }
        return try await keyCount(in: slots, state)
    }
}
