/// What somebody may do with the cluster itself. Each role includes those before it (see "Access"
/// in ClusterService/DESIGN.md).
public enum AccessRole: UInt8, CaseIterable, Comparable, Sendable {
    /// Reads the state of the cluster, but no keys and no credentials.
    case viewer = 1
    /// Also changes nodes, shards, slots and settings.
    case `operator`
    /// Also manages users and tokens, and reaches the keys.
    case admin

    /// Its name in the REST API.
    public var name: String {
        switch self {
        case .viewer: "viewer"
        case .operator: "operator"
        case .admin: "admin"
        }
    }

    public static func < (left: AccessRole, right: AccessRole) -> Bool {
        left.rawValue < right.rawValue
    }
}

/// Somebody whose credentials a node has checked.
public struct Principal: Hashable, Sendable {
    /// The user's name.
    public let name: String
    /// The user's role; nil for a user who may only work with keys.
    public let role: AccessRole?

    /// Names a principal. This checks no credentials.
    public init(name: String, role: AccessRole?) {
        self.name = name
        self.role = role
    }

    /// The principal of every client when the cluster requires no credentials.
    public static let anonymous = Principal(name: "default", role: .admin)
}
