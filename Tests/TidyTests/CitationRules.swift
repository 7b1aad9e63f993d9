import Foundation

/// A comment cites a decision by its title and file, so that a reader can find it.
enum CitationRules {
    /// Each cited title is a heading of the cited file. A citation may go on in the next line.
    static func unknownDecisions(in files: [SourceFile]) -> [Finding] {
        let documents = files.filter { $0.path.hasSuffix(".md") }
        return files.filter(isChecked).flatMap { file in
            Search.all(Array(".md".utf8), in: file.bytes).compactMap { offset -> Finding? in
                guard let (title, path) = citation(endingAt: offset, in: file) else { return nil }
                let cited = documents.filter { "/\($0.path)".hasSuffix("/\(path)") }
                let exists = cited.contains { document in
                    document.lines.contains { $0.hasPrefix("#") && $0.hasSuffix("# \(title)") }
                }
                guard !exists || cited.count > 1 else { return nil }
                return file.finding(
                    at: offset, "\"\(title)\" is not a heading of exactly one \(path)",
                    "cite its present title, and the directory of its file")
            }
        }
    }

    /// Decisions have no numbers.
    static func numbers(_ file: SourceFile) -> [Finding] {
        guard isChecked(file) else { return [] }
        return Search.all(Array("DESIGN ".utf8), in: file.bytes).map {
            file.finding(at: $0, "a citation without a file", "write \"Title\" in Module/DESIGN.md")
        }
    }

    private static func isChecked(_ file: SourceFile) -> Bool {
        file.isSwift && !file.path.hasPrefix("Tests/TidyTests/")
    }

    private static func citation(
        endingAt offset: Int, in file: SourceFile
    ) -> (title: String, path: String)? {
        let start = file.range(ofLine: max(file.line(at: offset) - 2, 1)).lowerBound
        let text = String(decoding: file.bytes[start..<offset], as: UTF8.self)
            .replacing(#/\n\s*///?\s*/#, with: " ")
        guard let match = text.firstMatch(of: #/"([^"]+)" in ((?:\w+/)*(?:DESIGN|README))$/#)
        else { return nil }
        return (String(match.1), "\(match.2).md")
    }
}
