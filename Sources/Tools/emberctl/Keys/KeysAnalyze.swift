import APIDocuments
import ArgumentParser

struct KeysAnalyze: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "analyze",
        abstract: "(beta) Finds the largest keys, and shows memory usage by key type and prefix.",
        discussion: "Scans all keys at a limited rate, without changing them.")

    enum Ranking: String, ExpressibleByArgument, CaseIterable {
        case memory, length
    }

    @Argument(help: "A glob pattern as in SCAN MATCH; by default all keys.") var pattern: String?
    @Option(
        help: ArgumentHelp(
            "The number of largest keys to show per type, up to 20.", valueName: "number"))
    var top = 5
    @Option(help: "The metric by which to sort the largest keys.") var by = Ranking.memory
    @Option(
        help: ArgumentHelp(
            "The separator between the segments of a key name.", valueName: "text"))
    var delimiter = ":"
    @Option(
        help: ArgumentHelp(
            """
            The number of leading key name segments by which to group keys; with 2, a:b:c is \
            grouped under a:b.
            """,
            valueName: "number"))
    var depth = 1
    @OptionGroup var selection: KeySelection
    @OptionGroup var options: GlobalOptions

    func run() throws {
        var body = selection.request(.analyze, pattern: pattern)
        body.analysis = AnalysisOptionsDocument(top_count: top, delimiter: delimiter, depth: depth)
        let result = try body.inspect(with: options.client(), output: options.output)
        try options.output.print(result) { result.analysisLines(by: by) ?? ["No key matches."] }
    }
}

extension KeyOperationResultDocument {
    /// Nil unless the operation has analyzed keys.
    func analysisLines(by ranking: KeysAnalyze.Ranking) -> [StyledText]? {
        analysis?.lines(by: ranking, column: database == nil ? "SLOT" : "DATABASE")
    }
}

extension KeyAnalysisDocument {
    /// - Parameter column: The title of the column with the slots of the keys.
    fileprivate func lines(by ranking: KeysAnalyze.Ranking, column: String) -> [StyledText] {
        guard total.key_count > 0 else { return ["No key matches."] }
        let tables = [typeTable, prefixTable, keyTable(by: ranking, column: column)]
        return Array(tables.map(\.lines).joined(separator: [""]))
    }

    private var typeTable: Table {
        let rows = types.sorted { $0.usage.memory_bytes > $1.usage.memory_bytes }
            .map { (name: StyledText($0.type), usage: $0.usage) }
        return usageTable("TYPE", rows + [(StyledText("all", .bold), total)])
    }

    private var prefixTable: Table {
        var rows = prefixes.map { (name: $0.label, usage: $0.usage) }
        if unlisted.key_count > 0 { rows.append((StyledText("(all others)", .dim), unlisted)) }
        return usageTable("PREFIX", rows)
    }

    private func usageTable(
        _ title: String, _ rows: [(name: StyledText, usage: KeyUsageDocument)]
    ) -> Table {
        let numbers = ["KEYS", "MEMORY", "SHARE", "EXPIRING"]
        var table = Table(numbers + [title], rightAligned: Set(numbers))
        for (name, usage) in rows {
            let share = Format.share(Double(usage.memory_bytes), of: Double(total.memory_bytes))
            let expiring = Format.share(
                Double(usage.expiring_key_count), of: Double(usage.key_count))
            table.add([
                "\(Format.count(usage.key_count))", "\(Format.bytes(usage.memory_bytes))",
                "\(share)", "\(expiring)", name,
            ])
        }
        return table
    }

    private func keyTable(by ranking: KeysAnalyze.Ranking, column: String) -> Table {
        let numbers = ["MEMORY", "SIZE", column]
        var table = Table(["TYPE"] + numbers + ["KEY"], rightAligned: Set(numbers))
        for one in types {
            for key in ranking == .memory ? one.largest : one.longest {
                table.add([
                    "\(one.type)", "\(Format.bytes(key.memory_bytes))",
                    "\(Format.length(key.length, of: one.type))", "\(key.slot)", key.name.text,
                ])
            }
        }
        return table
    }
}

extension PrefixUsageDocument {
    fileprivate var label: StyledText {
        let name = prefix.key.isEmpty ? StyledText("(no prefix)", .dim) : prefix.text
        guard uncertain_bytes > 0 else { return name }
        return "\(name) \("(up to \(Format.bytes(uncertain_bytes)) more)", .dim)"
    }
}
