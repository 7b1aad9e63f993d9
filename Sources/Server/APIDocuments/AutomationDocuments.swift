package import EmberCluster
import HostSystem

/// Request: pause an automation of the leader.
public struct PauseRequestDocument: Codable, Hashable, Sendable {
    /// Shown to other operators.
    public var reason: String
    /// RFC 3339, within a week.
    public var expires_at: String

    /// The body of `PUT /v1/cluster/pauses/{scope}`.
    public init(reason: String, expires_at: String) {
        self.reason = reason
        self.expires_at = expires_at
    }
}

/// An automation of the leader that is paused.
public struct PauseDocument: Codable, Hashable, Sendable {
    /// `failover` or `autopilot`.
    public var scope: String
    /// As the operator has written it.
    public var reason: String
    /// `rest:` and the client's address.
    public var created_by: String
    /// RFC 3339, by the clock of the node that took the request.
    public var created_at: String
    /// RFC 3339. The automation resumes by itself then.
    public var expires_at: String
}

/// A page of the pauses that are in force.
public struct PauseListDocument: Codable, Hashable, Sendable {
    /// By scope.
    public var pauses: [PauseDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(pauses: [PauseDocument], next_page_token: String?) {
        self.pauses = pauses
        self.next_page_token = next_page_token
    }
}

extension PauseDocument {
    package init(_ pause: AutomationPause) {
        self.init(
            scope: pause.id.name, reason: pause.reason, created_by: pause.createdBy,
            created_at: RFC3339.string(milliseconds: pause.createdAt),
            expires_at: RFC3339.string(milliseconds: pause.expiresAt))
    }
}
