import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import NIOCore
import RESPCodec
import Synchronization
import TransportSecurity

/// The sections of `INFO`, in the order in which they are printed.
private enum InfoSection: String, CaseIterable {
    case server
    case tls
    case clients
    case memory
    case persistence
    case stats
    case replication
    case cpu
    case modules
    case commandstats
    case errorstats
    case latencystats
    case cluster
    case keyspace
    case sentinel

    /// The sections of a Sentinel port, and those of the others.
    static let ofSentinels: [Self] = [.server, .tls, .clients, .cpu, .sentinel]
    static let ofServers = allCases.filter { $0 != .sentinel }

    /// Whether `INFO` without arguments has the section.
    var isDefault: Bool { self != .commandstats && self != .latencystats }

    /// Whether the section may lock the partitions of the store.
    var readsKeys: Bool {
        ![.server, .tls, .clients, .replication, .cpu, .modules, .cluster].contains(self)
    }
}

struct InfoCommand {
    private let server: ServerContext
    private let sender: ClientInfo
    /// Whether the request runs while it holds partitions, so that it must lock none.
    private let holdsKeys: Bool

    /// `INFO [section ...]`; `all` and `everything` name every section.
    static func info(_ request: Request, into reply: inout ReplyWriter) {
        let asked = (1..<request.count).map { request.text(at: $0).lowercased() }
        let isAll = asked.contains("all") || asked.contains("everything")
        let isDefault = asked.isEmpty || asked.contains("default")
        var info = InfoText()
        let isSentinel = request.sender.sentinel != nil
        for section in isSentinel ? InfoSection.ofSentinels : InfoSection.ofServers
        where isAll || isDefault && section.isDefault || asked.contains(section.rawValue) {
            if request.holdsKeys, section.readsKeys { continue }
            InfoCommand(
                server: request.server, sender: request.sender, holdsKeys: request.holdsKeys
            ).write(section, to: &info)
        }
        info.bytes.withUnsafeBytes { reply.verbatim($0) }
    }

    private func write(_ section: InfoSection, to info: inout InfoText) {
        switch section {
        case .server: writeServer(to: &info)
        case .tls: writeTLS(server.settings.tls?.context.status, to: &info)
        case .clients: writeClients(to: &info)
        case .memory:
            MemoryReport(server).write(to: &info)
            ScriptCommands.writeMemory(of: server, to: &info)
        case .persistence:
            info.section("Persistence")
            writeLoading(to: &info)
            writeKeyFiles(to: &info)
            writePersistence(server.persistence?.status, to: &info)
        case .stats: StatisticsInfo(server).writeStats(to: &info)
        case .commandstats: StatisticsInfo(server).writeCommands(to: &info)
        case .errorstats: StatisticsInfo(server).writeErrors(to: &info)
        case .latencystats: StatisticsInfo(server).writePercentiles(to: &info)
        case .replication:
            info.section("Replication")
            let shard = server.topology.lastKnownShard.value(server.published)
            let status = server.service.replicas.status
            ReplicationPicture(shard, status, as: server.standalone, isTLS: sender.isTLS)
                .writeInfo(to: &info)
        case .cpu: writeCPU(to: &info)
        case .modules: info.section("Modules")
        case .cluster:
            info.section("Cluster")
            info.field("cluster_enabled", server.keyspaceKind == .slots ? 1 : 0)
        case .keyspace: writeKeyspace(to: &info)
        case .sentinel:
            guard let port = sender.sentinel else { return }
            SentinelCommands.write(port.view(of: server.published.view), to: &info)
        }
    }

    /// As in Redis, the progress is there only during a load, and an unknown rest takes a second.
    private func writeLoading(to info: inout InfoText) {
        let progress = server.serving.effects.loadProgress(at: NodeClock.now())
        // Clients wait for this.
        info.field("loading", progress == nil ? 0 : 1)
        guard let progress else { return }
        let start = NodeClock.wallMilliseconds() - Int64(progress.elapsedMilliseconds)
        let (percent, rest) = progress.basisPoints.quotientAndRemainder(dividingBy: 100)
        info.field("loading_start_time", start / 1_000)
        info.field("loading_total_bytes", progress.totalByteCount)
        info.field("loading_loaded_bytes", progress.loadedByteCount)
        info.field("loading_loaded_perc", text: "\(percent).\(rest / 10)\(rest % 10)")
        info.field("loading_eta_seconds", progress.remainingSeconds ?? 1)
    }

    private func writeServer(to info: inout InfoText) {
        let uptime = server.startedAt.duration(to: NodeClock.now()).components.seconds
        info.section("Server")
        info.field("redis_version", text: ServerContext.redisVersion)
        info.field("redis_git_sha1", text: String(server.settings.commit?.prefix(8) ?? "00000000"))
        info.field("redis_mode", text: server.mode(for: sender))
        info.field("server_name", "ember-cluster")
        info.field("ember_version", text: server.settings.version)
        info.field("os", text: ProcessMetrics.system)
        info.field("arch_bits", Int.bitWidth)
        info.field("multiplexing_api", "epoll")
        info.field("process_id", ProcessMetrics.processID)
        info.lines(server.topology.identityInfo.value(server.published))
        info.field("tcp_port", sender.channel.localAddress?.port ?? 0)
        info.field("server_time_usec", NodeClock.wallMicroseconds())
        info.field("uptime_in_seconds", uptime)
        info.field("uptime_in_days", uptime / 86_400)
        info.field("hz", Int(Duration.seconds(1) / ActiveExpiry.interval))
        info.field("executable", text: ProcessMetrics.executable)
        info.field("config_file", text: server.settings.configFile ?? "")
        info.field("io_threads_active", server.settings.threads > 1 ? 1 : 0)
    }

    private func writeClients(to info: inout InfoText) {
        info.section("Clients")
        info.field("connected_clients", server.registry.count)
        info.field("maxclients", server.connectionLimit.inForce)
        info.field("client_query_buffer_limit", server.settings.queryBufferLimit)
        let statistics = server.statistics
        let now = NodeClock.now()
        info.field("client_recent_max_input_buffer", statistics.recentMax(.input, at: now))
        info.field("client_recent_max_output_buffer", statistics.recentMax(.output, at: now))
        let blocked = statistics.blockedClients.load(ordering: .relaxed)
        info.field("blocked_clients", statistics.waitingClients)
        info.field("tracking_clients", server.keyEvents.readTable { $0.clientCount })
        info.field("pubsub_clients", server.broker.clientCount.load(ordering: .relaxed))
        info.field("clients_in_timeout_table", blocked)
        // This section waits for no script, and the keys are counted in their partitions.
        if blocked == 0 {
            info.field("total_blocking_keys", 0)
        } else if !holdsKeys, server.serving.scripts.slow.oldest == nil {
            info.field("total_blocking_keys", server.keyspace.awaitedKeyCount())
        }
        let pause = server.pause.current(at: now)
        info.field("paused_actions", pause.map { $0.scope == .all ? "all" : "write" } ?? "none")
        info.field(
            "paused_timeout_milliseconds", now.duration(to: pause?.end ?? now).wholeMilliseconds)
    }

    private func writeKeyFiles(to info: inout InfoText) {
        let status = server.service.keyFiles.status
        let changeCount = server.keyspace.changeCount()
        info.field("rdb_changes_since_last_save", changeCount - status.savedChangeCount)
        info.field("rdb_bgsave_in_progress", status.isSaving ? 1 : 0)
        info.field("rdb_last_save_time", status.lastSuccess)
        info.field("rdb_last_bgsave_status", status.hasSucceeded ? "ok" : "err")
        info.field("rdb_last_bgsave_time_sec", status.timing.lastSeconds)
        info.field("rdb_current_bgsave_time_sec", status.timing.currentSeconds)
        info.field("rdb_saves", status.saves)
    }

    private func writeCPU(to info: inout InfoText) {
        let own = ProcessMetrics.cpuMicroseconds(of: .process)
        let children = ProcessMetrics.cpuMicroseconds(of: .children)
        info.section("CPU")
        info.field("used_cpu_sys", microseconds: own.system)
        info.field("used_cpu_user", microseconds: own.user)
        info.field("used_cpu_sys_children", microseconds: children.system)
        info.field("used_cpu_user_children", microseconds: children.user)
        // The main thread of Redis is the one that executes all commands.
        guard server.settings.threads == 1 else { return }
        let thread = ProcessMetrics.cpuMicroseconds(of: .callingThread)
        info.field("used_cpu_sys_main_thread", microseconds: thread.system)
        info.field("used_cpu_user_main_thread", microseconds: thread.user)
    }

    /// `db0` is there only when keys are: `redis-cli --cluster create` concludes from it that a
    /// node is in use.
    private func writeKeyspace(to info: inout InfoText) {
        let keyspace = server.keyspace
        let now = NodeClock.wallMilliseconds()
        func write(_ index: Int, keys: Int, expiring: Int, ttl: Int64, hashes: Int) {
            let text = "keys=\(keys),expires=\(expiring),avg_ttl=\(ttl),subexpiry=\(hashes)"
            info.field("db", number: index, text: text)
        }
        info.section("Keyspace")
        if server.keyspaceKind == .databases {
            for line in keyspace.databaseStatistics(now: now) {
                write(
                    line.database.index, keys: line.keyCount, expiring: line.expiringKeyCount,
                    ttl: line.meanMilliseconds, hashes: line.expiringHashCount)
            }
        } else if case let count = keyspace.totalKeyCount(), count > 0 {
            let ttl = keyspace.estimateExpiry(now: now).meanMilliseconds
            let hashes = keyspace.expiringHashCount()
            write(0, keys: count, expiring: keyspace.expiringKeyCount(), ttl: ttl, hashes: hashes)
        }
    }
}

// MARK: Fields from the view

/// The fields that identify the process, and say where it runs.
func identityInfo(_ view: ClusterView) -> [UInt8] {
    var info = InfoText()
    info.field("run_id", text: "\(view.selfID)")
    info.field("boot_epoch", view.boot.epoch)
    info.field("availability_zone", text: view.selfZone)
    return info.bytes
}

/// The fields of Valkey. A node without TLS has no such section.
private func writeTLS(_ status: TLSStatus?, to info: inout InfoText) {
    guard let status else { return }
    info.section("TLS")
    for certificate in status.certificates {
        let (serial, left): (StaticString, StaticString) =
            switch certificate.use {
            case .server: ("tls_server_cert_serial", "tls_server_cert_expires_in_seconds")
            case .client: ("tls_client_cert_serial", "tls_client_cert_expires_in_seconds")
            case .ca: ("tls_ca_cert_serial", "tls_ca_cert_expires_in_seconds")
            }
        info.field(serial, text: certificate.serial)
        info.field(left, max(0, certificate.validUntil - TLSContext.now))
    }
    info.field("ember_tls_last_reload_status", text: status.reloadFailure == nil ? "ok" : "err")
}

/// The log of the keys is what Redis calls an append-only file.
private func writePersistence(_ status: PersistenceStatus?, to info: inout InfoText) {
    info.field("aof_enabled", status == nil ? 0 : 1)
    info.field("aof_rewrite_in_progress", status?.isBaseUnderWay == true ? 1 : 0)
    info.field("aof_last_write_status", text: status?.failure == nil ? "ok" : "err")
    guard let status else { return }
    info.field("aof_last_rewrite_time_sec", status.baseTiming.lastSeconds)
    info.field("aof_current_rewrite_time_sec", status.baseTiming.currentSeconds)
    info.field("aof_last_bgrewrite_status", status.isBaseBlocked ? "err" : "ok")
    info.field("aof_current_size", status.byteCount)
    info.field("aof_base_size", status.baseByteCount)
    info.field("aof_buffer_length", status.unwrittenByteCount)
    info.field("aof_pending_bio_fsync", status.isFlushDue ? 1 : 0)
    info.field("ember_appendfsync", text: status.flushing.rawValue)
    info.field("ember_recovered_bytes", status.recoveredByteCount)
    info.field("ember_recovery_ms", status.recoveryTime.wholeMilliseconds)
}

/// Redis writes -1 for a run that there is not.
extension RunTiming {
    fileprivate var lastSeconds: Int64 { last?.components.seconds ?? -1 }
    fileprivate var currentSeconds: Int64 {
        since?.duration(to: NodeClock.now()).components.seconds ?? -1
    }
}
