import APIDocuments
import ArgumentParser

struct KeysHot: ParsableCommand {
    enum Order: String, CaseIterable, ExpressibleByArgument {
        case requests, bytes
    }

    static let configuration = CommandConfiguration(
        commandName: "hot", abstract: "(beta) Measures which keys clients use most.",
        discussion: """
            All nodes briefly sample client commands. Works with any eviction policy. Requires the \
            operator role. Only admins see the names of the keys.
            """)

    @Option(help: ArgumentHelp("How long to measure, up to 60s.", valueName: "duration"))
    var window = TimeSpan(.seconds(2))
    @Option(
        help: ArgumentHelp(
            "The number of keys to show, up to 100.", valueName: "number")) var top = 20
    @Option(
        help: ArgumentHelp(
            "Ranks keys by their number of requests, or by the bytes of requests and replies.",
            valueName: "measure")) var sort = Order.requests
    @OptionGroup var scope: DatabaseOption
    @OptionGroup var options: GlobalOptions

    func run() throws {
        let client = try options.client()
        var query = scope.query
        query["window"] = "\(window.duration.milliseconds)ms"
        query["top_count"] = "\(top)"
        query["order_by"] = sort.rawValue
        var request = APIRequest("GET", "/v1/keys/hot", query: query)
        request.timeout += window.duration
        let hot: HotKeysDocument = try client.send(request).decode()
        let topology = try client.topology()
        try options.output.print(hot) { Self.lines(of: hot, by: sort, in: topology) }
        topology.warn(ofUnreported: hot.unreported_node_ids)
    }

    private static func lines(
        of hot: HotKeysDocument, by order: Order, in topology: TopologyDocument
    ) -> [StyledText] {
        let window = Format.duration(.milliseconds(hot.window_ms))
        let scope = hot.database.map { " of database \($0)" } ?? ""
        guard !hot.keys.isEmpty else {
            let nodes = hot.unreported_node_ids.isEmpty ? "" : " on the nodes that answered"
            return ["No client has used a key\(scope)\(nodes) in \(window)."]
        }
        let location = hot.database == nil ? "SLOT" : "DATABASE"
        let numbers = ["READS/S", "WRITES/S", "TRAFFIC", "SHARE", location]
        var table = Table(numbers + ["NODES", "KEY"], rightAligned: Set(numbers))
        for key in hot.keys {
            let reads = key.reads_per_second
            let writes = key.writes_per_second
            let share =
                order == .bytes
                ? Format.share(key.bytes_per_second, of: hot.bytes_per_second)
                : Format.share(reads + writes, of: hot.commands_per_second)
            let nodes = key.node_ids.map(topology.name(ofNode:)).sorted().joined(separator: ",")
            table.add([
                "\(Format.rate(reads))", "\(Format.rate(writes))",
                "\(traffic(key.bytes_per_second))", "\(share)",
                "\(key.slot)", "\(nodes)", key.name?.text ?? "\("(hidden)", .dim)",
            ])
        }
        let total = "\(Format.rate(hot.commands_per_second)) key commands per second\(scope)"
        let summary: StyledText =
            "Total: \(total) (\(traffic(hot.bytes_per_second))), measured over \(window)."
        return table.lines + ["", summary]
    }

    private static func traffic(_ bytesPerSecond: Double) -> String {
        Format.bytes(Int(exactly: bytesPerSecond.rounded()) ?? .max) + "/s"
    }
}
