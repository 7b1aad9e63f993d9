/// How far the replicas of a shard are, as their primary sees it.
public struct ShardReplicationDocument: Codable, Hashable, Sendable {
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
    /// The node that takes the shard's writes.
    public var primary_id: String
    /// Names the primary's part of the stream. Offsets compare within one history. Null while the
    /// shard has no replicas.
    @Nullable public var history_id: String?
    /// Bytes of effects since the shard's first one.
    public var offset: UInt64
    /// A replica that has everything from here on needs no copy.
    public var backlog_start: UInt64
    /// Memory that the backlog takes now.
    public var backlog_bytes: Int
    /// The size at which the backlog drops its oldest effects.
    public var backlog_limit_bytes: Int
    /// All replicas of the shard, also those without a link.
    public var replicas: [LinkedReplicaDocument]
    /// Copies that were begun since the primary's process started.
    public var full_syncs: Int
    /// Copies that did not reach their end.
    public var failed_syncs: Int
    /// Replicas that went on where they were.
    public var partial_syncs: Int

    package init(
        shard_id: String, primary_id: String, history_id: String?, offset: UInt64,
        backlog_start: UInt64, backlog_bytes: Int, backlog_limit_bytes: Int,
        replicas: [LinkedReplicaDocument], full_syncs: Int, failed_syncs: Int, partial_syncs: Int
    ) {
        self.shard_id = shard_id
        self.primary_id = primary_id
        self.history_id = history_id
        self.offset = offset
        self.backlog_start = backlog_start
        self.backlog_bytes = backlog_bytes
        self.backlog_limit_bytes = backlog_limit_bytes
        self.replicas = replicas
        self.full_syncs = full_syncs
        self.failed_syncs = failed_syncs
        self.partial_syncs = partial_syncs
    }
}

/// One replica, as its primary sees it.
public struct LinkedReplicaDocument: Codable, Hashable, Sendable {
    /// A node id: 40 hexadecimal digits.
    public var node_id: String
    /// `connecting`, `synchronizing` while it takes a copy, or `connected`.
    public var link: String
    /// The offset of the last effect that the replica has executed; null without a link.
    @Nullable public var offset: UInt64?
    /// Effects that the replica lacks; null without a link.
    @Nullable public var lag_bytes: UInt64?
    /// For how long it has missed something.
    @Nullable public var lag_ms: Int64?
    /// Time since its last message; null without a link.
    @Nullable public var last_heard_age_ms: Int64?
    /// Why its last link ended; null when none has.
    @Nullable public var last_end: String?

    package init(
        node_id: String, link: String, offset: UInt64?, lag_bytes: UInt64?, lag_ms: Int64?,
        last_heard_age_ms: Int64?, last_end: String?
    ) {
        self.node_id = node_id
        self.link = link
        self.offset = offset
        self.lag_bytes = lag_bytes
        self.lag_ms = lag_ms
        self.last_heard_age_ms = last_heard_age_ms
        self.last_end = last_end
    }
}

/// Whether the replicas of a shard have the keys, values and expiry times of their primary.
public struct ShardComparisonDocument: Codable, Hashable, Sendable {
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
    /// All replicas were compared to the end, and none differs.
    public var is_equal: Bool
    /// Of the stream, when the last slot was compared. Each slot is compared at one offset.
    public var offset: UInt64
    /// Keys of the primary.
    public var key_count: Int
    /// All replicas of the shard, also those that could not be compared.
    public var replicas: [ComparedReplicaDocument]

    package init(
        shard_id: String, is_equal: Bool, offset: UInt64, key_count: Int,
        replicas: [ComparedReplicaDocument]
    ) {
        self.shard_id = shard_id
        self.is_equal = is_equal
        self.offset = offset
        self.key_count = key_count
        self.replicas = replicas
    }
}

/// The differences between one replica and its primary.
public struct ComparedReplicaDocument: Codable, Hashable, Sendable {
    /// A node id: 40 hexadecimal digits.
    public var node_id: String
    /// Keys of the replica in the slots that were compared.
    public var key_count: Int
    /// Slots in which a key, a value or an expiry time differs.
    public var different_slots: [SlotRangeDocument]
    /// Why it was not compared to the end; null when it was.
    @Nullable public var failure: String?

    package init(
        node_id: String, key_count: Int, different_slots: [SlotRangeDocument], failure: String?
    ) {
        self.node_id = node_id
        self.key_count = key_count
        self.different_slots = different_slots
        self.failure = failure
    }
}
