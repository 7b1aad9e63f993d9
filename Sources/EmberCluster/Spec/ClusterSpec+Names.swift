// The words of a spec, as documents, metrics and the audit write them.

extension ClusterSpec.Mode {
    /// `off`, `advise` or `auto`.
    public var name: String {
        switch self {
        case .off: "off"
        case .advise: "advise"
        case .auto: "auto"
        }
    }
}

extension ClusterSpec.FailureDomain {
    /// `zone` or `host`.
    public var name: String {
        switch self {
        case .zone: "zone"
        case .host: "host"
        }
    }
}

extension ClusterSpec.Measure {
    /// `cpu` or `memory`.
    public var name: String {
        switch self {
        case .cpu: "cpu"
        case .memory: "memory"
        }
    }
}

extension ClusterSpec.Goal {
    /// The name of the goal in snake case, such as `failure_domains`.
    public var name: String {
        switch self {
        case .copies: "copies"
        case .failureDomains: "failure_domains"
        case .shards: "shards"
        case .primaries: "primaries"
        case .load: "load"
        }
    }
}
