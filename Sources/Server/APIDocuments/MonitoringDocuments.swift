/// Something in the cluster that an operator should know or fix.
public struct FindingDocument: Codable, Hashable, Sendable {
    /// The same for as long as the finding lasts, and on every node.
    public var id: String
    /// What is wrong, such as `node_down`. Later releases add codes.
    public var code: String
    /// `critical`, `warning` or `info`.
    public var severity: String
    /// `cluster:`, `node:`, `shard:`, `slot:`, `schedule:`, `flush:`, `flushes:`, `loss:` or
    /// `operation:`, and the id.
    public var subject: String
    /// RFC 3339. When it began; if that is not recorded, when the answering node first saw it.
    public var began_at: String
    /// What was observed, for people.
    public var evidence: String
    /// What to do, for people.
    public var remedy: String
    /// Command lines that carry out the remedy, or show more of the cause.
    public var commands: [String]
    /// Those of the commands that are requests to this API.
    public var requests: [RemedyRequestDocument]?

    package init(
        id: String, code: String, severity: String, subject: String, began_at: String,
        evidence: String, remedy: String, commands: [String]
    ) {
        self.id = id
        self.code = code
        self.severity = severity
        self.subject = subject
        self.began_at = began_at
        self.evidence = evidence
        self.remedy = remedy
        self.commands = commands
    }
}

/// A request that carries out a step of a remedy, or shows more of the cause.
public struct RemedyRequestDocument: Codable, Hashable, Sendable {
    /// The HTTP method.
    public var method: String
    /// The path with its query.
    public var path: String
    /// JSON text. Missing if the request has no body.
    public var body: String?
    /// The node that must get the request. Missing if any will do.
    public var node_id: String?

    package init(method: String, path: String, body: String?, node_id: String?) {
        self.method = method
        self.path = path
        self.body = body
        self.node_id = node_id
    }
}

/// The reply of `GET /v1/cluster/problems`.
public struct FindingListDocument: Codable, Hashable, Sendable {
    /// The worst first.
    public var problems: [FindingDocument]
    /// Nil on the last page.
    @Nullable public var next_page_token: String?

    package init(problems: [FindingDocument], next_page_token: String?) {
        self.problems = problems
        self.next_page_token = next_page_token
    }
}

/// One node, in the format of Prometheus' HTTP service discovery.
public struct TargetGroupDocument: Codable, Hashable, Sendable {
    /// One element: `host:port` of the node's API.
    public var targets: [String]
    /// `__scheme__`, and the labels that begin with `__meta_ember_`.
    public var labels: [String: String]

    package init(targets: [String], labels: [String: String]) {
        self.targets = targets
        self.labels = labels
    }
}

/// The reply of `GET /`: the paths at which to begin.
public struct IndexDocument: Codable, Hashable, Sendable {
    /// The reference of the API, for a browser.
    public var docs: String
    /// The contract.
    public var openapi: String
    /// The summary of the cluster.
    public var cluster: String

    package init(docs: String, openapi: String, cluster: String) {
        self.docs = docs
        self.openapi = openapi
        self.cluster = cluster
    }
}
