import HostSystem

/// Reads tokens and passwords by the rule of `SecretText`. The path `-` is standard input.
enum Secret {
    static func password(in path: String) throws -> String { try read(.password, in: path) }

    static func token(in path: String) throws -> String { try read(.token, in: path) }

    /// - Parameter source: What a message calls the place of the text.
    static func parse(
        _ text: String, as kind: SecretText.Kind, from source: String, isVariable: Bool = false
    ) throws -> String {
        do {
            return try isVariable
                ? SecretText.value(text, of: kind) : SecretText.single(in: text, of: kind)
        } catch {
            let message =
                error.cause == .empty ? "\(source) is empty" : "\(source): \(error.reason)"
            throw CommandError(message, hint: error.advice, status: .usage)
        }
    }

    private static func read(_ kind: SecretText.Kind, in path: String) throws -> String {
        try parse(LocalFile.read(path), as: kind, from: path == "-" ? "standard input" : path)
    }
}
