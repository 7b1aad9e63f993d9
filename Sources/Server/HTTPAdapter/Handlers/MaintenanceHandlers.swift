// `/v1/maintenance_windows`: the permission to stop nodes (see "Maintenances" in
// ClusterEngine/DESIGN.md). A maintenance is an operation, and has a document of its own, because
// clients wait for its grant and not for its end.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem

extension ControlHandlers {
    func startMaintenanceWindow(_ request: HTTPRequest) async throws -> Change {
        let wait = try wait(request.query("wait"))
        let change = try await service.submit(
            .maintenance(maintenanceRequest(in: request)), createdBy: origin(of: request),
            waiting: .zero)
        return change.then { job throws(ClusterError) in
            try await service.waitForGrant(of: job.id, within: wait)
        }.replying { maintenance in
            let status = try isGranted(maintenance) ? 201 : 202
            return try reply(maintenance, status: status, from: localReading)
        }
    }

    /// The outcome of a wait for the window: true if it is granted, and false if it still waits.
    ///
    /// - Throws: If it is over, because a script takes success for permission to stop its nodes.
    private func isGranted(_ maintenance: Maintenance) throws(Problem) -> Bool {
        switch maintenance.state {
        case .granted: return true
        case .waiting: return false
        case .ended, .expired, .cancelled:
            if maintenance.record.grant == nil { _ = try outcome(of: maintenance.job) }
            throw problem(.jobEnded(maintenance.id))
        }
    }

    func listMaintenanceWindows(_ request: HTTPRequest, _ reading: Reading) throws(Problem)
        -> HTTPResponse
    {
        let isOpenOnly = try request.listQuery("consistency", "open").flag("open")
        let state = reading.view.state
        let found = isOpenOnly ? state.openMaintenances : state.maintenances
        let page = try request.page(of: found, descending: true) { PageKey($0.id.high, $0.id.low) }
        let document = MaintenanceWindowListDocument(
            maintenance_windows: page.items.map { MaintenanceWindowDocument($0, in: state) },
            next_page_token: page.nextToken)
        return try reply(document, from: reading)
    }

    func getMaintenanceWindow(_ request: HTTPRequest, _ reading: Reading) throws(Problem)
        -> Route.Answer
    {
        let wait = try wait(request.query("consistency", "wait"))
        let id = try job(.maintenance, in: request, reading).id
        if !request.asksForOutcome, let known = reading.view.state.maintenance(id) {
            return .ready(try reply(known, from: reading))
        }
        return .later { () async throws(Problem) in
            _ = try await result(of: await service.waitForGrant(of: id, within: wait))
            // A node that is cut off would still show a grant that has ended.
            let latest = try await result(of: await service.linearizableReading())
            guard let found = latest.view.state.maintenance(id) else {
                throw problem(.unknownJob(id.description))
            }
            return try reply(found, status: isGranted(found) ? 200 : 202, from: latest)
        }
    }

    func renewMaintenanceWindow(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        return try await service.renewMaintenance(jobID(in: request).description)
            .replying { try reply($0, from: localReading) }
    }

    func endMaintenanceWindow(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        return try await service.endMaintenance(jobID(in: request).description)
            .replying { _ in try changeResult() }
    }

    private func reply(
        _ maintenance: Maintenance, status: Int = 200, from reading: Reading
    ) throws(Problem) -> HTTPResponse {
        try reply(
            MaintenanceWindowDocument(maintenance, in: reading.view.state), status: status,
            from: reading, taggedBy: maintenance.job.revision,
            headers: [("Location", maintenance.job.location)])
    }

    /// The service checks the limits of the fields.
    private func maintenanceRequest(in request: HTTPRequest) throws(Problem) -> MaintenanceRequest {
        let body = try request.json(MaintenanceWindowRequestDocument.self)
        var wanted: MaintenanceRequest
        switch (body.node_ids, body.host, body.zone) {
        case (let names?, nil, nil):
            var ids: [NodeID] = []
            for (position, name) in names.enumerated() {
                ids.append(try nodeID(name, at: "/node_ids/\(position)"))
            }
            wanted = MaintenanceRequest(.nodes(ids))
        case (nil, let host?, nil): wanted = MaintenanceRequest(.host(host))
        case (nil, nil, let zone?): wanted = MaintenanceRequest(.zone(zone))
        default:
            throw Problem(
                fault:
                    "must contain exactly one of the fields 'node_ids', 'host' and 'zone'",
                at: "/node_ids")
        }
        guard body.owner != "" else {
            throw Problem(fault: "must not be empty; omit it to use the default", at: "/owner")
        }
        wanted.owner = body.owner ?? ""
        wanted.timeToLive = body.ttl_ms.map { .milliseconds($0) } ?? wanted.timeToLive
        wanted.endsOnRestart = body.end_on_restart ?? wanted.endsOnRestart
        return wanted
    }
}

extension MaintenanceWindowDocument {
    fileprivate init(_ maintenance: Maintenance, in state: ClusterState) {
        let job = maintenance.job
        let request = maintenance.request
        let accepted = MaintenanceRequest.Tolerance.allCases.filter { $0 <= request.tolerance }
        self.init(
            id: job.id.description, state: maintenance.state.rawValue, owner: maintenance.owner,
            scope: MaintenanceScopeDocument(request.scope),
            node_ids: maintenance.nodes.filter { state.nodes[$0] != nil }.map(\.description),
            ttl_ms: request.timeToLive.wholeMilliseconds, end_on_restart: request.endsOnRestart,
            overrides: accepted.compactMap { $0.override?.rawValue },
            created_at: RFC3339.string(milliseconds: job.createdAt))
        granted_at = maintenance.record.grant.map { RFC3339.string(milliseconds: $0.time) }
        expires_at = maintenance.isOpen ? RFC3339.string(milliseconds: maintenance.expiresAt) : nil
        ended_at = job.endedAt.map(RFC3339.string(milliseconds:))
        blockers = maintenance.blockers
    }
}

extension MaintenanceScopeDocument {
    fileprivate init(_ scope: MaintenanceRequest.Scope) {
        switch scope {
        case .nodes(let ids): self.init(node_ids: ids.map(\.description))
        case .host(let name): self.init(host: name)
        case .zone(let name): self.init(zone: name)
        }
    }
}

extension Maintenance {
    fileprivate var blockers: [BlockerDocument] {
        guard state == .waiting else { return [] }
        return job.blockers.map { blocker in
            var message = blocker.reason.description
            // The record keeps a clause as `notReady`, whose own text would blame the node.
            if case .notReady(let clause) = blocker.reason { message = clause }
            return BlockerDocument(
                code: BlockerCode.notReady.rawValue, subject: "address:\(blocker.address)",
                message: message)
        }
    }
}

extension MaintenanceRequest: DocumentedJob {
    func kindName(of job: Job) -> OperationKind { .maintenance }

    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader) {
        let named = MaintenanceScopeDocument(scope)
        if let nodes = named.node_ids, nodes.count == 1 { document.subject = "node:\(nodes[0])" }
        document.request?.maintenance = MaintenanceWindowRequestDocument(
            node_ids: named.node_ids, host: named.host, zone: named.zone,
            owner: owner.isEmpty ? nil : owner, ttl_ms: timeToLive.wholeMilliseconds,
            end_on_restart: endsOnRestart)
        guard let maintenance = reader.view.state.maintenance(job.id) else { return }
        document.maintenance = MaintenanceWindowDocument(maintenance, in: reader.view.state)
        document.blockers = maintenance.blockers
    }
}
