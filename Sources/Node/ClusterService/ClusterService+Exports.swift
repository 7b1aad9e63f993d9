package import ClusterEngine
package import EmberCluster
package import KeyImport

/// A client's request to export the keys to another server. Unlike the ``ExportRequest`` in it, it
/// is never stored in the Raft log.
package struct ExportSubmission: Sendable {
    let host: String
    let port: UInt16
    let credentials: ImportCredentials
    let usesTLS: Bool

    package init(toHost host: String, port: UInt16, _ login: SourceCredentials?, usesTLS: Bool) {
        self.host = host
        self.port = port
        credentials = ImportCredentials(source: login)
        self.usesTLS = usesTLS
    }
}

extension ClusterService {
    /// Prepares the start of an export on this node. Both the dry run and the real start contact
    /// the target server.
    func export(
        _ submission: ExportSubmission, createdBy author: String, idempotencyKey key: String?
    ) throws(ClusterError) -> PlannedChange<Job> {
        try authorize(.admin)
        let overrides = context?.overrides ?? []
        let request = ExportRequest(
            toHost: submission.host, port: submission.port, by: view.selfID, boot: view.boot,
            overwrites: overrides.contains(.losesKeys), usesTLS: submission.usesTLS)
        return PlannedChange { view throws(ClusterError) in
            try await plan(request, submission, key, countsKeys: true, in: view)
        } commit: { () throws(ClusterError) in
            let view = try await planningView()
            // Skip the checks for a retry, which would find the target filled by its own export.
            let isRepeat = view.state.jobs.contains {
                $0.status == .running && $0.exportRequest == request
            }
            if !isRepeat {
                try requireUnblocked(
                    await plan(request, submission, key, countsKeys: false, in: view))
            }
            let job = try await start(.keyExport(request), createdBy: author, idempotencyKey: key)
            begin(job, submission.credentials)
            return job
        }
    }

    private func plan(
        _ request: ExportRequest, _ submission: ExportSubmission, _ key: String?, countsKeys: Bool,
        in view: ClusterView
    ) async throws(ClusterError) -> ChangePlan {
        let state = view.state
        var plan = try Self.plan(.keyExport(request), key, in: view)
        plan.blockers += Self.blockers(toExportFrom: state)
        guard plan.blockers.isEmpty else { return plan }
        let survey = await imports.survey(
            request, submission.credentials, importRoutes(state), in: state, countsKeys: countsKeys)
        plan.add(survey, of: request)
        if survey.targetKeyCount + survey.targetLibraryCount > 0 {
            plan.blockers.append(await guardTarget(of: request, survey, in: view))
        }
        return plan
    }

    /// Prepares the resumption of a halted export. It copies everything again, so it is planned and
    /// guarded like a new export.
    package func resumeExport(_ id: JobID) async throws(ClusterError) -> PlannedChange<Job> {
        try authorize(.admin)
        let view = try await planningView()
        let job = try job(id.description)
        if receipt != nil { return .unchanged(job) }
        guard !job.status.isEnded else { throw .jobEnded(id) }
        guard job.isHalted, let request = job.exportRequest else { return .unchanged(job) }
        return PlannedChange { view throws(ClusterError) in
            try await planResumption(of: id, request, countsKeys: true, in: view)
        } commit: { () throws(ClusterError) in
            try requireUnblocked(await planResumption(of: id, request, countsKeys: false, in: view))
            try await commit(
                view.state.changingPhase(of: job, to: .queued),
                as: ChangeSummary("resume_export", of: "operation:\(id)"))
            return try self.job(id.description)
        }
    }

    /// Probes the target of an export that this process runs.
    func surveyTarget(of id: JobID, countsKeys: Bool) async throws(ClusterError) -> ExportSurvey {
        let state = localReading.view.state
        guard let request = state.jobs[id]?.exportRequest else { throw .unknownJob(id.description) }
        let credentials = imports.credentials(of: id) ?? ImportCredentials(source: nil)
        return await imports.survey(
            request, credentials, importRoutes(state), in: state, countsKeys: countsKeys)
    }

    /// The finding that says that slots have lost all their keys; nil if there is none.
    package func lossOfKeys(in view: ClusterView) -> Finding? {
        FindingRules(view, ClusterSummary(view), wallTime: wallMilliseconds()).lossOfKeys
    }

    private func planResumption(
        of id: JobID, _ request: ExportRequest, countsKeys: Bool, in view: ClusterView
    ) async throws(ClusterError) -> ChangePlan {
        var plan = ChangePlan(revision: view.state.revision)
        if let refusal = request.refusal(in: view.state) { plan.blockers.append(refusal) }
        plan.blockers += Self.blockers(toExportFrom: view.state)
        guard plan.blockers.isEmpty else { return plan }
        let answer = try await ask(.exportSurvey(id, countsKeys: countsKeys), of: request.node)
        guard case .exportSurvey(let survey)? = answer else {
            throw .notReady("node \(request.node.short), which runs the export, does not respond")
        }
        plan.add(survey, of: request)
        // Even an empty target needs the override, because clients may be about to write there.
        if survey.blockers.isEmpty {
            plan.blockers.append(await guardTarget(of: request, survey, in: view))
        }
        return plan
    }

    private func requireUnblocked(_ plan: ChangePlan) throws(ClusterError) {
        let refusal = plan.importBlockers.first?.reason.clusterError(isOfUpload: false)
        if let refusal = refusal ?? plan.overriding(context?.overrides ?? []).blockers.first {
            throw refusal
        }
    }

    private static func blockers(toExportFrom state: ClusterState) -> [ClusterError] {
        if let slot = state.slots.unassigned.ranges.first?.start { return [.slotUnassigned(slot)] }
        let shard = state.shards.first {
            state.hasWriteOutage($0) && state.slots.hasSlots($0.id)
        }
        guard let shard else { return [] }
        return [
            .notReady(
                """
                shard \(shard.id.short) takes no writes, so the export would halt after six \
                seconds; 'emberctl findings' shows the cause
                """)
        ]
    }

    /// The blocker for overwriting the target. No override removes it while the target may have the
    /// only copy of keys that this cluster has lost.
    private func guardTarget(
        of request: ExportRequest, _ survey: ExportSurvey, in view: ClusterView
    ) async -> ClusterError {
        let subject = "address:\(request.target)"
        let danger = "so the target may have the only copy of these keys"
        // The log is read again, because it may have learned of a restart during the survey.
        if let loss = lossOfKeys(in: self.view) {
            let message = """
                \(loss.evidence), \(danger); recover them first, or accept the loss with \
                'emberctl findings dismiss \(loss.id)'
                """
            return .blocked(by: .losesKeys, of: subject, message: message)
        }
        if let shard = await unreportedEmptyRestart(in: view.state) {
            let message = "shard \(shard.short) has just restarted empty, \(danger)"
            return .blocked(by: .losesKeys, of: subject, message: message)
        }
        let reason = ImportError.targetNotEmpty(
            keyCount: survey.targetKeyCount, libraryCount: survey.targetLibraryCount)
        let message =
            survey.targetKeyCount + survey.targetLibraryCount > 0
            ? "\(reason)"
            : "the target is empty, but the export would delete what clients write there"
        return .blocked([
            Blocker(code: .losesKeys, subject: subject, message: message, isOverridable: true)
        ])
    }

    /// A shard that has had keys, and whose primary has begun without them. The primary tells the
    /// log up to a second after it has begun to serve. A primary of 0.8.0 does not answer.
    private func unreportedEmptyRestart(in state: ClusterState) async -> ShardID? {
        for known in state.automation.keyOrigins.shards {
            guard let shard = state.shards[known.id], known.origin < shard.primarySince,
                state.slots.hasSlots(shard.id),
                case .dataOrigin(let origin)? = try? await ask(.dataOrigin, of: shard.primary)
            else { continue }
            if origin > known.origin { return shard.id }
        }
        return nil
    }
}

extension ChangePlan {
    fileprivate mutating func add(_ survey: ExportSurvey, of request: ExportRequest) {
        steps = survey.targets.map { .exportKeys(to: $0) }
        importBlockers = survey.blockers.map {
            ImportBlocker(
                source: .server(host: request.host, port: request.port), reason: $0.ofExport,
                isOfExport: true)
        }
        if !survey.targets.isEmpty { export = survey }
        if let warning = survey.memoryWarning { warnings.append(.risk(warning)) }
    }
}

extension ExportRequest: ServedCopy {
    /// Starts the export if the first request did not get that far. The credentials are not in the
    /// Raft log, so they are taken from the retried request.
    func resume(_ job: Job, for request: Request, by service: ClusterService) throws {
        if case .keyExport(let repeated) = try request() {
            service.begin(job, repeated.credentials)
        }
    }
}
