// The load of the whole cluster in one reply, for tools that show it.

/// What the members of the cluster hold and do.
public struct NodeStatisticsListDocument: Codable, Hashable, Sendable {
    /// In the order of their ids.
    public var nodes: [NodeStatisticsDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(nodes: [NodeStatisticsDocument], next_page_token: String?) {
        self.nodes = nodes
        self.next_page_token = next_page_token
    }
}

/// One member, and what it has reported.
public struct NodeStatisticsDocument: Codable, Hashable, Sendable {
    /// A node id: 40 hexadecimal digits.
    public var node_id: String
    /// Null if the node is down, has not answered within a second, or runs a slow script.
    @Nullable public var usage: NodeUsageDocument?

    package init(node_id: String, usage: NodeUsageDocument?) {
        self.node_id = node_id
        self.usage = usage
    }
}

/// The keys, the memory and the clients of one node.
public struct NodeUsageDocument: Codable, Hashable, Sendable {
    /// Keys in the node's store. A replica counts its copies.
    public var key_count: Int
    /// Memory of keys, values and tables.
    public var memory_bytes: Int
    /// The setting `--max-memory`; null without a limit.
    @Nullable public var memory_limit_bytes: Int?
    /// Redis commands that were answered since the process started.
    public var commands_total: UInt64
    /// Error replies since then, without `MOVED` and `ASK`.
    public var errors_total: UInt64?
    /// Executions since then by their time. Item `i` counts those below 2^(10 + `i`) ns that no
    /// earlier item counts.
    public var duration_counts: [UInt64]?
    /// Open connections of Redis clients.
    public var connected_clients: Int
    /// The replicas of a primary, as it sees them. Empty for a replica.
    public var replicas: [LinkedReplicaDocument]

    package init(
        key_count: Int, memory_bytes: Int, memory_limit_bytes: Int?, commands_total: UInt64,
        connected_clients: Int, replicas: [LinkedReplicaDocument]
    ) {
        self.key_count = key_count
        self.memory_bytes = memory_bytes
        self.memory_limit_bytes = memory_limit_bytes
        self.commands_total = commands_total
        self.connected_clients = connected_clients
        self.replicas = replicas
    }
}

/// One number for each slot.
public struct SlotWeightsDocument: Codable, Hashable, Sendable {
    /// `keys`, `memory` in bytes, or `traffic` in bytes per second.
    public var measure: String
    /// 16,384 numbers; the index is the slot.
    public var weights: [UInt64]
    /// Slots that no primary has reported. Their weight is 0.
    public var unreported_slots: [SlotRangeDocument]

    package init(measure: String, weights: [UInt64], unreported_slots: [SlotRangeDocument]) {
        self.measure = measure
        self.weights = weights
        self.unreported_slots = unreported_slots
    }
}
