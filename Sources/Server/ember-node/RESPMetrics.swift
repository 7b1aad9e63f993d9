// The clients and their commands in `/metrics`. A command has series only when it was used, and
// the commands share three histograms, so that the series stay few.

import DataPath
import HTTPAdapter
import Keyspace
import RESPAdapter

enum RESPMetrics {
    /// Bounds of the histograms, as powers of two of nanoseconds: from 4 microseconds to a second.
    private static let exponents = Array(stride(from: 12, through: 30, by: 2))

    static func write(_ resp: RESPServer, to page: inout MetricsText) {
        let totals = resp.totals
        page.gauge(
            "ember_resp_connected_clients", "Open Redis client connections.", resp.connections)
        page.gauge(
            "ember_resp_max_clients", "The most Redis client connections that the node takes.",
            resp.connectionLimit)
        page.gauge(
            "ember_resp_blocked_clients", "Clients that wait in a command, or in CLIENT PAUSE.",
            resp.blockedConnections)
        page.gauge(
            "ember_resp_buffered_bytes", "Requests kept for clients that do not read replies.",
            resp.heldBytes)
        page.counter(
            "ember_resp_connections_received_total", "Redis client connections accepted.",
            totals.connectionsReceived)
        page.counter(
            "ember_resp_connections_rejected_total",
            "Redis client connections refused at the limit.", totals.connectionsRejected)
        page.counter(
            "ember_resp_commands_total", "Redis commands answered.", totals.commands)
        page.counter(
            "ember_resp_error_replies_total", "Redis commands answered with an error.",
            totals.errorReplies)
        page.family("ember_resp_errors_total", .counter, "Error replies, by their first word.")
        for (code, count) in totals.errors.byServerCode.sorted(by: <) {
            page.sample(["code": code], count)
        }
        page.counter(
            "ember_resp_input_bytes_total", "Bytes read from Redis clients.", totals.inputBytes)
        page.counter(
            "ember_resp_output_bytes_total", "Bytes written to Redis clients.",
            totals.outputBytes)
        page.counter(
            "ember_resp_slow_commands_total", "Commands that have entered SLOWLOG.",
            resp.slowCommands)
        page.gauge(
            "ember_resp_paused", "Whether CLIENT PAUSE holds commands back.", resp.isPaused ? 1 : 0)
        page.counter(
            "ember_keyspace_hits_total", "Keys that reads have found.", totals.keyspace.hits)
        page.counter(
            "ember_keyspace_misses_total", "Keys that reads have not found.",
            totals.keyspace.misses)
        page.counter(
            "ember_keyspace_expired_keys_total",
            "Keys that this node has removed, as a primary, because their time had come.",
            totals.keyspace.expiredKeys)
        page.counter(
            "ember_keyspace_evicted_keys_total",
            "Keys that this node has removed, as a primary, to stay below its memory limit.",
            totals.keyspace.evictedKeys)
        writeMemory(of: resp, to: &page)
        let commands = resp.commands
        writeCounters(of: commands, to: &page)
        writeDurations(of: commands, to: &page)
    }

    static func write(_ messages: MessageTotals, _ resp: RESPServer, to page: inout MetricsText) {
        page.gauge("ember_pubsub_clients", "Clients with subscriptions.", resp.subscribers)
        page.counter(
            "ember_pubsub_disconnections_total",
            "Clients that were disconnected because they did not read their messages.",
            resp.slowSubscribers)
        page.counter(
            "ember_pubsub_forwarded_total", "Messages queued for other nodes, once for each node.",
            messages.forwarded)
        page.counter(
            "ember_pubsub_dropped_total", "Messages that did not fit into the queue for a node.",
            messages.dropped)
        page.counter(
            "ember_pubsub_received_total", "Messages from other nodes.", messages.received)
        page.counter(
            "ember_pubsub_sent_bytes_total", "Bytes of messages and subscriptions to other nodes.",
            messages.sentBytes)
        page.gauge(
            "ember_pubsub_queued_bytes", "Messages that wait for other nodes.",
            messages.queuedBytes)
    }

    private static func writeMemory(of resp: RESPServer, to page: inout MetricsText) {
        let usage = resp.allocatorUsage
        page.gauge(
            "ember_memory_allocated_bytes", "Memory in use: keys, buffers and all else.",
            usage.allocated)
        page.gauge(
            "ember_memory_fragmented_bytes",
            "Free memory between blocks in use, which the kernel cannot take back.",
            usage.fragmented)
        page.counter(
            "ember_memory_defragmented_blocks_total", "Blocks that defragmentation has moved.",
            resp.movedBlocks)
    }

    private static func writeCounters(
        of commands: [CommandStatistics], to page: inout MetricsText
    ) {
        page.family(
            "ember_resp_command_calls_total", .counter,
            "Executions of a command, also those that failed and those inside EXEC.")
        for command in commands { page.sample(["command": command.name], command.calls) }
        page.family(
            "ember_resp_command_seconds_total", .counter, "Time of the executions of a command.")
        for command in commands {
            page.sample(["command": command.name], Double(command.nanoseconds) / 1e9)
        }
        page.family(
            "ember_resp_command_errors_total", .counter,
            "Calls that were rejected before their execution, or failed in it.")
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
            "Time of the executions of commands, by kind: read, write or other.")
        for kind in CommandStatistics.Kind.allCases {
            var histogram = LatencyHistogram()
            var nanoseconds = UInt64(0)
            for command in commands where command.kind == kind {
                histogram.add(command.histogram)
                nanoseconds &+= command.nanoseconds
            }
            let totals = exponents.map(histogram.count(belowPowerOfTwo:)) + [histogram.total]
            page.histogram(
                ["kind": kind.rawValue], bounds: exponents.map { Double(1 << $0) / 1e9 },
                counts: zip(totals, [0] + totals).map { $0 - $1 }, sum: Double(nanoseconds) / 1e9)
        }
    }
}
