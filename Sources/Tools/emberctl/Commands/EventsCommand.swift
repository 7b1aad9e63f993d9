import APIDocuments
import ArgumentParser

struct EventsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "events", abstract: "(beta) Shows recent cluster events.",
        discussion: """
            With --follow, the command reconnects to another node if its node fails. Each change \
            to nodes, primaries, slots and operations is shown once, and a 'gap' event marks \
            missing events. Leader and health changes are shown as the connected node sees them.

            With -o json each event is one line.
            """)

    @Flag(name: [.short, .long], help: "Streams new events until Ctrl-C.")
    var follow = false

    @Option(
        name: [.customShort("n"), .long],
        help: ArgumentHelp("How many past events to show, up to 1000.", valueName: "count"))
    var tail = 20

    @Option(
        help: ArgumentHelp(
            "Filters by event types, separated by commas, such as primary_changed.",
            valueName: "types"),
        completion: .list(EventType.allCases.map(\.rawValue)))
    var types: String?

    @OptionGroup var options: GlobalOptions

    private var chosenTypes: [String]? { types.map(Context.split) }

    func validate() throws {
        guard (0...EventStream.historyLimit).contains(tail) else {
            throw ValidationError("--tail must be from 0 to \(EventStream.historyLimit).")
        }
        for name in chosenTypes ?? [] where EventType(rawValue: name) == nil {
            let known = EventType.allCases.map(\.rawValue).joined(separator: ", ")
            throw ValidationError("Unknown event type '\(name)'. Valid types: \(known).")
        }
    }

    func run() throws {
        let client = try options.client()
        let stream = try EventStream(client)
        let past = try stream.history(limit: types == nil ? tail : EventStream.historyLimit)
            .filter(isShown).suffix(tail)
        var operations = OperationCache(client: client)
        for event in past { try show(event, of: stream, &operations) }
        if follow {
            try stream.follow { if isShown($0) { try show($0, of: stream, &operations) } }
        } else if past.isEmpty {
            options.output.say("No matching events since this node started.")
        }
    }

    private func isShown(_ event: EventDocument) -> Bool {
        switch EventType(rawValue: event.type) {
        case .streamStarted?: false
        case .gap?: true
        default: chosenTypes?.contains(event.type) ?? true
        }
    }

    private func show(
        _ event: EventDocument, of stream: EventStream, _ operations: inout OperationCache
    ) throws {
        guard options.output == .table else {
            return Terminal.write(try JSONText.line(event) + "\n")
        }
        // The columns are fixed, because later events are not known yet.
        let padding = String(repeating: " ", count: max(20 - event.type.count, 0))
        let type = StyledText(event.type, event.style)
        let operation = operations.subject(of: event)
        let text = event.summary(kind: operation?.title) { stream.addresses[$0] ?? Format.id($0) }
        let reason = (event.old == nil ? operation?.reason : nil).map { " (\($0))" } ?? ""
        Terminal.print("\(event.occurred_at, .dim)  \(type)\(padding)  \(text)\(reason)")
    }
}

/// Reads the operations of events, because only they have the kind and the reason.
private struct OperationCache {
    private static let countLimit = 1_000

    private let client: APIClient
    private var known: [String: OperationDocument?] = [:]

    init(client: APIClient) {
        self.client = client
    }

    /// Asks once for each operation: a node that does not answer must not hold up the events.
    mutating func subject(of event: EventDocument) -> OperationDocument? {
        guard event.isAboutOperation, let id = event.subject?.split(separator: ":").last
        else { return nil }
        let path = "/v1/operations/\(APIRequest.escape(String(id)))"
        if let operation = known[path] { return operation }
        if known.count >= Self.countLimit { known = [:] }
        let operation = try? client.pinned(to: client.endpoint, retryTimeout: .zero)
            .get(path, as: OperationDocument.self)
        known.updateValue(operation, forKey: path)
        return operation
    }
}

extension EventDocument {
    fileprivate var isAboutOperation: Bool {
        [.operationChanged, .operationProgressed].contains(EventType(rawValue: type))
    }

    fileprivate var style: Style {
        switch EventType(rawValue: type) {
        case .gap?, .keysFlushed?: .red
        case .healthChanged?: new == "alive" ? .green : .red
        case .primaryChanged?, .leaderChanged?: .yellow
        default: .plain
        }
    }

    /// - Parameters:
    ///   - kind: Of the operation that the event is about, if it is known.
    ///   - name: Names a node by its id.
    fileprivate func summary(kind: String?, name: (String) -> String) -> String {
        let parts = (subject ?? "").split(separator: ":", maxSplits: 1).map(String.init)
        let id = parts.last ?? ""
        func change(_ form: (String) -> String) -> String {
            "\(old.map(form) ?? "none") -> \(new.map(form) ?? "none")"
        }
        let shard = { (id: String) in "shard \(Format.id(id))" }
        return switch EventType(rawValue: type) {
        case .gap?: "some earlier events are missing"
        case .nodeAdded?, .nodeRemoved?: "\(new ?? old ?? "") (\(Format.id(id)))"
        case .addressChanged?: "\(Format.id(id)): \(change { $0 })"
        case .leavingChanged?: "\(name(id)): \(new == "true" ? "is leaving" : "stays")"
        case .keysFlushed?: "\(parts.first ?? "") \(Format.id(id)): \(change { $0 }) keys"
        case .specChanged?: change { "revision \($0)" }
        case .healthChanged?, .hostChanged?: "\(name(id)): \(change { $0 })"
        case .shardChanged?: "\(name(id)): \(change(shard))"
        case .primaryChanged?: "\(shard(id)): \(change(name))"
        case .slotsChanged?: "\(Format.slots(slots)): \(change(shard))"
        case .leaderChanged?: change(name)
        case .clusterChanged?: change(Format.id)
        case .operationChanged?, .operationProgressed?:
            "\(kind ?? "operation") \(Format.operationID(id)): \(change(Format.words))"
        default: "\(id): \(change(Format.words))"
        }
    }
}
