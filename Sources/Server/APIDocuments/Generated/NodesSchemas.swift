// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The recent executions of one command. A command inside a script or a transaction also counts for
/// `eval`, `fcall` or `exec`.
public struct CommandLoadDocument: Codable, Hashable, Sendable {
    /// Such as `get` or `cluster|nodes`.
    public var name: String
    /// The rate of executions.
    public var calls_per_second: Double
    /// The execution time for each second. It can exceed 1 with several I/O threads.
    public var time_share: Double

    package init(name: String, calls_per_second: Double, time_share: Double) {
        self.name = name
        self.calls_per_second = calls_per_second
        self.time_share = time_share
    }
}

/// A request to move all work off a node.
public struct DrainRequestDocument: Codable, Hashable, Sendable {
    /// The node to drain: its ID, a unique ID prefix, its address, or `self`.
    public var node_id: String

    /// Creates the document. The server validates the values.
    public init(node_id: String) {
        self.node_id = node_id
    }
}

/// One health check of a node.
public struct HealthCheckDocument: Codable, Hashable, Sendable {
    /// A stable name, such as `caught_up` or `lease`, which you can pass to `exclude`.
    public var name: String
    /// Whether the check passes. A failed check makes `/readyz` return 503, unless the check is
    /// advisory.
    public var is_ok: Bool
    /// True when the node is ready even if the check fails.
    public var is_advisory: Bool
    /// A readable explanation. Do not parse it, because the wording may change.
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
    /// Beta. The failed checks, or all checks if you pass `verbose`.
    public var checks: [HealthCheckDocument]

    package init(status: String, checks: [HealthCheckDocument]) {
        self.status = status
        self.checks = checks
    }
}

/// The reason why a live node is not working properly, such as a slow disk or packet loss. The
/// values were measured when the leader noticed the cause.
public struct ImpairmentDocument: Codable, Hashable, Sendable {
    /// The cause. If several causes apply, this is the first in the list of possible values.
    public var cause: String
    /// The cause and the measured value, in words.
    public var message: String
    /// The percentage of time or of pings that was lost. Omitted for `fsync_overdue`.
    public var lost_percent: Int?
    /// How long the fsync call had been blocked. Present only for `fsync_overdue`.
    public var fsync_ms: Int?
    /// The nodes to which this node is losing packets, or the primary that it cannot replicate
    /// from.
    public var peer_ids: [String]
    /// Whether other nodes are impaired too, so that moving this node's work would not help.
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

/// The latency that clients have at each node.
public struct LatencyDocument: Codable, Hashable, Sendable {
    /// The values cover this much time up to now.
    public var window_ms: Int
    /// The cluster setting `slow_latency_ms`.
    public var threshold_ms: Int
    /// The nodes that responded. The highest 99th percentile comes first.
    public var nodes: [NodeLatencyDocument]
    /// Nodes that are down, or did not respond within a second.
    public var unreported_node_ids: [String]

    package init(
        window_ms: Int,
        threshold_ms: Int,
        nodes: [NodeLatencyDocument],
        unreported_node_ids: [String]
    ) {
        self.window_ms = window_ms
        self.threshold_ms = threshold_ms
        self.nodes = nodes
        self.unreported_node_ids = unreported_node_ids
    }
}

/// One reason why requests wait.
public struct LatencyCauseDocument: Codable, Hashable, Sendable {
    /// `command`, `script`, `key` and `client` name what keeps the I/O threads busy, and
    /// `pipelines` names a client whose pipelined requests queue up. With `network` they are busy
    /// with other work than commands, with `background` they wait for keys that other work holds,
    /// and with `cpu` they are late without being busy. The other kinds name what requests or
    /// replies wait for.
    public var kind: String
    /// The command, the script's hash or name, the key, or the client. Omitted for other kinds.
    /// Only operators and admins get a script or a client, and only admins get a key.
    public var name: String?
    /// The share of the time in which it runs, or in which requests wait for it.
    public var time_share: Double
    /// The same in words. The wording may change.
    public var description: String

    package init(kind: String, name: String? = nil, time_share: Double, description: String) {
        self.kind = kind
        self.name = name
        self.time_share = time_share
        self.description = description
    }
}

/// How far a node has loaded its keys from its disk. It is present only during a load, and not in
/// `history`.
public struct LoadProgressDocument: Codable, Hashable, Sendable {
    /// The bytes of the append-only log that the node has read.
    public var loaded_bytes: Int
    /// The bytes that the node has to read. The number grows if a part of the log must be read
    /// again.
    public var total_bytes: Int
    /// The loaded share, rounded down.
    public var percent: Int
    /// The time since the load began.
    public var elapsed_ms: Int
    /// The time that the rest takes at the average speed so far; null before the first byte.
    @Nullable public var eta_seconds: Int?

    package init(
        loaded_bytes: Int,
        total_bytes: Int,
        percent: Int,
        elapsed_ms: Int,
        eta_seconds: Int? = nil
    ) {
        self.loaded_bytes = loaded_bytes
        self.total_bytes = total_bytes
        self.percent = percent
        self.elapsed_ms = elapsed_ms
        self.eta_seconds = eta_seconds
    }
}

/// One line that a node has logged.
public struct LogLineDocument: Codable, Hashable, Sendable {
    /// The line's sequence number since the node started.
    public var number: UInt64
    /// The line as written to standard error in the node's `--log-format`, truncated to 4 KiB.
    public var text: String

    package init(number: UInt64, text: String) {
        self.number = number
        self.text = text
    }
}

/// A page of the recent log of a node, newest line first.
public struct LogLineListDocument: Codable, Hashable, Sendable {
    /// The items on this page, newest first.
    public var lines: [LogLineDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(lines: [LogLineDocument], next_page_token: String? = nil) {
        self.lines = lines
        self.next_page_token = next_page_token
    }
}

/// A node, as the responding node sees it.
public struct NodeDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `node`.
    public private(set) var object: String? = "node"
    /// The node ID: 40 hexadecimal digits, as in `CLUSTER MYID`.
    public var id: String
    /// `host:port` for Redis clients.
    public var address: String
    /// The name or IP address that the node announces.
    public var host: String
    /// The port for Redis clients.
    public var resp_port: UInt16
    /// The port of the HTTP API.
    public var http_port: UInt16
    /// The TLS port for Redis clients. Equals `resp_port` if there is no plaintext port. Omitted
    /// without TLS.
    public var resp_tls_port: UInt16?
    /// The TLS port of the HTTP API. Equals `http_port` if there is no plaintext port. Omitted
    /// without TLS.
    public var http_tls_port: UInt16?
    /// The cluster bus port, which nodes use for gossip and Raft.
    public var bus_port: UInt16
    /// The ID of the node's shard. A spare has an empty shard of its own, which lists of shards
    /// omit.
    public var shard_id: String
    /// The node's role. A spare is an unused node: it has no slots or replicas, and is not the
    /// target of a migration. A spare's `shard_id` refers to its own empty shard.
    public var role: String
    /// The node's health, according to the responding node's failure detector.
    public var health: String
    /// The number of slots that the node serves as a primary.
    public var slot_count: Int
    /// Beta. The node's role in Raft. With `none`, it is outside the Raft group and learns the
    /// topology from other nodes.
    public var raft_role: String
    /// Whether the node leads the Raft group.
    public var is_leader: Bool
    /// Whether this is the responding node.
    public var is_self: Bool
    /// The zone of the node; empty if it has none.
    public var zone: String
    /// The node's preference for promotion in a failover. The replica with the most data always
    /// wins, so the rule only breaks ties. The exception is `must_not`, which allows promotion only
    /// in an `unsafe` failover.
    public var promotion_rule: String
    /// Beta. How many times the node has started. Null if the responding node has not heard from it
    /// yet.
    @Nullable public var boot_epoch: UInt64?
    /// The revision of the last change to this node, for use with `If-Match`.
    public var revision: UInt64
    /// Beta. Whether the node may, must or must not be a Raft voter.
    public var voting: String
    /// The `host:port` that the node announces to Redis clients. Omitted if it is the same as
    /// `address`.
    public var client_address: String?
    /// The machine that the node runs on. This is its `--host-label` if set, and `host` otherwise.
    public var host_label: String?
    /// Whether the node is marked for removal, so that the autopilot moves its work away and
    /// assigns it no more.
    public var is_leaving: Bool?
    /// The granted maintenance window that covers the node. Omitted if there is none.
    public var maintenance_window_id: String?
    /// Beta. Why the node is alive but not working properly. Omitted if the node is healthy or
    /// down.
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
        client_address: String? = nil,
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
        self.client_address = client_address
        self.host_label = host_label
        self.is_leaving = is_leaving
        self.maintenance_window_id = maintenance_window_id
        self.impairment = impairment
    }
}

/// A node to add.
public struct NodeAdditionRequestDocument: Codable, Hashable, Sendable {
    /// The address at which a node serves Redis clients, as `host:port`. Put an IPv6 address in
    /// brackets. If the node's cluster bus port is not that port plus 10,000, write
    /// `host:port@bus_port`.
    public var address: String
    /// Allows the node to use the address of an existing node. The existing node keeps its slots
    /// and stays in the cluster without an address, until you remove it or it returns at another
    /// address. Defaults to false.
    public var take_over_address: Bool?
    /// Makes the node a replica of this shard. The operation then succeeds once the replica is in
    /// sync. The node may already be in the cluster, but must not be a replica of another shard.
    public var replica_of: String?

    /// Creates the document. The server validates the values.
    public init(address: String, take_over_address: Bool? = nil, replica_of: String? = nil) {
        self.address = address
        self.take_over_address = take_over_address
        self.replica_of = replica_of
    }
}

/// The node properties to change. Omitted properties keep their values.
public struct NodeChangeDocument: Codable, Hashable, Sendable {
    /// The node's zone, such as a rack or availability zone. It overrides the node's `--zone`
    /// option. An empty string removes the override.
    public var zone: String?
    /// The node's preference for promotion in a failover. The replica with the most data always
    /// wins, so the rule only breaks ties. The exception is `must_not`, which allows promotion only
    /// in an `unsafe` failover.
    public var promotion_rule: String?
    /// Marks the node for removal, so that the autopilot moves its work away and assigns it no
    /// more. It has no effect without a spec.
    public var is_leaving: Bool?

    /// Creates the document. The server validates the values.
    public init(zone: String? = nil, promotion_rule: String? = nil, is_leaving: Bool? = nil) {
        self.zone = zone
        self.promotion_rule = promotion_rule
        self.is_leaving = is_leaving
    }
}

/// How long requests wait at one node, and why. The percentiles are rounded up by at most an
/// eighth, and are 0 while the node gets no requests.
public struct NodeLatencyDocument: Codable, Hashable, Sendable {
    /// A node ID: 40 hexadecimal digits.
    public var node_id: String
    /// The address at which the node serves Redis clients.
    public var address: String
    /// The median latency, in microseconds.
    public var p50_us: Int
    /// The 99th percentile, in microseconds.
    public var p99_us: Int
    /// The highest latency, in microseconds.
    public var max_us: Int
    /// Whether the node has the finding `node_slow`.
    public var is_slow: Bool
    /// The I/O threads, which execute commands, and the data thread, which replicates and migrates.
    public var threads: [ThreadLoadDocument]
    /// Up to ten commands. The one with the most execution time comes first.
    public var commands: [CommandLoadDocument]
    /// What the node has measured while its 99th percentile was above 10 ms or the threshold. A
    /// slow node keeps its causes until its finding ends.
    public var causes: [LatencyCauseDocument]

    package init(
        node_id: String,
        address: String,
        p50_us: Int,
        p99_us: Int,
        max_us: Int,
        is_slow: Bool,
        threads: [ThreadLoadDocument],
        commands: [CommandLoadDocument],
        causes: [LatencyCauseDocument]
    ) {
        self.node_id = node_id
        self.address = address
        self.p50_us = p50_us
        self.p99_us = p99_us
        self.max_us = max_us
        self.is_slow = is_slow
        self.threads = threads
        self.commands = commands
        self.causes = causes
    }
}

/// A page of nodes, sorted by ID.
public struct NodeListDocument: Codable, Hashable, Sendable {
    /// The Raft log index of the last change to nodes, shards or slots.
    public var revision: UInt64
    /// The nodes, including unhealthy nodes.
    public var nodes: [NodeDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(revision: UInt64, nodes: [NodeDocument], next_page_token: String? = nil) {
        self.revision = revision
        self.nodes = nodes
        self.next_page_token = next_page_token
    }
}

/// The statistics reported by one node.
public struct NodeStatisticsDocument: Codable, Hashable, Sendable {
    /// A node ID: 40 hexadecimal digits.
    public var node_id: String
    /// The node's current usage. Null if the node is down, did not respond within a second, or is
    /// busy with a slow command or script.
    @Nullable public var usage: NodeUsageDocument?
    /// The node's samples, oldest first. A node takes a sample every 10 seconds and keeps the last
    /// 31 in memory, so a restart clears them. Present only with `include_history`, and only if the
    /// node answered.
    public var history: [NodeUsageSampleDocument]?

    package init(
        node_id: String,
        usage: NodeUsageDocument? = nil,
        history: [NodeUsageSampleDocument]? = nil
    ) {
        self.node_id = node_id
        self.usage = usage
        self.history = history
    }
}

/// A page of usage statistics for the cluster's nodes.
public struct NodeStatisticsListDocument: Codable, Hashable, Sendable {
    /// The nodes, sorted by ID.
    public var nodes: [NodeStatisticsDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(nodes: [NodeStatisticsDocument], next_page_token: String? = nil) {
        self.nodes = nodes
        self.next_page_token = next_page_token
    }
}

/// The keys, the memory and the clients of one node.
public struct NodeUsageDocument: Codable, Hashable, Sendable {
    /// The number of keys stored on the node, whether it is a primary or a replica.
    public var key_count: Int
    /// The memory used by keys, values and hash tables.
    public var memory_bytes: Int
    /// The setting `--max-memory`; null without a limit.
    @Nullable public var memory_limit_bytes: Int?
    /// Redis commands that were answered since the process started.
    public var commands_total: UInt64
    /// Error replies since the process started, without the redirects `MOVED` and `ASK`.
    public var errors_total: UInt64?
    /// A histogram of the latency that clients have had since the process started. Item `i` counts
    /// the probes that took less than 2^(10 + `i`) ns and are not in an earlier item. `GET
    /// /v1/latency` explains the probes.
    public var latency_counts: [UInt64]?
    /// Open connections of Redis clients.
    public var connected_clients: Int
    /// For a primary, the status of its replicas. Empty for a replica.
    public var replicas: [LinkedReplicaDocument]
    /// How far a node has loaded its keys from its disk. It is present only during a load, and not
    /// in `history`.
    public var loading: LoadProgressDocument?

    package init(
        key_count: Int,
        memory_bytes: Int,
        memory_limit_bytes: Int? = nil,
        commands_total: UInt64,
        errors_total: UInt64? = nil,
        latency_counts: [UInt64]? = nil,
        connected_clients: Int,
        replicas: [LinkedReplicaDocument],
        loading: LoadProgressDocument? = nil
    ) {
        self.key_count = key_count
        self.memory_bytes = memory_bytes
        self.memory_limit_bytes = memory_limit_bytes
        self.commands_total = commands_total
        self.errors_total = errors_total
        self.latency_counts = latency_counts
        self.connected_clients = connected_clients
        self.replicas = replicas
        self.loading = loading
    }
}

/// The usage of one node at an earlier time.
public struct NodeUsageSampleDocument: Codable, Hashable, Sendable {
    /// How long ago the node took the sample, in milliseconds.
    public var age_ms: Int
    /// The values at that time. `replicas` is always empty in a sample.
    public var usage: NodeUsageDocument

    package init(age_ms: Int, usage: NodeUsageDocument) {
        self.age_ms = age_ms
        self.usage = usage
    }
}

/// A request to make a node a replica.
public struct ReplicationRequestDocument: Codable, Hashable, Sendable {
    /// The primary whose shard the node joins.
    public var primary_id: String

    /// Creates the document. The server validates the values.
    public init(primary_id: String) {
        self.primary_id = primary_id
    }
}

/// Keys or writes that a node no longer serves, but has saved because they may be the only copy.
public struct SetAsideDocument: Codable, Hashable, Sendable {
    /// The entry's ID, for `DELETE /v1/set_aside/{id}`.
    public var id: String
    /// Why the data was set aside. `damaged`: it is the rest of the append-only log, starting at a
    /// corrupt record. `diverged`: the shard's primary may not have had this data when the node did
    /// a full sync or left the shard. `orphaned`: the slots went to another shard without their
    /// keys (by an assignment or an unsafe cancellation), the node left a shard that was down, or
    /// it was removed from the cluster while out of sync.
    public var reason: String
    /// Paths relative to the node's data directory.
    public var files: [String]
    /// The total size of the files.
    public var byte_count: Int

    package init(id: String, reason: String, files: [String], byte_count: Int) {
        self.id = id
        self.reason = reason
        self.files = files
        self.byte_count = byte_count
    }
}

/// The data that the responding node has set aside.
public struct SetAsideListDocument: Codable, Hashable, Sendable {
    /// The ID of the responding node.
    public var node_id: String
    /// The entries, sorted by ID.
    public var set_aside: [SetAsideDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(node_id: String, set_aside: [SetAsideDocument], next_page_token: String? = nil) {
        self.node_id = node_id
        self.set_aside = set_aside
        self.next_page_token = next_page_token
    }
}

/// A command that took long, or had a very large request or reply.
public struct SlowCommandDocument: Codable, Hashable, Sendable {
    /// The node that executed the command.
    public var node_id: String
    /// The thresholds that the command has reached.
    public var kinds: [String]
    /// Whether this is a script that has not ended yet.
    public var is_running: Bool
    /// When the execution began, by that node's clock.
    public var started_at: String
    /// The execution time in microseconds, or the time so far if the script is still running.
    public var duration_us: Int
    /// The name of the command in lower case, such as `hgetall` or `config|set`.
    public var command: String
    /// The SHA-1 of the script, or the name of the function. Null if the command runs neither.
    @Nullable public var script: String?
    /// The slot of the command's keys, or their database in the keyspace `databases`. Null for a
    /// command without keys.
    @Nullable public var slot: Int?
    /// The first key, truncated to 1,024 bytes. Omitted if there is none, and unless the caller is
    /// an admin.
    public var key: KeyNameDocument?
    /// The arguments after the command's name, shortened as in `SLOWLOG GET`: a note replaces the
    /// end of a request of over 32 words, and of a word of over 128 bytes. Omitted unless the
    /// caller is an admin.
    public var arguments: [KeyNameDocument]?
    /// The size of the request.
    public var request_bytes: Int
    /// The size of the reply. It is 0 for a running script, and for a command that waited for other
    /// nodes.
    public var reply_bytes: Int
    /// The ID of the connection on that node, as in `CLIENT LIST`.
    public var client_id: UInt64
    /// The client's `host:port`.
    public var client_address: String
    /// The name from `CLIENT SETNAME`, truncated to 256 bytes. Empty if the client has set none.
    public var client_name: String
    /// The user that sent the command.
    public var user: String

    package init(
        node_id: String,
        kinds: [String],
        is_running: Bool,
        started_at: String,
        duration_us: Int,
        command: String,
        script: String? = nil,
        slot: Int? = nil,
        key: KeyNameDocument? = nil,
        arguments: [KeyNameDocument]? = nil,
        request_bytes: Int,
        reply_bytes: Int,
        client_id: UInt64,
        client_address: String,
        client_name: String,
        user: String
    ) {
        self.node_id = node_id
        self.kinds = kinds
        self.is_running = is_running
        self.started_at = started_at
        self.duration_us = duration_us
        self.command = command
        self.script = script
        self.slot = slot
        self.key = key
        self.arguments = arguments
        self.request_bytes = request_bytes
        self.reply_bytes = reply_bytes
        self.client_id = client_id
        self.client_address = client_address
        self.client_name = client_name
        self.user = user
    }
}

/// The slow and the very large commands of the cluster.
public struct SlowCommandsDocument: Codable, Hashable, Sendable {
    /// The commands, sorted by `order_by`. A command that is in several logs appears once.
    public var commands: [SlowCommandDocument]
    /// Nodes that are not included because they are down or did not respond in time.
    public var unreported_node_ids: [String]

    package init(commands: [SlowCommandDocument], unreported_node_ids: [String]) {
        self.commands = commands
        self.unreported_node_ids = unreported_node_ids
    }
}

/// How busy a thread is.
public struct ThreadLoadDocument: Codable, Hashable, Sendable {
    /// `io-0`, `io-1` and so on, or `data`.
    public var name: String
    /// The share of the time in which the thread ran on a CPU, from 0 to 1.
    public var busy: Double

    package init(name: String, busy: Double) {
        self.name = name
        self.busy = busy
    }
}

/// The version of the running binary.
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
