/// Request: pause an automation of the leader.
public struct PauseRequestDocument: Codable, Hashable, Sendable {
    /// Shown to other operators.
    public var reason: String
    /// RFC 3339, within a week.
    public var expires_at: String

    public init(reason: String, expires_at: String) {
        self.reason = reason
        self.expires_at = expires_at
    }
}

/// An automation of the leader that is paused.
public struct PauseDocument: Codable, Hashable, Sendable {
    public var scope: String
    public var reason: String
    public var created_by: String
    public var created_at: String
    public var expires_at: String

    public init(
        scope: String, reason: String, created_by: String, created_at: String, expires_at: String
    ) {
        self.scope = scope
        self.reason = reason
        self.created_by = created_by
        self.created_at = created_at
        self.expires_at = expires_at
    }
}
