import AccessControl
import ClusterService
import DataPath
import HostSystem
import Keyspace

/// The sections of `INFO` that count from the last `CONFIG RESETSTAT`.
struct StatisticsInfo {
    private let server: ServerContext

    init(_ server: ServerContext) { self.server = server }

    func writeStats(to info: inout InfoText) {
        let baseline = server.statistics.baseline
        let totals = server.statistics.totals(of: server.keyspace)
        func count(_ name: StaticString, _ value: (RESPServerTotals) -> UInt64) {
            info.field(name, value(totals) - value(baseline.totals))
        }
        info.section("Stats")
        count("total_connections_received", \.connectionsReceived)
        count("total_commands_processed", \.commands)
        let rates = server.statistics.rates
        info.field("instantaneous_ops_per_sec", Int(rates.commands + 0.5))
        count("total_net_input_bytes", \.inputBytes)
        count("total_net_output_bytes", \.outputBytes)
        info.field("instantaneous_input_kbps", text: decimalText(rates.inputBytes / 1_024))
        info.field("instantaneous_output_kbps", text: decimalText(rates.outputBytes / 1_024))
        count("rejected_connections", \.connectionsRejected)
        let replication = server.service.replicas.status
        info.field("sync_full", max(0, (replication?.fullSyncs ?? 0) - baseline.fullSyncs))
        info.field(
            "sync_partial_ok", max(0, (replication?.partialSyncs ?? 0) - baseline.partialSyncs))
        count("expired_subkeys", \.keyspace.expiredFields)
        count("expired_keys", \.keyspace.expiredKeys)
        let stale = server.keyspace.estimateExpiry(now: NodeClock.wallMilliseconds()).staleShare
        info.field("expired_stale_perc", text: decimalText(100 * stale))
        count("expired_time_cap_reached_count", \.interruptedExpiryCycles)
        count("evicted_keys", \.keyspace.evictedKeys)
        count("keyspace_hits", \.keyspace.hits)
        count("keyspace_misses", \.keyspace.misses)
        info.field("pubsub_channels", server.broker.topicCount(of: .channel))
        info.field("pubsub_patterns", server.broker.topicCount(of: .pattern))
        info.field("pubsubshard_channels", server.broker.topicCount(of: .shardChannel))
        for name in Self.absent { info.field(name, 0) }
        info.field("tracking_total_keys", server.keyEvents.readTable { $0.keyCount })
        info.field("tracking_total_items", server.keyEvents.readTable { $0.readerCount })
        info.field("tracking_total_prefixes", server.keyEvents.readTable { $0.prefixCount })
        count("total_error_replies", \.errorReplies)
        count("total_reads_processed", \.reads)
        count("total_writes_processed", \.writes)
        count("acl_access_denied_auth") { $0.denials[.auth] ?? 0 }
        count("acl_access_denied_cmd") { $0.denials[.command] ?? 0 }
        count("acl_access_denied_key") { $0.denials[.key] ?? 0 }
        count("acl_access_denied_channel") { $0.denials[.channel] ?? 0 }
        let partitions = server.keyspace.partitions
        guard partitions.measuresHolds else { return }
        info.field("partition_hold_max_usec", partitions.longestHoldMicroseconds)
    }

    /// Counts of things that a node never has.
    private static let absent: [StaticString] = [
        "migrate_cached_sockets"
    ]

    func writeCommands(to info: inout InfoText) {
        info.section("Commandstats")
        for command in server.statistics.commandsSinceReset {
            let mean = Double(command.nanoseconds) / 1_000 / Double(max(command.calls, 1))
            info.field(
                "cmdstat_", command.name,
                text: """
                    calls=\(command.calls),usec=\(command.nanoseconds / 1_000),\
                    usec_per_call=\(decimalText(mean)),rejected_calls=\(command.rejected),\
                    failed_calls=\(command.failed)
                    """)
        }
    }

    func writeErrors(to info: inout InfoText) {
        let before = server.statistics.baseline.totals.errors.byCode
        let errors = server.statistics.totals(of: server.keyspace).errors.byCode
        info.section("Errorstats")
        for (code, total) in errors.sorted(by: <) where total > before[code, default: 0] {
            info.field("errorstat_", code, text: "count=\(total - before[code, default: 0])")
        }
    }

    func writePercentiles(to info: inout InfoText) {
        info.section("Latencystats")
        for command in server.statistics.commandsSinceReset where command.calls > 0 {
            func microseconds(_ permille: UInt64) -> String {
                let nanoseconds = command.histogram.percentile(permille: permille)
                return decimalText(Double(nanoseconds) / 1_000, decimals: 3)
            }
            info.field(
                "latency_percentiles_usec_", command.name,
                text: "p50=\(microseconds(500)),p99=\(microseconds(990)),p99.9=\(microseconds(999))"
            )
        }
    }
}
