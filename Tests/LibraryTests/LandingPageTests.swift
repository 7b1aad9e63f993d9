// The landing page of each library product shows an example and its output. The example is a file
// of `Examples`, so it is compiled and run. It uses only public API, as a user of the library must.

import Foundation
import TestKit
import Testing

/// Runs examples, and keeps what they print.
final class Example {
    private(set) var output = ""

    func print(_ value: Any) { output += "\(value)\n" }
}

@Suite struct LandingPageTests {
    @Test func `the page of EmberCluster shows its example`() throws {
        try expectPage(in: "Sources/EmberCluster") { $0.emberCluster() }
    }

    @Test func `the page of GossipProtocol shows its example`() throws {
        try expectPage(in: "Sources/Control/GossipProtocol") { $0.gossipProtocol() }
    }

    @Test func `the page of WireCodec shows its example`() throws {
        try expectPage(in: "Sources/Control/WireCodec") { try $0.wireCodec() }
    }

    @Test func `the page of RaftConsensus shows its example`() throws {
        try expectPage(in: "Sources/Control/RaftConsensus") { try $0.raftConsensus() }
    }

    @Test func `the page of SlotMigration shows its example`() throws {
        try expectPage(in: "Sources/Data/SlotMigration") { $0.slotMigration() }
    }

    private func expectPage(in directory: String, run: (Example) throws -> Void) throws {
        let module = URL(filePath: directory).lastPathComponent
        let page = try Repository.text(of: "\(directory)/\(module).docc/\(module).md")
        let source = try Repository.text(of: "Tests/LibraryTests/Examples/\(module)Example.swift")
        #expect(!source.contains("@testable") && !source.contains("@_spi"))
        #expect(block("swift", of: page) == script(of: source))

        let example = Example()
        try run(example)
        #expect(block("text", of: page) == example.output)
    }

    /// The imports, and the body of the file's one method.
    private func script(of source: String) -> String {
        let lines = source.components(separatedBy: "\n")
        let imports = lines.prefix { $0 != "extension Example {" }
        let body = lines.dropFirst(imports.count + 2).prefix { $0 != "    }" }
        return (imports + body.map { String($0.dropFirst(8)) }).joined(separator: "\n") + "\n"
    }

    /// The first fenced block of this language.
    private func block(_ language: String, of page: String) -> String? {
        page.components(separatedBy: "```\(language)\n").dropFirst().first?
            .components(separatedBy: "```").first
    }
}
