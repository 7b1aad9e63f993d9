/// The answer to "how is the cluster?", as the node that answers sees it.
public struct ClusterDocument: Codable, Hashable, Sendable {
    /// 40 hexadecimal digits, drawn when the cluster was founded.
    public var id: String
    /// `healthy`, `degraded` or `failing`; the contract defines them by ``conditions``.
    public var health: String
    /// All of them, also those that hold.
    public var conditions: [ClusterConditionDocument]
    /// The node that answers.
    public var node_id: String
    /// Null while no leader is known here.
    @Nullable public var leader_id: String?
    /// The Raft term. It rises with each election.
    public var term: UInt64
    /// Log index of the last change of nodes, shards or slots.
    public var revision: UInt64
    /// The node has restarted and shows the last state on its disk.
    public var is_stale: Bool
    /// The level that every binary must know; see ``FeatureLevelDocument``.
    public var feature_level: Int
    /// `slots` or `databases`. Releases before 0.7.0 leave it out, and have `slots`.
    public var keyspace: String?
    /// `async` or `sync`.
    public var durability: String
    /// All members, whatever their health.
    public var node_count: Int
    /// The members by health, as the answering node sees them.
    public var nodes: NodeCountsDocument
    /// Spares do not count. Other shards without slots do.
    public var shard_count: Int
    /// Shards that serve at least one slot.
    public var serving_shard_count: Int
    /// Slots that a shard owns, of 16,384.
    public var slots_assigned: Int
    /// Slots that no shard owns. Commands for their keys fail.
    public var slots_unassigned: Int
    /// Slots whose primary is alive.
    public var slots_served: Int
    /// Slots whose primary is suspected by gossip.
    public var slots_suspect: Int
    /// Slots that nobody serves.
    public var slots_dead: Int
    /// How many voters may be lost.
    public var failure_tolerance: Int
    /// The operations that have not ended.
    public var active_operations: [ActiveOperationDocument]
    /// The automations of the leader that are paused now.
    public var pauses: [PauseDocument]
    /// Missing while the cluster has no archive.
    public var archive: ArchiveSummaryDocument?

    package init(
        id: String, health: String, conditions: [ClusterConditionDocument], node_id: String,
        leader_id: String?, term: UInt64, revision: UInt64, is_stale: Bool,
        feature_level: Int, durability: String, node_count: Int, nodes: NodeCountsDocument,
        shard_count: Int,
        serving_shard_count: Int, slots_assigned: Int,
        slots_unassigned: Int, slots_served: Int, slots_suspect: Int, slots_dead: Int,
        failure_tolerance: Int, active_operations: [ActiveOperationDocument],
        pauses: [PauseDocument]
    ) {
        self.id = id
        self.health = health
        self.conditions = conditions
        self.node_id = node_id
        self.leader_id = leader_id
        self.term = term
        self.revision = revision
        self.is_stale = is_stale
        self.feature_level = feature_level
        self.durability = durability
        self.node_count = node_count
        self.nodes = nodes
        self.shard_count = shard_count
        self.serving_shard_count = serving_shard_count
        self.slots_assigned = slots_assigned
        self.slots_unassigned = slots_unassigned
        self.slots_served = slots_served
        self.slots_suspect = slots_suspect
        self.slots_dead = slots_dead
        self.failure_tolerance = failure_tolerance
        self.active_operations = active_operations
        self.pauses = pauses
    }
}

/// One claim about the cluster that should hold, and whether it does.
public struct ClusterConditionDocument: Codable, Hashable, Sendable {
    /// A stable name, such as `leader_known` or `slots_served`.
    public var type: String
    /// False means trouble.
    public var is_ok: Bool
    /// The finding, often with the remedy. Its text may change.
    public var message: String

    package init(type: String, is_ok: Bool, message: String) {
        self.type = type
        self.is_ok = is_ok
        self.message = message
    }
}

/// Number of nodes by health.
public struct NodeCountsDocument: Codable, Hashable, Sendable {
    /// Nodes that answer probes.
    public var alive: Int
    /// Nodes that have missed a probe, and may still refute that.
    public var suspect: Int
    /// Nodes that have not refuted a suspicion in time, or whose end was reported.
    public var dead: Int
    /// Nodes that have announced their stop.
    public var left: Int

    package init(alive: Int, suspect: Int, dead: Int, left: Int) {
        self.alive = alive
        self.suspect = suspect
        self.dead = dead
        self.left = left
    }
}

/// An operation that has not ended.
public struct ActiveOperationDocument: Codable, Hashable, Sendable {
    /// A UUID, for `GET /v1/operations/{id}`.
    public var id: String
    /// An ``OperationKind``.
    public var kind: String
    /// The present step.
    public var phase: String

    package init(id: String, kind: String, phase: String) {
        self.id = id
        self.kind = kind
        self.phase = phase
    }
}

/// The feature level of the cluster, and what keeps it from rising.
public struct FeatureLevelDocument: Codable, Hashable, Sendable {
    /// From 1 on. It never falls.
    public var level: Int
    /// The first release that knows the level.
    public var release: String
    /// The highest level that the answering node knows, if it is above the cluster's.
    @Nullable public var next_level: Int?
    /// The first release that knows ``next_level``.
    @Nullable public var next_release: String?
    /// The members that do not know ``next_level``, or that did not answer.
    public var held_back_by: [MemberLevelDocument]

    package init(
        level: Int, release: String, next_level: Int?, next_release: String?,
        held_back_by: [MemberLevelDocument]
    ) {
        self.level = level
        self.release = release
        self.next_level = next_level
        self.next_release = next_release
        self.held_back_by = held_back_by
    }
}

/// The highest feature level that a member's binary knows.
public struct MemberLevelDocument: Codable, Hashable, Sendable {
    /// A node id: 40 hexadecimal digits.
    public var node_id: String
    /// Null when the member did not answer.
    @Nullable public var level: Int?

    package init(node_id: String, level: Int?) {
        self.node_id = node_id
        self.level = level
    }
}

/// Request: the feature level that the cluster should have.
public struct FeatureLevelRequestDocument: Codable, Hashable, Sendable {
    /// Not below the present one. Afterwards no member can return to an older binary.
    public var level: Int

    /// The body of `PUT /v1/cluster/feature_level`.
    public init(level: Int) {
        self.level = level
    }
}

/// Request: the nodes of a cluster to be.
public struct ClusterManifestDocument: Codable, Hashable, Sendable {
    /// At least one, and none twice. The slots are split evenly over their shards.
    public var nodes: [NodeTargetDocument]
    /// Nil for none. The number of nodes must be a multiple of one more than this. With
    /// databases: nil for all other nodes; those that are left over become spares.
    public var replicas_per_shard: Int?
    /// Whether the cluster gets its first spec. Nil for true.
    public var write_spec: Bool?
    /// `slots` or `databases`. Nil for `slots`.
    public var keyspace: String?

    /// The body of `POST /v1/cluster/bootstrap`.
    public init(
        nodes: [NodeTargetDocument], replicas_per_shard: Int? = nil, write_spec: Bool? = nil,
        keyspace: String? = nil
    ) {
        self.nodes = nodes
        self.replicas_per_shard = replicas_per_shard
        self.write_spec = write_spec
        self.keyspace = keyspace
    }
}

/// The committed state, to be kept as it is.
public struct SnapshotDocument: Codable, Hashable, Sendable {
    /// The cluster that it was taken of.
    public var cluster_id: String
    /// Log index of the last change of nodes, shards or slots.
    public var revision: UInt64
    /// Of the state, before base64.
    public var byte_count: Int
    /// Of the bytes, as eight hexadecimal digits.
    public var crc32c: String
    /// The bytes in base64.
    public var state: String

    package init(
        cluster_id: String, revision: UInt64, byte_count: Int, crc32c: String, state: String
    ) {
        self.cluster_id = cluster_id
        self.revision = revision
        self.byte_count = byte_count
        self.crc32c = crc32c
        self.state = state
    }
}
