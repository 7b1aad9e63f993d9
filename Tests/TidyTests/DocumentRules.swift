import Foundation

/// The README and the documents for contributors stay short, and name only what exists.
enum DocumentRules {
    static let lineLimits = [".github/ARCHITECTURE.md": 350, ".github/CONTRIBUTING.md": 250]
    static let termLimit = 60
    static let readmeWordLimit = 1_200

    /// Counts words as `wc -w` does. A limit on lines would only make the lines longer.
    static func readmeLength(_ file: SourceFile) -> [Finding] {
        guard file.path == "README.md" else { return [] }
        let count = file.bytes.split(whereSeparator: Search.isSpace).count
        guard count > readmeWordLimit else { return [] }
        return [
            file.finding(
                line: 0, "\(count) words, limit \(readmeWordLimit)", "move details to the manual")
        ]
    }

    static func sizes(_ file: SourceFile) -> [Finding] {
        guard let limit = lineLimits[file.path] else { return [] }
        let termCount = file.lines.drop { $0 != "## Glossary" }.count { $0.hasPrefix("- **") }
        return [(file.lineCount, limit, "lines"), (termCount, termLimit, "terms")]
            .filter { count, limit, _ in count > limit }
            .map { count, limit, unit in
                file.finding(
                    line: 0, "\(count) \(unit), limit \(limit)",
                    "move what concerns one module into its DESIGN.md")
            }
    }

    /// A decision says why it was made, and what else could be done.
    static func decisions(_ file: SourceFile) -> [Finding] {
        guard file.name == "DESIGN.md" else { return [] }
        let section = file.lines.drop { $0 != "## Decisions" }.dropFirst()
            .prefix { !$0.hasPrefix("## ") }
        return section.indices.filter { section[$0].hasPrefix("### ") }.flatMap { heading in
            let body = section[(heading + 1)...].prefix { !$0.hasPrefix("### ") }
            return ["**Why.**", "**Alternatives.**"]
                .filter { part in !body.contains { $0.hasPrefix(part) } }
                .map { file.finding(line: heading + 1, "a decision without \($0)", "add that") }
        }
    }

    /// Each relative link leads to a file and its heading. Each path in backticks is a file or a
    /// directory of the repository, or the end of one.
    static func references(in files: [SourceFile]) -> [Finding] {
        let byPath = Dictionary(uniqueKeysWithValues: files.map { ($0.path, $0) })
        let paths = Set(files.flatMap { ends(of: $0.path) })
        return files.filter(isForContributors).flatMap { file in
            let links = file.links.filter { !leadsSomewhere($0.text, from: file, in: byPath) }
            let unknown = file.quotedWords.filter {
                isPath($0.text) && !paths.contains($0.text.trimmingCharacters(in: ["/"]))
            }
            return (links + unknown).map {
                file.finding(line: $0.line, "there is no \($0.text)", "use its present name")
            }
        }
    }

    private static func isForContributors(_ file: SourceFile) -> Bool {
        lineLimits[file.path] != nil || file.name == "DESIGN.md"
            || ["Tests/README.md", "deploy/README.md"].contains(file.path)
    }

    /// All runs of the components of a path.
    private static func ends(of path: String) -> [String] {
        let parts = path.split(separator: "/")
        return parts.indices.flatMap { first in
            (first..<parts.count).map { parts[first...$0].joined(separator: "/") }
        }
    }

    private static func isPath(_ word: String) -> Bool {
        let isExempt = ["/", ".build", "application/"].contains(where: word.hasPrefix)
        let isPlaceholder = word.contains("NAME") || word.contains("MODULE")
        let isPlain = word.allSatisfy { $0.isLetter || $0.isNumber || "/._+-".contains($0) }
        let hasExtension = [".swift", ".c", ".js", ".py", ".md", ".json", ".txt", ".yml"]
            .contains(where: word.hasSuffix)
        return isPlain && !isExempt && !isPlaceholder && (word.contains("/") || hasExtension)
    }

    private static func leadsSomewhere(
        _ link: String, from file: SourceFile, in files: [String: SourceFile]
    ) -> Bool {
        let parts = link.components(separatedBy: "#")
        var path = file.path.split(separator: "/")
        if !parts[0].isEmpty { path.removeLast() }
        for step in parts[0].split(separator: "/") {
            if step == ".." { path = path.dropLast() } else { path.append(step) }
        }
        guard let target = files[path.joined(separator: "/")] else { return false }
        return parts.count == 1 || target.anchors.contains(parts[1])
    }
}

/// What the rules read of Markdown.
extension SourceFile {
    fileprivate typealias Reference = (line: Int, text: String)

    var lines: [String] { (1...lineCount).map(text(ofLine:)) }

    fileprivate var links: [Reference] {
        lines.enumerated().flatMap { index, line in
            let inline = line.components(separatedBy: "](").dropFirst()
                .map { String($0.prefix { $0 != ")" }) }
            let defined = line.hasPrefix("[") ? line.components(separatedBy: "]: ").dropFirst() : []
            return (inline + defined).filter { !$0.contains("://") }.map { (index + 1, $0) }
        }
    }

    /// The words between backticks. A span may go on in the next line, and a fence is no span.
    fileprivate var quotedWords: [Reference] {
        var words: [Reference] = []
        var isQuoted = false
        for (index, line) in lines.enumerated() where !line.hasPrefix("```") {
            for (number, part) in line.components(separatedBy: "`").enumerated() {
                if number > 0 { isQuoted.toggle() }
                if isQuoted { words += part.split(separator: " ").map { (index + 1, String($0)) } }
            }
        }
        return words
    }

    /// The anchors of the headings, as GitHub makes them.
    fileprivate var anchors: [String] {
        lines.filter { $0.hasPrefix("#") }.map { heading in
            heading.drop { $0 == "#" }.dropFirst().lowercased()
                .filter { $0.isLetter || $0.isNumber || " -_".contains($0) }
                .replacingOccurrences(of: " ", with: "-")
        }
    }
}
