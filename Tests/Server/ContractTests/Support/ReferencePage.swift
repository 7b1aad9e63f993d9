import TestKit

/// A page of `deploy/docs/reference` that a test makes from the code.
struct ReferencePage {
    let name: String

    /// Compares the page with `text`. With `EMBER_REWRITE=1` it writes the page first.
    func expect(_ text: String) throws {
        try Repository.requireCurrent("deploy/docs/reference/\(name)", is: text)
    }

    /// A Markdown table; the first row is its head.
    static func table(_ rows: [[String]]) -> String {
        ([rows[0], rows[0].map { _ in "---" }] + rows.dropFirst())
            .map { "| \($0.joined(separator: " | ")) |" }.joined(separator: "\n")
    }
}
