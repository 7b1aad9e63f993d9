import EmberCluster
import HTTPServer

/// Divides the server's limit of waiting requests, so that no role can lock a higher one out.
enum WaitingShare {
    /// The share of the connections that may be waiting when this request begins to wait.
    @Sendable static func of(_ request: HTTPRequest, isStream: Bool) -> Double {
        let isLong = isStream || request.queryItems.contains { $0.name == "wait" }
        // Every share for short requests is above every share for long ones, so that a watcher
        // that leaks streams locks out no role, whatever its own role is.
        switch request.role {
        case nil, .viewer: return isLong ? 8 / 16 : 12 / 16
        case .operator: return isLong ? 9 / 16 : 14 / 16
        case .admin: return isLong ? 10 / 16 : .infinity
        }
    }
}
