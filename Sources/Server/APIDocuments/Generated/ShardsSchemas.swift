// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The result for one replica.
public struct ComparedReplicaDocument: Codable, Hashable, Sendable {
    /// A node ID: 40 hexadecimal digits.
    public var node_id: String
    /// The number of keys on the replica in the compared slots.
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
    /// A shard ID: 40 hexadecimal digits.
    public var shard_id: String
    /// The ID of the shard's primary.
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

/// A request to promote a replica to primary.
public struct FailoverRequestDocument: Codable, Hashable, Sendable {
    /// The shard's ID, or a unique prefix of the ID.
    public var shard_id: String
    /// One of `graceful`, `forced`, `unsafe`.
    public var mode: String?
    /// The replica to promote. By default, the best replica is chosen.
    public var target_node_id: String?
    /// Fails over only if this node is still the shard's primary. Otherwise the request returns
    /// 412, or the operation fails if it was accepted but has not started.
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
    /// A node ID: 40 hexadecimal digits.
    public var node_id: String
    /// The state of the replication link. A `synchronizing` replica is receiving a full sync and
    /// serves no reads.
    public var link: String
    /// The replication offset that the replica has applied. Null if it is disconnected.
    @Nullable public var offset: UInt64?
    /// How many bytes the replica is behind. Null if it is disconnected.
    @Nullable public var lag_bytes: UInt64?
    /// How long ago the replica last had all writes. 0 if it has them now.
    @Nullable public var lag_ms: Int64?
    /// The time since the replica's last message. Null if it is disconnected.
    @Nullable public var last_heard_age_ms: Int64?
    /// The reason for the last disconnection, or null if there has been none.
    @Nullable public var last_end: String?
    /// The persistence mode that is in force on the replica. Omitted if it is disconnected, or runs
    /// 0.8.0.
    public var persistence: String?

    package init(
        node_id: String,
        link: String,
        offset: UInt64? = nil,
        lag_bytes: UInt64? = nil,
        lag_ms: Int64? = nil,
        last_heard_age_ms: Int64? = nil,
        last_end: String? = nil,
        persistence: String? = nil
    ) {
        self.node_id = node_id
        self.link = link
        self.offset = offset
        self.lag_bytes = lag_bytes
        self.lag_ms = lag_ms
        self.last_heard_age_ms = last_heard_age_ms
        self.last_end = last_end
        self.persistence = persistence
    }
}

/// A replica, with the responding node's assessment of whether it can be promoted.
public struct PreviewedCandidateDocument: Codable, Hashable, Sendable {
    /// A node ID: 40 hexadecimal digits.
    public var node_id: String
    /// `fit` if the node can be promoted now, or else the reason why not. `restarted` means that it
    /// has restarted and is not back in sync yet.
    public var verdict: String
    /// The node's preference for promotion in a failover. The replica with the most data always
    /// wins, so the rule only breaks ties. The exception is `must_not`, which allows promotion only
    /// in an `unsafe` failover.
    public var promotion_rule: String
    /// The node's zone, or an empty string if it has none.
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
    /// The type of this document. Always `shard`.
    public private(set) var object: String? = "shard"
    /// The shard ID: 40 hexadecimal digits. A failover does not change it.
    public var id: String
    /// Beta. A counter that increases when the shard's primary or membership changes, but not when
    /// its slots change.
    public var epoch: UInt64
    /// Beta. The revision at which the current primary took over.
    public var config_epoch: UInt64
    /// The ID of the shard's primary.
    public var primary_id: String
    /// The node's health, according to the responding node's failure detector.
    public var health: String
    /// The IDs of all replicas, whether or not they are in sync.
    public var replica_ids: [String]
    /// The replicas that the cluster has recorded as in sync. With `sync` durability, every reply
    /// waits for these replicas, and only they and those in `absent_replica_ids` can be promoted
    /// automatically. With `async`, a replica that has caught up can be promoted before it appears
    /// here.
    public var in_sync_replica_ids: [String]
    /// Beta. The number of copies that a write needs. With 2, the primary refuses writes while no
    /// replica is in sync.
    public var copy_floor: Int?
    /// Beta. The last replicas that were in sync, while the shard refuses writes without them. They
    /// have every acknowledged write, so they can be promoted automatically. Missing if there are
    /// none.
    public var absent_replica_ids: [String]?
    /// The number of slots that the shard owns.
    public var slot_count: Int
    /// The slot ranges, in ascending order.
    public var slots: [SlotRangeDocument]
    /// The Raft log index of the last change to this record.
    public var revision: UInt64

    package init(
        id: String,
        epoch: UInt64,
        config_epoch: UInt64,
        primary_id: String,
        health: String,
        replica_ids: [String],
        in_sync_replica_ids: [String],
        copy_floor: Int? = nil,
        absent_replica_ids: [String]? = nil,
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
        self.copy_floor = copy_floor
        self.absent_replica_ids = absent_replica_ids
        self.slot_count = slot_count
        self.slots = slots
        self.revision = revision
    }
}

/// Whether the replicas of a shard have the keys, values and expiry times of their primary.
public struct ShardComparisonDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `shard_comparison`.
    public private(set) var object: String? = "shard_comparison"
    /// A shard ID: 40 hexadecimal digits.
    public var shard_id: String
    /// Whether every replica was compared completely and none differs.
    public var is_equal: Bool
    /// Offset of the replication stream when the last slot was compared.
    public var offset: UInt64
    /// The number of keys on the primary.
    public var key_count: Int
    /// The results for all replicas, including those that could not be compared.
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

/// A page of shards, sorted by ID.
public struct ShardListDocument: Codable, Hashable, Sendable {
    /// The Raft log index of the last change to nodes, shards or slots.
    public var revision: UInt64
    /// The shards, including shards without slots.
    public var shards: [ShardDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(revision: UInt64, shards: [ShardDocument], next_page_token: String? = nil) {
        self.revision = revision
        self.shards = shards
        self.next_page_token = next_page_token
    }
}

/// A shard's replication status, as reported by its primary.
public struct ShardReplicationDocument: Codable, Hashable, Sendable {
    /// A shard ID: 40 hexadecimal digits.
    public var shard_id: String
    /// The ID of the shard's primary.
    public var primary_id: String
    /// The ID of the primary's replication history, similar to a Redis replication ID. Offsets are
    /// comparable only within one history. Null if the shard has no replicas.
    @Nullable public var history_id: String?
    /// Length of the replication stream in bytes, since the shard's first write.
    public var offset: UInt64
    /// The oldest offset in the replication backlog. A replica that has reached this offset does
    /// not need a full sync.
    public var backlog_start: UInt64
    /// The memory that the replication backlog currently uses.
    public var backlog_bytes: Int
    /// The size at which the backlog starts dropping its oldest writes.
    public var backlog_limit_bytes: Int
    /// All replicas of the shard, including disconnected replicas.
    public var replicas: [LinkedReplicaDocument]
    /// The number of full syncs begun since the primary started.
    public var full_syncs: Int
    /// The number of full syncs that did not finish.
    public var failed_syncs: Int
    /// The number of partial resyncs, which send only the missing writes.
    public var partial_syncs: Int
    /// What an acknowledged write survives now. `durable`: it is on the disk of every in-sync
    /// member. `sync_without_fsync`: every in-sync member has it, but a power failure can lose it.
    /// `switching`: durability has become `sync`, and an in-sync replica still lacks earlier
    /// writes. `async`: a failover can lose it. `unknown`: an in-sync replica is disconnected, or
    /// runs 0.8.0. Omitted if the primary runs 0.8.0.
    public var guarantee: String?
    /// The persistence mode that is in force on the primary. Omitted if it runs 0.8.0.
    public var persistence: String?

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
        partial_syncs: Int,
        guarantee: String? = nil,
        persistence: String? = nil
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
        self.guarantee = guarantee
        self.persistence = persistence
    }
}
