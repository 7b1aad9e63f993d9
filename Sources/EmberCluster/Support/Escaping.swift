// Labels, names and reasons come from users, and end up in logs, error messages and terminals.
// There they must not forge a line, move the cursor or reverse the text around them.

extension Unicode.Scalar {
    /// Whether a terminal or a log viewer acts on this character instead of showing it.
    package var isUnsafeToPrint: Bool {
        switch value {
        case ..<0x20, 0x7F...0x9F: true  // C0, DEL and C1
        case 0x2028, 0x2029: true  // The separators of lines and paragraphs
        case 0x61C, 0x200E, 0x200F, 0x202A...0x202E, 0x2066...0x2069: true  // Bidi_Control
        default: false
        }
    }

    /// The character inside a string of JSON or YAML: `\u009b` if it is unsafe, otherwise itself.
    package var escapedForJSON: String {
        isUnsafeToPrint ? "\\u" + UInt16(value).hexadecimal : String(self)
    }
}

extension StringProtocol {
    /// The text with escapes such as `\x1b` and `\u{202e}` in place of its unsafe characters.
    package var escapingControls: String {
        guard unicodeScalars.contains(where: \.isUnsafeToPrint) else { return String(self) }
        return unicodeScalars.map { scalar in
            guard scalar.isUnsafeToPrint else { return String(scalar) }
            return scalar.value > 0xFF
                ? "\\u{\(String(scalar.value, radix: 16))}"
                : "\\x" + UInt8(scalar.value).hexadecimal
        }.joined()
    }
}
