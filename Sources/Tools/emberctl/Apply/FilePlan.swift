import APIDocuments

/// The changes that a file needs, as the dry runs of the nodes have confirmed them.
struct FilePlan {
    struct Step {
        var change: ResourceChange
        /// Holds only for the resource as it was compared.
        var request: APIRequest
        /// The steps that the autopilot would take afterwards.
        var consequences: [DryRunStepDocument]
    }

    private(set) var steps: [Step] = []
    /// All dry runs as one.
    private(set) var document = DryRunDocument(
        steps: [], blockers: [], warnings: [], based_on_revision: 0)
    private let client: APIClient
    private let overrides: [String]
    private let topology: TopologyDocument

    /// - Parameter overrides: The risk that is accepted.
    init(for file: ClusterFile, prunes: Bool, overrides: [String] = [], with client: APIClient)
        throws
    {
        self.client = client
        self.overrides = overrides
        topology = try client.topology()
        let cluster = try client.contents { prunes || file.root[[$0]] != nil }
        let diff = try FileDiff(from: cluster, to: file, prunes: prunes)
        document.warnings = diff.warnings
        document.based_on_revision = topology.revision
        for change in diff.changes {
            do {
                try add(change, of: diff, tag: cluster.tags[change.path])
            } catch let error as CommandError {
                throw file.locating(error, at: change.path)
            }
        }
        for change in steps.map(\.change) where cluster.tags[change.path] != nil {
            try keepFormerPasswords(from: change, in: file)
        }
    }

    /// The plan for people, with its warnings.
    var lines: [StyledText] {
        let shown = steps.flatMap { step in
            step.change.lines + step.consequences.map { "  then \($0.line(in: topology))" }
        }
        let plan: [StyledText] = [StyledText("Plan:", .bold)] + shown.map { "  \($0)" }
        return (steps.isEmpty ? [] : plan) + document.warningLines
    }

    /// - Parameter tag: Nil if the resource does not exist.
    private mutating func add(_ found: ResourceChange, of diff: FileDiff, tag: String?) throws {
        var change = found
        if tag != nil, change.method != "DELETE" {
            change.fields = try found.fields.filter { field in
                guard field.needsDryRun else { return true }
                let single = ResourceChange(
                    path: found.path, title: found.title, method: "PATCH", fields: [field])
                return try client.dryRun(self.request(for: single)).changesResource
            }
            guard !change.fields.isEmpty else { return }
        }
        var request = try self.request(for: change)
        var plan = try client.dryRun(request)
        guard plan.changesResource else { return }
        if change.path[0] == "users", tag != nil { plan.warnIfUncounted() }
        // A resource that does not exist has the revision 0. A schedule has none of its own.
        if change.path[0] != "backup_schedules" { request.headers["If-Match"] = tag ?? "\"0\"" }
        let consequences = plan.steps.filter { $0.goal != nil }
        steps.append(Step(change: change, request: request, consequences: consequences))
        document.steps += plan.steps
        if let closed = plan.closed_connections { document.add(closed) }
        document.blockers += plan.blockers.filter { !diff.lifts($0) }
        if let lockout = diff.lockout(by: change) { document.blockers.append(lockout) }
        let subject = change.path.joined(separator: ".")
        document.warnings += plan.warnings.map { "\(subject): \($0)" }
    }

    /// An application that gets the same variable as `apply` logs in with its line end too. So a
    /// source that has not changed must not replace the password that 0.8.0 has stored from it.
    private func keepFormerPasswords(from change: ResourceChange, in file: ClusterFile) throws {
        guard change.fields.contains(where: { $0.path == ["passwords"] }) else { return }
        for password in file.formerPasswords[change.path] ?? [] {
            guard let reason = try objection(toDropping: password, of: change.path[1]) else {
                continue
            }
            throw file.error(
                at: change.path + ["passwords"], reason,
                hint: """
                    to change the password, remove that part from the file or variable; to keep \
                    the password, omit 'passwords', or write it as a JSON string, such as \
                    exact:"password\\n"
                    """)
        }
    }

    /// Nil if the user does not have the password. It does if adding it would change nothing.
    private func objection(toDropping password: String, of user: String) throws -> String? {
        var addition = try APIRequest(
            "POST", PasswordCommand.path(user), json: PasswordRequestDocument(password: password))
        addition.needsKey = false
        do {
            if try client.dryRun(addition).changesResource { return nil }
        } catch let error as CommandError where [400, 422].contains(error.problem?.status) {
            // The nodes refuse only a password that they have not stored.
            return nil
        } catch let error as CommandError where error.problem?.status == 404 {
            return """
                emberctl 0.8.0 may have stored the password with a line end, a byte-order mark or \
                a comment of its file or variable, and this node is too old to tell; applying the \
                file could change the password
                """
        }
        return """
            the stored password includes a line end, a byte-order mark or a comment of its file or \
            variable, as emberctl 0.8.0 read it; applying the file would change the password
            """
    }

    private func request(for change: ResourceChange) throws -> APIRequest {
        var request = try change.request
        if !overrides.isEmpty { request.query["override"] = overrides.joined(separator: ",") }
        return request
    }
}

extension DryRunDocument {
    /// A connection has one user, so the counts for different users add up.
    fileprivate mutating func add(_ closed: ClosedConnectionsDocument) {
        var sum = closed
        sum.connection_count += closed_connections?.connection_count ?? 0
        let silent = closed.unreported_node_ids + (closed_connections?.unreported_node_ids ?? [])
        sum.unreported_node_ids = Set(silent).sorted()
        closed_connections = sum
    }

    /// The dry run of a spec also has the steps of the autopilot, even if the spec stays.
    fileprivate var changesResource: Bool { !blockers.isEmpty || steps.contains { $0.goal == nil } }
}
