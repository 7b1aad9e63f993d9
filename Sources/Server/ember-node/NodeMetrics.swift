// The part of `/metrics` that `HTTPAdapter` cannot write, because it does not know the RESP server,
// the keys, the bus or the disk. Dashboards and alerts depend on these names.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HTTPAdapter
import Keyspace
import NodeRuntime
import RESPAdapter
import Synchronization

extension Node {
    /// The source of `/v1/nodes/stats`.
    func usage(
        _ resp: RESPServer, _ runtime: NodeRuntime, _ keyspace: NodeKeyspace, hasKeyFiles: Bool
    ) -> NodeUsage.Source {
        return {
            var usage = NodeUsage()
            usage.memory = resp.memory
            if hasKeyFiles {
                let keyByteCount = keyspace.copyByteCount
                usage.memory.diskRoom = runtime.diskMetrics.roomForKeys(beside: keyByteCount)
            }
            let totals = resp.totals
            usage.commandCount = totals.commands
            usage.clientCount = resp.connections
            usage.errorCount = totals.errors.totalWithoutRedirects
            usage.latencyCounts = resp.latencySamples.histogram.countsByPowerOfTwo
            return usage
        }
    }

    /// Each source runs at every scrape. None waits for a slow script, because monitoring must see
    /// the node just then.
    func metrics(
        _ runtime: NodeRuntime, _ resp: RESPServer, _ service: ClusterService,
        _ keyspace: NodeKeyspace, _ replication: ReplicationService<LockedPartitions>
    ) -> [MetricsSource] {
        let keys = service.keys
        let logQueue = logQueue
        func unlessStalled(_ source: @escaping MetricsSource) -> MetricsSource {
            { page in
                let part = keys.unlessStalled { () -> MetricsText in
                    var part = MetricsText()
                    source(&part)
                    return part
                }
                if let part { page.append(part) }
            }
        }
        return [
            unlessStalled { page in RESPMetrics.write(resp, to: &page) },
            { page in RESPMetrics.writeLatency(of: resp, runtime.published, to: &page) },
            { page in RESPMetrics.write(runtime.published.serving.messages.totals, resp, to: &page)
            },
            { page in
                page.counter(
                    "ember_log_lines_dropped_total",
                    "Log lines dropped because the log output was blocked.",
                    logQueue.droppedTotal.load(ordering: .relaxed))
            },
            unlessStalled { page in
                page.gauge(
                    "ember_keyspace_keys", "Keys in the slots that this node serves.",
                    keys.totalKeyCount)
                page.gauge(
                    "ember_keyspace_expiring_keys", "Keys with a TTL on this node.",
                    keyspace.expiringKeyCount())
                page.gauge(
                    "ember_keyspace_memory_bytes", "Memory used by keys, values and hash tables.",
                    keyspace.bytesUsed())
                page.gauge(
                    "ember_keyspace_memory_limit_bytes",
                    "Value of --max-memory; 0 means unlimited.",
                    keyspace.memoryLimit ?? 0)
                page.gauge(
                    "ember_keyspace_is_cache",
                    "1 if the eviction policy allows at least one key to be evicted.",
                    keyspace.isCache ? 1 : 0)
            },
            { page in
                let settings = service.view.state.settings
                guard settings.keyspace == .databases else { return }
                let slots = settings.slotsOfKeys
                let databases = keys.unlessStalled { keys.statistics(of: slots) }
                if let databases { Self.write(databases: databases, to: &page) }
            },
            { page in Self.write(runtime.busCounters, to: &page) },
            { page in Self.write(runtime.diskMetrics.metrics, to: &page) },
            { page in
                guard let status = service.persistence?.status else { return }
                Self.write(status, to: &page)
            },
            { page in Self.write(replication.migrationMetrics, to: &page) },
            { page in
                guard let status = service.replicas.status else { return }
                Self.write(status, of: runtime.nodeID, to: &page)
                if let current = status.guarantee {
                    Self.write(current, of: status.shard, to: &page)
                }
            },
        ]
    }

    /// Of up to 1,024 databases, only the first and those in use get series.
    private static func write(databases: [SlotStatistics], to page: inout MetricsText) {
        let used = databases.filter {
            $0.slot == Database.zero.slot || $0.load.keyCount > 0 || $0.load.receivedBytes > 0
        }
        page.family("ember_database_keys", .gauge, "Keys in the database.")
        for one in used { page.sample(["database": "\(one.slot)"], one.load.keyCount) }
        page.family(
            "ember_database_expiring_keys", .gauge, "Keys with a TTL in the database.")
        for one in used { page.sample(["database": "\(one.slot)"], one.load.expiringKeyCount) }
        page.family(
            "ember_database_memory_bytes", .gauge,
            "Memory used by the database's keys, values and hash table.")
        for one in used { page.sample(["database": "\(one.slot)"], one.load.memoryBytes) }
        page.family(
            "ember_database_received_bytes_total", .counter,
            "Bytes received in commands on the database's keys.")
        for one in used { page.sample(["database": "\(one.slot)"], one.load.receivedBytes) }
        page.family(
            "ember_database_sent_bytes_total", .counter,
            "Bytes sent in replies to commands on the database's keys.")
        for one in used { page.sample(["database": "\(one.slot)"], one.load.sentBytes) }
    }

    private static func write(_ status: PersistenceStatus, to page: inout MetricsText) {
        page.gauge("ember_aof_size_bytes", "Size of the append-only log on disk.", status.byteCount)
        page.gauge(
            "ember_aof_fsync_always",
            "Whether the node calls fsync before it acknowledges a write.",
            status.flushing == .always ? 1 : 0)
        page.gauge(
            "ember_aof_writes_refused", "Whether writes are refused because the disk is full.",
            status.failure == nil ? 0 : 1)
        page.gauge(
            "ember_aof_load_duration_seconds",
            "Time taken to load the data from disk at the last start.",
            Double(status.recoveryTime.wholeMilliseconds) / 1_000)
    }

    private static func write(
        _ current: ShardGuarantee, of shard: ShardID, to page: inout MetricsText
    ) {
        page.family(
            "ember_replication_guarantee", .gauge,
            "Whether the shard has this guarantee. Only its primary reports it."
        )
        for guarantee in ShardGuarantee.allCases {
            page.sample(
                ["shard_id": "\(shard)", "guarantee": guarantee.rawValue], guarantee == current)
        }
    }

    /// A primary reports its replicas, and a replica reports itself, so each may appear twice: use
    /// `max by (node_id)`.
    private static func write(
        _ status: ReplicationStatus, of node: NodeID, to page: inout MetricsText
    ) {
        var rows = status.replicas.map {
            (
                node: $0.node, offset: $0.offset, bytes: $0.lagBytes, lag: $0.lag as Duration?,
                isUp: $0.link == .connected
            )
        }
        if let primary = status.primary {
            rows.append(
                (node, status.offset, primary.lagBytes, primary.lag, primary.link == .connected))
        }
        func family(
            _ name: String, _ help: String,
            _ sample: (inout MetricsText, MetricsText.Labels, Int) -> Void
        ) {
            page.family("ember_replication_\(name)", .gauge, help)
            for index in rows.indices {
                let labels: MetricsText.Labels = [
                    "shard_id": "\(status.shard)", "node_id": "\(rows[index].node)",
                ]
                sample(&page, labels, index)
            }
        }
        family("offset_bytes", "Replication offset that the replica has applied.") {
            $0.sample($1, rows[$2].offset)
        }
        family("lag_bytes", "Replication lag of the replica, in bytes.") {
            $0.sample($1, rows[$2].bytes)
        }
        family("lag_seconds", "Replication lag of the replica, in seconds.") {
            guard let lag = rows[$2].lag else { return }
            $0.sample($1, Double(lag.wholeMilliseconds) / 1_000)
        }
        family(
            "link_up",
            "Whether the replica has completed its sync and is connected to its primary."
        ) {
            $0.sample($1, rows[$2].isUp)
        }
        page.gauge(
            "ember_replication_backlog_bytes",
            "Memory used by the replication backlog.", status.backlogByteCount)
        page.family(
            "ember_replication_syncs_total", .counter,
            "Full, partial and failed syncs of replicas.")
        page.sample(["kind": "full", "result": "begun"], status.fullSyncs)
        page.sample(["kind": "full", "result": "failed"], status.failedSyncs)
        page.sample(["kind": "partial", "result": "begun"], status.partialSyncs)
        page.family(
            "ember_replication_sync_seconds_total", .counter,
            "Total duration of successful full syncs.")
        page.sample([:], Double(status.fullSyncTime.wholeMilliseconds) / 1_000)
        page.counter(
            "ember_replication_discarded_bytes_total",
            "Bytes of writes that this node discarded because its new primary did not have them.",
            status.givenUpBytes)
    }

    private static func write(_ metrics: MigrationMetrics, to page: inout MetricsText) {
        page.counter(
            "ember_migration_slots_total", "Slots migrated from this node to other shards.",
            metrics.slotCount)
        page.counter(
            "ember_migration_keys_total", "Keys migrated from this node to other shards.",
            metrics.keyCount)
        page.counter(
            "ember_migration_bytes_total",
            "Bytes that this node has sent to other shards in slot migrations.",
            metrics.byteCount)
        page.gauge(
            "ember_migration_backlog_bytes",
            "Bytes of client writes not yet sent to the migration target.",
            metrics.backlogByteCount)
        page.counter(
            "ember_migration_failures_total", "Migration connections that closed prematurely.",
            metrics.failureCount)
        page.counter(
            "ember_migration_pauses_total", "Times that slots were paused for a migration cutover.",
            metrics.pauseCount)
        page.family(
            "ember_migration_pause_seconds_total", .counter,
            "Total time that slots were paused for migration cutovers.")
        page.sample([:], metrics.pauseSeconds)
        page.gauge(
            "ember_migration_longest_pause_seconds", "Longest pause for a migration cutover.",
            metrics.longestPauseSeconds)
    }

    private static func write(_ disk: DiskMetrics.Metrics, to page: inout MetricsText) {
        page.family(
            "ember_disk_fsync_duration_seconds", .histogram,
            "Time taken to make a write to the Raft log durable.")
        page.histogram([:], bounds: DiskMetrics.bounds, counts: disk.counts, sum: disk.seconds)
        guard let space = disk.space else { return }
        page.gauge(
            "ember_disk_available_bytes", "Free space on the data directory's volume.",
            space.available)
        page.gauge("ember_disk_size_bytes", "Size of the data directory's volume.", space.total)
        page.gauge(
            "ember_disk_reserve_bytes", "Free space below which the node refuses cluster changes.",
            space.reserve)
    }

    private static func write(_ bus: BusCounters, to page: inout MetricsText) {
        page.family(
            "ember_bus_messages_total", .counter, "Cluster bus messages over TCP, by direction.")
        page.sample(["direction": "sent"], bus.messagesSent.value)
        page.sample(["direction": "received"], bus.messagesReceived.value)
        page.family("ember_bus_datagrams_total", .counter, "Gossip datagrams, by direction.")
        page.sample(["direction": "sent"], bus.datagramsSent.value)
        page.sample(["direction": "received"], bus.datagramsReceived.value)
        page.family(
            "ember_bus_datagrams_failed_total", .counter,
            "Gossip datagrams that could not be sent, by system error.")
        for failure in bus.datagramsFailed.values {
            page.sample(["errno": failure.name], failure.total)
        }
        page.counter(
            "ember_bus_refused_total",
            "Cluster bus messages rejected as malformed, meant for another node or cluster, or "
                + "sent without a handshake.",
            bus.refused.value)
        page.counter(
            "ember_bus_relayed_requests_total",
            "Requests relayed through another node because the direct link was down.",
            bus.requestsRelayed.value)
        page.counter(
            "ember_bus_skipped_total",
            "Cluster bus messages skipped because they require a newer version of ember-node.",
            bus.skipped.value)
        page.counter(
            "ember_bus_auth_failures_total",
            "Cluster bus authentication failures caused by mismatched secrets, on either side.",
            bus.disbelieved.value)
    }
}
