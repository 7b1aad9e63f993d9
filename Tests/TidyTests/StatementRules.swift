/// Each statement has its own line.
enum StatementRules {
    /// `return x = y` looks like a result, and is an assignment.
    static func assignmentsInReturns(_ file: SourceFile) -> [Finding] {
        guard file.isSwift else { return [] }
        return file.code(has: "return").compactMap { start in
            let rest = file.code[start...].prefix { $0 != newline && $0 != UInt8(ascii: "{") }
            guard rest.contains(UInt8(ascii: "=")) else { return nil }
            let statement = String(decoding: rest, as: UTF8.self).prefix { $0 != "}" }
            // What follows `#/` is a regular expression.
            let words = statement.split(separator: " ").prefix { !$0.hasPrefix("#/") }
            guard words.contains(where: assignments.contains), !words.contains("if") else {
                return nil
            }
            return file.finding(
                at: start, "an assignment in a `return`", "give it a line of its own")
        }
    }

    private static let assignments = Set(
        "= += -= *= /= %= &+= &-= |= &= ^= <<= >>=".split(separator: " "))

    /// `(a, b) = (x, y)` and `let (a, b) = (x, y)` make the reader match names and values by
    /// position. Destructuring the result of a call or of a conditional expression is allowed.
    static func tupleAssignments(_ file: SourceFile) -> [Finding] {
        guard file.isSwift else { return [] }
        return file.code(has: ") =").compactMap { offset -> Finding? in
            guard isTupleLiteral(at: offset + ") =".utf8.count, in: file.code) else { return nil }
            let lineStart = file.range(ofLine: file.line(at: offset)).lowerBound
            let left = String(decoding: file.code[lineStart..<offset], as: UTF8.self)
            let declaresOneVariable = left.contains(/(let|var) \w+:/)
            guard !declaresOneVariable else { return nil }
            return file.finding(
                at: offset, "a tuple joins several assignments",
                "give each its own line, or use `swap`")
        }
    }

    /// Whether the rest of the statement is a list in parentheses, apart from `try` and `await`.
    private static func isTupleLiteral(at offset: Int, in code: [UInt8]) -> Bool {
        var rest = code[offset...].drop(while: Search.isSpace)
        for keyword in ["try ", "await "] where rest.starts(with: keyword.utf8) {
            rest = rest.dropFirst(keyword.utf8.count)
        }
        guard rest.first == UInt8(ascii: "("),
            let end = Search.end(ofBracketAt: rest.startIndex, in: code)
        else { return false }
        let next = code[end...].first(where: { $0 != UInt8(ascii: " ") }) ?? newline
        guard next == newline || next == UInt8(ascii: "}") else { return false }
        var depth = 0
        for byte in code[rest.startIndex..<end] {
            if "([{".utf8.contains(byte) { depth += 1 }
            if ")]}".utf8.contains(byte) { depth -= 1 }
            if byte == UInt8(ascii: ","), depth == 1 { return true }
        }
        return false
    }
}
