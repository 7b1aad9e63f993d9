// Uploads: imports from RDB files that a client sends. The files come from a backup or from another
// server.

import ClusterEngine
package import EmberCluster
import KeyImport

extension ClusterService {
    /// Gives a running upload its next piece. The job's progress says which byte it wants next.
    ///
    /// - Returns: The job. The bytes are ignored if another node runs the job.
    /// - Throws: ``ClusterError/jobEnded(_:)``, and
    ///   ``ClusterError/invalidArgument(pointer:message:)`` for bytes beyond the announced ones.
    package func upload(
        _ bytes: [UInt8], at offset: Int, to id: JobID
    ) async throws(ClusterError) -> PlannedChange<Job> {
        try authorize(.admin)
        // The job may have been made through another node a moment ago.
        if view.state.jobs[id] == nil { _ = try await planningView() }
        let job = try job(id.description)
        guard let request = job.importRequest, let upload = request.upload else {
            throw .invalidArgument(
                pointer: "id", message: "this operation does not accept uploaded data")
        }
        guard !job.status.isEnded else { throw .jobEnded(id) }
        guard offset <= upload.byteCount - bytes.count else {
            throw .invalidArgument(
                pointer: "offset",
                message: """
                    the data extends beyond the upload's declared size of \(upload.byteCount) \
                    bytes
                    """)
        }
        let summary = ChangeSummary("import_keys", of: "operation:\(id)")
        return PlannedChange(plan: { ChangePlan(of: summary, in: $0) }) { () throws(ClusterError) in
            guard request.node == view.selfID, !bytes.isEmpty else { return job }
            // The audit has one record for an upload, and not one for each piece.
            if offset == 0 { recordChange(summary) }
            await imports.upload(bytes, at: offset, to: id)
            return try self.job(id.description)
        }
    }

    /// Adds the steps of an upload to the plan, and what stands in its way. It asks all primaries.
    ///
    /// - Throws: ``ClusterError/notReady(_:)`` if one of them does not answer.
    func check(
        _ upload: ImportUpload, of submission: ImportSubmission, _ request: ImportRequest,
        in view: ClusterView,
        into plan: inout ChangePlan
    ) async throws(ClusterError) {
        let state = view.state
        let settings = try settings(for: submission, in: state)
        let keys = try await weighSlots(.keys)
        if request.closesSlots { plan.steps.append(.closeToClients(upload.slots.ranges, state.id)) }
        var shards: Set<ShardID> = []
        // List the receiving shards in the order of their slots.
        for run in state.slots.runs where !shards.contains(run.shard) {
            let slots = state.slots.slots(of: run.shard).intersection(upload.slots)
            guard let shard = state.shards[run.shard], !slots.isEmpty else { continue }
            guard slots.subtracting(keys.slots).isEmpty else {
                throw .notReady("the primary of shard \(shard.id.short) is not responding")
            }
            shards.insert(shard.id)
            plan.addReceiver(shard, of: slots, under: settings)
        }
        plan.checkKeys(keys.sum(of: upload.slots), beside: upload, of: request, state)
        if isDryRun, mayReadKeys, !upload.keepsExisting {
            let samples = submission.sampleKeys.filter {
                upload.slots.contains(keySlot($0.name, in: $0.database))
            }
            plan.replacedKeys = await examples(among: samples, in: view)
        }
        var terms = submission.terms(from: state.settings, to: settings)
        terms.memory = try await weighSlots(.memory)
        terms.isRepeat = state.unfinishedUpload?.importRequest?.upload == upload
        let own = terms.isRepeat && !submission.merges ? upload.slots : SlotSet()
        terms.otherSlots = SlotSet.all.subtracting(own).slots.reduce(into: SlotSet()) {
            if keys[$1] > 0 { $0.insert($1) }
        }
        plan.add(await survey(request, submission, terms, in: state), of: request)
    }
}

extension ClusterState {
    /// The running job with the same upload. Any client that has the files may go on with it.
    func job(receiving request: ImportRequest) -> Job? {
        guard request.upload != nil else { return nil }
        return jobs.first {
            $0.status == .running && $0.copyPhase != .cancelling
                && $0.importRequest?.source == request.source
                && $0.importRequest?.closesSlots == request.closesSlots
        }
    }

    /// The latest import, by the order of the log. Job ids cannot decide this, because they depend
    /// on the clocks of the nodes.
    fileprivate var lastImport: Job? {
        jobs.filter { $0.importRequest != nil }.max { $0.revision < $1.revision }
    }

    /// The last import, if it is an upload that has ended without all its keys.
    var unfinishedUpload: Job? {
        guard let last = lastImport, last.importRequest?.upload != nil, last.status.isEnded else {
            return nil
        }
        return last.status == .succeeded ? nil : last
    }
}

extension ChangePlan {
    /// Adds the step of a shard that gets keys, and a blocker if it would refuse them.
    mutating func addReceiver(_ shard: Shard, of slots: SlotSet, under settings: ClusterSettings) {
        steps.append(.receiveKeys(slots.ranges, at: shard.id))
        let isBelowFloor = settings.usesFloors && shard.floor == .unmet
        if isBelowFloor || settings.requiresReplicas && !shard.hasOtherInSync {
            blockers.append(.lacksReplica(shard.id))
        }
    }

    /// Adds a blocker if the slots of the upload already have keys. Existing keys are allowed when
    /// merging, or if they can come from an unfinished run of the same upload.
    fileprivate mutating func checkKeys(
        _ count: UInt64, beside upload: ImportUpload, of request: ImportRequest,
        _ state: ClusterState
    ) {
        guard count > 0 else { return }
        guard !request.merges else {
            if !upload.keepsExisting { warnings.append(.overwritesKeys(count: count)) }
            return
        }
        let kind = Job.Kind.keyImport(request)
        let same = state.unfinishedUpload.flatMap { $0.kind.isSameRestore(as: kind) ? $0 : nil }
        let resumed = request.closesSlots ? state.attempt(resumedBy: kind, in: upload.slots) : same
        if let resumed, count <= upload.keyCount {
            return warnings.append(.repeatsRestore(resumed.id, keyCount: count))
        }
        var note = same?.noteOnClientKeys
        // A job that has received all bytes finishes by itself, so its client may not know that it
        // has succeeded.
        if let job = state.lastImport, job.status == .succeeded, job.importRequest?.upload == upload
        {
            note = "operation \(job.id) has already imported this upload"
        }
        let advice =
            upload.isOfBackup
            ? """
            set merge and upload.keep_existing (--on-conflict keep or replace) to choose what \
            happens to keys that already exist
            """
            : #"delete them, or import alongside them with "merge": true (--merge)"#
        blockers.append(state.refusal(ofKeys: count, in: upload.slots, advice: advice, note: note))
    }
}

extension ClusterError {
    static func lacksReplica(_ shard: ShardID) -> ClusterError {
        let message = """
            shard \(shard.short) would refuse the writes, because durability is sync and no \
            replica is in sync; add a replica, or set sync_without_replicas to degrade
            """
        return .blocked(by: .noCandidate, of: "shard:\(shard)", message: message)
    }
}

extension ImportUpload {
    /// Whether the files come from an ember-cluster backup, so that the job is shown as a restore
    /// and not as an import.
    var isOfBackup: Bool { origin != nil }

    /// An estimate of the bytes in each slot, which assumes an even distribution.
    var spread: SlotWeights {
        var weights = SlotWeights()
        for slot in slots.slots { weights[slot] = UInt64(byteCount / slots.count) }
        return weights
    }
}

extension SlotWeights {
    func sum(of slots: SlotSet) -> UInt64 { slots.slots.reduce(0) { $0 + self[$1] } }
}
