import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPCodec
import Synchronization
import TransportSecurity

/// A parameter of Redis that tools and clients ask for, and what it is here.
///
/// `CONFIG GET` shows the value in force. Each row has a proof of that in `ConfigInForceTests`.
struct ConfigParameter: Sendable {
    /// Checks a value, and returns it as `CONFIG GET` will show it.
    typealias Parser = @Sendable (String) throws(ParameterError) -> String

    enum Kind: Sendable {
        /// It does not change while the node runs.
        case fixed
        /// A setting of the whole cluster, which only the log changes.
        case shared
        case password
        /// `CONFIG SET` changes it on one node, and `/v1/cluster/config` on all.
        case variable(parse: Parser, set: @Sendable (ServerContext, String) -> Void)
    }

    /// The name, and perhaps that of Redis before 7.0.
    let names: [StaticString]
    let kind: Kind
    let value: @Sendable (ServerContext) -> String
    /// The value that was set, for a parameter whose value in force can be another one.
    var wanted: (@Sendable (ServerContext) -> String)?
    /// Why this node cannot put a valid value in force; nil if it can.
    var blocker: @Sendable (ServerContext, String) -> String? = { _, _ in nil }

    /// Only the hash of `requirepass` is kept. A tool that writes this back changes nothing.
    static let hiddenPassword = "(redacted)"

    static let all =
        (node + cluster + connections + encodings + ScriptCommands.parameters
        + CommandLogCommands.parameters)
        .sorted { "\($0.names[0])" < "\($1.names[0])" }

    /// In either case.
    static func named(_ name: UnsafeRawBufferPointer) -> ConfigParameter? {
        all.first { $0.names.contains { equalsIgnoringCase(name, $0) } }
    }

    private static let cluster: [Self] = ClusterSetting.all.compactMap { setting in
        guard let name = setting.redisName else { return nil }
        return Self(names: [name], kind: .shared) { server in
            var settings = server.published.view.state.settings
            // Until the log has the length of leases, each node has its own.
            settings.leaseLength = settings.leaseLength ?? server.settings.leaseLength
            guard let value = settings[setting] else { return "" }
            if case .flag = setting.form { return value == 0 ? "no" : "yes" }
            return setting.text(of: value)
        }
    }

    private static let node: [Self] = [
        .flag("activedefrag") {
            $0.defragmenter.isEnabled.load(ordering: .relaxed)
        } set: {
            $0.defragmenter.isEnabled.store($1, ordering: .relaxed)
        },
        .fixed("appendfsync") { $0.persistence?.status.flushing.rawValue ?? "no" },
        .fixed("appendonly") { $0.persistence == nil ? "no" : "yes" },
        .fixed("availability-zone") { $0.published.view.selfZone },
        .fixed("cluster-allow-pubsubshard-when-down") { _ in "yes" },
        .flag("cluster-allow-reads-when-down") {
            $0.serving.allowsReadsWhenDown
        } set: {
            $0.serving.allowsReadsWhenDown = $1
        },
        // The planner repairs shards, by the spec.
        .fixed("cluster-allow-replica-migration") { _ in "no" },
        .fixed("cluster-enabled") { $0.keyspaceKind == .slots ? "yes" : "no" },
        .flag("cluster-require-full-coverage") {
            $0.published.requiresFullCoverage
        } set: {
            $0.published.requireFullCoverage($1)
        },
        .fixed("daemonize") { _ in "no" },
        .fixed("databases") { "\($0.serving.routing.databaseCount)" },
        .fixed("io-threads") { "\($0.settings.threads)" },
        .number(["latency-monitor-threshold"], 0...Int.max, timeUnit: .milliseconds) {
            $0.latency.milliseconds
        } set: {
            $0.latency.milliseconds = $1
        },
        .fixed("latency-tracking") { _ in "yes" },
        .fixed("latency-tracking-info-percentiles") { _ in "50 99 99.9" },
        .number(["maxmemory"], 0...1 << 50, isMemory: true) {
            $0.keyspace.memoryLimit ?? 0
        } set: {
            $0.limitMemory(to: $1 == 0 ? nil : $1)
        },
        .choice("maxmemory-policy") {
            $0.keyspace.eviction.policy
        } set: { server, policy in
            var eviction = server.keyspace.eviction
            eviction.policy = policy
            server.keyspace.setEviction(eviction)
        },
        .eviction("maxmemory-samples", \.samples, from: 1, cappedAt: EvictionSettings.samplesMax),
        .eviction("lfu-decay-time", \.decayMinutes, from: 0),
        .eviction("lfu-log-factor", \.logFactor, from: 0),
        .text("notify-keyspace-events") { (text: String) throws(ParameterError) -> String in
            guard let classes = NotificationClasses(letters: text) else {
                throw ParameterError("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.")
            }
            return classes.letters
        } get: {
            $0.keyEvents.classes.letters
        } set: {
            $0.keyEvents.setClasses(NotificationClasses(letters: $1) ?? [], in: $0)
        },
        .number(["tracking-table-max-keys"], 0...Int.max) { server in
            server.keyEvents.readTable { $0.keyLimit }
        } set: { server, limit in
            server.keyEvents.changeTable(in: server) { $0.keyLimit = limit }
        },
        .fixed("sanitize-dump-payload") { _ in "yes" },
        .fixed("save") { _ in "" },
    ]

    private static let connections: [Self] = [
        .fixed("bind") { $0.settings.host },
        .outputBufferLimit,
        .fixed("client-query-buffer-limit") { "\($0.settings.queryBufferLimit)" },
        .maxClients,
        .fixed("maxmemory-clients") { "\($0.settings.totalHeldInputLimit)" },
        .fixed("port") { server in
            let port = server.ports.main.load(ordering: .relaxed)
            return port == server.ports.tls.load(ordering: .relaxed) ? "0" : "\(port)"
        },
        .fixed("proto-max-bulk-len") { "\($0.settings.requestLimits.bulkByteLimit)" },
        Self(names: ["requirepass"], kind: .password) { server in
            let user = server.access.gate.table.user(named: User.defaultName)
            return user?.passwordHashes.isEmpty == false ? hiddenPassword : ""
        },
        .fixed("tcp-backlog") { "\($0.settings.backlog)" },
        .number(
            ["tcp-keepalive"], 0...Int(Int32.max), timeUnit: .seconds,
            inForce: { min($0, KeepAlive.secondsMax) }
        ) {
            $0.keepAlive.seconds
        } set: {
            $0.keepAlive.change(to: $1, for: $0.registry)
        },
        .number(["timeout"], 0...Int(Int32.max), timeUnit: .seconds) {
            $0.idleSecondsMax.load(ordering: .relaxed)
        } set: {
            $0.idleSecondsMax.store($1, ordering: .relaxed)
        },
        .fixed("tls-auth-clients") { tls(of: $0).clientAuthentication.rawValue },
        .fixed("tls-auth-clients-user") { tls(of: $0).userField.rawValue },
        .fixed("tls-port") { "\($0.ports.tls.load(ordering: .relaxed))" },
    ]

    private static let encodings: [Self] = [
        .limit(["hash-max-listpack-entries", "hash-max-ziplist-entries"], \.hashEntries),
        .byteLimit(["hash-max-listpack-value", "hash-max-ziplist-value"], \.hashValueBytes),
        .byteLimit(["hll-sparse-max-bytes"], \.hllSparseBytes),
        // Lists are never compressed. Tools and configurations that set it still work.
        .number(["list-compress-depth"], 0...Int(Int32.max), inForce: { _ in 0 }) { _ in
            0
        } set: { _, _ in
        },
        .limit(
            ["list-max-listpack-size", "list-max-ziplist-size"], \.listSize,
            in: Int(Int32.min)...Int(Int32.max)),
        .limit(["set-max-intset-entries"], \.setIntsetEntries),
        .limit(["set-max-listpack-entries"], \.setEntries),
        .byteLimit(["set-max-listpack-value"], \.setValueBytes),
        .limit(["stream-node-max-bytes"], \.streamNodeBytes, isMemory: true) {
            $0 == 0 ? EncodingLimits.streamNodeBytesMax : min($0, EncodingLimits.streamNodeBytesMax)
        },
        .limit(["stream-node-max-entries"], \.streamNodeEntries),
        .limit(["zset-max-listpack-entries", "zset-max-ziplist-entries"], \.sortedSetEntries),
        .byteLimit(["zset-max-listpack-value", "zset-max-ziplist-value"], \.sortedSetValueBytes),
    ]

    private static func tls(of server: ServerContext) -> TLSSettings {
        server.settings.tls?.context.settings ?? TLSSettings()
    }
}

extension ConfigParameter {
    private typealias Limit = any WritableKeyPath<EncodingLimits, Int> & Sendable

    private static func limit(
        _ names: [StaticString], _ limit: Limit, in range: ClosedRange<Int> = 0...Int.max,
        isMemory: Bool = false, inForce: @escaping @Sendable (Int) -> Int = { $0 }
    ) -> Self {
        number(names, range, isMemory: isMemory, inForce: inForce) { server in
            server.keyspace.encodingLimits[keyPath: limit]
        } set: { server, value in
            var limits = server.keyspace.encodingLimits
            limits[keyPath: limit] = value
            server.keyspace.setEncodingLimits(limits)
        }
    }

    private static func eviction(
        _ name: StaticString, _ path: any WritableKeyPath<EvictionSettings, Int> & Sendable,
        from lowest: Int, cappedAt highest: Int = .max
    ) -> Self {
        number([name], lowest...Int(Int32.max), inForce: { min($0, highest) }) { server in
            server.keyspace.eviction[keyPath: path]
        } set: { server, value in
            var eviction = server.keyspace.eviction
            eviction[keyPath: path] = value
            server.keyspace.setEviction(eviction)
        }
    }

    private static func byteLimit(_ names: [StaticString], _ path: Limit) -> Self {
        limit(names, path, isMemory: true)
    }
}
