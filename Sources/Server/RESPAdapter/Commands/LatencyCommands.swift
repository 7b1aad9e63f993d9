import HostSystem
import Keyspace
import RESPCodec

/// The subcommands of `LATENCY`.
enum LatencyCommands {
    private typealias Event = LatencyMonitor.Event

    static func latest(_ request: Request, into reply: inout ReplyWriter) {
        let histories = request.server.latency.histories
        reply.array(histories.count)
        for (event, history) in histories {
            let last = history.samples[history.samples.count - 1]
            reply.array(4)
            reply.bulk(text: event.rawValue)
            reply.integer(last.unixSeconds)
            reply.integer(last.milliseconds)
            reply.integer(history.maxMilliseconds)
        }
    }

    /// `LATENCY HISTORY event`
    static func history(_ request: Request, into reply: inout ReplyWriter) {
        let samples = namedHistory(request)?.samples ?? []
        reply.array(samples.count)
        for sample in samples {
            reply.array(2)
            reply.integer(sample.unixSeconds)
            reply.integer(sample.milliseconds)
        }
    }

    /// `LATENCY RESET [event ...]`
    static func reset(_ request: Request, into reply: inout ReplyWriter) {
        let named = (2..<request.count).compactMap { Event(rawValue: request.text(at: $0)) }
        let events = request.count == 2 ? Event.allCases : named
        reply.integer(events.count(where: request.server.latency.remove))
    }

    /// Positions in the table of commands. The name of a container means all its subcommands.
    private static let positionsByName: [String: [Int]] = {
        var positions: [String: [Int]] = [:]
        for (position, spec) in ServerCommand.table.all.enumerated() {
            positions[spec.fullName, default: []].append(position)
            if let name = spec.container { positions["\(name)", default: []].append(position) }
        }
        return positions
    }()

    /// `LATENCY HISTOGRAM [command ...]`
    static func histogram(_ request: Request, into reply: inout ReplyWriter) {
        let names = Set((2..<request.count).map { request.text(at: $0).lowercased() })
        let positions = Set(names.flatMap { positionsByName[$0] ?? [] })
        let ids = positions.sorted().map { ServerCommand.table.all[$0].id }
        let statistics = request.server.statistics
        let chosen =
            names.isEmpty
            ? statistics.commandsSinceReset : statistics.commandsSinceReset(among: ids)
        let commands = chosen.filter { $0.calls > 0 }
        reply.map(commands.count)
        for command in commands {
            // The buckets of Redis: each power of two from 1,024 ns on that has further calls.
            var buckets: [(microseconds: Int, calls: UInt64)] = []
            for exponent in 10...36 {
                let calls = command.histogram.count(belowPowerOfTwo: exponent)
                if calls > buckets.last?.calls ?? 0 {
                    buckets.append(((1 << exponent) / 1_000, calls))
                }
            }
            reply.bulk(text: command.name)
            reply.map(2)
            reply.field("calls", buckets.last?.calls ?? 0)
            reply.bulk("histogram_usec")
            reply.map(buckets.count)
            for bucket in buckets {
                reply.integer(bucket.microseconds)
                reply.integer(Int64(bucket.calls))
            }
        }
    }

    // MARK: Texts for people

    /// `LATENCY GRAPH event`: a bar for each of the latest samples.
    static func graph(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        let name = request.text(at: 2)
        guard let history = namedHistory(request) else {
            throw .line("ERR No samples available for event '\(name)'")
        }
        let samples = history.samples.suffix(20)
        let width = Int64(50)
        let times = samples.map(\.milliseconds)
        let low = times.min() ?? 0
        let high = times.max() ?? 0
        let now = NodeClock.wallMilliseconds() / 1_000
        var text = """
            \(name) - high \(high) ms, low \(low) ms (all time high \(history.maxMilliseconds) ms)
            \(String(repeating: "-", count: 80))

            """
        for sample in samples {
            let length = Int(max(1, sample.milliseconds * width / max(high, 1)))
            text += String(repeating: "#", count: length)
            text += String(repeating: " ", count: Int(width) - length)
            text += " \(sample.milliseconds) ms, \(now - sample.unixSeconds) s ago\n"
        }
        reply.verbatim(text)
    }

    static func doctor(_ request: Request, into reply: inout ReplyWriter) {
        let threshold = request.server.latency.milliseconds
        var paragraphs = request.server.latency.histories.map { event, history in
            let times = history.samples.map(\.milliseconds)
            return """
                \(event.rawValue): \(times.count) latency spikes, on average \
                \(times.reduce(0, +) / Int64(times.count)) ms, at worst \(history.maxMilliseconds) \
                ms.
                \(advice(for: event))

                """
        }
        if threshold == 0 {
            paragraphs.append(
                """
                The latency monitor is off. Enable it with CONFIG SET latency-monitor-threshold \
                MILLISECONDS.\n
                """)
        } else if paragraphs.isEmpty {
            paragraphs.append("No event has blocked an I/O thread for \(threshold) ms or longer.\n")
        }
        reply.verbatim(paragraphs.joined(separator: "\n"))
    }

    private static func advice(for event: Event) -> String {
        switch event {
        case .command:
            """
            Run SLOWLOG GET to see the slow commands. Use SCAN instead of KEYS, and keep \
            transactions small.
            """
        case .fastCommand:
            """
            Either the values are very large, or the process had to wait for CPU time or swap. Run \
            SLOWLOG GET to see the slow commands.
            """
        case .expireCycle:
            "Many keys expire at once. Spread their expiry times, or raise --io-threads."
        case .evictionCycle:
            "Many keys are evicted at once. Lower maxmemory in smaller steps, or write smaller "
                + "values."
        case .appendOnlyLogWrite:
            "Disk writes were slow. Check the I/O load on the disk of the data directory."
        }
    }

    private static func namedHistory(_ request: Request) -> LatencyMonitor.History? {
        let event = Event(rawValue: request.text(at: 2))
        return request.server.latency.histories.first { $0.event == event }?.history
    }
}

let latencyHelp = [
    "DOCTOR", "    Summarizes the latency spikes and gives advice.",
    "GRAPH event", "    Draws the latest samples of the event.",
    "HISTOGRAM [command ...]",
    "    Shows the cumulative latency distribution of each command, in microseconds.",
    "HISTORY event",
    "    Lists the samples of the event, each as Unix time and latency in milliseconds.",
    "LATEST", "    Shows the latest and the highest latency of each event.",
    "RESET [event ...]", "    Clears the samples of the given events, or of all events.",
]
