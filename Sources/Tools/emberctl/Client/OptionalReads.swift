/// Runs requests that a command can do without, and records their failures, so that incomplete
/// output does not look complete.
final class OptionalReads {
    /// One message for each subject that could not be fetched.
    private(set) var warnings: [String] = []

    /// Returns nil and records a warning if `read` throws.
    func fetch<Value>(_ subject: String, _ read: () throws -> Value) -> Value? {
        do {
            return try read()
        } catch {
            let start = "could not fetch \(subject): "
            let cause = (error as? CommandError)?.message ?? "\(error)"
            if !warnings.contains(where: { $0.hasPrefix(start) }) { warnings.append(start + cause) }
            return nil
        }
    }

    /// Prints the warnings to standard error.
    func report() {
        for line in Self.lines(of: warnings) { Terminal.note(line) }
    }

    static func lines(of warnings: [String]) -> [StyledText] {
        warnings.map { "\("warning:", .yellow) \($0)" }
    }
}
