package import Foundation

/// Something that a test needs has gone wrong.
package struct TestFailure: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// The files of the clone that the tests were built from. Paths start at its root.
package enum Repository {
    /// `EMBER_REPOSITORY` names another clone.
    package static let root =
        ProcessInfo.processInfo.environment["EMBER_REPOSITORY"]
        ?? URL(filePath: #filePath).resolvingSymlinksInPath().appending(path: "../../..")
        .standardized.path

    /// With `EMBER_REWRITE=1`, tests write the files that they otherwise compare with.
    package static let isRewriting = ProcessInfo.processInfo.environment["EMBER_REWRITE"] == "1"

    package static func url(_ path: String) -> URL { URL(filePath: "\(root)/\(path)") }

    package static func text(of path: String) throws -> String {
        try String(contentsOf: url(path), encoding: .utf8)
    }

    /// Compares a golden file with `text`, or writes it if ``isRewriting``.
    ///
    /// - Throws: The first line that differs.
    package static func requireCurrent(_ path: String, is text: String) throws {
        if isRewriting { try text.write(to: url(path), atomically: true, encoding: .utf8) }
        let lines = try Self.text(of: path).components(separatedBy: "\n")
        let wanted = text.components(separatedBy: "\n")
        guard lines != wanted else { return }
        let same = zip(lines, wanted).prefix { $0 == $1 }.count
        throw TestFailure(
            """
            \(path):\(same + 1) is out of date; run this test with EMBER_REWRITE=1
              it is: \(lines.dropFirst(same).first ?? "the end")
              now:   \(wanted.dropFirst(same).first ?? "the end")
            """)
    }
}
