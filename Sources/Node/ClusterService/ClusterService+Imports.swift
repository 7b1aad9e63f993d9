import ClusterEngine
package import EmberCluster
package import KeyImport
import RDBFormat

/// A client's request to import keys. Unlike its ``ImportRequest``, it is never stored in the Raft
/// log.
package struct ImportSubmission: Sendable {
    let source: ImportRequest.Source
    let credentials: ImportCredentials
    /// Whether the import may merge into a cluster that already has keys.
    let merges: Bool
    /// Whether data that this cluster cannot store is skipped, instead of failing the import.
    let isPartial: Bool
    let usesTLS: Bool
    /// For an upload: the memory that the keys of each slot need, in bytes; nil if it is not known.
    package var slotByteCounts: SlotWeights?
    /// The part of ``slotByteCounts`` that keys without an expiry time need; nil for all of it.
    package var slotPersistentByteCounts: SlotWeights?
    /// Whether a cache that has no other keys may evict some of the imported keys.
    package var allowsEviction = false
    /// Whether clients are refused in the slots of an upload until it has succeeded. Nil for the
    /// default, which closes them unless the upload merges.
    package var closesSlots: Bool?
    /// For the dry run of an upload: some of its keys.
    package var sampleKeys: [SampleKey] = []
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
    /// Starts an import job on this node, which copies the keys of a source into the cluster.
    ///
    /// - Throws: ``ClusterError/conflictingJob(_:)`` while another import or an export runs.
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
            // The first request may never have learned that the job was committed, and so not have
            // started it.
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

    /// Returns what ``startImport(_:createdBy:idempotencyKey:)`` would do, for a dry run. It
    /// contacts the source.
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
        var terms = submission.terms(from: view.state.settings, to: settings)
        if request.takesOverSlots(in: view.state) {
            // This import continues an earlier one, so the keys already in the cluster came from
            // that import.
            terms.isRepeat = true
            terms.otherSlots = SlotSet()
            terms.memory = try await weighSlots(.memory)
        }
        var survey = await survey(request, submission, terms, in: view.state)
        if let refused = await refusal(ofLibraries: survey.libraries) {
            survey.leftOut.note(refused)
            if !request.isPartial { survey.blockers.append(.leavesOut(refused)) }
        }
        plan.steps = survey.sources.map { .importKeys(from: $0) }
        if request.closesEmptyCluster {
            plan.steps.insert(.closeToWrites(view.state.id), at: 0)
        }
        plan.sourceAbilities = survey.abilities
        plan.warnings = survey.leftOut.map { .leavesOut($0, isPartial: request.isPartial) }
        plan.add(survey, of: request)
        plan.warnings += view.state.functions.warnings(replacingBy: survey.libraries)
        if survey.abilities?.feed == .replication { plan.warnings.append(.importIsReplica) }
        if survey.isIncomplete { plan.warnings.append(.keysAreSampled) }
        if survey.hasModules, !request.isPartial { plan.warnings.append(.sourceHasModules) }
        return plan
    }

    /// Returns the settings that will apply when the import begins. They include a change of
    /// settings that the client plans to make first.
    func settings(
        for submission: ImportSubmission, in state: ClusterState
    ) throws(ClusterError) -> ClusterSettings {
        guard let change = submission.settings else { return state.settings }
        return try published.normalized(change).changed(state.settings)
    }

    /// Contacts the source and each primary, and checks whether the keys fit the primaries' memory.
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
        var request = ImportRequest(
            from: submission.source, by: view.selfID, boot: view.boot, merges: submission.merges,
            isPartial: submission.isPartial, usesTLS: submission.usesTLS)
        view.state.decideClosure(of: &request, asked: submission.closesSlots)
        return request
    }
}

extension ClusterState {
    /// Returns the job that an earlier request with this idempotency key has created, on any node.
    fileprivate func job(repeating request: ImportRequest, _ idempotencyKey: String?) -> Job? {
        guard let idempotencyKey else { return nil }
        return jobs.first { job in
            guard job.idempotencyKey == idempotencyKey, case .keyImport(let earlier) = job.kind
            else { return false }
            return earlier.source == request.source && earlier.merges == request.merges
                && earlier.isPartial == request.isPartial
                && earlier.closesSlots == request.closesSlots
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
    /// The error with which a request to start an upload is refused. Anything but a lack of memory
    /// counts as temporary, because a primary that does not answer may be failing over.
    fileprivate var refusal: ClusterError {
        guard case .noMemory(let shortage) = reason else { return .notReady("\(reason)") }
        let subject = "address:\(shortage.address)"
        return .blocked(by: .noMemory, of: subject, message: "\(reason)")
    }
}

extension ImportRequest: ServedCopy {
    /// Starts the import if the first request did not get that far. The credentials are not in the
    /// Raft log, so they are taken from the retried request.
    func resume(_ job: Job, for request: Request, by service: ClusterService) throws {
        if case .keyImport(let repeated) = try request() {
            service.begin(job, repeated.credentials)
        }
    }
}
