// `emberctl keys delete`, `expire` and `count`: operations that visit all keys of the cluster.

import APIDocuments
import ArgumentParser
import EmberCluster

/// The options of every command that starts a key operation.
struct KeySelection: ParsableArguments {
    @Option(help: "Filters by key type, such as hash.") var type: String?

    @Option(
        help: ArgumentHelp(
            "The keys scanned per second on each primary; 0 means unlimited. (default: 100000)",
            valueName: "count"))
    var keysPerSecond: KeyRate?

    @OptionGroup var scope: DatabaseOption

    func request(
        _ action: KeyOperationRequestDocument.Action, pattern: String?
    ) -> KeyOperationRequestDocument {
        var body = KeyOperationRequestDocument(
            action: action.rawValue, pattern: pattern, type: type)
        body.keys_per_second = keysPerSecond?.count
        body.database = scope.database
        return body
    }
}

/// The arguments of the commands that change keys.
struct KeyChangeOptions: ParsableArguments {
    @Argument(help: "A glob as in SCAN MATCH, such as 'session:*'. Quote it for the shell.")
    var pattern: String

    @Flag(help: "Allows a pattern of only wildcards, such as '*', which can match every key.")
    var allKeys = false

    @OptionGroup var selection: KeySelection
    @OptionGroup var change: ChangeOptions
    @OptionGroup var follow: FollowOptions

    func request(_ action: KeyOperationRequestDocument.Action) -> KeyOperationRequestDocument {
        var body = selection.request(action, pattern: pattern)
        if allKeys { body.all_keys = true }
        return body
    }

    /// Shows the keys that match, asks, and follows the operation.
    func start(_ body: KeyOperationRequestDocument, _ options: GlobalOptions) throws {
        var operation = Change(try APIRequest("POST", "/v1/key_operations", json: body))
        operation.describe = { plan, _ in
            var request = body
            request.database = plan.matches?.database
            let shards =
                request.database == nil ? ", in \(Format.count(plan.steps.count, "shard"))" : ""
            let step: StyledText = "\(request.summary)\(shards)"
            guard let matches = plan.matches else { return [step] }
            let hint: StyledText = "more keys may match; 'emberctl keys count' gives the full count"
            return [step] + matches.lines + (matches.is_complete ? [] : [hint])
        }
        // The operation follows the slots, so it does the same in any topology.
        operation.bind = { _, _ in }
        try operation.start(with: options.client(), change, follow, output: options.output)
    }
}

struct KeysDelete: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete",
        abstract: "(beta) Deletes the keys that match a pattern, in all shards.",
        discussion: """
            Before asking for confirmation, the command counts the matching keys and shows \
            examples.
            """)

    @OptionGroup var keys: KeyChangeOptions
    @OptionGroup var options: GlobalOptions

    func run() throws { try keys.start(keys.request(.delete), options) }
}

struct KeysExpire: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "expire", abstract: "(beta) Sets a TTL on the keys that match a pattern.",
        discussion: "A key that expires sooner keeps its TTL, unless you add --always.")

    enum Condition: String, EnumerableFlag {
        case ifNone = "if_none"
        case always

        static func help(for value: Self) -> ArgumentHelp? {
            value == .always
                ? "Sets the TTL even if that extends a key's lifetime."
                : "Sets the TTL only on keys that have none."
        }
    }

    @OptionGroup var keys: KeyChangeOptions

    @Option(help: ArgumentHelp("The time to live, as in 90s or 7d.", valueName: "duration"))
    var ttl: TimeSpan

    @Flag var condition: Condition?
    @OptionGroup var options: GlobalOptions

    func run() throws {
        var body = keys.request(.expire)
        body.ttl_ms = Int64(ttl.duration.milliseconds)
        body.condition = condition?.rawValue
        try keys.start(body, options)
    }
}

struct KeysCount: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "count",
        abstract: "(beta) Counts the keys that match a pattern, and shows examples.")

    @Argument(help: "A glob pattern as in SCAN MATCH; by default all keys.") var pattern: String?
    @OptionGroup var selection: KeySelection
    @OptionGroup var options: GlobalOptions

    func run() throws {
        let result = try selection.request(.count, pattern: pattern)
            .inspect(with: options.client(), output: options.output)
        try options.output.print(result) { result.lines }
    }
}

struct KeysResult: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "result",
        abstract: """
            (beta) Shows the results of a 'keys' count, analysis, deletion or expiry, even while \
            it runs.
            """,
        discussion:
            "The cluster keeps the results of the last 16 operations started with 'emberctl keys'.")

    @Argument(help: "The operation ID.") var id: String
    @Option(
        help:
            "The metric by which to sort the largest keys in a result of 'emberctl keys analyze'.")
    var by = KeysAnalyze.Ranking.memory
    @OptionGroup var options: GlobalOptions

    func run() throws {
        let client = try options.client()
        let result = try client.keyResult(of: client.operation(named: id))
        try options.output.print(result) { result.analysisLines(by: by) ?? result.lines }
        guard result.analysis != nil, !result.is_complete else { return }
        Terminal.note(
            "\("warning:", .yellow) this partial result covers only the keys \(result.extent)")
    }
}

extension APIClient {
    fileprivate func keyResult(of operation: OperationDocument) throws -> KeyOperationResultDocument
    {
        try get("/v1/key_operations/\(operation.id)/result", query: ["consistency": "linearizable"])
    }
}

extension KeyOperationRequestDocument {
    /// Runs an operation that changes no key, shows its progress, and returns its result.
    func inspect(with client: APIClient, output: OutputFormat) throws -> KeyOperationResultDocument
    {
        try client.topology()
        let started = try client.send(APIRequest("POST", "/v1/key_operations", json: self))
        let follower = OperationFollower(client: client, output: output)
        let operation = try follower.follow(started.decode())
        if operation.state != OperationState.succeeded.rawValue { try follower.report(operation) }
        return try client.keyResult(of: operation)
    }

    /// The request as a clause.
    var summary: String {
        let scope = database.map { " of database \($0)" } ?? ""
        let keys = "the \(type.map { $0 + " " } ?? "")keys\(scope) that match '\(pattern ?? "*")'"
        guard let ttl_ms else { return "\(action) \(keys)" }
        let time = DurationText.string(.milliseconds(ttl_ms))
        return switch condition.flatMap(Condition.init(rawValue:)) ?? .ifSooner {
        case .ifSooner: "set a TTL of at most \(time) on \(keys)"
        case .ifNone: "set a TTL of \(time) on \(keys), unless they already have a TTL"
        case .always: "set a TTL of \(time) on \(keys)"
        }
    }
}

extension KeyOperationResultDocument {
    fileprivate var extent: String {
        if let database, let percent {
            return "in \(Int(min(max(0, percent), 100)))% of database \(database)"
        }
        return "in \(Format.count(slots_done)) of \(Format.count(slots_total, "slot"))"
    }

    fileprivate var lines: [StyledText] {
        let amount = "\(Format.count(keys_matched, "key")) with \(Format.bytes(memory_bytes))"
        let head = is_complete ? "found \(amount)" : "found \(amount) \(extent)"
        let isAll = is_complete && keys_matched <= samples.count
        return [StyledText(head + (samples.isEmpty ? "" : isAll ? ":" : ", such as:"))]
            + samples.map { "  \($0.text)" }
    }
}

extension KeyOperationDocument: OperationText {
    func prefix(of operation: OperationDocument) -> String {
        let request = operation.request?.key_operation
        let scope = request?.database.map { " in database \($0)" } ?? ""
        return request?.pattern.map { "'\($0)'\(scope): " } ?? ""
    }

    func result(of operation: OperationDocument, in topology: TopologyDocument?) -> String? {
        result(of: operation.request?.key_operation)
    }

    func describe(_ operation: OperationDocument, in progress: inout OperationProgress) {
        progress.fraction = percent / 100
        progress.details = [result(of: operation.request?.key_operation)]
    }

    func fields(of operation: OperationDocument, in topology: TopologyDocument) -> [Field] {
        operation.request?.key_operation.map { [("Request", "\($0.summary)")] } ?? []
    }

    func advice(after operation: OperationDocument) -> [StyledText] {
        let action = operation.request?.key_operation?.action
        guard action == "count" || action == "analyze" else { return [] }
        return ["  Show it:  emberctl keys result \(operation.id)"]
    }

    /// The work so far, as a clause.
    func result(of request: KeyOperationRequestDocument?) -> String {
        let changed = Format.count(keys_changed, "key")
        let action = request.flatMap { KeyOperationRequestDocument.Action(rawValue: $0.action) }
        let work =
            switch action {
            case .delete?: "deleted \(changed)"
            case .expire?: "set the expiry of \(changed)"
            case .count?, .analyze?, nil: "found \(Format.count(keys_matched, "key"))"
            }
        return "\(work), scanned \(Format.count(keys_visited))"
    }
}
