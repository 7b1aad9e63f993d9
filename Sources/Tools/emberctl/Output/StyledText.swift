import EmberCluster

/// The appearance of a piece of text, as its ANSI code.
enum Style: Int, Sendable {
    case plain = 0
    case bold = 1
    case dim = 2
    case red = 31
    case green = 32
    case yellow = 33
    case cyan = 36
}

/// Text for a terminal: `"node \(address) is \(health, .red)"`.
///
/// Labels and key names come from others. So control characters in every interpolated value are
/// shown as escapes such as `\x1b`, and no value can move the cursor or forge a line.
struct StyledText: ExpressibleByStringInterpolation, Hashable, Sendable {
    struct Span: Hashable, Sendable {
        var text: String
        var style: Style
    }

    struct StringInterpolation: StringInterpolationProtocol {
        fileprivate var spans: [Span] = []

        init(literalCapacity: Int, interpolationCount: Int) {}

        mutating func appendLiteral(_ literal: String) {
            spans.append(Span(text: literal, style: .plain))
        }

        mutating func appendInterpolation(_ value: some Any, _ style: Style = .plain) {
            spans += StyledText(String(describing: value), style).spans
        }

        mutating func appendInterpolation(_ text: StyledText) {
            spans += text.spans
        }
    }

    private var spans: [Span]

    init(_ text: String, _ style: Style = .plain) {
        spans = [Span(text: text.escapingControls, style: style)]
    }

    init(stringLiteral text: String) {
        spans = [Span(text: text, style: .plain)]
    }

    init(stringInterpolation: StringInterpolation) {
        spans = stringInterpolation.spans
    }

    /// Columns on a terminal.
    var width: Int { spans.reduce(0) { $0 + $1.text.reduce(0) { $0 + Self.width(of: $1) } } }

    /// The part that fits into so many columns.
    func prefix(width: Int) -> StyledText {
        var room = width
        var cut = self
        for index in spans.indices {
            let kept = spans[index].text.prefix { character in
                room -= Self.width(of: character)
                return room >= 0
            }
            cut.spans[index].text = String(kept)
        }
        return cut
    }

    /// Breaks the text between words. Further lines are indented by two more than the first.
    func wrapped(width: Int) -> [StyledText] {
        guard self.width > width else { return [self] }
        var words: [StyledText] = [""]
        for span in spans {
            let parts = span.text.split(separator: " ", omittingEmptySubsequences: false)
            for (index, part) in parts.enumerated() {
                if index > 0 { words.append("") }
                words[words.count - 1].spans.append(Span(text: String(part), style: span.style))
            }
        }
        let indent = String(repeating: " ", count: words.prefix { $0.width == 0 }.count + 2)
        return words.dropFirst().reduce(into: [words[0]]) { lines, word in
            let longer: StyledText = "\(lines[lines.count - 1]) \(word)"
            if longer.width <= width {
                lines[lines.count - 1] = longer
            } else {
                lines.append("\(indent)\(word)")
            }
        }
    }

    func rendered(inColor: Bool) -> String {
        spans.map { span in
            guard inColor, span.style != .plain, !span.text.isEmpty else { return span.text }
            return "\u{1B}[\(span.style.rawValue)m\(span.text)\u{1B}[0m"
        }.joined()
    }

    /// Escapes the control characters of a whole file, whose tabs and line ends stay.
    static func escaped(code: String) -> String {
        code.map { ["\t", "\n", "\r\n"].contains($0) ? String($0) : String($0).escapingControls }
            .joined()
    }

    /// East Asian characters and emoji take two columns (Unicode Standard Annex 11).
    private static func width(of character: Character) -> Int {
        switch character.unicodeScalars.first?.value ?? 0 {
        case 0x1100...0x115F, 0x2E80...0xA4CF, 0xAC00...0xD7A3, 0xF900...0xFAFF, 0xFF00...0xFF60,
            0x1F300...0x1FAFF, 0x20000...0x3FFFD:
            2
        default: 1
        }
    }
}
