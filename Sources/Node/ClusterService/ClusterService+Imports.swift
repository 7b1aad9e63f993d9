import ClusterEngine
package import EmberCluster
package import KeyImport
import RDBFormat

/// An import that a client asks for. Unlike its ``ImportRequest``, it never enters the log.
package struct ImportSubmission: Sendable {
    let source: ImportRequest.Source
    let credentials: ImportCredentials
    /// The cluster may have keys already.
    let merges: Bool
    /// What this cluster does not store is left out.
    let isPartial: Bool
    let usesTLS: Bool
    /// For an upload: the memory that the keys of each slot need, in bytes; nil if it is not known.
    package var slotByteCounts: SlotWeights?
    /// The part of ``slotByteCounts`` that keys without an expiry time need; nil for all of it.
    package var slotPersistentByteCounts: SlotWeights?
    /// A cache that has no other keys may evict some of those that come.
    package var allowsEviction = false
    /// For a dry run: the change that the client will make before it starts the import.
    package var settings: SettingsChange?

    package init(
        from source: ImportRequest.Source, _ credentials: ImportCredentials, merges: Bool,
        isPartial: Bool, usesTLS: Bool = false
    ) {
        self.source = source
        self.credentials = credentials
        self.merges = merges
        self.isPartial = isPartial
        self.usesTLS = usesTLS
    }

    func terms(from present: ClusterSettings, to planned: ClusterSettings) -> ImportTerms {
        ImportTerms(
            parameters: present.parameters, planned: planned.parameters,
            allowsEviction: allowsEviction)
    }
}

extension ClusterService {
    /// Starts a job of this node that takes over the keys of a source.
    ///
    /// - Throws: ``ClusterError/conflictingJob(_:)`` while another import runs.
    func startImport(
        _ submission: ImportSubmission, createdBy: String, idempotencyKey: String?
    ) async throws(ClusterError) -> Job {
        try authorize(.admin)
        guard submission.settings == nil else {
            throw .invalidArgument(
                pointer: "/settings",
                message: "settings can be specified only in a dry run of an import")
        }
        let request = importRequest(for: submission)
        let view = try await planningView()
        let state = view.state
        if let earlier = state.job(repeating: request, idempotencyKey)
            ?? state.job(receiving: request)
        {
            // Its first request may not have heard that the log has taken it.
            begin(earlier, submission.credentials)
            return earlier
        }
        if let slot = state.slots.unassigned.ranges.first?.start { throw .slotUnassigned(slot) }
        if let upload = request.upload {
            var plan = try Self.plan(.keyImport(request), idempotencyKey, in: view)
            try await check(upload, of: submission, request, in: view, into: &plan)
            if let blocker = plan.blockers.first ?? plan.importBlockers.first?.refusal {
                throw blocker
            }
        }
        let job = try await start(
            .keyImport(request), createdBy: createdBy, idempotencyKey: idempotencyKey)
        begin(job, submission.credentials)
        return job
    }

    /// Does nothing if the job runs already, or is not for this process.
    func begin(_ job: Job, _ credentials: ImportCredentials) {
        guard case .keyImport(let request) = job.kind, job.status == .running,
            request.node == view.selfID, request.boot == view.boot
        else { return }
        imports.begin(job.id, request, credentials, reportingTo: acting(for: .node))
    }

    /// The plan of ``startImport(_:createdBy:idempotencyKey:)``. It contacts the source.
    func planImport(
        _ submission: ImportSubmission, idempotencyKey: String?
    ) async throws(ClusterError) -> ChangePlan {
        try authorize(.admin)
        let request = importRequest(for: submission)
        let view = view
        if let job = view.state.job(receiving: request) {
            return ChangePlan(warnings: [.continuesUpload(job.id)], revision: view.state.revision)
        }
        var plan = try Self.plan(.keyImport(request), idempotencyKey, in: view)
        if let slot = view.state.slots.unassigned.ranges.first?.start {
            plan.blockers.append(.slotUnassigned(slot))
        }
        if let upload = request.upload {
            try await check(upload, of: submission, request, in: view, into: &plan)
            return plan
        }
        let settings = try settings(for: submission, in: view.state)
        let terms = submission.terms(from: view.state.settings, to: settings)
        var survey = await survey(request, submission, terms, in: view.state)
        if let refused = await refusal(ofLibraries: survey.libraries) {
            survey.leftOut.note(refused)
            if !request.isPartial { survey.blockers.append(.leavesOut(refused)) }
        }
        plan.steps = survey.sources.map { .importKeys(from: $0) }
        plan.warnings = survey.leftOut.map { .leavesOut($0, isPartial: request.isPartial) }
        plan.add(survey, of: request)
        plan.warnings += view.state.functions.warnings(replacingBy: survey.libraries)
        if survey.isIncomplete { plan.warnings.append(.keysAreSampled) }
        if survey.hasModules, !request.isPartial { plan.warnings.append(.sourceHasModules) }
        return plan
    }

    /// The settings that hold when the import begins, after the client's earlier steps.
    func settings(
        for submission: ImportSubmission, in state: ClusterState
    ) throws(ClusterError) -> ClusterSettings {
        guard let change = submission.settings else { return state.settings }
        return try published.normalized(change).changed(state.settings)
    }

    /// Tries the source and each primary, and compares the keys with their memory.
    func survey(
        _ request: ImportRequest, _ submission: ImportSubmission, _ terms: ImportTerms,
        in state: ClusterState
    ) async -> ImportSurvey {
        let routes = importRoutes(state)
        var survey = await imports.survey(request, submission.credentials, routes)
        if let upload = request.upload {
            let needs = submission.slotByteCounts ?? upload.spread
            let persistent = submission.slotPersistentByteCounts ?? needs
            for slot in upload.slots.slots {
                survey.byteCounts[slot.index] = Double(needs[slot])
                survey.persistentByteCounts[slot.index] = Double(persistent[slot])
            }
        }
        survey.check(request, routes, terms)
        return survey
    }

    private func importRequest(for submission: ImportSubmission) -> ImportRequest {
        ImportRequest(
            from: submission.source, by: view.selfID, boot: view.boot, merges: submission.merges,
            isPartial: submission.isPartial, usesTLS: submission.usesTLS)
    }

    /// Has an import take the last changes of its source and end, or lets the slots of a
    /// migration change hands.
    ///
    /// - Parameter timeout: How long to wait for that end; may be zero.
    /// - Throws: ``ClusterError/unsupported(_:)`` while it still copies.
    package func cutOver(
        _ text: String, waiting timeout: Duration
    ) async throws(ClusterError) -> PlannedChange<Job> {
        _ = try await planningView()
        return try await cutOver(job(text)).then { job throws(ClusterError) in
            try await follow(job, for: timeout)
        }
    }

    private func cutOver(_ job: Job) async throws(ClusterError) -> PlannedChange<Job> {
        guard case .keyImport = job.kind else {
            return try await controlMigration(job.id, MigrationOptionsChange(cutOver: .automatic))
        }
        try authorize(.admin)
        if receipt != nil || job.status == .succeeded { return .unchanged(job) }
        guard !job.status.isEnded else { throw .jobEnded(job.id) }
        if job.phase == ImportRequest.cutOverPhase { return .unchanged(job) }
        guard job.phase == ImportProgress.Phase.following.rawValue else {
            throw .unsupported(
                """
                the import is still copying keys; wait for the phase \"following\" before you \
                cut over
                """)
        }
        return entry(.advanceJob(job.id, phase: ImportRequest.cutOverPhase), about: job.id)
    }

    /// Asks the node that runs an import to end it, and waits for that. Until then its last keys
    /// may come.
    func stopImport(_ id: JobID) async throws(ClusterError) {
        @Sendable func isCancelling(_ view: ClusterView) -> Bool {
            let job = view.state.jobs[id]
            return job?.status == .running && job?.phase == ImportRequest.cancelPhase
        }
        await waitForRunner(ofCutOver: id)
        guard view.state.jobs[id]?.status == .running else { return }
        try await commit(.advanceJob(id, phase: ImportRequest.cancelPhase))
        // A node that hears nothing of this has lost its lease for writing keys by then.
        let end = deadline(.seconds(10))
        // The node may note a phase of its own at the same time.
        while view.state.jobs[id]?.status == .running, control.now() < end {
            if !isCancelling(view) {
                try await commit(.advanceJob(id, phase: ImportRequest.cancelPhase))
            }
            _ = await control.published.view(by: end) { !isCancelling($0) }
        }
        // The node may be slow or gone, and primaries may still have requests of it.
        await imports.fence(importRoutes(view.state))
    }

    /// Waits for up to ten seconds until a live process runs an import that is in its cutover.
    ///
    /// Only that process ends the pause on the source, and the leader does not take over an import
    /// that is being cancelled. A cancellation just after a crash would therefore leave the
    /// source's writers blocked for minutes.
    private func waitForRunner(ofCutOver id: JobID) async {
        let phases = [ImportRequest.cutOverPhase, ImportRequest.resumeAfterCutOverPhase]
        let end = deadline(.seconds(10))
        while control.now() < end {
            let state = view.state
            guard let job = state.jobs[id], let request = job.importRequest,
                job.status == .running, phases.contains(job.phase)
            else { return }
            // A node that has restarted answers too, but it knows only the count in the log.
            if await status(ofImport: job, request, in: state)?.keysBehind != nil { return }
            _ = await control.published.view(by: deadline(.milliseconds(200))) {
                $0.state.jobs[id]?.revision != job.revision
            }
        }
    }

    // MARK: For the node that runs the job

    /// Runs the imports that the leader gives to this process, until the task is cancelled.
    package func resumeImports() async {
        while !Task.isCancelled {
            let view = view
            for job in view.state.jobs where job.status == .running {
                guard let request = job.importRequest, request.node == view.selfID,
                    request.boot == view.boot
                else { continue }
                if request.upload != nil {
                    // Its request may not have heard that the log has taken it.
                    begin(job, ImportCredentials())
                } else if job.hasBegun {
                    imports.resume(job.id, request, reportingTo: self)
                }
            }
            try? await Task.sleep(for: .milliseconds(500))
        }
    }

    /// Gives some other members what they need to go on with the import. It may get lost.
    package func share(_ access: ImportAccess) async {
        _ = try? await control.call(.shareImport(access))
    }

    /// What a former process has shared; nil if it has not arrived. The call asks others for it.
    package func importAccess(of job: JobID) async -> ImportAccess? {
        guard case .importAccess(let access)? = try? await control.call(.findImport(job)) else {
            return nil
        }
        return access
    }

    /// Records the phase in the log, unless another process runs the job by now.
    package func note(_ phase: ImportProgress.Phase, of job: JobID) async throws(ClusterError) {
        let phase = phase.rawValue
        try await commit(own(.advance(phase), of: job))
    }

    /// An entry that does nothing once another process runs the job.
    private func own(_ step: ImportStep, of job: JobID) -> ClusterCommand {
        let view = view
        return .steerImport(job, runner: view.selfID, view.boot, step)
    }

    /// Records how many keys the job has imported so far, for other nodes to show.
    package func noteKeys(_ count: Int, of job: JobID) async throws(ClusterError) {
        try await commit(.countKeys(job, count))
    }

    /// Replaces the blockers in the job's record; an empty list clears them.
    package func noteBlockers(
        _ blockers: [JobBlocker], of job: JobID
    ) async throws(ClusterError) {
        try await commit(.blockJob(job, blockers))
    }

    /// Does nothing if the job has already ended, or has moved to another process.
    ///
    /// - Parameter time: In milliseconds since 1970.
    package func endImport(
        _ job: JobID, _ status: Job.Status, at time: Int64
    ) async throws(ClusterError) {
        try await commit(own(.end(status, at: time), of: job))
    }
}

extension ClusterState {
    /// The job of an earlier request with this key, which may have come to another node.
    fileprivate func job(repeating request: ImportRequest, _ idempotencyKey: String?) -> Job? {
        guard let idempotencyKey else { return nil }
        return jobs.first { job in
            guard job.idempotencyKey == idempotencyKey, case .keyImport(let earlier) = job.kind
            else { return false }
            return earlier.source == request.source && earlier.merges == request.merges
                && earlier.isPartial == request.isPartial
        }
    }
}

extension ChangePlan {
    mutating func add(_ survey: ImportSurvey, of request: ImportRequest) {
        importBlockers = survey.blockers.map { ImportBlocker(source: request.source, reason: $0) }
        warnings += survey.shortages.map(Warning.lacksMemory)
    }
}

extension ChangePlan.ImportBlocker {
    /// The answer to a request that starts an upload. A primary that does not answer may be failing
    /// over.
    fileprivate var refusal: ClusterError {
        guard case .noMemory(let shortage) = reason else { return .notReady("\(reason)") }
        let subject = "address:\(shortage.address)"
        return .blocked(by: .noMemory, of: subject, message: "\(reason)")
    }
}

extension ImportError {
    /// The error as the record of the job keeps it.
    ///
    /// - Parameter isOfUpload: Its client repeats what can be retried. That does not help if the
    ///   cluster has refused the keys for a minute.
    package func clusterError(isOfUpload: Bool) -> ClusterError {
        switch self {
        case .notTaken where isOfUpload: .unsupported("\(self)")
        case .notReached(let address, _): .unreachable(address: "\(address)")
        case .notTaken, .historyLost, .busy, .emptied, .interrupted: .notReady("\(self)")
        case .rdb, .malformedValue, .protocolBroken, .refused, .wrongKeyCount, .leavesOut,
            .lacksDatabase, .noMemory, .notEmpty, .noFile:
            .unsupported("\(self)")
        }
    }
}

extension ImportRequest: ServedJob {
    var cancellingRole: AccessRole { .admin }
    var stoppingPhase: String? { Self.cancelPhase }

    /// An import needs its credentials again to begin.
    func resume(_ job: Job, for request: Request, by service: ClusterService) throws {
        if case .keyImport(let repeated) = try request() {
            service.begin(job, repeated.credentials)
        }
    }

    func stop(_ id: JobID, by service: ClusterService) async throws(ClusterError) {
        try await service.stopImport(id)
    }
}
