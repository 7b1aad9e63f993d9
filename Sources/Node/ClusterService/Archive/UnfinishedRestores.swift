// A restore that has failed or was cancelled leaves some of its keys behind. That is reported as a
// finding, and those keys do not block a repeat of the restore. This applies to restores from the
// archive and to uploads.

import EmberCluster
import KeyArchive

extension Job {
    /// The slots that the job restores; nil unless it is a restore.
    fileprivate var restoredSlots: SlotSet? {
        restoreRequest?.slots ?? importRequest?.upload?.slots
    }

    /// Why a restore cannot resume this unfinished one, as a clause.
    var noteOnClientKeys: String {
        "clients may have written some of them since operation \(id) stopped"
    }

    /// Whether this job restores all keys that the other one was to restore.
    ///
    /// The source must be the same. Otherwise an operator who forgets to name the old cluster would
    /// restore the new cluster's own archive, and end the finding without getting a key back.
    func covers(_ other: Job) -> Bool {
        guard let slots = restoredSlots, other.restoredSlots?.subtracting(slots).isEmpty == true
        else { return false }
        guard let request = restoreRequest else {
            // The client applies the filters of an uploaded backup itself, and appends each to the
            // name. So a name that is a prefix of the other's has the same keys or more.
            guard let name = importRequest?.upload?.name else { return false }
            return other.importRequest?.upload?.name.hasPrefix(name) == true
        }
        guard let earlier = other.restoreRequest else { return false }
        return request.reading.cluster == earlier.reading.cluster
            && (request.pattern == nil || request.pattern == earlier.pattern)
            && (request.keys == nil || request.keys == earlier.keys)
            && (request.database == nil || request.database == earlier.database)
    }
}

extension ClusterState {
    /// The restores that have failed or were cancelled, and that no later one makes up for. The
    /// newest comes first.
    var unfinishedRestores: [Job] { unfinishedRestores(without: nil) }

    /// Like ``unfinishedRestores``, as if this job had not started.
    func unfinishedRestores(without ignored: JobID?) -> [Job] {
        var unfinished: [Job] = []
        let restores = jobs.filter { $0.restoredSlots != nil && $0.id != ignored }
        for job in restores.sorted(by: { $0.revision < $1.revision }) {
            if job.status.isEnded, job.status != .succeeded {
                unfinished.insert(job, at: 0)
            } else {
                unfinished.removeAll(where: job.covers)
            }
        }
        return unfinished
    }

    /// The slots whose keys have been restored after they were lost at this time.
    ///
    /// - Parameter time: In Unix milliseconds.
    func slotsRestored(afterLossAt time: Int64) -> SlotSet {
        jobs.filter { $0.status == .succeeded && $0.createdAt >= time }
            .reduce(SlotSet()) { $0.union(completeSlots(of: $1, before: time)) }
    }

    /// Returns the slots for which the restore `job` brings back all keys that this cluster had
    /// before `time`.
    private func completeSlots(of job: Job, before time: Int64) -> SlotSet {
        if let upload = job.importRequest?.upload, let origin = upload.origin {
            guard origin.cluster == id, origin.time < time else { return SlotSet() }
            return origin.completeSlots.intersection(upload.slots)
        }
        guard let request = job.restoreRequest, request.reading.cluster == id,
            request.reading.time < time
        else { return SlotSet() }
        // A backup that ended after the loss does not count, because it may have waited for the
        // lost shard and then read the empty slots from their new owner.
        if request.reading.cuts.isEmpty, let end = jobs[request.reading.backup]?.endedAt, end > time
        {
            return SlotSet()
        }
        let isFiltered = request.isFiltered || request.database != nil && hasDatabases
        return isFiltered || request.isPerShard || request.isOfPartialBackup
            ? SlotSet() : request.slots
    }

    /// The shards that have some of these slots.
    func owners(of wanted: SlotSet) -> [Shard] {
        shards.filter { !slots.slots(of: $0.id).intersection(wanted).isEmpty }
    }

    /// Returns the error for a restore that needs these slots to be empty, but has found `count`
    /// keys in them.
    ///
    /// - Parameter note: A clause about where the keys may have come from.
    func refusal(ofKeys count: UInt64, in slots: SlotSet, advice: String, note: String?)
        -> ClusterError
    {
        let some = hasDatabases ? "database \(slots) has" : "these slots have"
        let fact = "\(slots == .all ? "the cluster has" : some) \(count.keys) already"
        let message = [fact, note, advice].compactMap(\.self).joined(separator: "; ")
        return .blocked(by: .holdsKeys, of: "cluster:\(id)", message: message)
    }
}

extension RestoreRequest {
    /// Whether both requests restore the same keys. For a point in time the base backup is ignored,
    /// because a repeat uses an earlier one if the first was damaged.
    func hasSameKeys(as other: RestoreRequest) -> Bool {
        reading.cluster == other.reading.cluster && reading.cuts == other.reading.cuts
            && (!reading.cuts.isEmpty || reading.backup == other.reading.backup)
            && pattern == other.pattern && keys == other.keys && slots == other.slots
            && database == other.database
    }
}

extension ChangePlan {
    /// Adds a blocker if the slots have keys. It only warns if they come from an unfinished run of
    /// the same restore. A restore that closes its slots must be sure of that, so it needs them to
    /// have stayed closed.
    mutating func checkKeys(
        _ count: UInt64, in slots: SlotSet, beside request: RestoreRequest, _ state: ClusterState
    ) {
        guard count > 0 else { return }
        let earlier = state.unfinishedRestores.filter {
            state.jobRecords.archiveJobs[$0.id]?.isWriting == true
                && $0.restoreRequest?.onConflict == .refuse
        }
        let kind = Job.Kind.archive(ArchiveRequest(.restore(request)))
        let same = earlier.first { $0.kind.isSameRestore(as: kind) }
        if let resumed = request.closesSlots ? state.attempt(resumedBy: kind, in: slots) : same {
            return warnings.append(.repeatsRestore(resumed.id, keyCount: count))
        }
        let note =
            same.map(\.noteOnClientKeys)
            ?? earlier.first.map {
                """
                to resume operation \($0.id), repeat the restore with exactly the time and \
                options of that operation
                """
            }
        var advice =
            """
            set on_conflict (--on-conflict) to keep or replace to choose what happens to keys \
            that already exist
            """
        if request.reading.cluster != state.id, request.slots == .all, request.parts.isEmpty {
            advice += """
                ; with that option, the backup's users, functions and settings are restored only \
                if you request them (emberctl: --with)
                """
        }
        blockers.append(state.refusal(ofKeys: count, in: slots, advice: advice, note: note))
    }
}
