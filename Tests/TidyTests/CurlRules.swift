import Foundation

/// The manual and the API guide call curl only through the function `api` of the manual's index,
/// so that a reader can paste any example against a secured cluster.
enum CurlRules {
    static let index = "deploy/docs/README.md"
    private static let guide = "openapi/README.md"
    private static let anchor = "#calling-the-api-with-curl"
    private static let opening = "api() {"

    /// The lines of the function, without its closing brace.
    static func definition(in file: SourceFile) -> [String] {
        Array(file.lines.drop { $0 != opening }.prefix { $0 != "}" })
    }

    /// A page may repeat the definition exactly. The guide begins with one plain request.
    static func otherCalls(_ file: SourceFile, definition: [String]) -> [Finding] {
        guard isManual(file) else { return [] }
        let lines = file.lines
        let copies = lines.indices.filter { lines[$0...].starts(with: definition + ["}"]) }
            .flatMap { $0..<($0 + definition.count) }
        let calls = lines.indices.filter { !copies.contains($0) && isOtherCall(lines[$0]) }
        return calls.dropFirst(file.path == guide ? 1 : 0).map {
            file.finding(
                line: $0 + 1, "another way to call curl", "use `api PATH` as \(index) defines it")
        }
    }

    static func missingLink(_ file: SourceFile) -> [Finding] {
        guard isManual(file) else { return [] }
        let lines = file.lines.map { isHidden($0) ? "" : $0 }
        guard let use = lines.firstIndex(where: usesFunction),
            !lines[..<use].contains(where: { $0.contains(anchor) }),
            !lines[use].contains(anchor)
        else { return [] }
        return [
            file.finding(
                line: use + 1, "`api` is not introduced", "link to \(index)\(anchor) before it")
        ]
    }

    private static func usesFunction(_ line: String) -> Bool {
        ["api /", "api '/", "api \"/"].contains { line.contains($0) }
    }

    private static func isManual(_ file: SourceFile) -> Bool {
        file.path == guide || (file.path.hasPrefix("deploy/docs/") && file.path.hasSuffix(".md"))
    }

    /// Comments steer the tests of a page, and readers do not see them.
    private static func isHidden(_ line: String) -> Bool { line.hasPrefix("<!--") }

    /// In a command, an option or an address follows the word "curl". In a sentence, a word does.
    private static func isOtherCall(_ line: String) -> Bool {
        guard !isHidden(line), line.contains("curl") || line.contains("api") else { return false }
        return line.contains(#/\bcurl +(?:[-'"$\\]|[\w.]+:[\d/$])|\bapi *\(\)/#)
    }
}
