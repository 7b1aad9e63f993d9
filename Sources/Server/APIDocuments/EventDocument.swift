/// A kind of event.
public enum EventType: String, Hashable, Sendable, CaseIterable {
    /// The stream begins here. Read the state now, and every later change follows.
    case streamStarted = "stream_started"
    /// Events before this one are lost. Read the state anew.
    case gap
    /// The node is in another cluster now. Read the state anew.
    case clusterChanged = "cluster_changed"
    case nodeAdded = "node_added"
    case nodeRemoved = "node_removed"
    case addressChanged = "address_changed"
    case shardChanged = "shard_changed"
    case primaryChanged = "primary_changed"
    case slotsChanged = "slots_changed"
    case leaderChanged = "leader_changed"
    case healthChanged = "health_changed"
    case operationChanged = "operation_changed"
    case operationProgressed = "operation_progressed"
    case hostChanged = "host_changed"
    case leavingChanged = "leaving_changed"
    case specChanged = "spec_changed"
    /// A `FLUSHALL` or `FLUSHDB` has removed keys of a shard.
    case keysFlushed = "keys_flushed"
}

/// One change that the node which answers has seen.
public struct EventDocument: Codable, Hashable, Sendable {
    /// For `Last-Event-ID`.
    public var id: String
    /// An ``EventType``.
    public var type: String
    /// RFC 3339, by the clock of the answering node.
    public var time: String
    /// Of the topology that showed the change.
    public var revision: UInt64
    /// The changed object, as `kind:id`; null if there is only one of its kind.
    @Nullable public var subject: String?
    /// The former value; null if there was none.
    @Nullable public var old: String?
    /// The present value; null if there is none.
    @Nullable public var new: String?
    /// The slots that changed hands; empty for other events.
    public var slots: [SlotRangeDocument]

    package init(
        id: String, type: String, time: String, revision: UInt64, subject: String?, old: String?,
        new: String?, slots: [SlotRangeDocument]
    ) {
        self.id = id
        self.type = type
        self.time = time
        self.revision = revision
        self.subject = subject
        self.old = old
        self.new = new
        self.slots = slots
    }
}
