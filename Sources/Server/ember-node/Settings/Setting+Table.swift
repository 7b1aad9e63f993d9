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
            ("Failures and elections", failures), ("Slow commands", slowCommands), ("Log", log),
        ]
    }

    private static var storage: [Setting] {
        [
            Setting(
                "data-dir", \.dataDirectory, .directory,
                help: "where identity and log are kept; made if missing"),
            Setting(
                "persistence", \.persistence,
                .choice(
                    [("none", nil), ("everysec", .everysec), ("always", .always)],
                    refusal: "is not none, everysec or always"),
                help: "keys on disk: not at all; flushed every second; flushed before each reply "
                    + "to a write"),
            // The tables of an empty store take a little more than 1 MiB.
            Setting(
                "max-memory", \.resp.memoryLimit, .byteLimit(2 << 20...1 << 50),
                default: "0: no limit",
                help: "memory for keys and values; above it, keys are evicted, or commands that "
                    + "need more are refused with -OOM"),
            Setting(
                "max-memory-policy", \.resp.evictionPolicy,
                .cases(unit: "POLICY", refusal: "is no maxmemory-policy of Redis"),
                help: "the keys that are evicted at max-memory: noeviction, allkeys-lru, "
                    + "allkeys-lfu, allkeys-random, volatile-lru, volatile-lfu, volatile-random "
                    + "or volatile-ttl"),
            Setting(
                "replication-backlog-mb", \.backlogByteLimit, .mebibytes(1...65_536),
                help: "the latest writes, kept for replicas that are slow or were away"),
            Setting(
                "outdated-keys-ms", \.resp.outdatedKeyLifetime, .milliseconds(0...86_400_000),
                help: "how long keys are kept, unserved, whose slot was given to another shard"),
        ]
    }

    private static var network: [Setting] {
        [
            Setting(
                "port", \.port, .port(from: 0),
                help: "Redis clients connect here; 0 takes any free port"),
            Setting(
                "http-port", \.httpPort, .port(from: 0),
                default: "port + \(NodeSettings.httpPortOffset)",
                help: "the REST API listens here; 0 takes any free port"),
            Setting(
                "bus-port", \.busPort, .port(from: 0),
                default: "port + \(JoinTarget.busPortOffset)",
                help: "gossip (UDP) and Raft (TCP) between nodes; 0 takes any free port"),
            Setting("bind", \.bind, .host, help: "address that all listeners bind to"),
            Setting(
                "insecure-bind", \.allowsInsecureBind, .flag,
                onlyIf: { !NodeSettings.isLoopback($0.bind) },
                help: "allow a bind address that is not loopback, without credentials"),
            Setting(
                "cluster-secret-file", \.secretFile, .optional(.path("FILE")),
                default: "none: the bus is in clear",
                help: "secrets that protect the bus, one a line: the first seals, each opens; read "
                    + "again on SIGHUP"),
            Setting(
                "cluster-secret-phase", \.secretPhase,
                .cases(refusal: "is none of accepting, sending, required"),
                onlyIf: { $0.secretFile != nil },
                help: "the steps that give a running cluster a secret: sends in clear and takes "
                    + "both, seals and takes both, takes only what is sealed"),
            Setting(
                "bootstrap-token-file", \.bootstrapTokenFile, .optional(.path("FILE")),
                default: "none: clients need no credentials until the user default is turned off",
                help: "admin tokens of this node, one a line, valid while they are there; even an "
                    + "empty file turns the user default off"),
            Setting(
                "public-metrics", \.hasPublicMetrics, .flag,
                help: "show /metrics and the checks of /readyz to clients without a token"),
            Setting(
                "announce-host", \.announceHost, .host, default: "bind address",
                help: "host that other nodes and clients use to reach this node"),
            Setting(
                "announce-port", \.announcePort, .optional(.port(from: 1)),
                default: "the port in use",
                help: "RESP port that others use, behind a port mapping"),
            Setting(
                "announce-http-port", \.announceHTTPPort, .optional(.port(from: 1)),
                default: "the port in use", help: "HTTP port that others use"),
            Setting(
                "announce-bus-port", \.announceBusPort, .optional(.port(from: 1)),
                default: "the port in use", help: "bus port that others use"),
        ]
    }

    private static var forming: [Setting] {
        [
            Setting(
                "founders", \.founders, .founders, default: "none: an operator forms the cluster",
                help: "the nodes that form the cluster by themselves, the same on all nodes; "
                    + "other nodes join them. Without a port, this node's own ports count; a bus "
                    + "port follows as @PORT"),
            Setting(
                "replicas-per-shard", \.engine.forming.replicasPerShard,
                .number(0...FormationStep.founderLimit - 1),
                help: "replicas of each shard that the founders make, and of their spec; without "
                    + "a spec, later nodes fill shards up to this number. With --keyspace "
                    + "databases the default is all other founders"),
            Setting(
                "keyspace", \.engine.forming.keyspace,
                .choice(
                    KeyspaceKind.allCases.map { ("\($0)", $0) },
                    refusal: "is not slots or databases"),
                help: "what the founders make: shards for clients of Redis Cluster, or one shard "
                    + "with databases for all other clients; the same on all nodes"),
            Setting(
                "write-spec", \.engine.forming.writesSpec, .flag,
                help: "the founders give their new cluster a spec, so that it repairs itself from "
                    + "spares; the same on all founders"),
        ]
    }

    private static var scripts: [Setting] {
        [
            Setting(
                "scripts", \.resp.scripts.isEnabled,
                .choice([("on", true), ("off", false)], refusal: "is neither on nor off"),
                help: "off refuses EVAL, FCALL and all else that compiles or runs Lua"),
            Setting(
                "busy-reply-threshold-ms", \.resp.scripts.busyMilliseconds,
                .number(0...3_600_000, unit: "MILLISECONDS"),
                help: "how long a script runs before other clients get BUSY and can kill it; 0 for "
                    + "never"),
            Setting(
                "script-time-limit-ms", \.resp.scripts.limitMilliseconds,
                .number(ScriptSettings.limitRange, unit: "MILLISECONDS"),
                help: "how long a script runs before it is stopped, and has no effect"),
            Setting(
                "script-memory-mb", \.resp.scripts.memoryLimit, .mebibytes(8...16_384),
                help: "memory of one Lua state; a script that needs more ends with an error"),
        ]
    }

    private static var clients: [Setting] {
        [
            Setting(
                "io-threads", \.resp.threads, .number(1...64),
                help: "threads that serve Redis clients"),
            Setting(
                "max-clients", \.resp.connectionLimit, .number(1...1_000_000),
                help: "Redis connections at a time; fewer where open files are limited"),
            Setting(
                "client-buffer-mb", \.resp.heldInputLimit, .mebibytes(0...1_024),
                help: "requests kept in memory for a client that writes a whole pipeline before it "
                    + "reads; also the size of a reply with several values, if max-memory is not "
                    + "less"),
            Setting(
                "client-buffers-mb", \.resp.totalHeldInputLimit, .mebibytes(0...1_048_576),
                help: "the same for all clients together; at least client-buffer-mb"),
            Setting(
                "max-http-connections", \.http.connectionLimit, .number(8...100_000),
                help: "HTTP connections at a time"),
            Setting(
                "http-hosts", \.httpHosts, .hosts, default: "none",
                help: "names under which the API answers, beside addresses, localhost and "
                    + "announced names; web pages of these hosts may make changes"),
            Setting(
                "require-full-coverage", \.requiresFullCoverage, .flag,
                help: "serve only while every slot of the cluster is served; CONFIG SET "
                    + "cluster-require-full-coverage changes it until the next start"),
            Setting(
                "allow-reads-when-down", \.allowsReadsWhenDown, .flag,
                help: "answer reads also while the cluster does not let this primary serve; they "
                    + "may be old; CONFIG SET cluster-allow-reads-when-down changes it until the "
                    + "next start"),
        ]
    }

    private static var failures: [Setting] {
        [
            Setting(
                "witness", \.hasWitness, .flag,
                help: "a second, tiny process notifies the cluster at once when this one has died"),
            Setting(
                "heartbeat-interval-ms", \.engine.raft.heartbeatInterval, .milliseconds(5...10_000),
                default: byLease(\.heartbeatInterval),
                help: "how often an idle Raft leader sends a heartbeat"),
            Setting(
                "election-timeout-ms", \.engine.raft.electionTimeout, .milliseconds(50...60_000),
                default: byLease(\.electionTimeout),
                help: "silence of the leader after which a new one is elected (up to twice); at "
                    + "least three heartbeat intervals"),
            Setting(
                "lease-ms", \.engine.leaseLength, .milliseconds(200...120_000),
                help: "the first lease_ms of a cluster that this node founds; at least three "
                    + "election timeouts, so 450 unless these are set"),
            Setting(
                "thread-timeout-ms", \.engine.threadTimeout, .milliseconds(500...3_600_000),
                help: "how long a thread of the data path may be stuck before the probes fail and "
                    + "a replica takes over"),
            // The profile stands before the probes, because it replaces their values.
            Setting(
                "gossip-profile", \.gossipProfile, .cases(refusal: "is not lan, wan or local"),
                help: "timing of failure detection: one data centre, regions apart, or one "
                    + "machine"),
            Setting(
                "probe-interval-ms", \.engine.gossip.probeInterval, .milliseconds(20...60_000),
                default: byProfile(\.probeInterval),
                help: "how often gossip probes a member; a lease_ms above 1500 raises it, unless "
                    + "this or probe-timeout-ms is set"),
            Setting(
                "probe-timeout-ms", \.engine.gossip.probeTimeout, .milliseconds(5...30_000),
                default: byProfile(\.probeTimeout),
                help: "how long a direct probe waits for its answer; it follows lease_ms as the "
                    + "interval does"),
            Setting(
                "zone", \.engine.zone, .label(of: "zone"), default: "no label",
                help: "where the node stands (rack, room, zone); Raft voters are spread over "
                    + "zones"),
            Setting(
                "host-label", \.engine.hostLabel, .label(of: "host label"),
                default: "the announced host",
                help: "the machine that the node runs on, if its address does not say that; the "
                    + "cluster's spec spreads copies and primaries over hosts"),
            Setting(
                "stabilization-ms", \.engine.autopilot.stabilizationTime,
                .milliseconds(0...3_600_000),
                help: "how long a node must be alive before it replaces a Raft voter"),
            Setting(
                "dead-voter-ms", \.engine.autopilot.deadVoterTimeout, .milliseconds(0...3_600_000),
                help: "how long a Raft voter must be dead before it is replaced"),
            Setting(
                "restart-wait-ms", \.engine.restartWait, .milliseconds(0...86_400_000),
                help: "after all nodes of a shard have stopped, how long it waits for those that "
                    + "may have more keys; the longest of the shard's nodes and the leader counts"),
        ]
    }

    private static var slowCommands: [Setting] {
        [
            Setting(
                "slowlog-slower-than-us", \.resp.slowLogMicroseconds,
                .number(0...3_600_000_000, unit: "MICROSECONDS"),
                help: "commands that take so long enter SLOWLOG; CONFIG SET "
                    + "slowlog-log-slower-than changes it until the next start"),
            Setting(
                "slowlog-max-len", \.resp.slowLogLimit,
                .number(0...RESPServerSettings.slowLogLimitMax),
                help: "entries that SLOWLOG keeps; CONFIG SET slowlog-max-len changes it until the "
                    + "next start"),
            Setting(
                "latency-monitor-threshold-ms", \.resp.latencyThreshold,
                .milliseconds(0...3_600_000),
                help: "LATENCY records what keeps an I/O thread for so long, and nothing with 0; "
                    + "CONFIG SET latency-monitor-threshold changes it until the next start"),
            Setting(
                "measure-partition-holds", \.resp.measuresPartitionHolds, .flag,
                help: "INFO stats shows partition_hold_max_usec, the most processor time that one "
                    + "step has used under a lock of the store; commands become slower"),
        ]
    }

    private static var log: [Setting] {
        [
            Setting(
                "log-level", \.logLevel, .cases(unit: "LEVEL", refusal: "is not a log level"),
                help: "the least severe lines that are logged"),
            Setting(
                "log-format", \.logFormat, .cases(refusal: "is neither text nor json"),
                help: "key=value lines, or one JSON object a line"),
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
        return "follows lease_ms: \(usual) at \(lease.wholeMilliseconds)"
    }
}
