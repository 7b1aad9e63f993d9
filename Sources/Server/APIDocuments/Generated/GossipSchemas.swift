// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The responding node's gossip information about another node.
public struct GossipMemberDocument: Codable, Hashable, Sendable {
    /// A node ID: 40 hexadecimal digits.
    public var node_id: String
    /// The node's health, according to the responding node's failure detector.
    public var health: String
    /// Time since `health` last changed.
    public var health_age_ms: Int64
    /// How many times the node has started. Null if the responding node has not heard from it yet.
    @Nullable public var boot_epoch: UInt64?
    /// A counter that the node increases to prove that it is alive when it is suspected (SWIM,
    /// section 4.2).
    public var incarnation: UInt64
    /// The time since the node's last message, or null if none has arrived.
    @Nullable public var last_heard_age_ms: Int64?
    /// Round-trip time in microseconds, smoothed over the probes that were answered directly.
    @Nullable public var round_trip_us: Int64?
    /// How the last successful probe reached the node. `direct`: normally, over UDP. `helper`: only
    /// through another node, so direct packets are being lost in at least one direction. `stream`:
    /// only over TCP, so UDP packets are being lost.
    @Nullable public var reached_by: String?
    /// The nodes that independently suspect this node to be down. The more there are, the sooner it
    /// is declared dead.
    public var accuser_ids: [String]
    /// The time until a suspect node is declared dead. Null if the node is not suspect.
    @Nullable public var suspicion_remaining_ms: Int64?
    /// The cluster bus address that the node announces, as `host:port`.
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

/// The gossip table of the responding node. The node itself is not listed.
public struct GossipMemberListDocument: Codable, Hashable, Sendable {
    /// The node that reported the table.
    public var node_id: String
    /// A counter that increases each time the responding node starts.
    public var boot_epoch: UInt64
    /// The node's estimate of its own responsiveness (local health in the Lifeguard protocol). 0 is
    /// healthy, and higher is worse.
    public var local_health_score: Int
    /// All other nodes known through gossip.
    public var members: [GossipMemberDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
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
