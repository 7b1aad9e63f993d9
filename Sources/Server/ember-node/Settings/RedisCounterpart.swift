// What replaces the settings of Redis, Valkey and Sentinel. The table in
// `deploy/docs/from-redis.md` is generated from the one in this file.

import RESPAdapter

/// What takes the place of a setting of Redis.
enum RedisCounterpart: Hashable {
    /// A row of ``Setting/all``.
    case setting(String)
    /// The same parameter, which is set for the whole cluster.
    case parameter
    /// A concept, with its page in the manual.
    case feature(String, page: String)
    /// Nothing needs to be set.
    case unneeded

    /// - Parameter name: In any case, as in Redis. Nil for a name that we do not know from Redis.
    init?(of name: String) {
        let name = name.lowercased()
        if let row = Self.table.first(where: { $0.names.contains(name) }) {
            self = row.counterpart
        } else if RuntimeParameters.names.contains(name) {
            self = .parameter
        } else if Self.unneededNames.contains(name)
            || Self.unneededPrefixes.contains(where: name.hasPrefix)
        {
            self = .unneeded
        } else {
            return nil
        }
    }

    /// What to do instead, as a clause.
    var advice: String {
        switch self {
        case .setting(let name): "use '\(name)'"
        case .parameter: "set it for the whole cluster with 'emberctl config set'"
        case .feature(let text, let page): "use \(text) (see \(page))"
        case .unneeded: "remove it, because a node has no such setting"
        }
    }

    static let table: [(names: [String], counterpart: RedisCounterpart)] = [
        (["dir"], .setting("data-dir")),
        (["appendonly", "appendfsync", "save"], .setting("persistence")),
        (["maxmemory"], .setting("max-memory")),
        (["maxmemory-policy"], .setting("max-memory-policy")),
        (["maxmemory-clients"], .setting("max-memory-clients")),
        (["maxclients"], .setting("max-clients")),
        (["client-query-buffer-limit"], .setting("client-buffer-limit")),
        (["repl-backlog-size"], .setting("replication-backlog-size")),
        (["loglevel"], .setting("log-level")),
        (["slowlog-log-slower-than"], .setting("slowlog-log-slower-than-us")),
        (["latency-monitor-threshold"], .setting("latency-monitor-threshold-ms")),
        (["busy-reply-threshold", "lua-time-limit"], .setting("busy-reply-threshold-ms")),
        (["availability-zone"], .setting("zone")),
        (["cluster-enabled", "databases"], .setting("keyspace")),
        (["cluster-port"], .setting("bus-port")),
        (
            ["cluster-announce-ip", "cluster-announce-hostname", "replica-announce-ip"],
            .setting("announce-host")
        ),
        (["cluster-announce-port", "replica-announce-port"], .setting("announce-port")),
        (["cluster-announce-tls-port"], .setting("announce-tls-port")),
        (["cluster-announce-bus-port"], .setting("announce-bus-port")),
        (["cluster-require-full-coverage"], .setting("require-full-coverage")),
        (["cluster-allow-reads-when-down"], .setting("allow-reads-when-down")),
        (
            ["masterauth", "primaryauth", "tls-cluster", "tls-replication"],
            .setting("cluster-secret-file")
        ),
        (["replicaof", "slaveof"], .feature("founders and their replicas", page: "forming.md")),
        (
            ["min-replicas-to-write", "min-slaves-to-write"],
            .feature("synchronous replication", page: "durability.md")
        ),
        (["cluster-node-timeout"], .feature("the cluster's lease_ms", page: "failover.md")),
        (
            ["replica-priority", "slave-priority"],
            .feature("a node's promotion rule", page: "failover.md")
        ),
        (
            ["requirepass", "aclfile", "user", "rename-command"],
            .feature("the cluster's users and their ACL rules", page: "acl.md")
        ),
        (["protected-mode"], .feature("tokens and TLS on a network", page: "security.md")),
        (["sentinel"], .feature("the built-in Sentinel port", page: "sentinel.md")),
        (
            ["daemonize", "supervised", "pidfile", "logfile"],
            .feature("a service manager, such as systemd", page: "install.md")
        ),
    ]

    /// These lists need not be complete. They serve to recognize a file of Redis.
    private static let unneededNames: Set<String> = [
        "acllog-max-len", "activerehashing", "always-show-logo", "appenddirname", "appendfilename",
        "cluster-config-file", "dbfilename", "disable-thp", "dynamic-hz", "hz",
        "jemalloc-bg-thread", "loadmodule", "locale-collate", "no-appendfsync-on-rewrite",
        "proc-title-template", "rdbchecksum", "rdbcompression", "replica-lazy-flush",
        "replica-read-only", "replica-serve-stale-data", "set-proc-title",
        "stop-writes-on-bgsave-error", "unixsocket", "unixsocketperm",
    ]

    private static let unneededPrefixes = [
        "aof-", "auto-aof-", "lazyfree-", "oom-score-", "rdb-", "repl-", "syslog-",
    ]
}
