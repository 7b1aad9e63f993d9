// The documents of the REST API, in both directions: the server writes what clients read, and reads
// what they write. A schema `Node` of `openapi/openapi.json` is the type `NodeDocument` here, and
// its members have the names that stand in the JSON.
//
// Values such as a node's health are strings, so that a client also reads the values of later
// versions. The enums beside the documents list the values that this version knows.
//
// Only the server makes replies, so their initialisers are not public. A field that ends in `_ms`
// is in milliseconds.

/// A refusal, as `application/problem+json` (RFC 9457). Members that say nothing are left out.
public struct ProblemDocument: Codable, Hashable, Sendable {
    /// `urn:ember-cluster:problem:` and the code.
    public var type: String
    /// The summary of the code. It is the same for every problem of that code.
    public var title: String
    /// The HTTP status.
    public var status: Int
    /// The details of this case, in one or two sentences.
    public var detail: String
    /// The request that was refused, as `urn:ember-cluster:request:ID`.
    public var instance: String
    /// A ``ProblemCode``.
    public var code: String
    /// Whether the same request may succeed later without anybody changing it.
    public var retryable: Bool
    /// When to try again; also sent as `Retry-After`.
    public var retry_after_ms: Int64?
    /// Of the topology that the refusal is based on.
    public var revision: UInt64?
    /// Base URL of the leader's API.
    public var leader_url: String?
    /// The faults of the request, field by field.
    public var errors: [FaultDocument]?
    /// The obstacles.
    public var blockers: [BlockerDocument]?
    /// The operation that has failed or was cancelled, with status 424.
    public var operation: OperationDocument?

    package init(
        type: String, title: String, status: Int, detail: String, instance: String, code: String,
        retryable: Bool, retry_after_ms: Int64?, revision: UInt64?, leader_url: String?,
        errors: [FaultDocument]?, blockers: [BlockerDocument]?, operation: OperationDocument?
    ) {
        self.type = type
        self.title = title
        self.status = status
        self.detail = detail
        self.instance = instance
        self.code = code
        self.retryable = retryable
        self.retry_after_ms = retry_after_ms
        self.revision = revision
        self.leader_url = leader_url
        self.errors = errors
        self.blockers = blockers
        self.operation = operation
    }
}

/// One fault of a request. Exactly one of `pointer` and `parameter` says where it is.
public struct FaultDocument: Codable, Hashable, Sendable {
    /// RFC 6901 pointer into the body; `""` is the whole of it.
    public var pointer: String?
    /// Name of a query or path parameter, or of a header field.
    public var parameter: String?
    /// A stable name, such as `invalid_value` or `unknown_field`.
    public var code: String
    /// One clause for people. Its text may change.
    public var message: String

    /// A fault of the body.
    package init(pointer: String, code: String, message: String) {
        self.pointer = pointer
        self.code = code
        self.message = message
    }

    /// A fault of a parameter or of a header field.
    package init(parameter: String, code: String, message: String) {
        self.parameter = parameter
        self.code = code
        self.message = message
    }
}

/// One thing that stands in the way of a change.
public struct BlockerDocument: Codable, Hashable, Sendable {
    /// A ``BlockerCode``.
    public var code: String
    /// The protected object, as `kind:id`.
    public var subject: String
    /// One clause for people. Its text may change.
    public var message: String
    /// What would lift it; null if nothing does. Its own ``code`` is a value for the query
    /// parameter `override`. Any other text is a field of the request.
    @Nullable public var override: String?

    package init(code: String, subject: String, message: String, override: String? = nil) {
        self.code = code
        self.subject = subject
        self.message = message
        self.override = override
    }
}
