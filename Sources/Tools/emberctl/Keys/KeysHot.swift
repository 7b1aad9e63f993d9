import APIDocuments
import ArgumentParser

struct KeysHot: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "hot", abstract: "(beta) Measures which keys clients use most.",
        discussion: """
            All nodes briefly sample client commands. Works with any eviction policy. Requires the \
            admin role.
            """)

    @Option(help: ArgumentHelp("How long to measure, up to 60s.", valueName: "duration"))
    var window = TimeSpan(.seconds(2))
    @Option(
        help: ArgumentHelp(
            "The number of keys to show, up to 100.", valueName: "number")) var top = 20
    @OptionGroup var scope: DatabaseOption
    @OptionGroup var options: GlobalOptions

    func run() throws {
        let client = try options.client()
        var query = scope.query
        query["window"] = "\(window.duration.milliseconds)ms"
        query["top_count"] = "\(top)"
        var request = APIRequest("GET", "/v1/keys/hot", query: query)
        request.timeout += window.duration
        let hot: HotKeysDocument = try client.send(request).decode()
        try options.output.print(hot) { Self.lines(of: hot) }
        guard !hot.unreported_node_ids.isEmpty else { return }
        let topology = try client.topology()
        let names = hot.unreported_node_ids.map { topology.name(ofNode: $0) }
        Terminal.note(
            "\("warning:", .yellow) no samples from these nodes: \(names.joined(separator: ", "))")
    }

    private static func lines(of hot: HotKeysDocument) -> [StyledText] {
        let window = Format.duration(.milliseconds(hot.window_ms))
        let scope = hot.database.map { " of database \($0)" } ?? ""
        guard !hot.keys.isEmpty else { return ["No client has used a key\(scope) in \(window)."] }
        let numbers = ["READS/S", "WRITES/S", "SHARE", hot.database == nil ? "SLOT" : "DATABASE"]
        var table = Table(numbers + ["KEY"], rightAligned: Set(numbers))
        for key in hot.keys {
            let reads = key.reads_per_second
            let writes = key.writes_per_second
            table.add([
                "\(Format.rate(reads))", "\(Format.rate(writes))",
                "\(Format.share(reads + writes, of: hot.commands_per_second))", "\(key.slot)",
                key.name.text,
            ])
        }
        let total = Format.rate(hot.commands_per_second)
        let summary: StyledText =
            "Total: \(total) key commands per second\(scope), measured over \(window)."
        return table.lines + ["", summary]
    }
}
