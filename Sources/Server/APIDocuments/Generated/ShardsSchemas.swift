// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The result for one replica.
public struct ComparedReplicaDocument: Codable, Hashable, Sendable {
    /// A node id: 40 hexadecimal digits.
    public var node_id: String
    /// Keys of the replica in the slots that were compared.
    public var key_count: Int
    /// Slots in which a key, a value or an expiry time differs.
    public var different_slots: [SlotRangeDocument]
    /// Why the comparison did not finish. Null if it did.
    @Nullable public var failure: String?

    package init(
        node_id: String,
        key_count: Int,
        different_slots: [SlotRangeDocument],
        failure: String? = nil
    ) {
        self.node_id = node_id
        self.key_count = key_count
        self.different_slots = different_slots
        self.failure = failure
    }
}

/// The expected result of a failover of the shard now.
public struct FailoverPreviewDocument: Codable, Hashable, Sendable {
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
    /// The node that takes the shard's writes.
    public var primary_id: String
    /// The replica that would become the primary; null if none could.
    @Nullable public var target_node_id: String?
    /// Why the leader would skip an automatic failover; null if it would not.
    @Nullable public var skip_reason: String?
    /// The replicas, best first.
    public var candidates: [PreviewedCandidateDocument]

    package init(
        shard_id: String,
        primary_id: String,
        target_node_id: String? = nil,
        skip_reason: String? = nil,
        candidates: [PreviewedCandidateDocument]
    ) {
        self.shard_id = shard_id
        self.primary_id = primary_id
        self.target_node_id = target_node_id
        self.skip_reason = skip_reason
        self.candidates = candidates
    }
}

/// Another primary for a shard.
public struct FailoverRequestDocument: Codable, Hashable, Sendable {
    /// A shard id, or a unique prefix of one.
    public var shard_id: String
    /// One of `graceful`, `forced`, `unsafe`.
    public var mode: String?
    /// The next primary. Without it the best replica is taken.
    public var target_node_id: String?
    /// Fail over only while this node is the primary of the shard. Otherwise the reply is 412, and
    /// an operation that has not begun fails.
    public var expected_primary_id: String?

    /// Creates the document. The server validates the values.
    public init(
        shard_id: String,
        mode: String? = nil,
        target_node_id: String? = nil,
        expected_primary_id: String? = nil
    ) {
        self.shard_id = shard_id
        self.mode = mode
        self.target_node_id = target_node_id
        self.expected_primary_id = expected_primary_id
    }
}

/// A replica, as its primary sees it.
public struct LinkedReplicaDocument: Codable, Hashable, Sendable {
    /// A node id: 40 hexadecimal digits.
    public var node_id: String
    /// A replica that is `synchronizing` receives a full copy and answers no reads.
    public var link: String
    /// The offset of the last effect that it has executed. Null without a link.
    @Nullable public var offset: UInt64?
    /// Effects that the replica lacks; null without a link.
    @Nullable public var lag_bytes: UInt64?
    /// How long ago the replica last had all writes. 0 if it has them now.
    @Nullable public var lag_ms: Int64?
    /// Time since its last message; null without a link.
    @Nullable public var last_heard_age_ms: Int64?
    /// Why the last link ended. Null if no link has ended.
    @Nullable public var last_end: String?

    package init(
        node_id: String,
        link: String,
        offset: UInt64? = nil,
        lag_bytes: UInt64? = nil,
        lag_ms: Int64? = nil,
        last_heard_age_ms: Int64? = nil,
        last_end: String? = nil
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

/// A replica, as the answering node judges it.
public struct PreviewedCandidateDocument: Codable, Hashable, Sendable {
    /// A node id: 40 hexadecimal digits.
    public var node_id: String
    /// Why the node cannot become the primary now; `fit` if nothing speaks against it. `restarted`:
    /// it has restarted and is not in sync again yet.
    public var verdict: String
    /// Whether the node should become the primary of its shard. The replica with the most data
    /// always wins; the rule decides between replicas with the same data. `must_not`: only an
    /// `unsafe` failover promotes the node.
    public var promotion_rule: String
    /// Empty when it has none.
    public var zone: String

    package init(node_id: String, verdict: String, promotion_rule: String, zone: String) {
        self.node_id = node_id
        self.verdict = verdict
        self.promotion_rule = promotion_rule
        self.zone = zone
    }
}

/// A primary, its replicas, and the slots they serve.
public struct ShardDocument: Codable, Hashable, Sendable {
    /// 40 hexadecimal digits. It stays the same in a failover.
    public var id: String
    /// Counts changes of the primary and of the members. Slot changes do not raise it.
    public var epoch: UInt64
    /// Revision at which the primary was set.
    public var config_epoch: UInt64
    /// The node that takes the shard's writes.
    public var primary_id: String
    /// As gossip sees it from the node that answers.
    public var health: String
    /// In sync or not.
    public var replica_ids: [String]
    /// The replicas that the log lists as in sync. In `sync` every reply waits for them, and only
    /// they take over by themselves. In `async` a replica that has caught up may take over before
    /// it is listed.
    public var in_sync_replica_ids: [String]
    /// From 0 to 16,384.
    public var slot_count: Int
    /// Ascending.
    public var slots: [SlotRangeDocument]
    /// Log index of the last change to this record.
    public var revision: UInt64

    package init(
        id: String,
        epoch: UInt64,
        config_epoch: UInt64,
        primary_id: String,
        health: String,
        replica_ids: [String],
        in_sync_replica_ids: [String],
        slot_count: Int,
        slots: [SlotRangeDocument],
        revision: UInt64
    ) {
        self.id = id
        self.epoch = epoch
        self.config_epoch = config_epoch
        self.primary_id = primary_id
        self.health = health
        self.replica_ids = replica_ids
        self.in_sync_replica_ids = in_sync_replica_ids
        self.slot_count = slot_count
        self.slots = slots
        self.revision = revision
    }
}

/// Whether the replicas of a shard have the keys, values and expiry times of their primary.
public struct ShardComparisonDocument: Codable, Hashable, Sendable {
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
    /// Whether every replica was compared completely and none differs.
    public var is_equal: Bool
    /// Offset of the replication stream when the last slot was compared.
    public var offset: UInt64
    /// Keys of the primary.
    public var key_count: Int
    /// All replicas of the shard, also those that could not be compared.
    public var replicas: [ComparedReplicaDocument]

    package init(
        shard_id: String,
        is_equal: Bool,
        offset: UInt64,
        key_count: Int,
        replicas: [ComparedReplicaDocument]
    ) {
        self.shard_id = shard_id
        self.is_equal = is_equal
        self.offset = offset
        self.key_count = key_count
        self.replicas = replicas
    }
}

/// All shards, by id.
public struct ShardListDocument: Codable, Hashable, Sendable {
    /// Log index of the last change of nodes, shards or slots.
    public var revision: UInt64
    /// Shards without slots too.
    public var shards: [ShardDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(revision: UInt64, shards: [ShardDocument], next_page_token: String? = nil) {
        self.revision = revision
        self.shards = shards
        self.next_page_token = next_page_token
    }
}

/// The progress of the replicas of a shard, as their primary sees it.
public struct ShardReplicationDocument: Codable, Hashable, Sendable {
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
    /// The node that takes the shard's writes.
    public var primary_id: String
    /// Id of the replication history that the primary has started. Offsets can be compared only
    /// within one history. Null while the shard has no replicas.
    @Nullable public var history_id: String?
    /// Length of the replication stream in bytes, since the shard's first write.
    public var offset: UInt64
    /// Offset where the backlog begins. A replica that has all writes up to here needs no full
    /// copy.
    public var backlog_start: UInt64
    /// Memory that the backlog takes now.
    public var backlog_bytes: Int
    /// The size at which the backlog drops its oldest effects.
    public var backlog_limit_bytes: Int
    /// All replicas of the shard, also those without a link.
    public var replicas: [LinkedReplicaDocument]
    /// Full copies that were started since the primary's process started.
    public var full_syncs: Int
    /// Full copies that did not finish.
    public var failed_syncs: Int
    /// Synchronisations that needed only the missing writes.
    public var partial_syncs: Int

    package init(
        shard_id: String,
        primary_id: String,
        history_id: String? = nil,
        offset: UInt64,
        backlog_start: UInt64,
        backlog_bytes: Int,
        backlog_limit_bytes: Int,
        replicas: [LinkedReplicaDocument],
        full_syncs: Int,
        failed_syncs: Int,
        partial_syncs: Int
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
