// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The paths at which to begin.
public struct IndexDocument: Codable, Hashable, Sendable {
    /// The reference, for a browser.
    public var docs: String
    /// This contract.
    public var openapi: String
    /// The summary of the cluster.
    public var cluster: String

    package init(docs: String, openapi: String, cluster: String) {
        self.docs = docs
        self.openapi = openapi
        self.cluster = cluster
    }
}

/// Whether the node has a role now. The status code of the reply says the same.
public struct RoleDocument: Codable, Hashable, Sendable {
    /// One of `primary`, `replica`, `leader`.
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
