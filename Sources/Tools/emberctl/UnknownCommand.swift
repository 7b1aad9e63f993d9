import ArgumentParser
import EmberCluster

extension CommandError {
    /// The error for a word that stands in the place of a command and is none; nil without one.
    ///
    /// The parser would complain about that word as an argument, or about an option behind it.
    init?(unknownCommandIn arguments: [String]) {
        var command: any ParsableCommand.Type = Emberctl.self
        var path = "emberctl"
        var rest = arguments[...]
        while let word = rest.popFirst(), !command.configuration.subcommands.isEmpty {
            guard !word.hasPrefix("-") else {
                // Only the global options stand before a command, and each has a value.
                if !word.contains("=") { rest = rest.dropFirst() }
                continue
            }
            let commands = command.configuration.subcommands
            if let next = commands.first(where: { $0._commandName == word }) {
                command = next
                path += " \(word)"
                continue
            }
            let guess = commands.map { $0._commandName }.closest(to: word)
            // The word may be an argument of the default command.
            guard guess != nil || command.configuration.defaultSubcommand == nil else { return nil }
            self.init(
                "unknown command '\(word)'",
                hint: guess.map { "did you mean '\(path) \($0)'?" } ?? "see '\(path) --help'",
                status: .usage)
            return
        }
        return nil
    }
}
