/// The one parser of Booleans.
package enum BooleanText {
    /// Reads `true`, `yes`, `on`, `1` and their opposites, in either case.
    package static func value(_ text: some StringProtocol) throws(ValueError) -> Bool {
        var scanner = try ValueScanner(text)
        return switch scanner.take(while: { _ in true }).lowercased() {
        case "true", "yes", "on", "1": true
        case "false", "no", "off", "0": false
        default: throw ValueError("write true, yes, on or 1, or else false, no, off or 0")
        }
    }
}
