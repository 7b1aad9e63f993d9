import EmberCluster

/// Writes YAML that ``SchemaReader`` reads as the same values, byte for byte.
enum YAMLWriter {
    /// The lines of an object. Members that the schema does not have are left out.
    ///
    /// - Parameter comments: Each stands below the key of the object at its path.
    static func lines(
        of object: FileValue, as schema: FileSchema, at path: FileValue.Path = [],
        comments: [FileValue.Path: String] = [:]
    ) -> [String] {
        let members = object.members
        var fields: [(key: String, schema: FileSchema)] = []
        if case .fields(let known) = schema { fields = known }
        if case .named(let inner) = schema { fields = members.keys.sorted().map { ($0, inner) } }
        var lines = comments[path].map { ["# \($0)"] } ?? []
        for (key, schema) in fields {
            guard let value = members[key] else { continue }
            var head = " " + inline(value)
            var body: [String] = []
            if !value.members.isEmpty {
                head = ""
                body = self.lines(of: value, as: schema, at: path + [key], comments: comments)
            } else if let block = value.text.flatMap(block) {
                head = " " + block.header
                body = block.lines
            }
            lines += [scalar(key) + ":" + head] + body.map { $0.isEmpty ? "" : "  " + $0 }
        }
        return lines
    }

    /// The value on one line. An object is shown as an empty one.
    static func inline(_ value: FileValue) -> String {
        switch value {
        case .null: "null"
        case .flag(let flag): "\(flag)"
        case .number(let number): "\(number)"
        case .text(let text): scalar(text)
        case .list(let items): "[" + items.map(inline).joined(separator: ", ") + "]"
        case .object: "{}"
        }
    }

    /// Only a word that no reader of YAML can take for something else has no quotes.
    private static func scalar(_ text: String) -> String {
        let isWord =
            text.count > 1 && text.first?.isLetter == true
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }
        if isWord, FileSchema.flag(of: text) == nil, !FileSchema.isNull(text) { return text }
        let escaped = text.unicodeScalars.map { scalar -> String in
            if scalar == "\"" || scalar == "\\" { return "\\\(scalar)" }
            if scalar == "\n" { return "\\n" }
            guard needsEscape(scalar) else { return String(scalar) }
            return "\\u" + Format.padded(String(scalar.value, radix: 16), to: 4, with: "0")
        }
        return "\"" + escaped.joined() + "\""
    }

    /// A text of several lines as a literal block; nil if that cannot hold it.
    private static func block(_ text: String) -> (header: String, lines: [String])? {
        let scalars = text.unicodeScalars
        guard scalars.contains("\n"), text.first?.isWhitespace == false,
            scalars.allSatisfy({ $0 == "\n" || $0 == "\t" || !needsEscape($0) })
        else { return nil }
        let lines = scalars.split(separator: "\n", omittingEmptySubsequences: false)
            .map { String($0) }
        // The header says whether the text ends with no line break, one, or more.
        guard lines.last == "" else { return ("|-", lines) }
        return (lines.dropLast().last == "" ? "|+" : "|", lines.dropLast())
    }

    private static func needsEscape(_ scalar: Unicode.Scalar) -> Bool {
        scalar.isUnsafeToPrint || [0xFEFF, 0xFFFE, 0xFFFF].contains(scalar.value)
    }
}
