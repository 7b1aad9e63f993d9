// The start of backups, verifications and restores, with their plans (see "The archive" in
// KeyArchive/DESIGN.md).

import ClusterEngine
package import EmberCluster
package import KeyArchive

/// A restore as a client asks for it, before the requested time has been resolved to a backup and
/// the archived writes to replay.
package struct KeyRestoreRequest: Sendable {
    package let moment: RestoreMoment
    package var cluster: ClusterID?
    package var policy = RestorePolicy()
    /// Whether this restore recovers a lost cluster. If ``cluster`` is nil, it then reads from the
    /// only other cluster that has written to the archive.
    package var isClusterRecovery = false
    /// Writes Unix milliseconds for a message, in a form that the client can send back.
    package var timeText: @Sendable (Int64) -> String = { "\($0)" }

    /// - Parameter cluster: The cluster that wrote the archive; nil for this cluster.
    package init(of moment: RestoreMoment, in cluster: ClusterID? = nil) {
        self.moment = moment
        self.cluster = cluster
    }

    fileprivate func resolved(to reading: ArchiveReading, by mapping: KeyMapping) -> RestoreRequest
    {
        var request = RestoreRequest(reading)
        request.pattern = policy.pattern
        request.keys = policy.keys
        request.slots = policy.slots(by: mapping)
        request.database = mapping.database
        request.isPerShard = moment == .latestPerShard || moment == .newest && !reading.cuts.isEmpty
        request.isClusterRecovery = isClusterRecovery
        request.onConflict = policy.onConflict
        request.allowsEviction = policy.allowsEviction
        return request
    }
}

extension ChangePlan {
    /// The keys that a restore would write.
    package struct RestorePreview: Hashable, Sendable {
        package let request: RestoreRequest
        /// The time to which each shard is restored. Empty if it is the same for all shards.
        package var shards: [ShardMoment] = []
        /// The slots whose keys have been counted completely.
        package var slots = SlotSet()
        package var counts = ArchiveCounts()

        package var isComplete: Bool { request.slots.subtracting(slots).isEmpty }
    }
}

extension ClusterService {
    /// Resolves the requested moment of a restore to a backup and stream positions. A retry with
    /// the same idempotency key gets the moment of the existing job.
    func archiveRequest(
        for request: KeyRestoreRequest, idempotencyKey key: String?
    ) async throws(ClusterError) -> ArchiveRequest {
        let state = try await archiveView().state
        let mapping = try await mapping(of: request, in: state)
        if let earlier = state.archiveRequest(withKey: key)?.restore {
            var restore = request.resolved(to: earlier.reading, by: mapping)
            restore.closesSlots = request.policy.closesSlots ?? earlier.closesSlots
            restore.startsOver = earlier.startsOver
            restore.keptToken = earlier.keptToken
            restore.isOfPartialBackup = earlier.isOfPartialBackup
            // The first attempt may have included users, functions and settings by default, because
            // the cluster was empty then. Keep them, so that the retry is the same request.
            let policy = request.policy
            restore.parts = policy.added + earlier.parts.filter { !policy.skipped.contains($0) }
            restore.revivesCredentials = restore.takesUsers && policy.revivesCredentials
            restore.disabledUsers = earlier.disabledUsers
            restore.isOfLatestTime = earlier.isOfLatestTime
            return ArchiveRequest(.restore(restore))
        }
        let isForeign = request.cluster ?? state.id != state.id
        let isEmpty = isForeign ? try await keyCount(in: .all, state) == 0 : false
        let parts = request.policy.parts(by: mapping, isForeign: isForeign, isEmpty: isEmpty)
        var restore = request.resolved(
            to: try await reading(
                of: request.moment, in: request.cluster, slots: request.policy.slots(by: mapping),
                needsState: !parts.isEmpty), by: mapping)
        let base = try await catalog(of: request.cluster)?.backup(restore.reading.backup)
        restore.isOfPartialBackup = base?.isPartial == true
        restore.parts = parts
        if restore.takesUsers {
            restore.revivesCredentials = request.policy.revivesCredentials
            restore.isOfLatestTime =
                request.isClusterRecovery && request.moment == .latest
                && state.featureLevel != .seventh
            try await noteAccess(in: &restore, for: state)
        } else if !request.policy.skipped.contains(.users) {
            try await requireProtection(ofKeysIn: restore.reading, in: state)
        }
        view.state.decideClosure(of: &restore, asked: request.policy.closesSlots)
        let resolved = ArchiveRequest(.restore(restore))
        // Check before the plan, because primaries of an older release could not count the keys.
        guard resolved.level <= state.featureLevel else { throw .needs(resolved.level) }
        return resolved
    }

    /// Refuses to restore keys into a cluster without authentication, unless the original cluster
    /// is known to have had none either.
    private func requireProtection(
        ofKeysIn reading: ArchiveReading, in state: ClusterState
    ) async throws(ClusterError) {
        let isExposing: Bool
        do { isExposing = try await exposesKeys(of: reading, in: state) } catch {
            if error.isRetryable { throw error }
            throw .unsupported(RestorePolicy.unknownAccessRefusal(because: error.clause))
        }
        if isExposing { throw .unsupported(RestorePolicy.leftOpenRefusal) }
    }

    private func mapping(
        of request: KeyRestoreRequest, in state: ClusterState
    ) async throws(ClusterError) -> KeyMapping {
        let target = state.settings.keyspace
        var source = target
        if let cluster = request.cluster, cluster != state.id {
            source = try await catalog(of: cluster)?.keyspace ?? target
        }
        return try request.policy.mapping(from: source, to: target)
    }

    /// Builds the request to verify a point in time, which replays the archive without writing any
    /// keys. A retry with the same idempotency key verifies the same time as the first attempt.
    package func verification(
        at moment: RestoreMoment, in cluster: ClusterID?
    ) async throws(ClusterError) -> ArchiveRequest {
        let state = try await archiveView().state
        if let earlier = state.archiveRequest(withKey: context?.key?.text),
            case .verify = earlier.action, earlier.verifiedBackup == nil
        {
            return earlier
        }
        let reading = try await reading(of: moment, in: cluster, needsState: true)
        // Verify the saved users, functions and settings here, because the primaries replay only
        // the keys.
        _ = try await savedState(of: reading)
        return ArchiveRequest(.verify(reading))
    }

    /// The request to verify a backup; nil if the archive has none with this id.
    ///
    /// - Parameter cluster: The cluster that wrote the backup; nil for this cluster.
    package func verification(
        of id: JobID, in cluster: ClusterID?
    ) async throws(ClusterError) -> ArchiveRequest? {
        let state = try await archiveView().state
        if let earlier = state.archiveRequest(withKey: context?.key?.text),
            earlier.verifiedBackup == id
        {
            return earlier
        }
        guard let catalog = try await catalog(of: cluster), let backup = catalog.backup(id) else {
            return nil
        }
        return ArchiveRequest(
            .verify(ArchiveReading(id, of: catalog.cluster, at: backup.startedAt)))
    }

    /// Plans a backup, verification or restore. The commit makes the same checks as the plan, and
    /// throws its first blocker.
    ///
    /// - Parameter risks: Additional risks that follow from how the client has chosen the moment.
    func startArchiveJob(
        _ request: ArchiveRequest, createdBy author: String, idempotencyKey key: String?,
        risks: [Risk] = []
    ) async throws(ClusterError) -> PlannedChange<Job> {
        let view = try await archiveView()
        // A retry is not checked again: the first request has passed the checks, and its job may
        // have written keys since.
        let isRepeat = view.state.archiveRequest(withKey: key) != nil
        return PlannedChange { _ throws(ClusterError) in
            let plan = try Self.plan(.archive(request), key, in: view)
            return isRepeat ? plan : try await check(request, in: view, adding: plan, risks)
        } commit: { () throws(ClusterError) in
            if !isRepeat {
                let first = try Self.plan(.archive(request), key, in: view)
                if let refusal = first.blockers.first { throw refusal }
                let plan = try await check(request, in: view, adding: first, risks)
                if let refusal = plan.overriding(context?.overrides ?? []).blockers.first {
                    throw refusal
                }
            }
            return try await start(.archive(request), createdBy: author, idempotencyKey: key)
        }
    }

    private func check(
        _ request: ArchiveRequest, in view: ClusterView, adding first: ChangePlan, _ risks: [Risk]
    ) async throws(ClusterError) -> ChangePlan {
        var plan = first
        let state = view.state
        if request.backup != nil, let refusal = state.archive.refusalOfWrites {
            plan.blockers.append(refusal)
        }
        plan.warnings += view.blockers(in: request.slots, waitsForOpenSlots: request.restore != nil)
            .map { .waits("\($0.reason)") }
        switch request.action {
        case .backup:
            plan.steps = [.change(ChangeSummary("back_up", of: "cluster:\(state.id)"))]
            if isDryRun { await checkLocation(in: view, into: &plan) }
        case .verify(let reading):
            plan.steps = [.change(ChangeSummary("verify_backup", of: "backup:\(reading.backup)"))]
        case .restore(let restore): try await check(restore, in: view, into: &plan)
        }
        for risk in risks { plan.add(risk) }
        return plan
    }

    private func checkLocation(in view: ClusterView, into plan: inout ChangePlan) async {
        let blockers: [JobBlocker]
        do throws(ClusterError) {
            let probe = try await probeLocation(in: view)
            blockers = probe.blockers
            if let error = probe.removalError {
                plan.warnings.append(
                    .risk("cannot delete objects, so the archive will keep growing: \(error)"))
            }
        } catch {
            blockers = [JobBlocker(address: view.selfAddress.resp, reason: error)]
        }
        plan.blockers += blockers.map {
            let message = """
                node \($0.address) cannot use the archive location: \($0.reason.clause); all \
                nodes need the same directory or bucket, and the same encryption key
                """
            return .archiveUnavailable(message, at: "address:\($0.address)")
        }
    }
}

extension ClusterState {
    fileprivate func archiveRequest(withKey key: String?) -> ArchiveRequest? {
        guard let key,
            case .archive(let request)? = jobs.first(where: { $0.idempotencyKey == key })?
                .kind
        else { return nil }
        return request
    }
}

extension ClusterError {
    /// The error's text for use within another message, without the advice to retry.
    package var clause: String {
        if case .notReady(let text) = self { text } else { description }
    }
}

extension ArchiveRequest: ServedJob {
    var cancellingRole: AccessRole { .admin }

    func blockers(of job: Job, in view: ClusterView) -> [JobBlocker] {
        guard let running = view.state.archiveJob(job.id) else { return job.blockers }
        let state = view.state
        let isWriting = running.record.isWriting
        var found = view.blockers(
            in: running.remaining, writes: isWriting, waitsForOpenSlots: isWriting)
        // A backup of a slot that is being moved key by key also needs the target shard, which has
        // some of the keys.
        for open in state.openSlots where backup != nil && running.remaining.contains(open.slot) {
            let other = state.shards[open.target].flatMap { view.blocker(in: $0, to: "operation") }
            if let other, !found.contains(other) { found.append(other) }
        }
        let leader = view.leader?.address.resp ?? ""
        if let slot = running.remaining.intersection(state.slots.unassigned).ranges.first?.start {
            found.append(JobBlocker(address: leader, reason: .slotUnassigned(slot)))
        }
        if backup != nil {
            found += state.closures(of: running.remaining.intersection(state.slotsInRecovery)).map {
                let message = "\(state.name(of: $0.slots)) of a lost shard must be recovered first"
                return JobBlocker(address: leader, reason: .slotsClosed(by: $0.id, message))
            }
        }
        found += job.blockers.map {
            JobBlocker(address: $0.address, reason: .archiveUnavailable($0.reason.clause))
        }
        // Trouble with the archive blocks a backup or a verification, because they end by writing a
        // manifest. A restore does not.
        var trouble = restore == nil ? state.archive.trouble?.message : nil
        if !state.archive.isOn { trouble = "the archive is disabled" }
        if let trouble, job.blockers.isEmpty {
            found.append(JobBlocker(address: leader, reason: .archiveUnavailable(trouble)))
        }
        return Array(found.prefix(JobBlocker.countLimit))
    }
}
