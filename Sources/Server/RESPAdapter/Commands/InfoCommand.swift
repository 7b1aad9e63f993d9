import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import GossipProtocol
import HostSystem
import Keyspace
import RESPCodec
import Synchronization

/// The sections of `INFO`, in the order in which they are printed.
private enum InfoSection: String, CaseIterable {
    case server
    case clients
    case memory
    case persistence
    case stats
    case replication
    case cpu
    case modules
    case cluster
    case keyspace
}

struct InfoCommand {
    private let server: ServerContext

    /// `INFO [section ...]`; `default`, `all` and `everything` name every section.
    static func info(_ request: Request, into reply: inout ReplyWriter) {
        let asked = (1..<request.count).map { request.text(at: $0).lowercased() }
        let isAll =
            asked.isEmpty || asked.contains { ["default", "all", "everything"].contains($0) }
        var info = InfoText()
        for section in InfoSection.allCases where isAll || asked.contains(section.rawValue) {
            InfoCommand(server: request.server).write(section, to: &info)
        }
        info.bytes.withUnsafeBytes { reply.verbatim($0) }
    }

    private func write(_ section: InfoSection, to info: inout InfoText) {
        switch section {
        case .server: writeServer(to: &info)
        case .clients: writeClients(to: &info)
        case .memory: writeMemory(to: &info)
        case .persistence:
            info.section("Persistence")
            // Clients wait for this.
            info.field("loading", server.serving.effects.isLoading ? 1 : 0)
            writeKeyFiles(to: &info)
            writePersistence(server.persistence?.status, to: &info)
        case .stats: writeStats(to: &info)
        case .replication:
            info.section("Replication")
            ReplicationPicture(server.published.view.lastKnown, server.service.replicas.status)
                .writeInfo(to: &info)
        case .cpu:
            let (user, system) = ProcessMetrics.cpuMicroseconds
            info.section("CPU")
            info.field("used_cpu_sys", microseconds: system)
            info.field("used_cpu_user", microseconds: user)
        case .modules: info.section("Modules")
        case .cluster:
            info.section("Cluster")
            info.field("cluster_enabled", 1)
        case .keyspace: writeKeyspace(to: &info)
        }
    }

    private func writeServer(to info: inout InfoText) {
        let uptime = server.startedAt.duration(to: NodeClock.now()).components.seconds
        info.section("Server")
        info.field("redis_version", text: ServerContext.redisVersion)
        info.field("redis_mode", "cluster")
        info.field("server_name", "ember-cluster")
        info.field("ember_version", text: server.settings.version)
        info.field("arch_bits", Int.bitWidth)
        info.field("multiplexing_api", "epoll")
        info.field("process_id", ProcessMetrics.processID)
        info.lines(server.identityInfo.text(server.published))
        info.field("tcp_port", server.port.load(ordering: .relaxed))
        info.field("server_time_usec", NodeClock.wallMicroseconds())
        info.field("uptime_in_seconds", uptime)
        info.field("uptime_in_days", uptime / 86_400)
        info.field("io_threads_active", server.settings.threads > 1 ? 1 : 0)
    }

    private func writeClients(to info: inout InfoText) {
        info.section("Clients")
        info.field("connected_clients", server.registry.count)
        info.field("maxclients", server.settings.connectionLimit)
        info.field("client_query_buffer_limit", server.settings.heldInputLimit)
        info.field("blocked_clients", 0)
    }

    private func writeMemory(to info: inout InfoText) {
        let used = server.keyspace.bytesUsed()
        let resident = server.residentBytes()
        info.section("Memory")
        info.field("used_memory", used)
        info.field("used_memory_human", humanBytes: used)
        info.field("used_memory_rss", resident)
        info.field("used_memory_rss_human", humanBytes: resident)
        info.field("used_memory_dataset", used)
        info.field("mem_clients_normal", server.heldBytes.load(ordering: .relaxed))
        info.field("maxmemory_clients", server.settings.totalHeldInputLimit)
        info.field("maxmemory", server.settings.memoryLimit ?? 0)
        info.field("maxmemory_human", humanBytes: server.settings.memoryLimit ?? 0)
        info.field("maxmemory_policy", "noeviction")
    }

    private func writeKeyFiles(to info: inout InfoText) {
        let status = server.service.keyFiles.status
        info.field("rdb_bgsave_in_progress", status.isSaving ? 1 : 0)
        info.field("rdb_last_save_time", status.lastSuccess)
        info.field("rdb_last_bgsave_status", status.hasSucceeded ? "ok" : "err")
        info.field("rdb_saves", status.saves)
    }

    private func writeStats(to info: inout InfoText) {
        let totals = server.statistics.totals
        info.section("Stats")
        info.field("total_connections_received", totals.connectionsReceived)
        info.field("total_commands_processed", totals.commands)
        info.field("total_net_input_bytes", totals.inputBytes)
        info.field("total_net_output_bytes", totals.outputBytes)
        info.field("rejected_connections", totals.connectionsRejected)
        info.field("evicted_keys", 0)
        info.field("total_error_replies", totals.errorReplies)
    }

    /// `db0` is there only when keys are: `redis-cli --cluster create` concludes from it that a
    /// node is in use.
    private func writeKeyspace(to info: inout InfoText) {
        let count = server.keyspace.totalKeyCount()
        info.section("Keyspace")
        guard count > 0 else { return }
        info.field(
            "db0", text: "keys=\(count),expires=\(server.keyspace.expiringKeyCount()),avg_ttl=0")
    }
}

// MARK: Fields from the view

/// The fields that identify the process.
func identityInfo(_ view: ClusterView) -> [UInt8] {
    var info = InfoText()
    info.field("run_id", text: "\(view.selfID)")
    info.field("boot_epoch", view.boot.epoch)
    return info.bytes
}

/// The log of the keys is what Redis calls an append-only file.
private func writePersistence(_ status: PersistenceStatus?, to info: inout InfoText) {
    info.field("aof_enabled", status == nil ? 0 : 1)
    info.field("aof_rewrite_in_progress", status?.isBaseUnderWay == true ? 1 : 0)
    info.field("aof_last_write_status", text: status?.failure == nil ? "ok" : "err")
    guard let status else { return }
    info.field("aof_current_size", status.byteCount)
    info.field("aof_pending_bio_fsync", status.isFlushDue ? 1 : 0)
    info.field("ember_recovered_bytes", status.recoveredByteCount)
    info.field("ember_recovery_ms", status.recoveryTime.wholeMilliseconds)
}
