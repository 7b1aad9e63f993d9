package import EmberCluster

/// Who asks for a use case. The service checks it, and the audit records it.
package struct Caller: Sendable {
    package var principal: Principal
    /// The client's `host:port`. Empty for the node itself.
    package var address: String
    /// What was asked, without arguments that could be secret: `POST /v1/nodes`, `CLUSTER MEET`.
    package var action: String
    /// Why, in the client's own words.
    package var reason: String?
    /// How the client has proved its name; nil where that cannot be revoked.
    package internal(set) var login: Login?

    package init(principal: Principal, address: String, action: String, reason: String? = nil) {
        self.principal = principal
        self.address = address
        self.action = action
        self.reason = reason
    }

    package init(_ login: Login, address: String, action: String, reason: String? = nil) {
        self.init(principal: login.principal, address: address, action: action, reason: reason)
        self.login = login
    }

    /// Whether no client has asked.
    package var isNode: Bool { address.isEmpty }

    /// The node, for what it does by itself.
    package static let node = Caller(
        principal: Principal(name: "node", role: .admin), address: "", action: "")
}

extension Principal {
    /// The one rule for who sees key names, key patterns and arguments over HTTP. Only the role
    /// counts there. The user's ACL rules apply to the Redis port alone, because a token may be
    /// restricted to a lower role than its user has.
    package var mayReadKeys: Bool { role == .admin }
}
