/// Why ``SecretText`` does not take a text. It holds no visible character of the text.
package struct SecretFault: Error, Hashable, CustomStringConvertible {
    package enum Cause: Error, Hashable {
        case empty
        case onlyComments
        case secondSecret
        case leadingHash
        case foreignComment
        case trailingComment
        case quotes
        case outerSpace
        case innerSpace
        case invisible(Unicode.Scalar)
        case notUTF8
        case malformedExact
    }

    package let cause: Cause
    /// Counted from 1; nil if the fault is about the whole text.
    package let line: Int?
    package let kind: SecretText.Kind

    /// Follows the name of the file or variable, and a colon.
    package var description: String { "\(reason); \(advice)" }

    /// What is wrong, and where.
    package var reason: String {
        let subject = line.map { "line \($0)" } ?? "it"
        return switch cause {
        case .empty: "it is empty"
        case .onlyComments: "each line begins with '#', so it has only comments and no \(kind)"
        case .secondSecret: "it has several lines that could be the \(kind), such as \(subject)"
        case .leadingHash: "\(subject) begins with '#', so it could be a comment or the \(kind)"
        case .foreignComment: "\(subject) looks like a comment, but comments begin with '#'"
        case .trailingComment:
            "\(subject) has a '#' after a space, which could be a comment or part of the \(kind)"
        case .quotes: "\(subject) is in quotes, which may or may not be part of the \(kind)"
        case .outerSpace: "\(subject) begins or ends with a space"
        case .innerSpace: "\(subject) has a space inside, which no \(kind) has"
        case .invisible(let scalar): "\(subject) has the invisible character \(scalar.codePoint)"
        case .notUTF8: "\(subject) is not UTF-8 text"
        case .malformedExact: "\(subject) has no valid JSON string after 'exact:'"
        }
    }

    /// What to do about it.
    package var advice: String {
        let (fix, mayBeMeant) =
            switch cause {
            case .empty: ("put the \(kind) into it", false)
            case .onlyComments: ("add the \(kind)", true)
            case .secondSecret: ("keep only the \(kind), and begin comments with '# '", false)
            case .leadingHash, .foreignComment: ("begin a comment with '# '", true)
            case .trailingComment: ("move the comment to a line of its own", true)
            case .quotes: ("remove the quotes", true)
            case .outerSpace: ("remove the space", true)
            case .innerSpace: ("write one \(kind) per line, and nothing else", false)
            case .invisible: ("remove that character", true)
            case .notUTF8: ("save it as UTF-8", false)
            case .malformedExact: (#"write exact:"...", with \" and \\ inside"#, false)
            }
        guard mayBeMeant, kind == .password || kind == .secret else { return fix }
        return """
            \(fix), or, if this really is the \(kind), write it as a JSON string in the form \
            exact:"..."
            """
    }
}

extension Unicode.Scalar {
    /// Such as `U+FEFF`.
    package var codePoint: String {
        let digits = String(value, radix: 16, uppercase: true)
        return "U+" + String(repeating: "0", count: max(0, 4 - digits.count)) + digits
    }
}
