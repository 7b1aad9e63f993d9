import EmberCluster
import HTTPServer

/// Divides the server's limit of waiting requests, so that no role can lock a higher one out.
enum WaitingShare {
    /// The share of the connections that may be waiting when this request begins to wait.
    @Sendable static func of(_ request: HTTPRequest, isStream: Bool) -> Double {
        let isLong = isStream || request.queryItems.contains { $0.name == "wait" }
        // A short request gets a little more, so that long polls do not lock out their own role.
        switch request.role {
        case nil, .viewer: return isLong ? 8 / 16 : 9 / 16
        case .operator: return isLong ? 10 / 16 : 11 / 16
        case .admin: return isLong ? 12 / 16 : .infinity
        }
    }
}
