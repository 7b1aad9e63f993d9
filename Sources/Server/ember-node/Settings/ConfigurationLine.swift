import HostSystem

/// A line of the configuration file: `name = value` or `name value`. `#` begins a comment. A value
/// may have quotes. It needs them if it contains a space or a `#`.
struct ConfigurationLine {
    let name: String
    /// Redis never writes one.
    let hasEqualsSign: Bool
    /// From the value to the end of the line.
    private let rest: Substring

    /// Nil for a line that is blank or only a comment.
    init?(_ line: Substring) {
        let content = line.drop(while: Self.isBlank)
        guard let first = content.unicodeScalars.first, first != "#" else { return nil }
        let word = content.prefix { !Self.isBlank($0) && $0 != "=" && $0 != "#" }
        let tail = content[word.endIndex...].drop(while: Self.isBlank)
        name = String(word)
        hasEqualsSign = tail.first == "="
        rest = hasEqualsSign ? tail.dropFirst().drop(while: Self.isBlank) : tail
    }

    /// The single value; nil if there is none, or if more text follows it.
    var value: String? {
        guard let first = rest.first, first != "#" else { return nil }
        let value =
            isQuoted
            ? rest.dropFirst().prefix { $0 != first }
            : rest.prefix { !Self.isBlank($0) && $0 != "#" }
        var tail = rest[value.endIndex...]
        if isQuoted {
            guard tail.first == first else { return nil }
            tail = tail.dropFirst()
        }
        tail = tail.drop(while: Self.isBlank)
        return tail.isEmpty || tail.first == "#" ? String(value) : nil
    }

    /// Names a character that came along when the line was copied from a web page or a document.
    /// It would become part of the name or of a path, and nobody could see why.
    var strayCharacter: String? {
        if let first = rest.first, "“”„‘’".contains(first) {
            return "the value has typographic quotes; use \" or '"
        }
        // A value in quotes may contain anything.
        let outside = isQuoted ? rest.dropFirst().drop { $0 != rest.first } : rest
        let scalars = (name + outside.prefix { $0 != "#" }).unicodeScalars
        let stray = scalars.first { $0.isInvisible && !Self.isBlank(Character($0)) }
        return stray.map { "contains the invisible character \($0.codePoint); type the line again" }
    }

    private var isQuoted: Bool { rest.first == "\"" || rest.first == "'" }

    private static func isBlank(_ character: Character) -> Bool {
        character == " " || character == "\t"
    }
}
