// The requests about maintenances, and a maintenance for people.

import APIDocuments

/// A request for a maintenance, with the options of the command that makes it.
struct WindowRequest {
    static let path = "/v1/maintenance_windows"

    let body: MaintenanceWindowRequestDocument
    let options: ChangeOptions

    private func request() throws -> APIRequest {
        var request = options.overriding(try APIRequest("POST", Self.path, json: body))
        request.headers["X-Reason"] = options.reason
        return request
    }

    /// The steps before the grant. Its blockers are the reasons to wait, and those to refuse.
    func plan(with client: APIClient) throws -> DryRunDocument { try client.dryRun(request()) }

    /// Shows the plan and asks. Returns whether the request is to be sent.
    func review(with client: APIClient, output: OutputFormat) throws -> Bool {
        let topology = try client.topology()
        var plan = try plan(with: client)
        if !options.dryRun {
            // Only the request itself shows whether waiting can lift a blocker.
            plan.warnings += plan.blockers.map { "currently blocked: \($0.message)" }
            plan.blockers = []
        }
        let grant: StyledText =
            "grant a maintenance window for \(MaintenanceScopeDocument(body).text(in: topology))"
        var change = Change(try request())
        change.describe = { plan, topology in plan.steps.map { $0.line(in: topology) } + [grant] }
        change.unplannedSteps = [grant]
        return try change.review(plan, as: change.lines(of: plan, in: topology), options, output)
    }

    /// Returns the maintenance, which may still wait.
    func send(with client: APIClient) throws -> MaintenanceWindowDocument {
        try client.send(request()).decode()
    }
}

extension APIClient {
    /// The newest first.
    func maintenances(openOnly: Bool) throws -> [MaintenanceWindowDocument] {
        try list(
            WindowRequest.path, \MaintenanceWindowListDocument.maintenance_windows,
            query: openOnly ? ["open": "true"] : [:])
    }

    /// - Parameter name: An id, or a unique beginning or end of one.
    func maintenance(named name: String) throws -> MaintenanceWindowDocument {
        if name.count == 36 {
            do {
                return try get("/v1/maintenance_windows/\(APIRequest.escape(name))")
            } catch let error as CommandError where error.isAboutName {
                // The search below words the error.
            }
        }
        let found = try maintenances(openOnly: false).filter {
            name.count >= 4 && ($0.id.hasPrefix(name) || $0.id.hasSuffix(name))
        }
        guard found.count == 1 else {
            throw CommandError(
                found.isEmpty
                    ? "there is no maintenance window '\(name)'"
                    : "'\(name)' is ambiguous: it matches \(found.count) maintenance windows",
                hint: "'emberctl maintenance list --all' shows the IDs")
        }
        return found[0]
    }
}

extension MaintenanceScopeDocument {
    private static let shownNodeLimit = 3

    init(_ request: MaintenanceWindowRequestDocument) {
        self.init(node_ids: request.node_ids, host: request.host, zone: request.zone)
    }

    func text(in topology: TopologyDocument) -> String { text(naming: topology.name(ofNode:)) }

    /// - Parameter name: Names a node by its id.
    func text(naming name: (String) -> String) -> String {
        if let host { return "host \(host)" }
        if let zone { return "zone \(zone)" }
        let ids = node_ids ?? []
        guard ids.count <= Self.shownNodeLimit else { return Format.count(ids.count, "node") }
        return ids.map(name).sorted().joined(separator: ", ")
    }
}

extension MaintenanceWindowDocument {
    var path: String { "\(WindowRequest.path)/\(id)" }
    var shortID: String { Format.operationID(id) }

    var renewal: APIRequest {
        var request = APIRequest("POST", "\(path)/renew")
        request.needsKey = false
        return request
    }

    var styledState: StyledText {
        let styles: [String: Style] = ["waiting": .yellow, "granted": .cyan, "expired": .red]
        return StyledText(state, styles[state] ?? .plain)
    }

    /// Why it waits, each reason once.
    var reasons: [String] { blockers.map(\.message).withoutRepeats }

    func lines(in topology: TopologyDocument) -> [StyledText] {
        var fields: [OperationText.Field] = [
            ("Id", "\(id)"), ("State", styledState), ("Owner", "\(owner)"),
            ("Scope", "\(scope.text(in: topology))"),
            ("Nodes", "\(node_ids.map(topology.name(ofNode:)).sorted().joined(separator: " "))"),
        ]
        let times = [
            ("Requested", created_at), ("Granted", granted_at), ("Expires", expires_at),
            ("Ended", ended_at),
        ]
        for case (let name, let time?) in times { fields.append((name, "\(time)")) }
        if !overrides.isEmpty { fields.append(("Accepts", "\(overrides.joined(separator: ", "))")) }
        return Table.fields(fields + reasons.map { ("Waits", "\($0)") })
    }
}

extension MaintenanceWindowDocument: OperationText {
    func result(of operation: OperationDocument, in topology: TopologyDocument?) -> String? {
        topology.map { "\(scope.text(in: $0)), for \(owner)" }
    }

    func fields(of operation: OperationDocument, in topology: TopologyDocument) -> [Field] {
        [("Window", styledState), ("Owner", "\(owner)")]
    }
}
