/// The answer of `/livez` and `/readyz`.
public struct HealthReportDocument: Codable, Hashable, Sendable {
    public enum Status: String, Sendable, CaseIterable {
        case ok
        case failing
    }

    /// A ``Status``.
    public var status: String
    /// Those that fail; with `?verbose` all of them.
    public var checks: [HealthCheckDocument]

    public init(status: String, checks: [HealthCheckDocument]) {
        self.status = status
        self.checks = checks
    }
}

/// A reason why clients should or should not use the node, or a notice for its operator.
public struct HealthCheckDocument: Codable, Hashable, Sendable {
    public var name: String
    public var ok: Bool
    /// The check does not affect readiness: the node serves its slots even if it fails.
    public var advisory: Bool
    public var message: String

    public init(name: String, ok: Bool, advisory: Bool, message: String) {
        self.name = name
        self.ok = ok
        self.advisory = advisory
        self.message = message
    }
}

/// Whether the node has a role now. The status of the reply says the same.
public struct RoleDocument: Codable, Hashable, Sendable {
    public var role: String
    public var holds: Bool
    public var message: String

    public init(role: String, holds: Bool, message: String) {
        self.role = role
        self.holds = holds
        self.message = message
    }
}

/// Which program answers.
public struct VersionDocument: Codable, Hashable, Sendable {
    public var name: String
    public var version: String
    public var api_version: String
    @Nullable public var commit: String?

    public init(name: String, version: String, api_version: String, commit: String?) {
        self.name = name
        self.version = version
        self.api_version = api_version
        self.commit = commit
    }
}
