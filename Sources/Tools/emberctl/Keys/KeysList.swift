import APIDocuments
import ArgumentParser

struct KeysList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "(beta) Lists the keys of the whole cluster.",
        discussion: """
            Every key that exists for the whole scan is listed, even during slot migrations and \
            failovers, which can cause duplicates. Output is streamed; with -o json each key is \
            one line. Requires the admin role.
            """)

    @Argument(help: "Filters by glob pattern, as in SCAN MATCH. Quote it for the shell.")
    var pattern: String?
    @Option(help: "Filters by type: string, list, set, zset, hash or stream.") var type: String?
    @Option(
        help: ArgumentHelp(
            "The maximum number of keys to list.", valueName: "number")) var limit: Int?
    @Flag(help: "Also shows type, size, memory and time to live.") var long = false
    @OptionGroup var scope: DatabaseOption
    @OptionGroup var options: GlobalOptions

    func validate() throws {
        guard limit ?? 1 >= 1 else { throw ValidationError("--limit must be at least 1") }
    }

    func run() throws {
        let client = try options.client()
        // The scan then goes on at another node if this one is lost.
        try client.topology()
        var query = scope.query
        query["pattern"] = pattern
        query["type"] = type
        var left = limit ?? .max
        var isFirst = true
        repeat {
            query["page_size"] = String(min(left, 1_000))
            let page: KeyListDocument = try client.get("/v1/keys", query: query)
            try show(page.keys.prefix(left), isFirst: isFirst)
            left -= page.keys.count
            isFirst = false
            query["page_token"] = page.next_page_token
        } while query["page_token"] != nil && left > 0
    }

    private func show(_ keys: ArraySlice<KeyDocument>, isFirst: Bool) throws {
        if options.output == .json {
            return Terminal.write(try keys.map { try JSONText.line($0) + "\n" }.joined())
        }
        guard long else { return Terminal.print(lines: keys.map(\.name.text)) }
        if isFirst {
            Terminal.print("\(Self.columns("TYPE", "SIZE", "MEMORY", "TTL") + "KEY", .bold)")
        }
        Terminal.print(lines: keys.map { Self.line(of: $0) })
    }

    private static func line(of key: KeyDocument) -> StyledText {
        let head = columns(
            key.type, Format.length(key.length, of: key.type), Format.bytes(key.memory_bytes),
            key.ttl_ms.map { Format.duration(.milliseconds($0)) } ?? "-")
        return "\(head)\(key.name.text)"
    }

    /// The widths are fixed, because later pages are not known yet.
    private static func columns(_ cells: String...) -> String {
        zip(cells, [6, 18, 10, 7]).map { Format.padded($0, to: $1) + "  " }.joined()
    }
}
