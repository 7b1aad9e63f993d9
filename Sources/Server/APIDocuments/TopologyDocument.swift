/// Nodes, shards and slots at one revision.
public struct TopologyDocument: Codable, Hashable, Sendable {
    /// 40 hexadecimal digits, drawn when the cluster was founded.
    public var cluster_id: String
    /// Log index of the last change of nodes, shards or slots.
    public var revision: UInt64
    /// The Raft leader; null while none is known here.
    @Nullable public var leader_id: String?
    /// Whatever their health.
    public var nodes: [TopologyNodeDocument]
    /// Shards without slots too.
    public var shards: [ShardDocument]
    /// Slots that a shard owns, of 16,384.
    public var slots_assigned: Int
    /// Ascending; empty when every slot has an owner.
    public var unassigned_slots: [SlotRangeDocument]
    /// Slots whose keys move one by one. Absent when there are none.
    public var open_slots: [OpenSlotDocument]?

    package init(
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

/// A slot that `CLUSTER SETSLOT` has opened. Each of its keys is at one of two shards.
public struct OpenSlotDocument: Codable, Hashable, Sendable {
    /// From 0 to 16383.
    public var slot: Int
    /// The migration that runs until the slot closes.
    public var operation_id: String
    /// It owns the slot until then.
    public var source_shard_id: String
    /// It has the keys that have moved.
    public var target_shard_id: String
    /// Keys move only to the target while this number stays the same. Null while they return.
    @Nullable public var open_revision: UInt64?

    package init(
        slot: Int, operation_id: String, source_shard_id: String, target_shard_id: String,
        open_revision: UInt64?
    ) {
        self.slot = slot
        self.operation_id = operation_id
        self.source_shard_id = source_shard_id
        self.target_shard_id = target_shard_id
        self.open_revision = open_revision
    }
}

/// A node as the topology shows it.
public struct TopologyNodeDocument: Codable, Hashable, Sendable {
    /// 40 hexadecimal digits, as in `CLUSTER MYID`.
    public var id: String
    /// The name or IP address that the node announces.
    public var host: String
    /// Redis clients.
    public var resp_port: UInt16
    /// This API.
    public var http_port: UInt16
    /// Redis clients with TLS; equal to `resp_port` if there is no plain one. Absent without TLS.
    public var resp_tls_port: UInt16?
    /// This API with TLS; the same as `http_port` if there is no plain one. Absent without TLS.
    public var http_tls_port: UInt16?
    /// Gossip and Raft.
    public var bus_port: UInt16
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
    /// `primary` or `replica`.
    public var role: String
    /// `alive`, `suspect`, `dead` or `left`, as gossip on the answering node sees it.
    public var health: String
    /// Log index of the last change to this record.
    public var revision: UInt64

    package init(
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
    /// 40 hexadecimal digits. It stays the same in a failover.
    public var id: String
    /// Counts changes of the primary or the membership; slot moves do not raise it.
    public var epoch: UInt64
    /// Revision at which the primary was set.
    public var config_epoch: UInt64
    /// The node that takes the shard's writes.
    public var primary_id: String
    /// Of the primary, as the node that answers observes it.
    public var health: String
    /// In sync or not.
    public var replica_ids: [String]
    /// The replicas that the log lists as in sync.
    public var in_sync_replica_ids: [String]
    /// From 0 to 16,384.
    public var slot_count: Int
    /// Ascending.
    public var slots: [SlotRangeDocument]
    /// Log index of the last change to this record.
    public var revision: UInt64

    package init(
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
    /// Log index of the last change of nodes, shards or slots.
    public var revision: UInt64
    /// Shards without slots too.
    public var shards: [ShardDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(revision: UInt64, shards: [ShardDocument], next_page_token: String?) {
        self.revision = revision
        self.shards = shards
        self.next_page_token = next_page_token
    }
}
