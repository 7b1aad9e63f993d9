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
    func usage(_ resp: RESPServer, _ runtime: NodeRuntime, hasKeyFiles: Bool) -> NodeUsage.Source {
        return {
            var usage = NodeUsage()
            usage.memory = resp.memory
            if hasKeyFiles, let space = runtime.diskMetrics.metrics.space {
                // Keys need their size twice: in the log, and in its next base.
                let free = space.available - space.reserve - usage.memory.byteCount
                usage.memory.diskRoom = max(0, free / 2)
            }
            let totals = resp.totals
            usage.commandCount = totals.commands
            usage.clientCount = resp.connections
            usage.errorCount = totals.errors.totalWithoutRedirects
            var durations = LatencyHistogram()
            for command in resp.commands { durations.add(command.histogram) }
            usage.durationCounts = durations.countsByPowerOfTwo
            return usage
        }
    }

    /// Each source runs at every scrape. None waits for a slow script, because the few HTTP threads
    /// must stay free for the probes.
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
            { page in RESPMetrics.write(runtime.published.serving.messages.totals, resp, to: &page)
            },
            { page in
                page.counter(
                    "ember_log_lines_dropped_total", "Log lines dropped because nobody read them.",
                    logQueue.droppedTotal.load(ordering: .relaxed))
            },
            unlessStalled { page in
                page.gauge(
                    "ember_keyspace_keys", "Keys of the slots that this node serves.",
                    keys.totalKeyCount)
                page.gauge(
                    "ember_keyspace_expiring_keys", "Those of its keys that have an expiry time.",
                    keyspace.expiringKeyCount())
                page.gauge(
                    "ember_keyspace_memory_bytes", "Memory of keys, values and tables.",
                    keyspace.bytesUsed())
                page.gauge(
                    "ember_keyspace_memory_limit_bytes", "The setting --max-memory; 0: no limit.",
                    keyspace.memoryLimit ?? 0)
                page.gauge(
                    "ember_keyspace_is_cache", "1 if the eviction policy allows to evict some key.",
                    keyspace.isCache ? 1 : 0)
            },
            { page in
                let settings = service.view.state.settings
                guard settings.keyspace == .databases else { return }
                let slots = settings.slotsOfKeys
                let databases = keys.unlessStalled { SlotStatistics.list(slots, load: keys.load) }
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
            },
        ]
    }

    /// Of up to 1,024 databases, only the first and those in use get series.
    private static func write(databases: [SlotStatistics], to page: inout MetricsText) {
        let used = databases.filter {
            $0.slot == Database.zero.slot || $0.load.keyCount > 0 || $0.load.receivedBytes > 0
        }
        page.family("ember_database_keys", .gauge, "Keys of a database.")
        for one in used { page.sample(["database": "\(one.slot)"], one.load.keyCount) }
        page.family(
            "ember_database_expiring_keys", .gauge, "Keys of a database that have an expiry time.")
        for one in used { page.sample(["database": "\(one.slot)"], one.load.expiringKeyCount) }
        page.family(
            "ember_database_memory_bytes", .gauge, "Memory of a database's keys, values and table.")
        for one in used { page.sample(["database": "\(one.slot)"], one.load.memoryBytes) }
        page.family(
            "ember_database_received_bytes_total", .counter, "Requests for a database's keys.")
        for one in used { page.sample(["database": "\(one.slot)"], one.load.receivedBytes) }
        page.family(
            "ember_database_sent_bytes_total", .counter, "Replies about a database's keys.")
        for one in used { page.sample(["database": "\(one.slot)"], one.load.sentBytes) }
    }

    private static func write(_ status: PersistenceStatus, to page: inout MetricsText) {
        page.gauge("ember_keys_file_bytes", "Files of the keys, in bytes.", status.byteCount)
        page.gauge(
            "ember_keys_writes_refused", "Whether writes are refused, because the disk is full.",
            status.failure == nil ? 0 : 1)
        page.gauge(
            "ember_keys_recovery_seconds", "How long the last start took to read the keys.",
            Double(status.recoveryTime.wholeMilliseconds) / 1_000)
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
        family("offset_bytes", "Effects that the replica has executed, in bytes.") {
            $0.sample($1, rows[$2].offset)
        }
        family("lag_bytes", "Effects that the replica misses, in bytes.") {
            $0.sample($1, rows[$2].bytes)
        }
        family("lag_seconds", "For how long the replica has missed something.") {
            guard let lag = rows[$2].lag else { return }
            $0.sample($1, Double(lag.wholeMilliseconds) / 1_000)
        }
        family("link_up", "Whether the replica has all keys and a link to its primary.") {
            $0.sample($1, rows[$2].isUp)
        }
        page.gauge(
            "ember_replication_backlog_bytes", "Memory of the backlog.", status.backlogByteCount)
        page.family(
            "ember_replication_syncs_total", .counter,
            "Replicas that were linked, by what they needed, and copies that did not end.")
        page.sample(["kind": "full", "result": "begun"], status.fullSyncs)
        page.sample(["kind": "full", "result": "failed"], status.failedSyncs)
        page.sample(["kind": "partial", "result": "begun"], status.partialSyncs)
        page.family(
            "ember_replication_sync_seconds_total", .counter,
            "How long the copies of all keys to replicas have taken, of those that ended well.")
        page.sample([:], Double(status.fullSyncTime.wholeMilliseconds) / 1_000)
        page.counter(
            "ember_replication_given_up_bytes_total",
            "Effects that this node had and dropped, because its new primary lacked them.",
            status.givenUpBytes)
    }

    private static func write(_ metrics: MigrationMetrics, to page: inout MetricsText) {
        page.counter(
            "ember_migration_slots_total", "Slots that this node has handed to other shards.",
            metrics.slotCount)
        page.counter(
            "ember_migration_keys_total", "Keys that this node has handed to other shards.",
            metrics.keyCount)
        page.counter(
            "ember_migration_bytes_total", "Bytes that this node has sent to other shards.",
            metrics.byteCount)
        page.gauge(
            "ember_migration_backlog_bytes", "Writes of clients that the target has not been sent.",
            metrics.backlogByteCount)
        page.counter(
            "ember_migration_failures_total", "Links to other shards that ended too early.",
            metrics.failureCount)
        page.counter(
            "ember_migration_pauses_total", "How often slots were paused to be handed over.",
            metrics.pauseCount)
        page.family(
            "ember_migration_pause_seconds_total", .counter,
            "For how long clients of paused slots had to wait.")
        page.sample([:], metrics.pauseSeconds)
        page.gauge(
            "ember_migration_pause_longest_seconds", "The longest of these pauses.",
            metrics.longestPauseSeconds)
    }

    private static func write(_ disk: DiskMetrics.Metrics, to page: inout MetricsText) {
        page.family(
            "ember_disk_flush_seconds", .histogram,
            "Time until what was written to the log was durable.")
        page.histogram([:], bounds: DiskMetrics.bounds, counts: disk.counts, sum: disk.seconds)
        guard let space = disk.space else { return }
        page.gauge(
            "ember_disk_available_bytes", "Free bytes of the data directory's volume.",
            space.available)
        page.gauge("ember_disk_size_bytes", "Bytes of the data directory's volume.", space.total)
        page.gauge(
            "ember_disk_reserve_bytes", "Free bytes below which no changes are taken.",
            space.reserve)
    }

    private static func write(_ bus: BusCounters, to page: inout MetricsText) {
        page.family(
            "ember_bus_messages_total", .counter, "Messages over bus streams, by direction.")
        page.sample(["direction": "sent"], bus.messagesSent.value)
        page.sample(["direction": "received"], bus.messagesReceived.value)
        page.family("ember_bus_datagrams_total", .counter, "Gossip datagrams, by direction.")
        page.sample(["direction": "sent"], bus.datagramsSent.value)
        page.sample(["direction": "received"], bus.datagramsReceived.value)
        page.family(
            "ember_bus_datagrams_failed_total", .counter,
            "Gossip datagrams that could not be sent, by the error of the system.")
        for failure in bus.datagramsFailed.values {
            page.sample(["errno": failure.name], failure.total)
        }
        page.counter(
            "ember_bus_refused_total",
            "Bus frames and datagrams not taken: unreadable, of others, or not greeted.",
            bus.refused.value)
        page.counter(
            "ember_bus_relayed_requests_total",
            "Requests that this node sent through another node, because a link did not work.",
            bus.requestsRelayed.value)
        page.counter(
            "ember_bus_skipped_total",
            "Bus messages of kinds that only a later version of ember-node knows.",
            bus.skipped.value)
        page.counter(
            "ember_bus_disbelieved_total",
            "Bus peers whose secret is not this node's, or who say so of this node's.",
            bus.disbelieved.value)
    }
}
