// The settings of a node, one row each. The command line, the environment, the file, `--help` and
// `deploy/docs/reference/settings.md` all follow from this table.
//
// A row names the field that it fills. The initial value of that field is the default, and the
// comment there gives the cost of a lower and of a higher value. Rows are read in their order.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import GossipProtocol
import HTTPServer
import Logging
import RESPAdapter
import RaftConsensus

extension Setting {
    static var all: [Setting] { groups.flatMap(\.rows) }

    /// The titles are the headings of the reference.
    static var groups: [(title: String, rows: [Setting])] {
        [
            ("Storage", storage), ("Network", network), ("Forming", forming), ("TLS", tls),
            ("Sentinel", sentinel), ("Archive", archive), ("Clients", clients),
            ("Scripts", scripts),
            ("Failures and elections", failures + placementAndRecovery),
            ("Slow commands", slowCommands), ("Log", log),
        ]
    }

    private static var storage: [Setting] {
        [
            Setting(
                "data-dir", \.dataDirectory, .directory,
                help: "directory for the node's identity, Raft log and data; created if missing"),
            Setting(
                "persistence", \.persistence,
                .choice(
                    [("auto", nil), ("none", .off), ("everysec", .everysec), ("always", .always)],
                    refusal: "is not 'auto', 'none', 'everysec' or 'always'"),
                help: """
                    how keys are saved to disk: 'none' keeps them in memory only, 'everysec' calls \
                    fsync every second, 'always' calls fsync before acknowledging a write; \
                    'auto' is 'always' while the cluster's durability is sync, and else 'everysec'
                    """),
            // The tables of an empty store take a little more than 1 MiB.
            Setting(
                "max-memory", \.resp.memoryLimit, .byteLimit(2 << 20...1 << 50),
                default: "0: no limit",
                help: """
                    memory limit for keys and values; at the limit, keys are evicted or \
                    commands that need more memory fail with -OOM
                    """),
            Setting(
                "max-memory-policy", \.resp.evictionPolicy,
                .cases(unit: "POLICY", refusal: "is not a valid eviction policy"),
                help: "eviction policy when --max-memory is reached"),
            Setting(
                "replication-backlog-size", \.backlogByteLimit, .bytes(1 << 20...64 << 30),
                help: """
                    size of the buffer of recent writes that lets replicas catch up without a \
                    full sync
                    """),
            Setting(
                "outdated-keys-ms", \.resp.outdatedKeyLifetime, .milliseconds(0...86_400_000),
                help: """
                    how long to keep keys, without serving them, after their slot is \
                    reassigned to another shard
                    """),
        ]
    }

    private static var network: [Setting] {
        [
            Setting(
                "port", \.port, .port(from: 0),
                help: "port for Redis clients; 0 picks a free port"),
            Setting(
                "http-port", \.httpPort, .port(from: 0),
                default: "port + \(NodeSettings.httpPortOffset)",
                help: "port for the REST API; 0 picks a free port"),
            Setting(
                "bus-port", \.busPort, .port(from: 0),
                default: "port + \(JoinTarget.busPortOffset)",
                help: "cluster bus port, for gossip (UDP) and Raft (TCP); 0 picks a free port"),
            Setting("bind", \.bind, .host, help: "address that all listeners bind to"),
            Setting(
                "insecure-bind", \.allowsInsecureBind, .flag,
                onlyIf: { !NodeSettings.isLoopback($0.bind) },
                help: "allow a non-loopback bind address without authentication and encryption"),
            Setting(
                "cluster-secret-file", \.secretFile, .optional(.path("FILE")),
                default: "none: the cluster bus is not encrypted",
                help: """
                    file of cluster bus secrets, one per line; the first secret is used to \
                    encrypt, and any secret can decrypt; reloaded on SIGHUP
                    """),
            Setting(
                "cluster-secret-phase", \.secretPhase,
                .cases(refusal: "is not 'accepting', 'sending' or 'required'"),
                onlyIf: { $0.secretFile != nil },
                help: """
                    step in enabling cluster bus encryption without downtime: 'accepting' accepts \
                    encrypted messages but sends plaintext, 'sending' encrypts but still accepts \
                    plaintext, 'required' rejects plaintext
                    """),
            Setting(
                "bootstrap-token-file", \.bootstrapTokenFile, .optional(.path("FILE")),
                default: "none: no authentication until the ACL user 'default' is disabled",
                help: """
                    file of admin tokens for this node, one per line; remove a line to revoke \
                    its token; even an empty file disables the user 'default'
                    """),
            Setting(
                "require-auth", \.requiresAuthentication, .flag,
                help: """
                    refuse to start without --bootstrap-token-file, even on loopback; the systemd \
                    unit turns this on
                    """),
            Setting(
                "public-metrics", \.hasPublicMetrics, .flag,
                help: "serve /metrics and the details of /readyz without authentication"),
            Setting(
                "announce-host", \.announceHost, .host, default: "bind address",
                help: "host that other nodes and clients use to reach this node"),
            Setting(
                "announce-port", \.announcePort, .optional(.port(from: 1)),
                default: "the port in use",
                help: "Redis port to advertise, for use behind a port mapping"),
            Setting(
                "announce-http-port", \.announceHTTPPort, .optional(.port(from: 1)),
                default: "the port in use", help: "HTTP port to advertise"),
            Setting(
                "announce-bus-port", \.announceBusPort, .optional(.port(from: 1)),
                default: "the port in use", help: "cluster bus port to advertise"),
            Setting(
                "announce-client-host", \.announceClientHost, .optional(.host),
                default: "the announced host",
                help: "host to advertise only to Redis clients"),
            Setting(
                "announce-client-port", \.announceClientPort, .optional(.port(from: 1)),
                default: "the announced port", help: "Redis port to advertise only to clients"),
        ]
    }

    private static var forming: [Setting] {
        [
            Setting(
                "founders", \.founders, .founders, default: "none: form the cluster manually",
                help: """
                    addresses of the initial nodes, which form the cluster automatically; a node \
                    that is not listed joins their cluster. Use the same list on all nodes. Ports \
                    default to this node's ports; append @PORT to set a bus port
                    """),
            Setting(
                "replicas-per-shard", \.engine.forming.replicasPerShard,
                .number(0...FormationStep.founderLimit - 1),
                default: "2, or as many as the founders allow",
                help: """
                    number of replicas per shard when --founders forms the cluster; founders that \
                    are left over become spares. With --write-spec no, nodes that join later \
                    become replicas until each shard has this many
                    """),
            Setting(
                "durability", \.engine.durability,
                .choice(
                    [("sync", .sync), ("async", .async)], refusal: "is not 'sync' or 'async'"),
                default: "sync, or async with --persistence none",
                help: """
                    'sync' acknowledges a write when it is on the disks of its shard; 'async' is \
                    faster and suits a cache, but a failure can undo recent writes. Applies only \
                    when this node creates a cluster; must be the same on all founders
                    """),
            Setting(
                "keyspace", \.engine.forming.keyspace,
                .choice(
                    KeyspaceKind.allCases.map { ("\($0)", $0) },
                    refusal: "is not 'slots' or 'databases'"),
                help: """
                    kind of cluster that the founders create: 'slots' is sharded, for Redis \
                    Cluster clients; 'databases' is one shard with numbered databases, for \
                    other clients; must be the same on all nodes
                    """),
            Setting(
                "write-spec", \.engine.forming.writesSpec, .flag,
                help: """
                    create the cluster with a spec (a declared desired state), so that failed \
                    nodes are automatically replaced with spare nodes; must be the same on all \
                    founders
                    """),
        ]
    }

    private static var scripts: [Setting] {
        [
            Setting(
                "scripts", \.resp.scripts.isEnabled, .flag,
                help: """
                    enable Lua; 'no' rejects EVAL, FCALL and all other commands that compile \
                    or run Lua
                    """),
            Setting(
                "busy-reply-threshold-ms", \.resp.scripts.busyMilliseconds,
                .number(0...3_600_000, unit: "MILLISECONDS"),
                help: """
                    how long a script can run before other clients get BUSY and can kill it; 0 \
                    disables this
                    """),
            Setting(
                "script-time-limit-ms", \.resp.scripts.limitMilliseconds,
                .number(ScriptSettings.limitRange, unit: "MILLISECONDS"),
                help: "how long a script can run before it is stopped and rolled back"),
            Setting(
                "script-memory", \.resp.scripts.memoryLimit, .bytes(8 << 20...16 << 30),
                help: "memory limit per Lua interpreter; a script that exceeds it fails"),
        ]
    }

    private static var clients: [Setting] {
        [
            Setting(
                "io-threads", \.resp.threads, .number(1...64),
                help: "number of threads that serve Redis clients"),
            Setting(
                "max-clients", \.resp.connectionLimit,
                .number(1...RESPServerSettings.connectionLimitMax),
                help: """
                    maximum number of Redis connections; reduced if the open file limit is too \
                    low; CONFIG SET maxclients changes it until the next start
                    """),
            Setting(
                "tcp-backlog", \.resp.backlog, .number(1...65_535),
                help: """
                    maximum number of Redis connections that wait to be accepted; the kernel \
                    limits it to net.core.somaxconn
                    """),
            Setting(
                "client-buffer-limit", \.resp.heldInputLimit, .bytes(1 << 20...1 << 30),
                help: """
                    maximum size of the commands buffered for one client, in a transaction or a \
                    long pipeline. A reply with several values is limited to this size or \
                    --max-memory, whichever is lower
                    """),
            Setting(
                "max-memory-clients", \.resp.totalHeldInputLimit, .bytes(1 << 20...1 << 40),
                help: """
                    maximum size of buffered commands for all clients together; must be at least \
                    --client-buffer-limit
                    """),
            Setting(
                "max-http-connections", \.http.connectionLimit, .number(8...100_000),
                help: "maximum number of HTTP connections; one client address can use up to 512"),
            Setting(
                "http-hosts", \.httpHosts, .hosts, default: "none",
                help: """
                    host names that the API accepts in addition to IP addresses, localhost and \
                    announced names; web pages served from these hosts may also send API requests \
                    that change the cluster
                    """),
            Setting(
                "require-full-coverage", \.requiresFullCoverage, .flag,
                help: """
                    stop serving keys while any slot is unavailable; CONFIG SET \
                    cluster-require-full-coverage changes it until the next start
                    """),
            Setting(
                "allow-reads-when-down", \.allowsReadsWhenDown, .flag,
                help: """
                    serve reads, which may be stale, even as a primary without a lease or as a \
                    replica without contact with the cluster; CONFIG SET \
                    cluster-allow-reads-when-down changes it until the next start
                    """),
        ]
    }

    private static var failures: [Setting] {
        [
            Setting(
                "witness", \.hasWitness, .flag,
                help: """
                    run the witness process, a small watchdog that notifies the cluster \
                    immediately if this node crashes
                    """),
            Setting(
                "core-dumps", \.dumpsCore, .flag,
                help: """
                    let the system write a core dump if this node crashes; the dump contains all \
                    keys and secrets, and delays the failover and the restart
                    """),
            Setting(
                "heartbeat-interval-ms", \.engine.raft.heartbeatInterval, .milliseconds(5...10_000),
                default: byLease(\.heartbeatInterval),
                help: "how often an idle Raft leader sends a heartbeat"),
            Setting(
                "election-timeout-ms", \.engine.raft.electionTimeout, .milliseconds(50...60_000),
                default: byLease(\.electionTimeout),
                help: """
                    time without contact with the Raft leader before an election starts \
                    (randomized up to twice this value); must be at least three times \
                    --heartbeat-interval-ms
                    """),
            Setting(
                "lease-ms", \.engine.leaseLength, .milliseconds(200...120_000),
                help: """
                    how long a primary may keep serving without contact with the Raft leader; sets \
                    lease_ms only when this node creates a cluster; must be at least three times \
                    the election timeout (450 ms or more by default)
                    """),
            Setting(
                "thread-timeout-ms", \.engine.threadTimeout, .milliseconds(500...3_600_000),
                help: """
                    how long a thread that serves or stores keys can be stuck before health probes \
                    fail and a replica is promoted
                    """),
            // The profile stands before the probes, because it replaces their values.
            Setting(
                "gossip-profile", \.gossipProfile,
                .cases(
                    refusal: "is not 'lan', 'wan' or 'local'"),
                help: """
                    failure detection timing: lan for one data center, wan for several \
                    regions, local for one machine
                    """),
            Setting(
                "probe-interval-ms", \.engine.gossip.probeInterval, .milliseconds(20...60_000),
                default: byProfile(\.probeInterval),
                help: """
                    interval between gossip probes, which detect failed nodes; raised \
                    automatically if the cluster's lease_ms is above 1500, unless this option or \
                    --probe-timeout-ms is set
                    """),
            Setting(
                "probe-timeout-ms", \.engine.gossip.probeTimeout, .milliseconds(5...30_000),
                default: byProfile(\.probeTimeout),
                help: """
                    how long to wait for the response to a gossip probe; raised automatically if \
                    the cluster's lease_ms is above 1500, unless this option or \
                    --probe-interval-ms is set
                    """),
        ]
    }

    private static var placementAndRecovery: [Setting] {
        [
            Setting(
                "zone", \.engine.zone, .label(of: "zone"), default: "no label",
                help:
                    "availability zone or rack of this node; Raft voters are spread across zones"),
            Setting(
                "host-label", \.engine.hostLabel, .label(of: "host label"),
                default: "the announced host",
                help: """
                    name of the machine that runs this node, if the address does not identify \
                    it; the autopilot spreads shard members and primaries across hosts
                    """),
            Setting(
                "stabilization-ms", \.engine.voterControl.stabilizationTime,
                .milliseconds(0...3_600_000),
                help:
                    "how long a node must be up before it can replace a Raft voter"),
            Setting(
                "dead-voter-ms", \.engine.voterControl.deadVoterTimeout,
                .milliseconds(0...3_600_000),
                help: "how long a Raft voter must be dead before it is replaced"),
            Setting(
                "restart-wait-ms", \.engine.restartWait, .milliseconds(0...86_400_000),
                help: """
                    after all nodes of a shard have stopped, how long to wait for nodes that may \
                    have newer data before a primary is chosen, not counting the time in which \
                    they load their keys; the highest value set on the shard's nodes or the Raft \
                    leader is used
                    """),
        ]
    }

    private static var slowCommands: [Setting] {
        [
            Setting(
                "slowlog-log-slower-than-us", \.resp.slowLogMicroseconds,
                .count(of: .microseconds, 0...3_600_000_000),
                help: """
                    execution time at which a command is recorded in SLOWLOG; CONFIG SET \
                    slowlog-log-slower-than changes it until the next start
                    """),
            Setting(
                "slowlog-max-len", \.resp.slowLogLimit,
                .number(0...RESPServerSettings.slowLogLimitMax),
                help: """
                    maximum number of SLOWLOG entries; CONFIG SET slowlog-max-len changes it \
                    until the next start
                    """),
            Setting(
                "latency-monitor-threshold-ms", \.resp.latencyThreshold,
                .milliseconds(0...3_600_000),
                help: """
                    minimum time that an event must block an I/O thread to be recorded by the \
                    LATENCY monitor; 0 disables the monitor; CONFIG SET latency-monitor-threshold \
                    changes it until the next start
                    """),
            Setting(
                "measure-partition-holds", \.resp.measuresPartitionHolds, .flag,
                help: """
                    measure how much CPU time is spent while a keyspace lock is held, and show the \
                    maximum in INFO stats as partition_hold_max_usec; slows down commands
                    """),
        ]
    }

    private static var log: [Setting] {
        [
            Setting(
                "log-level", \.logLevel, .cases(unit: "LEVEL", refusal: "is not a log level"),
                help: "minimum severity of log messages"),
            Setting(
                "log-format", \.logFormat, .cases(refusal: "is neither text nor json"),
                help: "log format: key=value text, or one JSON object per line"),
        ]
    }

    /// Such as `200, 1000 for wan`.
    private static func byProfile(_ time: (GossipSettings) -> Duration) -> String {
        let usual = time(NodeSettings().engine.gossip)
        return GossipProfile.allCases.filter { time($0.settings) != usual }
            .reduce("\(usual.wholeMilliseconds)") {
                "\($0), \(time($1.settings).wholeMilliseconds) for \($1.rawValue)"
            }
    }

    private static func byLease(_ time: (LeaseTiming) -> Duration) -> String {
        let lease = ClusterSettings.defaultLeaseLength
        let usual = time(LeaseTiming(lease: lease)).wholeMilliseconds
        return """
            \(usual) if the cluster's lease_ms is \(lease.wholeMilliseconds); scales with lease_ms
            """
    }
}
