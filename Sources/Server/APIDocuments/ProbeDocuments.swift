/// The answer of `/livez` and `/readyz`.
public struct HealthReportDocument: Codable, Hashable, Sendable {
    /// `ok` comes with status 200, `failing` with 503.
    public enum Status: String, Sendable, CaseIterable {
        case ok
        case failing
    }

    /// A ``Status``.
    public var status: String
    /// Those that fail; with `?verbose` all of them.
    public var checks: [HealthCheckDocument]

    package init(status: String, checks: [HealthCheckDocument]) {
        self.status = status
        self.checks = checks
    }
}

/// A reason why clients should or should not use the node, or a notice for its operator.
public struct HealthCheckDocument: Codable, Hashable, Sendable {
    /// A stable name, such as `caught_up` or `lease`. `?exclude=` accepts it.
    public var name: String
    /// False makes `/readyz` answer 503, unless the check is advisory.
    public var is_ok: Bool
    /// The check does not affect readiness: the node serves its slots even if it fails.
    public var is_advisory: Bool
    /// One clause for people. Its text may change.
    public var message: String

    package init(name: String, is_ok: Bool, is_advisory: Bool, message: String) {
        self.name = name
        self.is_ok = is_ok
        self.is_advisory = is_advisory
        self.message = message
    }
}

/// Whether the node has a role now. The status of the reply says the same.
public struct RoleDocument: Codable, Hashable, Sendable {
    /// `primary`, `replica` or `leader`.
    public var role: String
    /// True with status 200, false with 503.
    public var is_ok: Bool
    /// One clause for people. Its text may change.
    public var message: String

    package init(role: String, is_ok: Bool, message: String) {
        self.role = role
        self.is_ok = is_ok
        self.message = message
    }
}

/// Which program answers.
public struct VersionDocument: Codable, Hashable, Sendable {
    /// Always `ember-cluster`.
    public var name: String
    /// The release of the binary.
    public var version: String
    /// The prefix of the paths: `v1`.
    public var api_version: String
    /// The Git commit of the build; null if it is not known.
    @Nullable public var commit: String?

    package init(name: String, version: String, api_version: String, commit: String?) {
        self.name = name
        self.version = version
        self.api_version = api_version
        self.commit = commit
    }
}
