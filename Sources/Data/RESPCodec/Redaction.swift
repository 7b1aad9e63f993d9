/// Stands where a secret or a key is left out.
package let redactedText = "(redacted)"

/// An error line of any server, for a log or for the record of an operation. Servers quote keys and
/// arguments in their errors. So the line ends at its first quote that is not a command's name.
package func redactingKeys(inError line: String) -> String {
    var words: [Substring] = []
    for word in line.split(separator: " ") {
        let isQuoted = word.unicodeScalars.first.map("'`\"".unicodeScalars.contains) == true
        let isCommand = words.last == "command" || words.suffix(2) == ["run", "the"]
        guard !isQuoted || isCommand else {
            words.append(redactedText[...])
            break
        }
        words.append(word)
    }
    return words.joined(separator: " ")
}
