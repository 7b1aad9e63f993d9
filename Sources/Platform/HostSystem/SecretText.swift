// The one rule for every secret, token and password, from a file, standard input or a variable. See
// "Secrets" in `Sources/Platform/DESIGN.md`.

internal import EmberCluster

/// Finds the secrets in a text. Each has a line of its own. Neither a comment nor an invisible
/// character becomes part of one, unless the line says so as `exact:"JSON string"`.
package enum SecretText {
    /// What a secret can consist of. That decides which lines have only one meaning.
    package enum Kind: Sendable, CaseIterable {
        /// Hexadecimal digits, so that every `#` begins a comment.
        case key
        /// One word.
        case token
        /// Usually one word, but it may have spaces inside.
        case secret
        /// Anything. Outer spaces and a `#` may be meant, so they are refused and never dropped.
        case password
    }

    /// One secret.
    package struct Entry: Hashable, Sendable {
        /// Counted from 1.
        package let line: Int
        package let text: String
    }

    private typealias Scalars = ArraySlice<Unicode.Scalar>

    /// All secrets of the text, in their order. There may be none.
    package static func entries(in text: String, of kind: Kind) throws(SecretFault) -> [Entry] {
        var entries: [Entry] = []
        for (number, line) in zip(1..., TextFile.lines(of: text)) {
            // Files that were joined with `cat` have marks on later lines too.
            let scalars = Array(line.unicodeScalars).drop { $0 == "\u{FEFF}" }
            do {
                guard let secret = try secret(in: scalars, of: kind) else { continue }
                entries.append(Entry(line: number, text: secret))
            } catch {
                throw SecretFault(cause: error, line: number, kind: kind)
            }
        }
        return entries
    }

    /// The secret of a text that must have one. Of several tokens it is the first, because a node's
    /// file has several while its token is replaced.
    package static func single(in text: String, of kind: Kind) throws(SecretFault) -> String {
        let entries = try entries(in: text, of: kind)
        guard let first = entries.first else {
            let isBlank = text.unicodeScalars.allSatisfy(\.isInvisible)
            throw SecretFault(cause: isBlank ? .empty : .onlyComments, line: nil, kind: kind)
        }
        guard entries.count == 1 || kind == .token else {
            throw SecretFault(cause: .secondSecret, line: entries[1].line, kind: kind)
        }
        return first.text
    }

    /// The secret in the value of a variable or a setting. Nobody sets one to a comment alone, and
    /// other programs share it, so a single word is the secret even if it begins with `#`.
    package static func value(_ text: String, of kind: Kind) throws(SecretFault) -> String {
        let lines = TextFile.lines(of: text)
        guard lines.count == 1 else { return try single(in: text, of: kind) }
        let isWord = !lines[0].unicodeScalars.contains { $0.isInvisible || $0 == "\u{FFFD}" }
        if isWord, lines[0].hasPrefix("#") { return String(lines[0]) }
        do { return try single(in: text, of: kind) } catch {
            // "Line 1" would be taken for a line of the file that has the setting.
            throw SecretFault(cause: error.cause, line: nil, kind: kind)
        }
    }

    /// Nil for a line that is blank or a comment.
    private static func secret(
        in line: Scalars, of kind: Kind
    ) throws(SecretFault.Cause) -> String? {
        let visible = trimmed(line)
        guard !visible.isEmpty else { return nil }
        if visible.first == "#" {
            // `#x7!b` is a likely password, and `# for the shop` is not.
            let next = visible.first { $0 != "#" }
            guard kind != .password || next?.isInvisible != false else { throw .leadingHash }
            return nil
        }
        if visible.starts(with: "exact:\"".unicodeScalars) {
            return try unquoted(visible.dropFirst("exact:".count))
        }
        if ["; ", "// "].contains(where: { visible.starts(with: $0.unicodeScalars) }) {
            throw .foreignComment
        }
        let secret = try withoutComment(kind == .password ? line : visible, of: kind)
        try check(secret, of: kind)
        return String(String.UnicodeScalarView(secret))
    }

    private static func withoutComment(
        _ line: Scalars, of kind: Kind
    ) throws(SecretFault.Cause) -> Scalars {
        let start = line.indices.dropFirst().first {
            line[$0] == "#" && (kind == .key || line[$0 - 1].properties.isWhitespace)
        }
        guard let start else { return line }
        let secret = trimmed(line[..<start])
        // In a phrase of several words, the `#` may begin just another word.
        guard kind != .password, kind != .secret || !secret.contains(" ") else {
            throw .trailingComment
        }
        return secret
    }

    private static func check(_ secret: Scalars, of kind: Kind) throws(SecretFault.Cause) {
        // U+FFFD stands for bytes of a variable that are not UTF-8.
        guard !secret.contains("\u{FFFD}") else { throw .notUTF8 }
        if let hidden = secret.first(where: { $0.isInvisible && $0 != " " }) {
            throw .invisible(hidden)
        }
        guard secret.first != " ", secret.last != " " else { throw .outerSpace }
        if secret.count > 1, let first = secret.first, let last = secret.last,
            first.properties.isQuotationMark, last.properties.isQuotationMark,
            first == last || !first.isASCII || !last.isASCII
        {
            throw .quotes
        }
        guard kind != .token || !secret.contains(" ") else { throw .innerSpace }
    }

    private static func trimmed(_ line: Scalars) -> Scalars {
        let rest = line.drop(while: \.isInvisible)
        return rest.lastIndex { !$0.isInvisible }.map { rest[...$0] } ?? rest
    }

    /// Reads a JSON string (RFC 8259, section 7) that is not empty.
    private static func unquoted(_ quoted: Scalars) throws(SecretFault.Cause) -> String {
        let escapes: [Unicode.Scalar: UInt16] = [
            "\"": 0x22, "\\": 0x5C, "/": 0x2F, "b": 8, "t": 9, "n": 10, "f": 12, "r": 13,
        ]
        var rest = quoted.dropFirst()
        var units: [UInt16] = []
        while let scalar = rest.popFirst(), scalar != "\"" || rest.isEmpty {
            if scalar == "\"" {
                guard !units.isEmpty, let text = String(validating: units, as: UTF16.self) else {
                    break
                }
                return text
            } else if scalar != "\\" {
                guard scalar == " " || !scalar.isInvisible else { throw .invisible(scalar) }
                units += scalar.utf16
            } else if let unit = rest.first.flatMap({ escapes[$0] }) {
                units.append(unit)
                rest = rest.dropFirst()
            } else {
                let digits = String(String.UnicodeScalarView(rest.dropFirst().prefix(4)))
                guard rest.first == "u", let unit = UInt16(hexadecimal: digits) else { break }
                units.append(unit)
                rest = rest.dropFirst(5)
            }
        }
        throw .malformedExact
    }
}

extension Unicode.Scalar {
    /// Whether an editor shows nothing, or only a gap, for this character.
    package var isInvisible: Bool {
        let blankBraille: Unicode.Scalar = "\u{2800}"
        return properties.isWhitespace || properties.isDefaultIgnorableCodePoint
            || [.control, .format].contains(properties.generalCategory) || self == blankBraille
    }
}
