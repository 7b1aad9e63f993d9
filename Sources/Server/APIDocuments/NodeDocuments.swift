/// One member, with what the node that answers observes of it.
public struct NodeDocument: Codable, Hashable, Sendable {
    /// 40 hexadecimal digits, as in `CLUSTER MYID`.
    public var id: String
    /// Where Redis clients connect, as `host:port`.
    public var address: String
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
    /// Number of slots that the node serves as primary.
    public var slot_count: Int
    /// A ``RaftMembership``.
    public var raft_role: String
    /// Of the Raft group.
    public var is_leader: Bool
    /// Whether this node answers.
    public var is_self: Bool
    /// Empty when nobody has said where it stands.
    public var zone: String
    /// `neutral`, `prefer`, `prefer_not` or `must_not`. The first three decide only between
    /// replicas with the same data.
    public var promotion_rule: String
    /// Null until the node has been heard of.
    @Nullable public var boot_epoch: UInt64?
    /// Of the last change to this record; `If-Match` compares it.
    public var revision: UInt64
    /// Whether the operator wants it to vote: `auto`, `prefer` or `never`.
    public var voting: String
    /// The machine that it runs on: its `--host-label`, or else `host`.
    public var host_label: String?
    /// Whether the autopilot empties it, and gives it nothing.
    public var is_leaving: Bool?
    /// The granted maintenance that covers it. Missing if there is none.
    public var maintenance_id: String?
    /// Why it cannot do its job although it is alive. Missing if it can, or if it is down.
    public var impairment: ImpairmentDocument?

    package init(
        id: String, address: String, host: String, resp_port: UInt16, http_port: UInt16,
        bus_port: UInt16, shard_id: String, role: String, health: String, slot_count: Int,
        raft_role: String, is_leader: Bool, is_self: Bool,
        zone: String, promotion_rule: String, boot_epoch: UInt64?, revision: UInt64, voting: String
    ) {
        self.id = id
        self.address = address
        self.host = host
        self.resp_port = resp_port
        self.http_port = http_port
        self.bus_port = bus_port
        self.shard_id = shard_id
        self.role = role
        self.health = health
        self.slot_count = slot_count
        self.raft_role = raft_role
        self.is_leader = is_leader
        self.is_self = is_self
        self.zone = zone
        self.promotion_rule = promotion_rule
        self.boot_epoch = boot_epoch
        self.revision = revision
        self.voting = voting
    }
}

/// All members at one revision.
public struct NodeListDocument: Codable, Hashable, Sendable {
    /// Log index of the last change of nodes, shards or slots.
    public var revision: UInt64
    /// Whatever their health.
    public var nodes: [NodeDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(revision: UInt64, nodes: [NodeDocument], next_page_token: String?) {
        self.revision = revision
        self.nodes = nodes
        self.next_page_token = next_page_token
    }
}

/// How to reach a node: its RESP address, and its bus port where that is not 10,000 above.
public struct NodeTargetDocument: Codable, Hashable, Sendable {
    /// `host:port` for Redis clients; an IPv6 address in brackets.
    public var address: String
    /// Where it is not 10,000 above the port in `address`.
    public var bus_port: Int?

    /// An item of `nodes` in a bootstrap.
    public init(address: String, bus_port: Int? = nil) {
        self.address = address
        self.bus_port = bus_port
    }
}

/// Request: a new node.
public struct NodeAdditionDocument: Codable, Hashable, Sendable {
    /// `host:port` for Redis clients; an IPv6 address in brackets.
    public var address: String
    /// Where it is not 10,000 above the port in `address`.
    public var bus_port: Int?
    /// The node takes the address of a member that is no longer there.
    public var take_over_address: Bool?
    /// The shard whose replica the node becomes. The operation ends when it is in sync.
    public var replica_of: String?

    /// The body of `POST /v1/nodes`.
    public init(address: String, bus_port: Int? = nil, take_over_address: Bool? = nil) {
        self.address = address
        self.bus_port = bus_port
        self.take_over_address = take_over_address
    }
}

/// Request: what a node is like. What is left out stays as it is.
public struct NodeDescriptionDocument: Codable, Hashable, Sendable {
    /// Empty: the node says it itself.
    public var zone: String?
    /// `neutral`, `prefer`, `prefer_not` or `must_not`.
    public var promotion_rule: String?
    /// Whether the autopilot empties it, and gives it nothing.
    public var is_leaving: Bool?

    /// The body of `PATCH /v1/nodes/{id}`.
    public init(zone: String? = nil, promotion_rule: String? = nil, is_leaving: Bool? = nil) {
        self.zone = zone
        self.promotion_rule = promotion_rule
        self.is_leaving = is_leaving
    }
}

/// Request: whom a node replicates.
public struct ReplicationDocument: Codable, Hashable, Sendable {
    /// The primary whose shard the node joins.
    public var primary_id: String

    /// The body of `PUT /v1/nodes/{id}/replication`.
    public init(primary_id: String) {
        self.primary_id = primary_id
    }
}

/// The role of a node in the Raft group.
public enum RaftMembership: String, Hashable, Sendable, CaseIterable {
    case voter
    case learner
    /// It learns the topology from the members.
    case none
}
