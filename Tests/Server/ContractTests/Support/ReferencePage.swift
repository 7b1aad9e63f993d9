import Foundation
import Testing

/// A page of `deploy/docs/reference` that a test makes from the code.
struct ReferencePage {
    let name: String

    /// Compares the page with `text`. With `EMBER_REWRITE=1` it writes the page first.
    func expect(_ text: String) throws {
        let file = Contract.repository.appending(path: "deploy/docs/reference/\(name)")
        if ProcessInfo.processInfo.environment["EMBER_REWRITE"] == "1" {
            try text.write(to: file, atomically: true, encoding: .utf8)
        }
        let changes = text.split(separator: "\n")
            .difference(from: try String(contentsOf: file, encoding: .utf8).split(separator: "\n"))
        #expect(
            Array(changes) == [],
            "\(name) is out of date; run EMBER_REWRITE=1 swift test --filter ContractTests")
    }

    /// A Markdown table; the first row is its head.
    static func table(_ rows: [[String]]) -> String {
        ([rows[0], rows[0].map { _ in "---" }] + rows.dropFirst())
            .map { "| \($0.joined(separator: " | ")) |" }.joined(separator: "\n")
    }

    static func source(_ path: String) throws -> String {
        try String(contentsOf: Contract.repository.appending(path: path), encoding: .utf8)
    }
}
