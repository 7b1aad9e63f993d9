/// Everything that can be set. One table: command line, environment, file and `--help` all read it.
enum SettingKey: String, CaseIterable {
    case dataDir = "data-dir"
    case port
    case httpPort = "http-port"
    case busPort = "bus-port"
    case bind
    case insecureBind = "insecure-bind"
    case clusterSecretFile = "cluster-secret-file"
    case clusterSecretPhase = "cluster-secret-phase"
    case announceHost = "announce-host"
    case announcePort = "announce-port"
    case announceHTTPPort = "announce-http-port"
    case announceBusPort = "announce-bus-port"
    case persistence
    case maxMemory = "max-memory"
    case ioThreads = "io-threads"
    case maxClients = "max-clients"
    case clientBuffer = "client-buffer-mb"
    case clientBuffers = "client-buffers-mb"
    case replicationBacklog = "replication-backlog-mb"
    case httpConnections = "http-connections"
    case httpHosts = "http-hosts"
    case requireFullCoverage = "require-full-coverage"
    case allowReadsWhenDown = "allow-reads-when-down"
    case outdatedKeys = "outdated-keys-ms"
    case witness
    case heartbeatInterval = "heartbeat-interval-ms"
    case electionTimeout = "election-timeout-ms"
    case leaseLength = "lease-ms"
    case threadTimeout = "thread-timeout-ms"
    case gossipProfile = "gossip-profile"
    case zone
    case stabilizationTime = "stabilization-ms"
    case deadVoterTimeout = "dead-voter-ms"
    case restartWait = "restart-wait-ms"
    case probeInterval = "probe-interval-ms"
    case probeTimeout = "probe-timeout-ms"
    case logLevel = "log-level"
    case logFormat = "log-format"

    /// `EMBER_DATA_DIR` for `data-dir`.
    var environmentName: String {
        "EMBER_"
            + String(
                decoding: rawValue.utf8.map { byte in
                    switch byte {
                    case UInt8(ascii: "-"): UInt8(ascii: "_")
                    case UInt8(ascii: "a")...UInt8(ascii: "z"): byte - 32
                    default: byte
                    }
                }, as: UTF8.self)
    }

    /// The unit of a value, for `--help`.
    var unit: String {
        switch self {
        case .dataDir: "DIRECTORY"
        case .port, .httpPort, .busPort, .announcePort, .announceHTTPPort, .announceBusPort: "PORT"
        case .bind, .announceHost: "HOST"
        case .insecureBind, .requireFullCoverage, .allowReadsWhenDown, .witness: "yes|no"
        case .clusterSecretFile: "FILE"
        case .clusterSecretPhase: "accepting|sending|required"
        case .ioThreads, .maxClients, .httpConnections: "COUNT"
        case .clientBuffer, .clientBuffers, .replicationBacklog: "MEBIBYTES"
        case .persistence: "none|everysec|always"
        case .maxMemory: "BYTES"
        case .httpHosts: "NAME,NAME"
        case .zone: "LABEL"
        case .outdatedKeys, .heartbeatInterval, .electionTimeout, .leaseLength, .probeInterval,
            .probeTimeout, .threadTimeout,
            .stabilizationTime, .deadVoterTimeout, .restartWait:
            "MILLISECONDS"
        case .gossipProfile: "lan|wan|local"
        case .logLevel: "LEVEL"
        case .logFormat: "text|json"
        }
    }

    /// The default, in words where it follows another setting; nil when it must be set.
    var defaultText: String? {
        switch self {
        case .dataDir: nil
        case .port: "6379"
        case .httpPort: "port + 1000"
        case .busPort: "port + 10000"
        case .bind: "127.0.0.1"
        case .insecureBind: "no"
        case .clusterSecretFile: "none: the bus is in clear"
        case .clusterSecretPhase: "required"
        case .announceHost: "bind address"
        case .announcePort, .announceHTTPPort, .announceBusPort: "the port in use"
        case .persistence: "everysec"
        case .maxMemory: "0: no limit"
        case .ioThreads: "1"
        case .maxClients: "10000"
        case .clientBuffer: "256"
        case .clientBuffers: "1024"
        case .replicationBacklog: "32"
        case .httpConnections: "1024"
        case .httpHosts: "none"
        case .requireFullCoverage, .allowReadsWhenDown: "no"
        case .outdatedKeys: "60000"
        case .witness: "yes"
        case .heartbeatInterval: "100"
        case .electionTimeout: "300"
        case .leaseLength: "1500"
        case .gossipProfile: "lan"
        case .zone: "no label"
        case .stabilizationTime, .restartWait: "10000"
        case .deadVoterTimeout, .threadTimeout: "5000"
        case .probeInterval: "200, 1000 for wan"
        case .probeTimeout: "80, 600 for wan, 40 for local"
        case .logLevel: "info"
        case .logFormat: "text"
        }
    }

    var help: String {
        switch self {
        case .dataDir: "where identity and log are kept; made if missing"
        case .port: "Redis clients connect here; 0 takes any free port"
        case .httpPort: "the REST API listens here; 0 takes any free port"
        case .busPort: "gossip (UDP) and Raft (TCP) between nodes; 0 takes any free port"
        case .bind: "address that all three listeners bind to"
        case .insecureBind: "allow a bind address that is not loopback, without credentials"
        case .clusterSecretFile:
            "secrets that protect the bus, one a line: the first seals, each opens; read again on "
                + "SIGHUP"
        case .clusterSecretPhase:
            "how far a running cluster is on its way to a secret: sends in clear and takes both, "
                + "seals and takes both, takes only what is sealed"
        case .announceHost: "host that other nodes and clients use to reach this node"
        case .announcePort: "RESP port that others use, behind a port mapping"
        case .announceHTTPPort: "HTTP port that others use"
        case .announceBusPort: "bus port that others use"
        case .persistence:
            "keys on disk: not at all; flushed every second; flushed before each reply to a write"
        case .maxMemory:
            "memory for keys and values; above it, commands that need more are refused with -OOM "
                + "and nothing is evicted"
        case .ioThreads: "threads that serve Redis clients, 1 to 64"
        case .maxClients: "Redis connections at a time; fewer where open files are limited"
        case .clientBuffer:
            "requests kept in memory for a client that writes a whole pipeline before it reads; "
                + "also the size of a reply with several values, if max-memory is not less; "
                + "at most 1024"
        case .clientBuffers: "the same for all clients together"
        case .replicationBacklog:
            "what clients wrote last, kept for replicas that are slow or were away"
        case .httpConnections: "HTTP connections at a time"
        case .httpHosts:
            "names under which the API answers, beside addresses, localhost and announced names; "
                + "web pages of these hosts may make changes"
        case .threadTimeout:
            "how long a thread of the data path may be stuck before the probes fail and a replica "
                + "takes over"
        case .requireFullCoverage:
            "serve only while every slot of the cluster is served; CONFIG SET "
                + "cluster-require-full-coverage changes it until the next start"
        case .allowReadsWhenDown:
            "answer reads also while the cluster does not let this primary serve; they may be old; "
                + "CONFIG SET cluster-allow-reads-when-down changes it until the next start"
        case .outdatedKeys:
            "how long keys are kept, unserved, whose slot was given to another shard"
        case .witness:
            "a second, tiny process tells the cluster at once when this one has died"
        case .heartbeatInterval: "how often a Raft leader speaks when it has nothing to say"
        case .electionTimeout:
            "silence of the leader after which a new one is elected (up to twice)"
        case .zone: "where the node stands (rack, room, zone); Raft voters are spread over zones"
        case .stabilizationTime: "how long a node must be alive before it replaces a Raft voter"
        case .deadVoterTimeout: "how long a Raft voter must be dead before it is replaced"
        case .restartWait:
            "after all nodes of a shard have stopped, how long it waits for those that may have "
                + "more keys; the value of the Raft leader counts"
        case .leaseLength: "how long a primary serves without hearing from the leader"
        case .gossipProfile:
            "timing of failure detection: one data centre, regions apart, or one machine"
        case .probeInterval: "how often gossip probes a member"
        case .probeTimeout: "how long a direct probe waits for its answer"
        case .logLevel: "trace, debug, info, notice, warning, error or critical"
        case .logFormat: "key=value lines, or one JSON object a line"
        }
    }
}
