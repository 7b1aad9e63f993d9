extension CronLine {
    private static let synonyms = [
        "@midnight": "@daily", "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
    ]

    /// The line as the log holds it: with numbers for names such as `MON-FRI` and `JAN`.
    ///
    /// Every node must be able to read a stored schedule, and 0.8.0 knows no names. What this does
    /// not understand stays in the text, for ``init(_:)`` to refuse.
    package static func normalized(_ text: String) -> String {
        guard text.utf8.count <= byteLimit else { return text }
        var words = text.split(whereSeparator: \.isWhitespace).map(String.init)
        if words.count == 1 { return synonyms[words[0].lowercased()] ?? words[0].lowercased() }
        guard words.count == 5 else { return text }
        words[3] = numbered(words[3]) { name, _ in CalendarNames.month(name) }
        words[4] = numbered(words[4]) { name, start in
            // Sunday is 7 at the end of a range such as `FRI-SUN`.
            CalendarNames.weekday(name).map { $0 == 0 && start ?? 0 > 0 ? 7 : $0 }
        }
        return words.joined(separator: " ")
    }

    /// - Parameter number: Gets a name, and the start of the range if the name ends one.
    private static func numbered(_ field: String, by number: (String, Int?) -> Int?) -> String {
        field.split(separator: ",", omittingEmptySubsequences: false).map { item in
            let range = item.prefix { $0 != "/" }
            var ends: [String] = []
            for end in range.split(separator: "-", omittingEmptySubsequences: false) {
                let start = ends.first.flatMap { Int($0) }
                ends.append(number(String(end), start).map { "\($0)" } ?? String(end))
            }
            return ends.joined(separator: "-") + item[range.endIndex...]
        }.joined(separator: ",")
    }
}
