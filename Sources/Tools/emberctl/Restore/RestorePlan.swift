import APIDocuments

/// The requests of a restore, with the result of their dry runs.
///
/// Users and settings come before the keys. So the keys are never open to strangers, they are
/// written as durably as the settings say, and nothing is left to do when the import succeeds.
struct RestorePlan {
    private let client: APIClient
    private let topology: TopologyDocument
    private let start: APIRequest
    /// In the order in which they are sent, before ``start``.
    private var changes: [APIRequest] = []
    private var plan: PlanDocument
    private var lines: [StyledText]

    init(_ upload: BackupUpload, merges: Bool, client: APIClient) throws {
        let order = ImportRequestDocument(upload: upload.document, merge: merges)
        let topology = try client.topology()
        (self.client, self.topology) = (client, topology)
        start = try APIRequest("POST", "/v1/imports", json: order)
        plan = try Change(start).dryRun(with: client)
        for index in plan.blockers.indices
        where plan.blockers[index].code == BlockerCode.holdsKeys.rawValue {
            plan.blockers[index].override = "merge"
        }
        lines = ["load \(upload.summary)"]
        for step in plan.plan {
            let shard = topology.name(ofSubject: step.subject)
            lines.append("  slots \(Format.slots(step.slots)) into \(shard)")
        }
        // The import runs already, and waits for the rest.
        if plan.plan.isEmpty {
            let action = PlanStepDocument.Action.importKeys.rawValue
            let subject = "upload:\(upload.document.name)"
            plan.plan = [PlanStepDocument(action: action, subject: subject, slots: [])]
        }
    }

    mutating func addSettings(of manifest: BackupManifest) throws {
        let path = "/v1/cluster/config"
        var saved = manifest.settings
        let present: ClusterConfigDocument = try client.get(path)
        // The length of leases belongs to the network of a cluster, not to its data.
        saved.lease_ms = present.lease_ms
        let fields = zip(Mirror(reflecting: saved).children, Mirror(reflecting: present).children)
        var changed = fields.filter {
            $0.0.label != "parameters" && "\($0.0.value)" != "\($0.1.value)"
        }
        .map { new, _ in "\(new.label ?? "")=\(new.value)" }
        // Parameters that the backup does not name stay as they are.
        let parameters = (saved.parameters ?? [:]).filter {
            present.parameters?[$0.key] != $0.value
        }
        changed += parameters.map { "\($0.key)=\($0.value)" }.sorted()
        saved.lease_ms = nil
        saved.parameters = parameters.isEmpty ? nil : parameters
        try add(
            APIRequest("PATCH", path, json: saved), "set \(changed.joined(separator: ", "))",
            override: "skip_settings")
    }

    mutating func addFunctions(of manifest: BackupManifest) throws {
        let body = FunctionRestoreRequestDocument(snapshot: manifest.snapshot)
        do {
            try add(
                APIRequest("POST", "/v1/cluster/restore_functions", json: body),
                "load the function libraries", override: "skip_functions")
        } catch let error as CommandError where error.problem?.status == 404 {
            plan.warnings.append("the node is older than 0.6.0, and takes no functions")
        }
    }

    mutating func addUsers(of manifest: BackupManifest, areSkipped: Bool) throws {
        guard !areSkipped else {
            let user: UserDocument = try client.get("/v1/users/default")
            if manifest.was_closed, user.is_enabled, !user.needs_password {
                plan.warnings.append(
                    "the backup is of a closed cluster, and this one stays open to anybody")
            }
            return
        }
        let users = UserRestoreRequestDocument(
            snapshot: manifest.snapshot, was_closed: manifest.was_closed)
        try add(
            APIRequest("POST", "/v1/cluster/restore_users", json: users),
            "take over \(Format.count(manifest.users.count, "user")) with their tokens"
                + (manifest.was_closed ? "; clients will need credentials" : ""),
            override: "skip_users")
    }

    /// Puts the change before the others.
    ///
    /// - Parameter override: The option that leaves it out.
    private mutating func add(_ request: APIRequest, _ line: String, override: String) throws {
        let own = try Change(request).dryRun(with: client)
        plan.warnings += own.warnings
        for var blocker in own.blockers {
            blocker.override = override
            plan.blockers.append(blocker)
        }
        guard !own.plan.isEmpty else { return }
        plan.plan = own.plan + plan.plan
        changes.insert(request, at: 0)
        lines.insert(StyledText(line), at: 0)
    }

    /// Shows the plan and asks. Returns whether it is to be applied.
    func review(_ options: ChangeOptions, _ output: OutputFormat) throws -> Bool {
        var change = Change(start)
        change.describe = { [lines] _, _ in lines }
        return try change.review(plan, as: change.lines(of: plan, in: topology), options, output)
    }

    /// Makes the changes, and returns the request that starts the import.
    func apply(reason: String?) throws -> APIRequest {
        for var request in changes {
            request.headers["X-Reason"] = reason
            try client.send(request)
        }
        var start = start
        start.headers["X-Reason"] = reason
        return start
    }
}
