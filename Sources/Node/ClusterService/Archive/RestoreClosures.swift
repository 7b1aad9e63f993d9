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

extension Job {
    fileprivate var startsOver: Bool {
        restoreRequest?.startsOver ?? importRequest?.startsOver ?? false
    }
}

extension ClusterState {
    /// Sets whether a restore closes its slots, and whether it starts over.
    ///
    /// - Parameter asked: The request's `close_slots`; nil for the default.
    func decideClosure(of request: inout RestoreRequest, asked: Bool?) {
        let kind = Job.Kind.archive(ArchiveRequest(.restore(request)))
        let slots = request.targetSlots(in: self)
        request.closesSlots = asked ?? closesByDefault(slots, for: kind)
        request.startsOver = request.closesSlots && startsOver(kind, in: slots)
    }

    /// The same for an import. Only an upload closes slots in this way.
    func decideClosure(of request: inout ImportRequest, asked: Bool?) {
        guard let slots = request.upload?.slots else { return }
        let kind = Job.Kind.keyImport(request)
        request.closesSlots = asked ?? closesByDefault(slots, for: kind)
        request.startsOver = request.closesSlots && startsOver(kind, in: slots)
    }

    /// A restore would open closed slots in the end. So it takes them over by default only from a
    /// restore of the same source whose keys it brings. Otherwise it closes nothing, and the log
    /// refuses it with the advice to set `close_slots`.
    private func closesByDefault(_ slots: SlotSet, for kind: Job.Kind) -> Bool {
        guard kind.needsEmptySlots else { return false }
        let planned = Job(id: JobID(high: 0, low: 0), kind: kind, createdAt: 0, createdBy: "")
        let isPartial = planned.restoreRequest?.isOfPartialBackup == true
        return closures(of: slots).allSatisfy { closure in
            guard let former = jobs[closure.id], !former.isStepOfRecovery else { return false }
            return former.kind.isSameRestore(as: kind) || !isPartial && planned.covers(former)
        }
    }

    /// Below feature level 8 the log cannot record this, and the job relies on its plan's count.
    private func startsOver(_ kind: Job.Kind, in slots: SlotSet) -> Bool {
        featureLevel != .seventh && interruptedAttempt(at: kind) != nil
            && attempt(resumedBy: kind, in: slots) == nil
    }

    /// The unfinished attempt at the same restore that may have written keys; nil if there is none,
    /// or if a later one has started over.
    ///
    /// - Parameter current: The job of `kind`, if it has started.
    private func interruptedAttempt(at kind: Job.Kind, before current: JobID? = nil) -> Job? {
        for job in unfinishedRestores(without: current) where job.kind.isSameRestore(as: kind) {
            if mayHaveWritten(job) { return job }
            if job.startsOver { return nil }
        }
        return nil
    }

    private func mayHaveWritten(_ job: Job) -> Bool {
        if job.importRequest == nil { return jobRecords.archiveJobs[job.id]?.isWriting == true }
        // A cancelled upload has lost its phase, but has logged its count of keys.
        return job.copyPhase == .copying || copyRecord(of: job.id).keyCount > 0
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
            job.startsOver || interruptedAttempt(at: job.kind, before: job.id) == nil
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
