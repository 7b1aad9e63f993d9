import ArgumentParser
import EmberCluster
import HostSystem
import JSONCoding

/// The form of a command's result.
enum OutputFormat: String, ExpressibleByArgument, CaseIterable, Sendable {
    /// For people. It may change between releases.
    case table
    /// For scripts: standard output has JSON and nothing else.
    case json

    /// Prints the result: the document as JSON, or the lines for people.
    func print(_ document: some Encodable, or lines: () throws -> [StyledText]) throws {
        switch self {
        case .table: Terminal.print(lines: try lines())
        case .json: Terminal.write(JSONText.indented(try JSONWriter.write(document).array) + "\n")
        }
    }

    /// Prints a line for people that is not the result. With JSON it goes to standard error.
    func say(_ line: StyledText = "") {
        if self == .table { Terminal.print(line) } else { Terminal.note(line) }
    }
}

/// Prepares JSON for a terminal.
enum JSONText {
    /// The document on one line, for streams.
    static func line(_ document: some Encodable) throws -> String {
        String(decoding: try JSONWriter.write(document).array, as: UTF8.self)
            .unicodeScalars.map(\.escapedForJSON).joined()
    }

    /// Lays compact JSON out as `jq` does.
    static func indented(_ compact: [UInt8]) -> String {
        var text = ""
        var depth = 0
        var isInString = false
        var isEscaped = false
        var hasJustOpened = false
        func breakLine() { text += "\n" + String(repeating: "  ", count: max(depth, 0)) }
        for scalar in String(decoding: compact, as: UTF8.self).unicodeScalars {
            if isInString {
                isInString = isEscaped || scalar != "\""
                isEscaped = !isEscaped && scalar == "\\"
                text += scalar.escapedForJSON
                continue
            }
            let closes = scalar == "}" || scalar == "]"
            if closes { depth -= 1 }
            if closes != hasJustOpened { breakLine() }
            text.unicodeScalars.append(scalar)
            hasJustOpened = scalar == "{" || scalar == "["
            isInString = scalar == "\""
            if hasJustOpened { depth += 1 }
            if scalar == ":" { text += " " }
            if scalar == "," { breakLine() }
        }
        return text
    }
}
