// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// What the answering node knows about another one by gossip.
public struct GossipMemberDocument: Codable, Hashable, Sendable {
    /// A node id: 40 hexadecimal digits.
    public var node_id: String
    /// As gossip sees it from the node that answers.
    public var health: String
    /// Time since `health` last changed.
    public var health_age_ms: Int64
    /// Null if the answering node has not heard from it yet.
    @Nullable public var boot_epoch: UInt64?
    /// The member raises it to refute a suspicion (SWIM, section 4.2).
    public var incarnation: UInt64
    /// Time since its last message; null if none has come.
    @Nullable public var last_heard_age_ms: Int64?
    /// Round-trip time in microseconds, smoothed over the probes that were answered directly.
    @Nullable public var round_trip_us: Int64?
    /// How the last answered probe was answered. `direct`: by the member itself. `helper`: only
    /// through another node, so packets between the two are lost in one direction at least.
    /// `stream`: only over TCP, so UDP packets are lost.
    @Nullable public var reached_by: String?
    /// The nodes that suspect it independently. More of them shorten the suspicion (Lifeguard).
    public var accuser_ids: [String]
    /// Time until a suspect member is declared dead; null for others.
    @Nullable public var suspicion_remaining_ms: Int64?
    /// The `host:port` that the member announces.
    @Nullable public var heard_bus_address: String?

    package init(
        node_id: String,
        health: String,
        health_age_ms: Int64,
        boot_epoch: UInt64? = nil,
        incarnation: UInt64,
        last_heard_age_ms: Int64? = nil,
        round_trip_us: Int64? = nil,
        reached_by: String? = nil,
        accuser_ids: [String],
        suspicion_remaining_ms: Int64? = nil,
        heard_bus_address: String? = nil
    ) {
        self.node_id = node_id
        self.health = health
        self.health_age_ms = health_age_ms
        self.boot_epoch = boot_epoch
        self.incarnation = incarnation
        self.last_heard_age_ms = last_heard_age_ms
        self.round_trip_us = round_trip_us
        self.reached_by = reached_by
        self.accuser_ids = accuser_ids
        self.suspicion_remaining_ms = suspicion_remaining_ms
        self.heard_bus_address = heard_bus_address
    }
}

/// The gossip table of the answering node. The node itself is not listed.
public struct GossipMemberListDocument: Codable, Hashable, Sendable {
    /// The node whose table this is; it is not in the table.
    public var node_id: String
    /// Rises with each start of the answering node's process.
    public var boot_epoch: UInt64
    /// Lifeguard's local health: 0 is well.
    public var local_health_score: Int
    /// All other nodes that gossip knows.
    public var members: [GossipMemberDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(
        node_id: String,
        boot_epoch: UInt64,
        local_health_score: Int,
        members: [GossipMemberDocument],
        next_page_token: String? = nil
    ) {
        self.node_id = node_id
        self.boot_epoch = boot_epoch
        self.local_health_score = local_health_score
        self.members = members
        self.next_page_token = next_page_token
    }
}
