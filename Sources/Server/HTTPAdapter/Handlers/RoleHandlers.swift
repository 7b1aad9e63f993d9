// For load balancers: 200 sends clients here, 503 sends them elsewhere.

import APIDocuments
import ClusterService
import HTTPServer

extension ControlHandlers {
    func getPrimaryRole(_ request: HTTPRequest) throws(Problem) -> Route.Answer {
        _ = try request.query()
        let role = service.primaryRole
        guard !role.holds, service.awaitsRenewal else { return .ready(Self.role("primary", role)) }
        return .later { Self.role("primary", await service.primaryRoleAfterRenewal()) }
    }

    func getReplicaRole(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let limit: Int64? = try request.query("max_lag_ms")
            .integer("max_lag_ms", in: 0...86_400_000)
        return Self.role("replica", service.replicaRole(within: limit.map { .milliseconds($0) }))
    }

    func getLeaderRole(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        _ = try request.query()
        return Self.role("leader", service.leaderRole)
    }

    private static func role(_ role: String, _ verdict: RoleVerdict) -> HTTPResponse {
        document(
            RoleDocument(role: role, is_ok: verdict.holds, message: verdict.reason),
            status: verdict.holds ? 200 : 503)
    }
}
