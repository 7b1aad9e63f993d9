import APIDocuments
import HostSystem

/// The lines of `emberctl top`. `--watch` cuts off what a small terminal cannot show, so the most
/// important comes first: what is missing, the nodes, and the causes that they name.
struct TopScreen {
    /// Commands that are so much older than the newest one belong to an earlier incident.
    private static let incidentMilliseconds: Int64 = 60_000
    /// Names come from clients, and one long name must not push the other rows off the screen.
    private static let nameWidth = 32

    private let load: ClusterLoad
    private let name: (String) -> String
    private let rowLimit: Int

    /// - Parameter name: Names a node by its ID.
    init(_ load: ClusterLoad, name: @escaping (String) -> String, rowLimit: Int) {
        self.load = load
        self.name = name
        self.rowLimit = rowLimit
    }

    /// - Parameter width: Of the screen, in columns. Sentences are wrapped, and tables are not.
    func lines(width: Int) -> [StyledText] {
        func wrapped(_ lines: [StyledText]) -> [StyledText] {
            lines.flatMap { $0.wrapped(width: width) }
        }
        let head = verdict + OptionalReads.lines(of: load.warnings + omissions)
        let sections = [
            wrapped(head), nodeTable, wrapped(causes), clientTable, commandTable,
            keyTable("KEY BY REQUESTS", load.keys_by_requests),
            keyTable("KEY BY BYTES", load.keys_by_bytes),
        ]
        return Array(sections.filter { !$0.isEmpty }.joined(separator: [""]))
    }

    /// A node that does not respond may be the slowest of all.
    private var omissions: [String] {
        let keys = [load.keys_by_requests, load.keys_by_bytes].compactMap(\.self)
        let parts = [
            ("latency", load.latency?.unreported_node_ids ?? []),
            ("clients", load.clients?.unreported_node_ids ?? []),
            ("slow commands", load.slow_commands?.unreported_node_ids ?? []),
            ("keys", keys.flatMap(\.unreported_node_ids)),
        ]
        let nodesByParts = Dictionary(grouping: parts.flatMap(\.1).withoutRepeats) { node in
            parts.filter { $0.1.contains(node) }.map(\.0).joined(separator: ", ")
        }
        return nodesByParts.map { parts, nodes in
            let names = nodes.map(name).sorted().joined(separator: ", ")
            return "no timely response from \(names); missing: \(parts)"
        }.sorted()
    }

    // MARK: Nodes

    private var verdict: [StyledText] {
        guard let latency = load.latency, let slowest = latency.nodes.first else { return [] }
        let slowCount = latency.nodes.count(where: \.is_slow)
        let window = Format.duration(.milliseconds(latency.window_ms))
        let highest = "Highest p99 in the last \(window): \(Self.time(slowest.p99_us))"
        guard latency.threshold_ms > 0 else { return ["\(highest)."] }
        let state: StyledText =
            if slowCount > 0 {
                StyledText("\(Format.count(slowCount, "slow node")).", .yellow)
            } else if slowest.p99_us > latency.threshold_ms * 1_000 {
                StyledText("Latency is high.", .yellow)
            } else {
                StyledText("No slow node.", .green)
            }
        return ["\(state) \(highest) (threshold \(latency.threshold_ms)ms)."]
    }

    /// The slowest ones. A node that stays slow is shown also if it is fast at the moment.
    private var shownNodes: [NodeLatencyDocument] {
        let nodes = load.latency?.nodes ?? []
        let slow = nodes.filter(\.is_slow)
        return Array((slow + nodes.filter { !$0.is_slow }).prefix(rowLimit))
    }

    private var nodeTable: [StyledText] {
        guard !shownNodes.isEmpty else { return [] }
        let numbers = ["P50", "P99", "MAX", "BUSY"]
        var table = Table(["NODE"] + numbers + ["COMMANDS BY TIME"], rightAligned: Set(numbers))
        for node in shownNodes {
            let commands = node.commands.prefix(3).map {
                "\($0.name) \(Self.percent($0.time_share))"
            }
            table.add([
                "\(name(node.node_id))", "\(Self.time(node.p50_us))",
                StyledText(Self.time(node.p99_us), node.is_slow ? .yellow : .plain),
                "\(Self.time(node.max_us))", "\(Self.percent(node.threads.map(\.busy).max() ?? 0))",
                "\(commands.joined(separator: ", "))",
            ])
        }
        return table.lines
    }

    private var causes: [StyledText] {
        shownNodes.filter { !$0.causes.isEmpty }.flatMap { node -> [StyledText] in
            let title = StyledText("Why requests wait at \(name(node.node_id)):", .bold)
            return [title] + node.causes.map { "  \($0.description)" }
        }
    }

    // MARK: Clients

    /// By execution time. A flood of cheap commands or large replies can take little of it, so the
    /// groups that lead by those measures are added.
    private var clientTable: [StyledText] {
        guard let groups = load.clients?.groups else { return [] }
        guard !groups.isEmpty else { return ["No client is connected."] }
        func traffic(_ group: ClientGroupDocument) -> Double {
            group.usage.received_bytes_per_second + group.usage.sent_bytes_per_second
        }
        let leaders = [
            groups.max { $0.usage.commands_per_second < $1.usage.commands_per_second },
            groups.max { traffic($0) < traffic($1) },
        ]
        let numbers = ["OPEN", "COMMANDS/S", "BYTES/S", "TIME"]
        var table = Table(["CLIENT", "HOST", "USER"] + numbers, rightAligned: Set(numbers))
        for (rank, group) in groups.enumerated() where rank < rowLimit || leaders.contains(group) {
            table.add(plain: [
                Self.short(group.name), Self.short(group.host, width: 45), Self.short(group.user),
                Format.count(group.connection_count), Format.rate(group.usage.commands_per_second),
                Self.bytes(traffic(group)), Self.percent(group.usage.time_share),
            ])
        }
        return table.lines
    }

    // MARK: Slow commands

    /// The recent repeats of each client's command, newest first. The group with the highest total
    /// time comes first.
    private func repeats(in commands: [SlowCommandDocument]) -> [[SlowCommandDocument]] {
        func start(_ command: SlowCommandDocument) -> Int64 {
            RFC3339.milliseconds(command.started_at) ?? 0
        }
        let earliest = (commands.map(start).max() ?? 0) - Self.incidentMilliseconds
        let recent = commands.filter { $0.is_running || start($0) >= earliest }
        let groups = Dictionary(grouping: recent) {
            [$0.node_id, $0.command, $0.script, $0.client]
        }
        func total(_ group: [SlowCommandDocument]) -> Int {
            group.reduce(0) { $0 + $1.duration_us }
        }
        return groups.values.sorted { total($0) > total($1) }
    }

    private var commandTable: [StyledText] {
        guard let commands = load.slow_commands?.commands else { return [] }
        guard !commands.isEmpty else { return ["No node has logged a slow or large command."] }
        let numbers = ["COUNT", "LONGEST", "LARGEST", "AGO"]
        var table = Table(
            ["SLOW COMMAND"] + numbers + ["NODE", "CLIENT", "KEY"], rightAligned: Set(numbers))
        for group in repeats(in: commands).prefix(rowLimit) {
            let last = group[0]
            let longest = group.max { $0.duration_us < $1.duration_us } ?? last
            let hasOtherKeys = group.contains { $0.slot != last.slot || $0.key != last.key }
            let others = hasOtherKeys ? " and others" : ""
            let script = last.script.map { $0.count == 40 ? Format.id($0) : Self.short($0) }
            table.add([
                "\(last.command)\(script.map { " " + $0 } ?? "")", "\(group.count)",
                "\(Self.time(longest.duration_us))",
                "\(Format.bytes(group.map { $0.request_bytes + $0.reply_bytes }.max() ?? 0))",
                "\(last.is_running ? "running" : Format.duration(from: last.started_at))",
                "\(name(last.node_id))", "\(Self.short(last.client))",
                "\(Self.key(longest.key, in: longest.slot))\(others, .dim)",
            ])
        }
        return table.lines
    }

    // MARK: Keys

    private func keyTable(_ title: String, _ hot: HotKeysDocument?) -> [StyledText] {
        guard let hot, !hot.keys.isEmpty else { return [] }
        let numbers = ["REQUESTS/S", "BYTES/S"]
        var table = Table([title] + numbers + ["NODE"], rightAligned: Set(numbers))
        for key in hot.keys.prefix(rowLimit) {
            table.add([
                Self.key(key.name, in: key.slot),
                "\(Format.rate(key.reads_per_second + key.writes_per_second))",
                "\(Self.bytes(key.bytes_per_second))",
                "\(key.node_ids.map(name).joined(separator: ","))",
            ])
        }
        return table.lines
    }

    /// The node leaves the name out for roles that may not read keys.
    private static func key(_ name: KeyNameDocument?, in slot: Int?) -> StyledText {
        guard let text = name?.text else { return "\(slot.map { "(in slot \($0))" } ?? "-", .dim)" }
        return text.width > nameWidth ? "\(text.prefix(width: nameWidth - 1))…" : text
    }

    // MARK: Values

    private static func short(_ text: String?, width: Int = nameWidth) -> String {
        text.flatMap { $0.isEmpty ? nil : Format.cut($0, to: width) } ?? "-"
    }

    private static func time(_ microseconds: Int) -> String { Format.microseconds(microseconds) }

    private static func percent(_ share: Double) -> String { "\(Format.rate(share * 100))%" }

    private static func bytes(_ count: Double) -> String {
        Format.bytes(Int(exactly: count.rounded()) ?? .max)
    }
}

extension SlowCommandDocument {
    /// The port is left out, so that the connections of one pool are one client.
    fileprivate var client: String {
        let host = client_address[..<(client_address.lastIndex(of: ":") ?? client_address.endIndex)]
        return client_name.isEmpty ? String(host) : client_name
    }
}
