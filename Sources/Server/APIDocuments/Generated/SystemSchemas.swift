// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The API's entry points.
public struct IndexDocument: Codable, Hashable, Sendable {
    /// The path of the interactive API reference.
    public var docs: String
    /// The path of this OpenAPI document.
    public var openapi: String
    /// The path of the cluster status.
    public var cluster: String

    package init(docs: String, openapi: String, cluster: String) {
        self.docs = docs
        self.openapi = openapi
        self.cluster = cluster
    }
}

/// The result of a role check, which is also reflected in the HTTP status.
public struct RoleDocument: Codable, Hashable, Sendable {
    /// One of `primary`, `replica`, `leader`.
    public var role: String
    /// True with status 200, false with 503.
    public var is_ok: Bool
    /// A readable explanation. Do not parse it, because the wording may change.
    public var message: String

    package init(role: String, is_ok: Bool, message: String) {
        self.role = role
        self.is_ok = is_ok
        self.message = message
    }
}
