// The clients and their commands in `/metrics`. A command has series only when it was used, and
// the commands share three histograms, so that the series stay few.

import ClusterService
import DataPath
import EmberCluster
import HTTPAdapter
import Keyspace
import RESPAdapter

enum RESPMetrics {
    /// Bounds of the histograms, in nanoseconds: from 4 microseconds to a second.
    private static let durationBounds = stride(from: 12, through: 30, by: 2).map { Int64(1) << $0 }
    /// The same for the clients' latency: from 131 microseconds to 17 seconds. From 8 milliseconds
    /// to 4 seconds they are closer, so that a percentile is off by less than a half.
    private static let latencyBounds = (17...34).flatMap { (exponent: Int) -> [Int64] in
        (23...31).contains(exponent) ? [1 << exponent, 3 << (exponent - 1)] : [1 << exponent]
    }

    static func write(_ resp: RESPServer, to page: inout MetricsText) {
        let totals = resp.totals
        page.gauge(
            "ember_resp_connected_clients", "Open Redis client connections.", resp.connections)
        page.gauge(
            "ember_resp_max_clients", "Maximum number of Redis client connections.",
            resp.connectionLimit)
        page.gauge(
            "ember_resp_blocked_clients", "Clients blocked in a command or by CLIENT PAUSE.",
            resp.blockedConnections)
        page.gauge(
            "ember_resp_buffered_bytes",
            "Bytes of commands buffered for clients that are not reading their replies.",
            resp.heldBytes)
        page.counter(
            "ember_resp_connections_received_total", "Redis client connections accepted.",
            totals.connectionsReceived)
        page.counter(
            "ember_resp_connections_rejected_total",
            "Redis client connections refused at the limit.", totals.connectionsRejected)
        page.counter(
            "ember_resp_commands_total", "Redis commands processed.", totals.commands)
        page.family("ember_resp_errors_total", .counter, "Error replies by error prefix.")
        for (code, count) in totals.errors.byServerCode.sorted(by: <) {
            page.sample(["code": code], count)
        }
        page.counter(
            "ember_resp_received_bytes_total", "Bytes read from Redis clients.", totals.inputBytes)
        page.counter(
            "ember_resp_sent_bytes_total", "Bytes written to Redis clients.",
            totals.outputBytes)
        page.counter(
            "ember_resp_slow_commands_total", "Commands recorded in SLOWLOG.",
            resp.slowCommands)
        page.gauge(
            "ember_resp_paused", "Whether CLIENT PAUSE is in effect.", resp.isPaused ? 1 : 0)
        page.counter(
            "ember_keyspace_hits_total",
            "Successful key lookups by read commands.", totals.keyspace.hits)
        page.counter(
            "ember_keyspace_misses_total", "Lookups of missing keys by read commands.",
            totals.keyspace.misses)
        page.counter(
            "ember_keyspace_expired_keys_total",
            "Expired keys that this node deleted as a primary.",
            totals.keyspace.expiredKeys)
        page.counter(
            "ember_keyspace_evicted_keys_total",
            "Keys that this node evicted as a primary to stay below its memory limit.",
            totals.keyspace.evictedKeys)
        writeMemory(of: resp, to: &page)
        let commands = resp.commands
        writeCounters(of: commands, to: &page)
        writeDurations(of: commands, to: &page)
    }

    static func write(_ messages: MessageTotals, _ resp: RESPServer, to page: inout MetricsText) {
        page.gauge("ember_pubsub_clients", "Clients with subscriptions.", resp.subscribers)
        page.family(
            "ember_pubsub_disconnections_total", .counter,
            """
            Subscribers, tracking clients and monitors that the node has disconnected. The reason \
            is buffer_limit, access_revoked or other.
            """)
        let disconnected = resp.disconnectedSubscribers
        for reason in DisconnectReason.allCases {
            page.sample(["reason": reason.rawValue], disconnected[reason, default: 0])
        }
        page.counter(
            "ember_pubsub_forwarded_total",
            "Pub/sub messages queued for other nodes, counted once per node.",
            messages.forwarded)
        page.counter(
            "ember_pubsub_dropped_total",
            "Pub/sub messages dropped because the queue for a node was full.",
            messages.dropped)
        page.counter(
            "ember_pubsub_received_total",
            "Pub/sub messages received from other nodes.", messages.received)
        page.counter(
            "ember_pubsub_sent_bytes_total",
            "Bytes of pub/sub messages and subscriptions sent to other nodes.",
            messages.sentBytes)
        page.gauge(
            "ember_pubsub_queued_bytes", "Bytes of pub/sub messages queued for other nodes.",
            messages.queuedBytes)
    }

    /// Locks no partition, because these series matter most while a slow command holds one.
    static func writeLatency(
        of resp: RESPServer, _ published: PublishedState, to page: inout MetricsText
    ) {
        let samples = resp.latencySamples
        page.family(
            "ember_client_latency_seconds", .histogram,
            "Latency of a request that arrives at a random moment, including its wait for a busy "
                + "thread, a replica or the disk. It counts probes, not requests.")
        write(samples.histogram, [:], by: latencyBounds, sum: samples.sum, to: &page)
        page.gauge(
            "ember_node_slow",
            "1 while the 99th percentile of the clients' latency stays above slow_latency_ms.",
            published.latency.isSlow ? 1 : 0)
        page.family(
            "ember_thread_cpu_seconds_total", .counter,
            "CPU time of each I/O thread and of the data thread. A rate near 1 means saturation.")
        for (name, time) in published.serving.threads.processorTimes {
            page.sample(["thread": name], time / .seconds(1))
        }
    }

    private static func writeMemory(of resp: RESPServer, to page: inout MetricsText) {
        let usage = resp.allocatorUsage
        page.gauge(
            "ember_memory_allocated_bytes", "Total allocated memory, including keys and buffers.",
            usage.allocated)
        page.gauge(
            "ember_memory_fragmented_bytes",
            "Free memory that cannot be returned to the kernel because of fragmentation.",
            usage.fragmented)
        page.counter(
            "ember_memory_defragmented_blocks_total",
            "Memory allocations moved by active defragmentation.",
            resp.movedBlocks)
    }

    private static func writeCounters(
        of commands: [CommandStatistics], to page: inout MetricsText
    ) {
        page.family(
            "ember_resp_command_calls_total", .counter,
            "Calls by command, including failed calls and calls inside EXEC.")
        for command in commands { page.sample(["command": command.name], command.calls) }
        page.family(
            "ember_resp_command_seconds_total", .counter, "Total execution time by command.")
        for command in commands {
            page.sample(["command": command.name], Double(command.nanoseconds) / 1e9)
        }
        page.family(
            "ember_resp_command_errors_total", .counter,
            "Calls that were rejected before execution or failed during it.")
        for command in commands {
            for (outcome, count) in [("rejected", command.rejected), ("failed", command.failed)]
            where count > 0 {
                page.sample(["command": command.name, "outcome": outcome], count)
            }
        }
    }

    private static func writeDurations(
        of commands: [CommandStatistics], to page: inout MetricsText
    ) {
        page.family(
            "ember_resp_command_duration_seconds", .histogram,
            "Command execution time by kind: read, write or other.")
        for kind in CommandStatistics.Kind.allCases {
            var histogram = LatencyHistogram()
            var nanoseconds = UInt64(0)
            for command in commands where command.kind == kind {
                histogram.add(command.histogram)
                nanoseconds &+= command.nanoseconds
            }
            write(
                histogram, ["kind": kind.rawValue], by: durationBounds,
                sum: .nanoseconds(nanoseconds),
                to: &page)
        }
    }

    private static func write(
        _ histogram: LatencyHistogram, _ labels: MetricsText.Labels, by bounds: [Int64],
        sum: Duration, to page: inout MetricsText
    ) {
        let totals = bounds.map(histogram.count(below:)) + [histogram.total]
        page.histogram(
            labels, bounds: bounds.map { Double($0) / 1e9 },
            counts: zip(totals, [0] + totals).map { $0 - $1 }, sum: sum / .seconds(1))
    }
}
