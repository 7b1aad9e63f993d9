/// Request: the keys of a Redis or Valkey server, or of an RDB file. One of the two is named.
public struct ImportRequestDocument: Codable, Hashable, Sendable {
    /// `host:port` of a primary, or of any node of a cluster.
    public var source: String?
    /// Name of an RDB file in the data directory of the node that gets the request.
    public var file: String?
    /// An ACL user of the source. It needs `password`.
    public var username: String?
    /// Stays in memory only. It crosses the bus, which is encrypted only with a cluster secret.
    public var password: String?
    /// The cluster may have keys already.
    public var merge: Bool?
    /// Leaves out what this cluster does not store.
    public var partial: Bool?
    /// The source speaks TLS. Its certificate must be for the host in `source`.
    public var tls: Bool?

    /// The body of `POST /v1/imports`.
    public init(
        source: String? = nil, file: String? = nil, username: String? = nil,
        password: String? = nil, merge: Bool? = nil, partial: Bool? = nil, tls: Bool? = nil
    ) {
        self.source = source
        self.file = file
        self.username = username
        self.password = password
        self.merge = merge
        self.partial = partial
        self.tls = tls
    }
}

/// How far an import is.
public struct ImportDocument: Codable, Hashable, Sendable {
    /// The node that runs it.
    public var node_id: String
    /// Base URL of that node's API, which knows all fields.
    @Nullable public var node_url: String?
    /// Keys that this cluster has taken.
    public var keys_copied: Int
    /// Null on other nodes than the one that runs the import, as are the fields below.
    @Nullable public var keys_total: Int?
    /// Share of the copy that is done, from 0 to 100.
    @Nullable public var percent: Double?
    /// Read from the source so far.
    @Nullable public var bytes_copied: Int?
    /// On average while keys are copied.
    @Nullable public var keys_per_second: Int?
    /// Estimated time until all keys are copied.
    @Nullable public var eta_ms: Int64?
    /// Keys that were read or have changed, and that this cluster does not have yet.
    @Nullable public var keys_behind: Int?
    /// Things that this cluster does not store, with an example each.
    @Nullable public var left_out: [String]?

    package init(
        node_id: String,
        node_url: String?, keys_copied: Int, keys_total: Int? = nil, percent: Double? = nil,
        bytes_copied: Int? = nil, keys_per_second: Int? = nil, eta_ms: Int64? = nil,
        keys_behind: Int? = nil, left_out: [String]? = nil
    ) {
        self.node_id = node_id
        self.node_url = node_url
        self.keys_copied = keys_copied
        self.keys_total = keys_total
        self.percent = percent
        self.bytes_copied = bytes_copied
        self.keys_per_second = keys_per_second
        self.eta_ms = eta_ms
        self.keys_behind = keys_behind
        self.left_out = left_out
    }
}
