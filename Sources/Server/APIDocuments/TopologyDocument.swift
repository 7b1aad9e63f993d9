package import EmberCluster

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
    /// `primary`, `replica` or `spare`.
    public var role: String
    /// `alive`, `suspect`, `dead` or `left`, as gossip on the answering node sees it.
    public var health: String
    /// Log index of the last change to this record.
    public var revision: UInt64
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

extension TopologyNodeDocument {
    package init(_ node: ClusterNode, in state: ClusterState, health: String) {
        self.init(
            id: node.id.description, host: node.address.host, resp_port: node.address.respPort,
            http_port: node.address.httpPort, resp_tls_port: node.tls?.resp,
            http_tls_port: node.tls?.http, bus_port: node.address.busPort,
            shard_id: node.shard.description, role: MemberRole(of: node.id, in: state).rawValue,
            health: health, revision: node.revision)
    }
}

extension OpenSlotDocument {
    package init(_ open: OpenSlot, revision: Revision?) {
        self.init(
            slot: open.slot.index, operation_id: open.job.description,
            source_shard_id: open.source.description, target_shard_id: open.target.description,
            open_revision: revision)
    }
}

extension ShardDocument {
    package init(_ shard: Shard, health: String, _ ownership: SlotOwnership) {
        self.init(
            id: shard.id.description, epoch: shard.epoch.rawValue, config_epoch: shard.configEpoch,
            primary_id: shard.primary.description, health: health,
            replica_ids: shard.replicas.map(\.description),
            in_sync_replica_ids: shard.replicas.filter { shard.isInSync(anyOf: [$0]) }
                .map(\.description),
            slot_count: ownership.count(of: shard.id), slots: ownership.ranges(of: shard.id),
            revision: shard.revision)
    }
}
