package import EmberCluster

/// The client that makes a request. The service checks its role, and the audit log records it.
package struct Caller: Sendable {
    package var principal: Principal
    /// The client's `host:port`. Empty for the node itself.
    package var address: String
    /// What was asked, without arguments that could be secret: `POST /v1/nodes`, `CLUSTER MEET`.
    package var action: String
    /// The reason that the client has given for the request, as free text.
    package var reason: String?
    /// The credential with which the client has authenticated; nil if there is none that can be
    /// revoked.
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

    /// Whether the node acts on its own, and not for a client.
    package var isNode: Bool { address.isEmpty }

    /// The caller of everything that the node does on its own.
    package static let node = Caller(
        principal: Principal(name: "node", role: .admin), address: "", action: "")
}

extension Principal {
    /// Whether this principal may see key names, key patterns and command arguments over HTTP. Only
    /// the role decides. The user's ACL rules apply to the Redis port alone, because a token may be
    /// restricted to a lower role than its user has.
    package var mayReadKeys: Bool { role == .admin }
}
