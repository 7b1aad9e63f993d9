// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// One change that the node has seen.
public struct EventDocument: Codable, Hashable, Sendable {
    /// For `Last-Event-ID`. It is opaque. An event of the log has the same id at every node.
    public var id: String
    /// `old` and `new` are: for `node_added`, `node_removed` and `address_changed` the address for
    /// Redis clients; for `shard_changed` and `slots_changed` shards; for `primary_changed` and
    /// `leader_changed` nodes; for `health_changed` as in `NodeHealth`; for `operation_changed` as
    /// in `OperationState`; for `operation_progressed` phases; for `cluster_changed` clusters; for
    /// `host_changed` hosts; for `leaving_changed` `true` or `false`; for `spec_changed` revisions
    /// of the spec; for `keys_flushed` the numbers of keys before and after a `FLUSHALL` or
    /// `FLUSHDB` that removed any, of which a node reports at most ten a minute. After
    /// `stream_started`, `gap` and `cluster_changed` the state should be read anew. Later versions
    /// may add types.
    public var type: String
    /// When the leader made the entry of the log, or the answering node the observation.
    public var occurred_at: String
    /// Topology revision that contains the change.
    public var revision: UInt64
    /// The changed object, as `node:`, `shard:`, `database:` or `operation:` and its id.
    @Nullable public var subject: String?
    /// The former value; null if there was none.
    @Nullable public var old: String?
    /// The present value; null if there is none.
    @Nullable public var new: String?
    /// The slots that went from one shard to another; empty for other events.
    public var slots: [SlotRangeDocument]

    package init(
        id: String,
        type: String,
        occurred_at: String,
        revision: UInt64,
        subject: String? = nil,
        old: String? = nil,
        new: String? = nil,
        slots: [SlotRangeDocument]
    ) {
        self.id = id
        self.type = type
        self.occurred_at = occurred_at
        self.revision = revision
        self.subject = subject
        self.old = old
        self.new = new
        self.slots = slots
    }
}
