import APIDocuments
import EmberCluster
import KeyArchive

/// The requests of a restore, with the result of their dry runs.
///
/// Users and settings come before the keys. So the keys are never open to outsiders, they are
/// written as durably as the settings say, and nothing is left to do when the import succeeds.
/// The caller adds the steps in that order, and the keys are planned under the new settings.
struct RestorePlan {
    private let client: APIClient
    private let topology: TopologyDocument
    private let importRequest: ImportRequestDocument
    private let start: APIRequest
    /// In the order in which they are sent, before ``start``.
    private var changes: [APIRequest] = []
    /// Nil if the settings stay as they are.
    private var settings: ClusterConfigChangeDocument?
    /// Nil before the first step.
    private var plan: DryRunDocument?
    private var warnings: [String] = []
    private var lines: [StyledText] = []

    init(_ importRequest: ImportRequestDocument, client: APIClient) throws {
        self.client = client
        self.importRequest = importRequest
        topology = try client.topology()
        start = try APIRequest("POST", "/v1/imports", json: importRequest)
    }

    /// For the keys of a closed cluster that come without its users.
    mutating func checkAccess(skipsUsers: Bool) throws {
        let user: UserDocument = try client.get("/v1/users/default")
        guard user.is_enabled, !user.needs_password else { return }
        guard skipsUsers else { throw CommandError(RestorePolicy.leftOpenRefusal) }
        warnings.append(RestorePolicy.leftOpenWarning)
    }

    mutating func addUsers(of manifest: BackupManifest, reviving: Bool) throws {
        var users = UserRestoreRequestDocument(
            snapshot: manifest.snapshot, was_closed: manifest.was_closed)
        if reviving { users.revive_credentials = true }
        try add(
            APIRequest("POST", "/v1/cluster/restore_users", json: users),
            "restore \(Format.count(manifest.users.count, "user"))"
                + (reviving ? " with their tokens" : "")
                + (manifest.was_closed ? "; clients will need credentials" : ""),
            override: "skip_users")
    }

    mutating func addSettings(of manifest: BackupManifest) throws {
        let path = "/v1/cluster/config"
        let saved = manifest.settings
        let present: ClusterConfigDocument = try client.get(path)
        var change = ClusterConfigChangeDocument()
        var changed: [String] = []
        for setting in ClusterSetting.all where setting.isRestored {
            guard let value = saved.values[setting.name] else { continue }
            change.values[setting.name] = value
            if value != present.values[setting.name] { changed.append("\(setting.name)=\(value)") }
        }
        // Parameters that the backup does not name stay as they are.
        let parameters = (saved.parameters ?? [:]).filter {
            present.parameters?[$0.key] != $0.value
        }
        changed += parameters.map { "\($0.key)=\($0.value)" }.sorted()
        guard !changed.isEmpty else { return }
        change.parameters = parameters.isEmpty ? nil : parameters
        settings = change
        let request = try APIRequest("PATCH", path, json: change)
        try add(request, "set \(changed.joined(separator: ", "))", override: "skip_settings")
    }

    mutating func addFunctions(of manifest: BackupManifest) throws {
        let body = FunctionRestoreRequestDocument(snapshot: manifest.snapshot)
        try add(
            APIRequest("POST", "/v1/cluster/restore_functions", json: body),
            "load the function libraries", override: "skip_functions")
    }

    mutating func addKeys(_ upload: BackupUpload) throws {
        var own = try planKeys(under: settings, samples: upload.samples)
        // What only the new settings bring about is avoided by leaving them out.
        let others =
            settings == nil || own.blockers.isEmpty
            ? own.blockers : try planKeys(under: nil).blockers
        for (index, blocker) in own.blockers.enumerated() {
            if blocker.code == BlockerCode.holdsKeys.rawValue {
                own.blockers[index].override = nil
            } else if !others.contains(where: { $0.code == blocker.code }) {
                own.blockers[index].override = "skip_settings"
            }
        }
        lines += Self.closingLines(of: own, in: topology)
        lines.append("load \(upload.summary)")
        let mapping = upload.mapping
        warnings += mapping.warnings(about: upload.usedSlots)
        if let warning = RestorePolicy.noWritesWarning(for: upload.counts) {
            warnings.append(warning)
        }
        if let database = mapping.database {
            lines.append("  \(mapping.source == .slots ? "into" : "of") database \(database)")
        }
        for step in own.steps where mapping.target == .slots && !step.closesSlots {
            let shard = topology.name(ofSubject: step.subject)
            lines.append("  slots \(Format.slots(step.slots)) into \(shard)")
        }
        lines += Self.replacingLines(of: own)
        // The import runs already, and waits for the rest.
        if own.steps.isEmpty {
            let action = DryRunStepDocument.Action.importKeys.rawValue
            let subject = "upload:\(upload.document.name)"
            own.steps = [DryRunStepDocument(action: action, subject: subject, slots: [])]
        }
        append(own)
    }

    mutating func noteKept(beside parts: [RestoredPart]) {
        lines += Self.keptLines(beside: parts.map(\.rawValue))
    }

    /// Says which slots the restore closes to clients.
    static func closingLines(of plan: DryRunDocument, in topology: TopologyDocument) -> [StyledText]
    {
        plan.steps.filter(\.closesSlots).map { $0.line(in: topology) }
    }

    /// Names examples of the keys that the restore replaces.
    static func replacingLines(of plan: DryRunDocument) -> [StyledText] {
        guard let keys = plan.replaced_keys else { return [] }
        return ["overwrite existing keys, such as:"] + keys.map { "  \($0.text)" }
    }

    /// Says which parts of the backup a restore leaves out.
    static func keptLines(beside taken: [String]) -> [StyledText] {
        let kept = RestoredPart.allCases.map(\.rawValue).filter { !taken.contains($0) }
        guard !kept.isEmpty else { return [] }
        let parts = kept.joined(separator: ", ")
        return ["keep the cluster's current \(parts); to restore them too, use --with"]
    }

    private func planKeys(
        under settings: ClusterConfigChangeDocument?, samples: [SampleKeyDocument]? = nil
    ) throws -> DryRunDocument {
        var body = importRequest
        if body.upload?.keep_existing != true { body.upload?.sample_keys = samples }
        body.settings = settings
        var request = try APIRequest("POST", "/v1/imports", json: body)
        // The node waits for a primary that does not answer.
        request.timeout = .seconds(60)
        return try client.dryRun(request)
    }

    /// - Parameter override: The option that leaves the change out.
    private mutating func add(_ request: APIRequest, _ line: String, override: String) throws {
        var own = try client.dryRun(request)
        for index in own.blockers.indices { own.blockers[index].override = override }
        append(own)
        guard !own.steps.isEmpty else { return }
        changes.append(request)
        lines.append(StyledText(line))
    }

    private mutating func append(_ next: DryRunDocument) {
        guard plan != nil else {
            plan = next
            return
        }
        plan?.steps += next.steps
        plan?.blockers += next.blockers
        plan?.warnings += next.warnings
        if let keys = next.replaced_keys { plan?.replaced_keys = keys }
    }

    /// Shows the plan and asks. Returns whether it is to be applied.
    func review(_ options: ChangeOptions, _ output: OutputFormat) throws -> Bool {
        guard var plan else { preconditionFailure("a restore without its keys") }
        plan.warnings += warnings
        var change = Change(start)
        change.describe = { [lines] _, _ in lines }
        return try change.review(plan, as: change.lines(of: plan, in: topology), options, output)
    }

    /// Makes the changes, and returns the request that starts the import.
    func apply(reason: String?) throws -> APIRequest {
        for var request in changes {
            request.headers["X-Reason"] = reason
            let reply = try client.send(request)
            // The reply about settings is another document. The users are named at once, because
            // they stay disabled if the upload fails.
            let result = try? reply.decode(ChangeResultDocument.self)
            for line in CredentialOptions.advice(aboutDisabled: result?.disabled_users) {
                Terminal.note(line)
            }
        }
        var start = start
        start.headers["X-Reason"] = reason
        return start
    }
}

extension DryRunStepDocument {
    var closesSlots: Bool { action == Action.closeToClients.rawValue }
}
