/// Nodes, shards and slots at one revision.
public struct TopologyDocument: Codable, Hashable, Sendable {
    public var cluster_id: String
    public var revision: UInt64
    @Nullable public var leader_id: String?
    public var nodes: [TopologyNodeDocument]
    public var shards: [ShardDocument]
    public var slots_assigned: Int
    public var unassigned_slots: [SlotRangeDocument]

    public init(
        cluster_id: String, revision: UInt64, leader_id: String?, nodes: [TopologyNodeDocument],
        shards: [ShardDocument], slots_assigned: Int, unassigned_slots: [SlotRangeDocument]
    ) {
        self.cluster_id = cluster_id
        self.revision = revision
        self.leader_id = leader_id
        self.nodes = nodes
        self.shards = shards
        self.slots_assigned = slots_assigned
        self.unassigned_slots = unassigned_slots
    }
}

/// A node as the topology shows it.
public struct TopologyNodeDocument: Codable, Hashable, Sendable {
    public var id: String
    public var host: String
    /// Redis clients.
    public var resp_port: UInt16
    /// This API.
    public var http_port: UInt16
    /// Gossip and Raft.
    public var bus_port: UInt16
    public var shard_id: String
    public var role: String
    public var health: String
    public var revision: UInt64

    public init(
        id: String, host: String, resp_port: UInt16, http_port: UInt16, bus_port: UInt16,
        shard_id: String, role: String, health: String, revision: UInt64
    ) {
        self.id = id
        self.host = host
        self.resp_port = resp_port
        self.http_port = http_port
        self.bus_port = bus_port
        self.shard_id = shard_id
        self.role = role
        self.health = health
        self.revision = revision
    }
}

/// A primary, its replicas, and the slots they serve.
public struct ShardDocument: Codable, Hashable, Sendable {
    public var id: String
    /// Counts changes of the primary or the membership; slot moves do not raise it.
    public var epoch: UInt64
    /// Revision at which the primary was set.
    public var config_epoch: UInt64
    public var primary_id: String
    /// Of the primary, as the node that answers observes it.
    public var health: String
    public var replica_ids: [String]
    /// The replicas that the log lists as in sync.
    public var in_sync_replica_ids: [String]
    public var slot_count: Int
    public var slots: [SlotRangeDocument]
    public var revision: UInt64

    public init(
        id: String, epoch: UInt64, config_epoch: UInt64, primary_id: String, health: String,
        replica_ids: [String], in_sync_replica_ids: [String], slot_count: Int,
        slots: [SlotRangeDocument], revision: UInt64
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

/// All shards at one revision.
public struct ShardListDocument: Codable, Hashable, Sendable {
    public var revision: UInt64
    public var shards: [ShardDocument]

    public init(revision: UInt64, shards: [ShardDocument]) {
        self.revision = revision
        self.shards = shards
    }
}
