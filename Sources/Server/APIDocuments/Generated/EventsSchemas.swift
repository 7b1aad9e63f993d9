// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// One change that the node has seen.
public struct EventDocument: Codable, Hashable, Sendable {
    /// An opaque ID to send as `Last-Event-ID`. Events from the Raft log have the same ID on every
    /// node.
    public var id: String
    /// The type of event, which determines the meaning of `old` and `new`. Later releases may add
    /// types.
    public var type: String
    /// When the leader recorded the change, or when the responding node observed it.
    public var occurred_at: String
    /// Topology revision that contains the change.
    public var revision: UInt64
    /// The changed object: `node:`, `shard:`, `database:` or `operation:`, followed by its ID.
    @Nullable public var subject: String?
    /// The former value; null if there was none.
    @Nullable public var old: String?
    /// The current value; null if there is none.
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
