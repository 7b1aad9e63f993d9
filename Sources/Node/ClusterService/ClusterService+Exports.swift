import ClusterEngine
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
                let plan = try await plan(request, submission, key, countsKeys: false, in: view)
                let refusal = plan.importBlockers.first?.reason.clusterError(isOfUpload: false)
                if let refusal = refusal ?? plan.overriding(overrides).blockers.first {
                    throw refusal
                }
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
        if let slot = state.slots.unassigned.ranges.first?.start {
            plan.blockers.append(.slotUnassigned(slot))
        }
        guard plan.blockers.isEmpty else { return plan }
        let survey = await imports.survey(
            request, submission.credentials, importRoutes(state), in: state, countsKeys: countsKeys)
        plan.steps = survey.targets.map { .exportKeys(to: $0) }
        plan.importBlockers = survey.blockers.map {
            ChangePlan.ImportBlocker(
                source: .server(host: request.host, port: request.port), reason: $0.ofExport,
                isOfExport: true)
        }
        if !survey.targets.isEmpty { plan.export = survey }
        if let warning = survey.memoryWarning { plan.warnings.append(.risk(warning)) }
        guard survey.targetKeyCount + survey.targetLibraryCount > 0 else { return plan }
        let reason = ImportError.targetNotEmpty(
            keyCount: survey.targetKeyCount, libraryCount: survey.targetLibraryCount)
        let blocker = Blocker(
            code: .losesKeys, subject: "address:\(request.target)", message: "\(reason)",
            isOverridable: true)
        plan.blockers.append(.blocked([blocker]))
        return plan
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
