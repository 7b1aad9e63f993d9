import APIDocuments
import ArgumentParser

struct EventsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "events", abstract: "Shows what has happened in the cluster lately.",
        discussion: """
            With --follow it goes on at another node when its node dies. It shows each change of \
            nodes, primaries, slots and operations once. If a node lacks some, it says 'gap'. \
            Changes of the leader and of health are those that the present node sees.

            With -o json each event is one line.
            """)

    @Flag(name: [.short, .long], help: "Goes on until Ctrl-C.")
    var follow = false

    @Option(
        name: [.customShort("n"), .long],
        help: ArgumentHelp("How many past events to show, up to 1000.", valueName: "count"))
    var tail = 20

    @Option(
        help: ArgumentHelp(
            "Only these types, separated by commas, such as primary_changed.", valueName: "types"),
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
            throw ValidationError("There is no type '\(name)'. There are: \(known).")
        }
    }

    func run() throws {
        let client = try options.client()
        let stream = try EventStream(client)
        let past = try stream.history(limit: types == nil ? tail : EventStream.historyLimit)
            .filter(isShown).suffix(tail)
        for event in past { try show(event, of: stream, client) }
        if follow {
            try stream.follow { if isShown($0) { try show($0, of: stream, client) } }
        } else if past.isEmpty {
            options.output.say("This node has seen no such events since its start.")
        }
    }

    private func isShown(_ event: EventDocument) -> Bool {
        switch EventType(rawValue: event.type) {
        case .streamStarted?: false
        case .gap?: true
        default: chosenTypes?.contains(event.type) ?? true
        }
    }

    private func show(_ event: EventDocument, of stream: EventStream, _ client: APIClient) throws {
        guard options.output == .table else {
            return Terminal.write(try JSONText.line(event) + "\n")
        }
        // The columns are fixed, because later events are not known yet.
        let padding = String(repeating: " ", count: max(20 - event.type.count, 0))
        let type = StyledText(event.type, event.style)
        let text = event.summary { stream.addresses[$0] ?? Format.id($0) }
        let step = step(of: event, client).map { " (\($0))" } ?? ""
        Terminal.print("\(event.time, .dim)  \(type)\(padding)  \(text)\(step)")
    }

    /// The kind and the reason of a step of the autopilot, for its first event. Only its operation
    /// has them. A node that does not answer must not hold up the events.
    private func step(of event: EventDocument, _ client: APIClient) -> String? {
        guard EventType(rawValue: event.type) == .operationChanged, event.old == nil,
            let id = event.subject?.split(separator: ":").last,
            let operation = try? client.pinned(to: client.endpoint, retryTimeout: .zero)
                .get("/v1/operations/\(APIRequest.escape(String(id)))", as: OperationDocument.self)
        else { return nil }
        return operation.reason.map { "\(operation.title): \($0)" }
    }
}

extension EventDocument {
    fileprivate var style: Style {
        switch EventType(rawValue: type) {
        case .gap?: .red
        case .healthChanged?: new == "alive" ? .green : .red
        case .primaryChanged?, .leaderChanged?: .yellow
        default: .plain
        }
    }

    /// - Parameter name: Names a node by its id.
    fileprivate func summary(name: (String) -> String) -> String {
        let parts = (subject ?? "").split(separator: ":", maxSplits: 1).map(String.init)
        let id = parts.last ?? ""
        func change(_ form: (String) -> String) -> String {
            "\(old.map(form) ?? "none") -> \(new.map(form) ?? "none")"
        }
        let shard = { (id: String) in "shard \(Format.id(id))" }
        return switch EventType(rawValue: type) {
        case .gap?: "some events before this one are not known"
        case .nodeAdded?, .nodeRemoved?: "\(new ?? old ?? "") (\(Format.id(id)))"
        case .addressChanged?: "\(Format.id(id)): \(change { $0 })"
        case .leavingChanged?: "\(name(id)): \(new == "true" ? "is leaving" : "stays")"
        case .specChanged?: change { "revision \($0)" }
        case .healthChanged?, .hostChanged?: "\(name(id)): \(change { $0 })"
        case .shardChanged?: "\(name(id)): \(change(shard))"
        case .primaryChanged?: "\(shard(id)): \(change(name))"
        case .slotsChanged?: "\(Format.slots(slots)): \(change(shard))"
        case .leaderChanged?: change(name)
        case .clusterChanged?: change(Format.id)
        default: "\(id): \(change(Format.words))"
        }
    }
}
