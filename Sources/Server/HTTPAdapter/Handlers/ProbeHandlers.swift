// The paths outside `/v1` that supervisors and monitoring call. They read only local state, so they
// answer without a quorum.

import APIDocuments
import ClusterService
import HTTPServer

extension ControlHandlers {
    /// A node that must be restarted has a stuck thread, or does not answer at all.
    func getLiveness(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        _ = try request.query("verbose").flag("verbose")
        let threads = service.liveness
        if threads.ok { return Self.liveness }
        let checks = request.seesMetrics ? [threads] : []
        return Self.document(HealthReportDocument(status: .failing, checks: checks), status: 503)
    }

    static let liveness = document(HealthReportDocument(status: .ok, checks: []), status: 200)

    func getReadiness(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let query = try request.query("verbose", "exclude")
        let excluded = try excludedChecks(query)
        let checks = service.readiness.filter { !excluded.contains($0.name) }
        let isReady = checks.allSatisfy { $0.ok || $0.advisory }
        let isVerbose = try query.flag("verbose")
        let shown = checks.filter { request.seesMetrics && (isVerbose || !$0.ok) }
        let report = HealthReportDocument(status: isReady ? .ok : .failing, checks: shown)
        return Self.document(report, status: isReady ? 200 : 503)
    }

    private func excludedChecks(_ query: QueryParameters) throws(Problem) -> Set<String> {
        guard let text = try query.text("exclude"), !text.isEmpty else { return [] }
        let names = Set(text.split(separator: ",").map(String.init))
        let known = ReadinessCheck.names
        guard names.isSubset(of: known) else {
            throw Problem(
                parameter: "exclude",
                "must be a comma-separated list of check names: \(known.joined(separator: ", "))")
        }
        return names
    }

    /// It runs at the node in the path.
    func getNodeHealth(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        _ = try request.query()
        let checks = service.readiness
        let isReady = checks.allSatisfy { $0.ok || $0.advisory }
        return try reply(
            HealthReportDocument(status: isReady ? .ok : .failing, checks: checks),
            from: localReading)
    }

    func getVersion(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        _ = try request.query()
        return Self.document(version, status: 200)
    }

    /// It runs at the node in the path.
    func getNodeVersion(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        _ = try request.query()
        return try reply(version, from: localReading)
    }

    private var version: VersionDocument {
        VersionDocument(
            name: "ember-cluster", version: about.version, api_version: "v1", commit: about.commit)
    }

    func getMetrics(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        _ = try request.query()
        return HTTPResponse(
            status: 200, contentType: "text/plain; version=0.0.4; charset=utf-8",
            body: metrics.scrape(service, about))
    }

    /// Without the headers of a reading: these speak of the node, not of the cluster.
    static func document(_ value: some Encodable, status: Int) -> HTTPResponse {
        do { return try HTTPResponse.json(value, status: status) } catch {
            preconditionFailure("a probe's reply has no JSON form: \(error)")
        }
    }
}

extension HealthReportDocument {
    fileprivate init(status: Status, checks: [ReadinessCheck]) {
        self.init(
            status: status.rawValue,
            checks: checks.map {
                HealthCheckDocument(
                    name: $0.name, is_ok: $0.ok, is_advisory: $0.advisory, message: $0.message)
            })
    }
}
