// The checked configuration of a node. The table (`Setting+Table.swift`) checks each value alone.
// This file has the fields, and the rules that concern several settings.

import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HTTPServer
import HostSystem
import KeyArchive
import Logging
import NodeRuntime
import ObjectStorage
import RESPAdapter
import RaftConsensus
import TransportSecurity

/// The initial value of a field is the default of its setting, also in the nested structs.
struct NodeSettings {
    /// ``Node`` adds the address, and lowers the connection limit if descriptors are scarce.
    var resp = RESPServerSettings()
    /// Completed in the same way.
    var http = HTTPServerConfiguration()
    var engine = EngineSettings()
    var gossipProfile = GossipProfile.lan { didSet { engine.gossip = gossipProfile.settings } }
    var dataDirectory = ""
    var bind = "127.0.0.1"
    var allowsInsecureBind = false
    /// The systemd unit sets it, because every user of a server can reach its loopback address.
    var requiresAuthentication = false
    var port = 6379
    /// The reader derives these two from ``port``, and the host from ``bind``, unless they are set.
    var httpPort = 0
    var busPort = 0
    var announceHost = ""
    var announcePort: Int?
    var announceHTTPPort: Int?
    var announceBusPort: Int?
    /// The reader hands these three to ``engine``.
    var announceClientHost: String?
    var announceClientPort: Int?
    var announceClientTLSPort: Int?
    /// The reader completes their ports, and hands them to ``engine``.
    var founders: [FounderName] = []
    var tls = TLSSettings()
    /// Made from ``tls`` at the start. A node without a certificate needs it too, to reach servers.
    var tlsContext: TLSContext?
    /// Lower: renewed certificates are used sooner. Higher: the files are read less often.
    var tlsReloadSeconds = 10
    /// The reader leaves these set only where a plain port stands beside them. Otherwise ``port``
    /// and ``httpPort`` speak TLS, if there is a certificate.
    var tlsPort: Int?
    var httpTLSPort: Int?
    var announceTLSPort: Int?
    var announceHTTPTLSPort: Int?
    var sentinel = SentinelListening()
    /// When the disk must have a write; nil: as the cluster's durability says. `always` costs each
    /// write a flush of the device. `everysec` loses about a second when the machine loses power,
    /// and nothing when only the process ends.
    var persistence: PersistenceMode?
    /// Redis keeps 1 MiB, and beside it up to 256 MiB of unsent output for each replica. Here all
    /// replicas read from this one buffer, so it must hold what clients write while the slowest one
    /// is behind: half a second at 60 MB/s. Lower: a broken link costs a full copy. Higher: memory,
    /// but only on a node that has replicas or is one.
    var backlogByteLimit = 32 << 20
    var archive = ArchiveConfiguration()
    /// Further names for the fields `Host` and `Origin` of HTTP requests.
    var httpHosts: [String] = []
    var requiresFullCoverage = false
    var allowsReadsWhenDown = false
    var hasWitness = true
    /// Whether a crash may dump core. The dump has all keys and secrets, and until it is written
    /// the witness cannot report the crash.
    var dumpsCore = false
    /// Whether the node goes on with what is left of damaged key files. It is given on the command
    /// line only, so that it does not stay set.
    var repairsKeys = false
    var logLevel = Logger.Level.info
    var logFormat = LogFormat.text
    var secretFile: String?
    /// An admin token of this node. With the file the user `default` is off.
    var bootstrapTokenFile: String?
    var hasPublicMetrics = false
    var secretPhase = BusProtection.Phase.required
    /// Made from ``secretFile`` at the start; nil: the bus is in clear.
    var protection: BusProtection?

    /// Whether clients can connect without TLS.
    var hasPlainPort: Bool { tls.certificateFile == nil || tlsPort != nil || httpTLSPort != nil }

    static let httpPortOffset = 1_000

    static func isLoopback(_ host: String) -> Bool {
        host == "localhost" || host == "::1" || host.hasPrefix("127.")
    }
}

/// Reads the settings from their sources. It gathers every problem, so that one run shows them all.
struct SettingsReader {
    private let sources: SettingSources
    /// Not to be used if there are problems.
    private(set) var settings = NodeSettings()
    private(set) var problems: [String]
    /// Settings that work, but probably not as they are meant.
    private(set) var warnings: [String]

    init(_ sources: SettingSources) {
        self.sources = sources
        problems = sources.problems
        warnings = sources.warnings
        for setting in Setting.all {
            guard let value = sources.values[setting.name] else { continue }
            problems += setting.read(value.text, &settings).map { "\(value.origin): \($0)" }
        }
        settings.repairsKeys = sources.wantsKeyRepair
        if sources.values["data-dir"]?.text.isEmpty ?? true {
            problems.append("no data directory is set; use --data-dir DIRECTORY")
        }
        if settings.resp.totalHeldInputLimit < settings.resp.heldInputLimit {
            problems.append("--max-memory-clients must be at least --client-buffer-limit")
        }
        if settings.announceHost.isEmpty { settings.announceHost = settings.bind }
        readCertificates()
        completePorts()
        checkSentinel()
        completeHosts()
        completeDurability()
        completeFounders()
        readSecret()
        checkBootstrapToken()
        readArchive()
        noteOverrides()
        checkTiming()
    }

    private mutating func completeHosts() {
        let isLocal = NodeSettings.isLoopback(settings.bind)
        // A token file demands a cluster secret.
        let isSecure = settings.bootstrapTokenFile != nil && !settings.hasPlainPort
        if !isLocal, !isSecure, !settings.allowsInsecureBind {
            problems.append(
                """
                \(origin("bind")): \(settings.bind) is not a loopback address, so it requires \
                --cluster-secret-file, --bootstrap-token-file, and --tls-cert-file with no \
                plaintext port; on a trusted network, you can use --insecure-bind yes instead
                """)
        }
        if ["0.0.0.0", "::"].contains(settings.announceHost) {
            problems.append(
                """
                this node would announce the wildcard address \(settings.announceHost), which \
                other nodes and clients cannot connect to; set --announce-host HOST
                """)
        }
        if let host = settings.announceClientHost, ["0.0.0.0", "::"].contains(host) {
            problems.append(
                """
                \(origin("announce-client-host")): clients cannot connect to the wildcard address \
                \(host); name the address at which they reach this node
                """)
        }
        if NodeSettings.isLoopback(settings.announceHost), !isLocal {
            warnings.append(
                """
                this node announces the loopback address \(settings.announceHost), which other \
                machines cannot reach; set --announce-host to a reachable address
                """)
        }
        // Names that end in .localhost are loopback addresses, too (RFC 6761).
        let host = settings.announceHost
        if isLocal, !NodeSettings.isLoopback(host), !host.hasSuffix(".localhost") {
            warnings.append(
                """
                this node sends clients to \(host), but listens only on \(settings.bind); unless \
                a proxy forwards their connections, set --bind to an address that they can reach
                """)
        }
    }

    /// A node without a disk cannot keep the promise of `sync`, so by default it founds a cache.
    private mutating func completeDurability() {
        guard sources.values["durability"] == nil, settings.persistence == .off else { return }
        settings.engine.durability = .async
    }

    private mutating func completeFounders() {
        if settings.engine.forming.replicasPerShard > 0 {
            require("founders", for: "replicas-per-shard")
        }
        let hasDatabases = settings.engine.forming.keyspace == .databases
        if hasDatabases { require("founders", for: "keyspace") }
        guard !settings.founders.isEmpty else { return }
        if sources.values["replicas-per-shard"] == nil {
            settings.engine.forming.replicasPerShard = BootstrapManifest.defaultReplicaCount(
                nodeCount: settings.founders.count)
        }
        let own = (
            resp: settings.announcePort ?? settings.port,
            bus: settings.announceBusPort ?? settings.busPort
        )
        var found: [String] = []
        var targets: [JoinTarget] = []
        for name in settings.founders {
            guard let target = name.target(own: own) else {
                found.append("cannot determine the ports of \(name); use HOST:PORT@BUSPORT")
                continue
            }
            if targets.contains(where: { $0.resp == target.resp || $0.bus == target.bus }) {
                found.append("\(name) is listed twice")
            }
            targets.append(target)
        }
        let count = settings.founders.count
        let size = settings.engine.forming.replicasPerShard + 1
        if count > FormationStep.founderLimit {
            found.append(
                """
                list at most \(FormationStep.founderLimit) founders; additional nodes can join \
                later
                """)
        }
        if count < size {
            found.append(
                """
                \(count) nodes are too few for a shard of \(size) nodes; add nodes to --founders, \
                or lower --replicas-per-shard
                """)
        }
        if hasDatabases, count < 3 {
            warnings.append(
                """
                a cluster of fewer than three founders cannot tolerate a node failure; list at \
                least three nodes in --founders
                """)
        }
        let origin = origin("founders")
        problems += found.map { "\(origin): \($0)" }
        settings.engine.forming.founders = targets
    }

    private mutating func completePorts() {
        mergeTLSPort(
            into: "port", (\.port, \.tlsPort), announced: (\.announcePort, \.announceTLSPort))
        if settings.httpTLSPort == nil {
            derive("http-port", \.httpPort, offset: NodeSettings.httpPortOffset)
        }
        mergeTLSPort(
            into: "http-port", (\.httpPort, \.httpTLSPort),
            announced: (\.announceHTTPPort, \.announceHTTPTLSPort))
        derive("bus-port", \.busPort, offset: JoinTarget.busPortOffset)
        settings.engine.clientAddress = ClientAddress(
            host: settings.announceClientHost, port: settings.announceClientPort.map(UInt16.init),
            tlsPort: settings.announceClientTLSPort.map(UInt16.init))
        let ports = [
            ("port", settings.port), ("http-port", settings.httpPort),
            ("bus-port", settings.busPort), ("tls-port", settings.tlsPort ?? 0),
            ("http-tls-port", settings.httpTLSPort ?? 0),
            ("sentinel-port", settings.sentinel.port ?? 0),
            ("sentinel-tls-port", settings.sentinel.tlsPort ?? 0),
        ]
        // All may have port 0, because each gets a different free port.
        for (index, (name, port)) in ports.enumerated() where port != 0 {
            for (other, taken) in ports[..<index] where taken == port {
                problems.append("--\(other) and --\(name) are both \(port)")
            }
        }
    }

    private mutating func checkSentinel() {
        require("sentinel-port", for: "announce-sentinel-port")
        require("sentinel-tls-port", for: "announce-sentinel-tls-port")
        if settings.sentinel.tlsPort != nil, settings.tlsPort == nil {
            problems.append(
                """
                \(origin("sentinel-tls-port")): requires both --port and --tls-port; otherwise \
                use --sentinel-port, which uses TLS if the Redis client port does
                """)
        }
        if settings.resp.sentinelName.isEmpty {
            problems.append("\(origin("sentinel-name")): must not be empty")
        }
    }

    private typealias Field<Value> = WritableKeyPath<NodeSettings, Value>

    /// A plain port stays open only if it is asked for. Beside a fixed port with TLS, 0 closes it,
    /// as in Redis.
    private mutating func mergeTLSPort(
        into name: String, _ ports: (plain: Field<Int>, tls: Field<Int?>),
        announced: (plain: Field<Int?>, tls: Field<Int?>)
    ) {
        if let port = settings[keyPath: ports.tls] {
            let isClosed = settings[keyPath: ports.plain] == 0 && port != 0
            guard sources.values[name] == nil || isClosed else { return }
            settings[keyPath: ports.plain] = port
            settings[keyPath: ports.tls] = nil
        }
        if let port = settings[keyPath: announced.tls] { settings[keyPath: announced.plain] = port }
    }

    private mutating func readCertificates() {
        let earlier = problems.count
        if sources.values["tls-auth-clients"] == nil, settings.tls.caFile != nil {
            settings.tls.clientAuthentication = .required
        }
        let forListeners = [
            "tls-key-file", "tls-port", "http-tls-port", "announce-tls-port",
            "announce-http-tls-port", "announce-client-tls-port",
        ]
        for name in forListeners { require("tls-cert-file", for: name) }
        require("tls-client-cert-file", for: "tls-client-key-file")
        if settings.tls.clientAuthentication != .off {
            require("tls-ca-cert-file", for: "tls-auth-clients")
        } else if settings.tls.userField != .off {
            problems.append(
                """
                \(origin("tls-auth-clients-user")): requires --tls-ca-cert-file, and \
                --tls-auth-clients yes or optional
                """)
        }
        guard problems.count == earlier else { return }
        settings.tls.announcedHosts =
            [settings.announceHost, settings.announceClientHost].compactMap { $0 }
        do throws(TLSError) {
            settings.tlsContext = try TLSContext(settings.tls)
        } catch {
            problems.append("TLS: \(error)")
        }
    }

    private mutating func require(_ needed: String, for name: String) {
        guard let value = sources.values[name], sources.values[needed] == nil else { return }
        problems.append("\(value.origin): requires --\(needed)")
    }

    private mutating func derive(
        _ name: String, _ field: WritableKeyPath<NodeSettings, Int>, offset: Int
    ) {
        // If the system chooses the RESP port, it chooses the others too.
        guard sources.values[name] == nil, settings.port != 0 else { return }
        let port = settings.port + offset
        if port > 65_535 {
            problems.append(
                """
                with port \(settings.port), the default \(name) would be \(port), which is \
                above 65535; set --\(name) PORT
                """)
        }
        settings[keyPath: field] = port
    }

    private mutating func readSecret() {
        require("cluster-secret-file", for: "cluster-secret-phase")
        guard let file = settings.secretFile else {
            guard settings.tls.certificateFile != nil else { return }
            return warnings.append(
                """
                clients use TLS, but traffic between nodes is not encrypted; set \
                --cluster-secret-file
                """)
        }
        do throws(SecretError) {
            let ring = try SecretFile.keyRing(in: file, dataDirectory: settings.dataDirectory) {
                warnings.append("\(origin("cluster-secret-file")): \($0)")
            }
            settings.protection = BusProtection(ring: ring, phase: settings.secretPhase)
        } catch {
            problems.append("\(origin("cluster-secret-file")): \(error)")
        }
    }

    private mutating func checkBootstrapToken() {
        guard let file = settings.bootstrapTokenFile else {
            guard settings.requiresAuthentication else { return }
            return problems.append(
                """
                \(origin("require-auth")): this node needs credentials, even on loopback, but no \
                bootstrap-token-file is set; run ember-make-credentials as root to create them, or \
                put EMBER_REQUIRE_AUTH=no into /etc/ember/\(settings.port).env to let every local \
                user in
                """)
        }
        let origin = origin("bootstrap-token-file")
        if settings.secretFile == nil || settings.secretPhase != .required {
            problems.append(
                """
                \(origin): requires --cluster-secret-file with --cluster-secret-phase \
                required; otherwise anyone who can reach the cluster bus can read all keys
                """)
        }
        do { _ = try BootstrapTokens.read(file) } catch { problems.append("\(origin): \(error)") }
    }

    private mutating func readArchive() {
        guard !settings.archive.url.isEmpty else {
            guard settings.archive.options.keyFile != nil else { return }
            return warnings.append("\(origin("archive-key-file")): ignored without --archive-url")
        }
        settings.archive.options.environment = sources.awsVariables
        do throws(ArchiveError) {
            settings.archive.location = try ArchiveLocation(
                url: settings.archive.url, options: settings.archive.options)
        } catch {
            problems.append("archive: \(error)")
        }
    }

    /// A timing that is given does not follow the lease, even if it has the default value.
    private mutating func noteOverrides() {
        let overrides: [(name: String, timing: TimingOverride)] = [
            ("election-timeout-ms", .election), ("heartbeat-interval-ms", .heartbeat),
            ("probe-interval-ms", .probes), ("probe-timeout-ms", .probes),
        ]
        for (name, timing) in overrides where sources.values[name] != nil {
            settings.engine.overrides.insert(timing)
        }
    }

    private mutating func checkTiming() {
        let raft = settings.engine.following(lease: settings.engine.leaseLength).raft
        let heartbeat = raft.heartbeatInterval.wholeMilliseconds
        let election = raft.electionTimeout.wholeMilliseconds
        let lease = settings.engine.leaseLength.wholeMilliseconds
        if heartbeat * 3 > election {
            problems.append(
                """
                election-timeout-ms \(election) must be at least three times the heartbeat \
                interval (\(heartbeat) ms)
                """)
        }
        if lease < election * 3 {
            problems.append(
                """
                lease-ms \(lease) must be at least three times the election timeout \
                (\(election) ms); otherwise a leader failure interrupts writes
                """)
        }
        problems += settings.engine.gossip.problems.map { "gossip: \($0)" }
    }

    private func origin(_ name: String) -> String { sources.values[name]?.origin ?? "--\(name)" }
}
