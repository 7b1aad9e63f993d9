import ArgumentParser
import Foundation
import TestKit
import Testing

@testable import emberctl

/// The runbooks are in step with the alert rules, and with the commands of `emberctl`.
@Suite struct RunbookTests {
    private static let path = "deploy/docs/runbooks.md"

    /// The parts of the text that begin with the mark, each with the rest of that line as its name.
    private func sections(of text: String, after mark: String) -> [(name: String, body: String)] {
        text.components(separatedBy: mark).dropFirst().map { body in
            (name: String(body.prefix { $0 != "\n" }), body: body)
        }
    }

    @Test func `each alert links to a whole runbook, and each runbook has an alert`() throws {
        let alerts = sections(
            of: try Repository.text(of: "deploy/prometheus/alerts.yml"), after: "- alert: ")
        let runbooks = sections(of: try Repository.text(of: Self.path), after: "\n### ")
        #expect(alerts.count > 20)
        #expect(alerts.map(\.name).sorted() == runbooks.map(\.name).sorted())
        for (name, body) in alerts {
            #expect(body.contains("runbook_url: \(Self.path)#\(name.lowercased())\n"), "\(name)")
        }
        for (name, body) in runbooks {
            let parts = body.matches(of: /\n- \*\*(\w+)\.\*\*/).map { String($0.1) }
            #expect(parts == ["Meaning", "Impact", "Diagnose", "Fix"], "\(name)")
        }
    }

    @Test func `emberctl takes every command line of the runbooks`() throws {
        let text = try [Self.path, "deploy/docs/slow.md"].map { try Repository.text(of: $0) }
        let lines = text.joined().matches(of: /`emberctl\s([^`]+)`/).map { String($0.1) }
        #expect(lines.count > 40)
        for line in Set(lines).sorted() {
            let arguments = line.split(whereSeparator: \.isWhitespace).map { String($0) }
            #expect(throws: Never.self, "emberctl \(line)") {
                _ = try Emberctl.parseAsRoot(arguments)
            }
        }
    }
}
