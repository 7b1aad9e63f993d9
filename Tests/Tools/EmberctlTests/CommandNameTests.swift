import ArgumentParser
import Testing

@testable import emberctl

struct CommandNameTests {
    /// At every start, the parser derives each missing name with `String(describing:)`. That
    /// searches all protocol conformances, and costs over a million instructions for each command.
    @Test func `every command states its name`() {
        func unnamed(_ command: any ParsableCommand.Type) -> [String] {
            let own = command.configuration.commandName == nil ? [String(reflecting: command)] : []
            return own + command.configuration.subcommands.flatMap(unnamed)
        }
        #expect(unnamed(Emberctl.self) == [])
    }
}
