// `redis-cli` makes its hints and its help from the reply to `COMMAND DOCS`. The texts in the
// extensions have one line for each command, and are parsed at the first request:
//
//     # group
//     name arguments : first version of Redis or Valkey : summary
//
// `CommandArgument.swift` has the notation of the arguments. The subcommands `HELP` need no line.

import Keyspace
import RESPCodec

/// The documentation of one command.
struct CommandDocs: Sendable {
    let group: Substring
    let since: Substring
    let summary: Substring
    let arguments: [CommandArgument]

    /// By the full name of the command, such as `get` or `cluster|nodes`.
    static let all: [String: CommandDocs] = {
        var all: [String: CommandDocs] = [:]
        var group: Substring = ""
        for line in [keysText, collectionsText, serverText].flatMap({ $0.split(separator: "\n") }) {
            guard !line.hasPrefix("#") else {
                group = line.dropFirst(2)
                continue
            }
            let parts = line.split(separator: ":", maxSplits: 2)
            precondition(parts.count == 3, "malformed: \(line)")
            let name = parts[0].prefix { $0 != " " }
            all[String(name)] = CommandDocs(
                group: group, since: parts[1].dropFirst().dropLast(), summary: parts[2].dropFirst(),
                arguments: CommandArgument.parse(parts[0].dropFirst(name.count)))
        }
        for spec in ServerCommand.table.all where spec.name.description == "help" {
            guard let container = spec.container.flatMap({ all[$0.description] }) else { continue }
            all[spec.fullName] = CommandDocs(
                group: container.group, since: container.since, summary: "Lists the subcommands.",
                arguments: [])
        }
        return all
    }()

    /// Writes a map from the names of these commands to their documentation.
    static func describe(_ specs: [CommandSpec], into reply: inout ReplyWriter) {
        let documented = specs.compactMap { spec in all[spec.fullName].map { (spec, $0) } }
        reply.map(documented.count)
        for (spec, docs) in documented {
            reply.bulk(text: spec.fullName)
            docs.describe(spec, into: &reply)
        }
    }

    private func describe(_ spec: CommandSpec, into reply: inout ReplyWriter) {
        let table = ServerCommand.table
        let subcommands = table.isContainer(spec.id) ? table.subcommands(of: spec.id) : []
        reply.map(3 + (arguments.isEmpty ? 0 : 1) + (subcommands.isEmpty ? 0 : 1))
        reply.field("summary", String(summary))
        reply.field("since", since.count(where: { $0 == "." }) == 1 ? "\(since).0" : String(since))
        reply.field("group", String(group))
        var keyIndex = 0
        CommandArgument.describe(arguments, of: spec, keyIndex: &keyIndex, into: &reply)
        guard !subcommands.isEmpty else { return }
        reply.bulk("subcommands")
        Self.describe(subcommands, into: &reply)
    }
}
