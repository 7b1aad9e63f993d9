// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The node that is to serve nothing.
public struct DrainRequestDocument: Codable, Hashable, Sendable {
    /// Its id, a unique prefix of that, its address, or `self`.
    public var node_id: String

    /// Creates the document. The server validates the values.
    public init(node_id: String) {
        self.node_id = node_id
    }
}

/// One check.
public struct HealthCheckDocument: Codable, Hashable, Sendable {
    /// A stable name, such as `caught_up` or `lease`. `?exclude=` accepts it.
    public var name: String
    /// False makes `/readyz` answer 503, unless the check is advisory.
    public var is_ok: Bool
    /// True when the node is ready even if the check fails.
    public var is_advisory: Bool
    /// One clause for people. Its text may change.
    public var message: String

    package init(name: String, is_ok: Bool, is_advisory: Bool, message: String) {
        self.name = name
        self.is_ok = is_ok
        self.is_advisory = is_advisory
        self.message = message
    }
}

/// The result of a probe.
public struct HealthReportDocument: Codable, Hashable, Sendable {
    /// One of `ok`, `failing`.
    public var status: String
    /// The failed checks; with `verbose` all checks.
    public var checks: [HealthCheckDocument]

    package init(status: String, checks: [HealthCheckDocument]) {
        self.status = status
        self.checks = checks
    }
}

/// Why a member that is alive cannot do its job. A node that is healthy or down has none. The
/// values are those at the time when the leader noticed the cause.
public struct ImpairmentDocument: Codable, Hashable, Sendable {
    /// If there are several, the first of this list.
    public var cause: String
    /// The cause and the measured value, in words.
    public var message: String
    /// The share of the time, or of the pings, that was lost. Missing for `fsync_overdue`.
    public var lost_percent: Int?
    /// For how long the fsync had not returned. Only for `fsync_overdue`.
    public var fsync_ms: Int?
    /// The other ends of the links that lose packets, or the primary that it cannot follow.
    public var peer_ids: [String]
    /// Whether other nodes are impaired as well, so that moving its work would not help.
    public var is_widespread: Bool

    package init(
        cause: String,
        message: String,
        lost_percent: Int? = nil,
        fsync_ms: Int? = nil,
        peer_ids: [String],
        is_widespread: Bool
    ) {
        self.cause = cause
        self.message = message
        self.lost_percent = lost_percent
        self.fsync_ms = fsync_ms
        self.peer_ids = peer_ids
        self.is_widespread = is_widespread
    }
}

/// One line that a node has logged.
public struct LogLineDocument: Codable, Hashable, Sendable {
    /// Counts the lines of the node's process.
    public var number: UInt64
    /// As on standard error, in the node's `--log-format`. It is cut after 4 KiB.
    public var text: String

    package init(number: UInt64, text: String) {
        self.number = number
        self.text = text
    }
}

/// A page of the recent log of a node, the newest line first.
public struct LogLineListDocument: Codable, Hashable, Sendable {
    /// The newest first.
    public var lines: [LogLineDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(lines: [LogLineDocument], next_page_token: String? = nil) {
        self.lines = lines
        self.next_page_token = next_page_token
    }
}

/// A member, as the answering node sees it.
public struct NodeDocument: Codable, Hashable, Sendable {
    /// 40 hexadecimal digits, as in `CLUSTER MYID`.
    public var id: String
    /// `host:port` for Redis clients.
    public var address: String
    /// The name or IP address that the node announces.
    public var host: String
    /// Redis clients.
    public var resp_port: UInt16
    /// This API.
    public var http_port: UInt16
    /// Redis clients with TLS; the same as `resp_port` if there is no plain one. Absent without
    /// TLS.
    public var resp_tls_port: UInt16?
    /// This API with TLS; the same as `http_port` if there is no plain one. Absent without TLS.
    public var http_tls_port: UInt16?
    /// Gossip and Raft.
    public var bus_port: UInt16
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
    /// A spare has no slots and no replicas, and no migration is bringing it slots. Its `shard_id`
    /// names an empty shard of its own.
    public var role: String
    /// As gossip sees it from the node that answers.
    public var health: String
    /// Slots served as primary.
    public var slot_count: Int
    /// `none`: the node is not in the Raft group, and learns the topology from other nodes.
    public var raft_role: String
    /// Whether the node leads the Raft group.
    public var is_leader: Bool
    /// Whether this node answers.
    public var is_self: Bool
    /// The zone of the node; empty if it has none.
    public var zone: String
    /// Whether the node should become the primary of its shard. The replica with the most data
    /// always wins; the rule decides between replicas with the same data. `must_not`: only an
    /// `unsafe` failover promotes the node.
    public var promotion_rule: String
    /// How often the node was started. Null if the answering node has not heard from it yet.
    @Nullable public var boot_epoch: UInt64?
    /// Revision of the last change to this node. `If-Match` compares it.
    public var revision: UInt64
    /// One of `auto`, `prefer`, `never`.
    public var voting: String
    /// The machine that it runs on: its `--host-label`, or else `host`.
    public var host_label: String?
    /// Whether the autopilot empties the node, and gives it nothing.
    public var is_leaving: Bool?
    /// The granted maintenance that covers it. Missing if there is none.
    public var maintenance_window_id: String?
    /// Why it cannot do its job although it is alive. Missing if it can, or if it is down.
    public var impairment: ImpairmentDocument?

    package init(
        id: String,
        address: String,
        host: String,
        resp_port: UInt16,
        http_port: UInt16,
        resp_tls_port: UInt16? = nil,
        http_tls_port: UInt16? = nil,
        bus_port: UInt16,
        shard_id: String,
        role: String,
        health: String,
        slot_count: Int,
        raft_role: String,
        is_leader: Bool,
        is_self: Bool,
        zone: String,
        promotion_rule: String,
        boot_epoch: UInt64? = nil,
        revision: UInt64,
        voting: String,
        host_label: String? = nil,
        is_leaving: Bool? = nil,
        maintenance_window_id: String? = nil,
        impairment: ImpairmentDocument? = nil
    ) {
        self.id = id
        self.address = address
        self.host = host
        self.resp_port = resp_port
        self.http_port = http_port
        self.resp_tls_port = resp_tls_port
        self.http_tls_port = http_tls_port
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
        self.host_label = host_label
        self.is_leaving = is_leaving
        self.maintenance_window_id = maintenance_window_id
        self.impairment = impairment
    }
}

/// A node to add.
public struct NodeAdditionRequestDocument: Codable, Hashable, Sendable {
    /// `host:port` for Redis clients; an IPv6 address in brackets.
    public var address: String
    /// Needed only if it is not the port in `address` plus 10,000.
    public var bus_port: Int?
    /// Whether the node may take the address of another member. That member stays in the cluster
    /// without an address, and keeps its slots, until it is removed or returns at another address.
    /// Left out, it is `false`.
    public var take_over_address: Bool?
    /// The shard whose replica the node becomes. The operation then succeeds when the replica is in
    /// sync. The node may be a member already, but no replica of another shard.
    public var replica_of: String?

    /// Creates the document. The server validates the values.
    public init(
        address: String,
        bus_port: Int? = nil,
        take_over_address: Bool? = nil,
        replica_of: String? = nil
    ) {
        self.address = address
        self.bus_port = bus_port
        self.take_over_address = take_over_address
        self.replica_of = replica_of
    }
}

/// Properties of a node. Properties that are left out keep their values.
public struct NodeChangeDocument: Codable, Hashable, Sendable {
    /// The zone of the node, for example a rack or an availability zone. It overrides the node's
    /// `--zone`. An empty text ends that.
    public var zone: String?
    /// Whether the node should become the primary of its shard. The replica with the most data
    /// always wins; the rule decides between replicas with the same data. `must_not`: only an
    /// `unsafe` failover promotes the node.
    public var promotion_rule: String?
    /// Whether the autopilot empties the node, and gives it nothing. It has no effect without a
    /// spec.
    public var is_leaving: Bool?

    /// Creates the document. The server validates the values.
    public init(zone: String? = nil, promotion_rule: String? = nil, is_leaving: Bool? = nil) {
        self.zone = zone
        self.promotion_rule = promotion_rule
        self.is_leaving = is_leaving
    }
}

/// All members, by id.
public struct NodeListDocument: Codable, Hashable, Sendable {
    /// Log index of the last change of nodes, shards or slots.
    public var revision: UInt64
    /// Whatever their health.
    public var nodes: [NodeDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(revision: UInt64, nodes: [NodeDocument], next_page_token: String? = nil) {
        self.revision = revision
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

    package init(node_id: String, usage: NodeUsageDocument? = nil) {
        self.node_id = node_id
        self.usage = usage
    }
}

/// What the members of the cluster hold and do.
public struct NodeStatisticsListDocument: Codable, Hashable, Sendable {
    /// In the order of their ids.
    public var nodes: [NodeStatisticsDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(nodes: [NodeStatisticsDocument], next_page_token: String? = nil) {
        self.nodes = nodes
        self.next_page_token = next_page_token
    }
}

/// The keys, the memory and the clients of one node.
public struct NodeUsageDocument: Codable, Hashable, Sendable {
    /// Keys in the node's store. A replica counts its copies.
    public var key_count: Int
    /// Of keys, values and tables.
    public var memory_bytes: Int
    /// The setting `--max-memory`; null without a limit.
    @Nullable public var memory_limit_bytes: Int?
    /// Redis commands that were answered since the process started.
    public var commands_total: UInt64
    /// Error replies since the process started, without the redirects `MOVED` and `ASK`.
    public var errors_total: UInt64?
    /// Executions of commands since the process started, by their time. Item `i` counts those below
    /// 2^(10 + `i`) ns that no earlier item counts. The network and the waits for replicas or disks
    /// are not included.
    public var duration_counts: [UInt64]?
    /// Open connections of Redis clients.
    public var connected_clients: Int
    /// The replicas of a primary, as it sees them. Empty for a replica.
    public var replicas: [LinkedReplicaDocument]

    package init(
        key_count: Int,
        memory_bytes: Int,
        memory_limit_bytes: Int? = nil,
        commands_total: UInt64,
        errors_total: UInt64? = nil,
        duration_counts: [UInt64]? = nil,
        connected_clients: Int,
        replicas: [LinkedReplicaDocument]
    ) {
        self.key_count = key_count
        self.memory_bytes = memory_bytes
        self.memory_limit_bytes = memory_limit_bytes
        self.commands_total = commands_total
        self.errors_total = errors_total
        self.duration_counts = duration_counts
        self.connected_clients = connected_clients
        self.replicas = replicas
    }
}

/// Whom a node replicates.
public struct ReplicationRequestDocument: Codable, Hashable, Sendable {
    /// The primary whose shard the node joins.
    public var primary_id: String

    /// Creates the document. The server validates the values.
    public init(primary_id: String) {
        self.primary_id = primary_id
    }
}

/// Keys or writes that a node does not use any more, and that no other node is known to hold.
public struct SetAsideDocument: Codable, Hashable, Sendable {
    /// For `DELETE /v1/set_aside/{id}`.
    public var id: String
    /// `damaged`: the part of the key log from a damaged record on. `diverged`: what the shard's
    /// primary lacked, or may have lacked, when this node got a new copy or left the shard.
    /// `orphaned`: keys of slots that went to another shard without them, by an assignment or an
    /// unsafe cancellation, or of a shard that was down when this node left it.
    public var reason: String
    /// Paths relative to the node's data directory.
    public var files: [String]
    /// Of all its files.
    public var byte_count: Int

    package init(id: String, reason: String, files: [String], byte_count: Int) {
        self.id = id
        self.reason = reason
        self.files = files
        self.byte_count = byte_count
    }
}

/// The data that the answering node has set aside.
public struct SetAsideListDocument: Codable, Hashable, Sendable {
    /// The node that answers.
    public var node_id: String
    /// By id.
    public var set_aside: [SetAsideDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(node_id: String, set_aside: [SetAsideDocument], next_page_token: String? = nil) {
        self.node_id = node_id
        self.set_aside = set_aside
        self.next_page_token = next_page_token
    }
}

/// The running program.
public struct VersionDocument: Codable, Hashable, Sendable {
    /// Always `ember-cluster`.
    public var name: String
    /// The release of the binary.
    public var version: String
    /// The prefix of the paths: `v1`.
    public var api_version: String
    /// The Git commit of the build; null if it is not known.
    @Nullable public var commit: String?

    package init(name: String, version: String, api_version: String, commit: String? = nil) {
        self.name = name
        self.version = version
        self.api_version = api_version
        self.commit = commit
    }
}
