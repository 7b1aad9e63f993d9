import APIDocuments
import ArgumentParser

struct SlowLogCommand: ParsableCommand {
    enum Kind: String, CaseIterable, ExpressibleByArgument {
        case slow
        case largeRequest = "large-request"
        case largeReply = "large-reply"
    }

    enum Order: String, CaseIterable, ExpressibleByArgument {
        case newest, slowest
    }

    static let configuration = CommandConfiguration(
        commandName: "slowlog",
        abstract: "(beta) Shows the slow and the very large commands of all nodes.",
        discussion: """
            Includes slow scripts that are still running. Requires the operator role. Only admins \
            see keys and arguments.
            """)

    /// Characters of a command with its arguments. `-o json` has more.
    private static let commandWidth = 80

    @Option(help: ArgumentHelp("Shows only the commands of this node.", valueName: "node"))
    var node: String?

    @Option(help: "Shows only the commands of this kind.")
    var kind: Kind?

    @Option(help: ArgumentHelp("Which commands come first.", valueName: "order"))
    var sort = Order.newest

    @Option(
        name: [.customShort("n"), .long],
        help: ArgumentHelp("The number of commands to show, up to 200.", valueName: "count"))
    var limit = 20

    @OptionGroup var options: GlobalOptions

    func validate() throws {
        guard (1...200).contains(limit) else {
            throw ValidationError("--limit must be between 1 and 200.")
        }
    }

    func run() throws {
        let client = try options.client()
        let topology = try client.topology()
        var query = ["order_by": sort.rawValue, "top_count": "\(limit)"]
        query["node_id"] = try node.map { try client.node(named: $0).id }
        query["kind"] = kind?.rawValue.replacing("-", with: "_")
        let log: SlowCommandsDocument = try client.get("/v1/slow_commands", query: query)
        try options.output.print(log) { Self.lines(of: log.commands, in: topology) }
        topology.warn(ofUnreported: log.unreported_node_ids)
    }

    private static func lines(
        of commands: [SlowCommandDocument], in topology: TopologyDocument
    ) -> [StyledText] {
        guard !commands.isEmpty else { return ["No matching commands."] }
        let numbers = ["DURATION", "REQUEST", "REPLY"]
        var table = Table(
            ["STARTED", "NODE"] + numbers + ["CLIENT", "NAME", "USER", "COMMAND"],
            rightAligned: Set(numbers))
        for command in commands {
            table.add([
                "\(command.started_at)", "\(topology.name(ofNode: command.node_id))",
                "\(Format.duration(.microseconds(command.duration_us)))",
                "\(Format.bytes(command.request_bytes))",
                command.is_running
                    ? "\("running", .yellow)" : "\(Format.bytes(command.reply_bytes))",
                "\(command.client_address)",
                "\(command.client_name.isEmpty ? "-" : command.client_name)", "\(command.user)",
                text(of: command),
            ])
        }
        return table.lines
    }

    /// A script is shown by its name, because its source would hide its keys.
    private static func text(of command: SlowCommandDocument) -> StyledText {
        let name = [command.command.replacing("|", with: " "), command.script].compactMap(\.self)
        guard let arguments = command.arguments else {
            let slot = command.slot.map { " (slot \($0))" } ?? ""
            return "\(name.joined(separator: " "))\(slot, .dim)"
        }
        let shown = arguments.dropFirst(command.script == nil ? 0 : 1).map(\.escapedKey)
        let text = (name + shown).joined(separator: " ")
        return "\(String(text.prefix(commandWidth)))\(text.count > commandWidth ? "…" : "", .dim)"
    }
}
