import Keyspace
import RESPCodec
import Testing

@testable import RESPAdapter

@Suite struct CommandDocsTests {
    private let listed = ServerCommand.table.all.filter(\.isListed)

    /// The fewest words that the arguments need, and whether there can be more.
    private func extent(of arguments: [CommandArgument]) -> (least: Int, varies: Bool) {
        arguments.reduce((0, false)) { sum, argument in
            let choices =
                argument.kind == .oneOf ? argument.children.map { [$0] } : [argument.children]
            let extents = choices.map(extent)
            let own = argument.kind == .token || !argument.children.isEmpty ? 0 : 1
            let least = own + (argument.token == nil ? 0 : 1) + extents.map(\.least).min()!
            let varies = extents.contains { $0.varies || $0.least != extents[0].least }
            return (
                sum.0 + (argument.isOptional ? 0 : least),
                sum.1 || varies || argument.isOptional || argument.isMultiple
            )
        }
    }

    private func hasKey(_ arguments: [CommandArgument]) -> Bool {
        arguments.contains { $0.kind == .key || hasKey($0.children) }
    }

    @Test func `every command has a line that fits its arity and its keys`() throws {
        #expect(Set(CommandDocs.all.keys).symmetricDifference(listed.map(\.fullName)) == [])
        for spec in listed where !ServerCommand.table.isContainer(spec.id) {
            let docs = try #require(CommandDocs.all[spec.fullName])
            let (least, varies) = extent(of: docs.arguments)
            #expect(least + (spec.container == nil ? 1 : 2) == abs(spec.arity), "\(spec.fullName)")
            #expect(!varies || spec.arity < 0, "\(spec.fullName)")
            #expect(hasKey(docs.arguments) == spec.namesKeys, "\(spec.fullName)")
        }
    }

    @Test func `COMMAND DOCS describes each named command once`() async throws {
        try await withNode { _, client in
            let reply = try await client.ask("COMMAND", "DOCS", "lpop", "nosuch", "LPOP")
            let words = reply.split(separator: "\r\n").filter { $0.first != "$" }
            #expect(
                words.joined(separator: " ") == """
                    *2 lpop *8 summary Pops list elements from the head. since 1.0.0 group list \
                    arguments *2 *8 name key type key display_text key key_spec_index :0 \
                    *8 name count type integer display_text count flags *1 +optional
                    """)
            let all = try await client.ask("COMMAND", "DOCS")
            #expect(all.hasPrefix("*\(2 * ServerCommand.table.topLevel.count)\r\n"))
            #expect(all.contains("xinfo|stream") && all.contains("multiple_token"))
        }
    }
}
