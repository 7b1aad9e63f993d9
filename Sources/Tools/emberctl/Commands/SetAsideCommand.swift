import APIDocuments
import ArgumentParser

struct SetAsideCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set-aside",
        abstract:
            "(beta) Lists and deletes data that a node saved to files instead of discarding it.",
        discussion: """
            Before a node discards keys or writes that may exist nowhere else, it saves them to \
            files (sets them aside). To restore an entry, run 'ember-node --export-set-aside ID' \
            on the node's machine.
            """,
        subcommands: [List.self, Delete.self])

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: """
                (beta) Lists the data that a node has saved to files (set aside), with the file \
                names.
                """)

        @Argument(help: "The node's ID or address.") var node: String
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let member = try client.node(named: node)
            let items = try client.list(
                "/v1/set_aside", \SetAsideListDocument.set_aside, query: ["node_id": member.id])
            var table = Table(["ID", "REASON", "SIZE", "FILES"], rightAligned: ["SIZE"])
            for item in items {
                table.add(plain: [
                    item.id, item.reason, Format.bytes(item.byte_count),
                    item.files.joined(separator: " "),
                ])
            }
            try options.output.print(items) {
                items.isEmpty ? ["\(member.address) has set nothing aside."] : table.lines
            }
        }
    }

    struct Delete: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete",
            abstract: "(beta) Permanently deletes the saved key files of a set-aside entry.")

        @Argument(help: "The node's ID or address.") var node: String
        @Argument(help: "The entry ID, from 'emberctl set-aside list'.") var id: String

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let member = try client.node(named: node)
            let path = "/v1/set_aside/\(APIRequest.escape(id))"
            var removal = Change(APIRequest("DELETE", path, query: ["node_id": member.id]))
            removal.describe = { _, _ in
                ["delete the files of set-aside entry \(id) on node \(member.address)"]
            }
            removal.whenEmpty =
                "Nothing to do: \(member.address) has no set-aside entry with this ID."
            // The files are no part of the topology, which If-Match compares.
            removal.bind = { _, _ in }
            guard try removal.apply(with: client, change, output: options.output) != nil
            else { return }
            try options.output.print(["id": id]) { ["The files are deleted."] }
        }
    }
}
