// `/v1/cluster/pauses`: operators stop automatic failovers, or the autopilot. Every pause has an
// end, so that none is forgotten.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem

extension ControlHandlers {
    func listPauses(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.listQuery("consistency")
        let now = service.wallMilliseconds()
        let pauses = reading.view.state.automation.pauses.filter { $0.expiresAt > now }
        let page = try request.page(of: pauses) { PageKey($0.id.name) }
        return try reply(
            PauseListDocument(
                pauses: page.items.map { PauseDocument($0) }, next_page_token: page.nextToken),
            from: reading)
    }

    func getPause(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        let scope = try scope(request)
        guard let pause = reading.view.state.pause(of: scope, at: service.wallMilliseconds()) else {
            throw missing("The automation '\(scope.name)' is not paused.")
        }
        return try self.pause(pause, reading)
    }

    func setPause(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        if let repetition = await service.repetition() {
            return repetition.replying { _ in try getPause(request, localReading) }
        }
        let pause = try request.json(PauseRequestDocument.self).pause(
            of: try scope(request), by: origin(of: request), at: service.wallMilliseconds())
        return try service.change(.automate(.pause(pause))).replying {
            try self.pause(pause, localReading)
        }
    }

    func deletePause(_ request: HTTPRequest) throws -> Change {
        _ = try request.query()
        return try service.change(.automate(.resume(scope(request)))).replying {
            try changeResult()
        }
    }

    private func pause(
        _ pause: AutomationPause, _ reading: Reading
    ) throws(Problem) -> HTTPResponse {
        try reply(
            PauseDocument(pause), from: reading, taggedBy: reading.view.state.revision)
    }

    private func scope(_ request: HTTPRequest) throws(Problem) -> AutomationPause.Scope {
        let scopes = AutomationPause.Scope.allCases
        guard let scope = scopes.first(where: { $0.name == request.parameter("scope") }) else {
            throw missing(
                "Unknown automation. Valid names: \(scopes.map(\.name).joined(separator: ", ")).")
        }
        return scope
    }
}

extension PauseRequestDocument {
    fileprivate func pause(
        of scope: AutomationPause.Scope, by client: String, at now: Int64
    ) throws(Problem) -> AutomationPause {
        let end = try expires_at.time(at: "/expires_at")
        guard end > now, end - now <= AutomationPause.lengthLimit else {
            throw Problem(
                fault: "must be in the future, and at most one week from now", at: "/expires_at")
        }
        guard (1...AutomationPause.reasonByteLimit).contains(reason.utf8.count) else {
            throw Problem(
                fault: "must be 1 to \(AutomationPause.reasonByteLimit) bytes long", at: "/reason")
        }
        return AutomationPause(
            scope, reason: reason, createdBy: client, createdAt: now, expiresAt: end)
    }
}
