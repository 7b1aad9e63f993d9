import APIDocuments
import ArgumentParser
import EmberCluster
import Glibc
import KeyArchive

/// The command line of operators. It uses only the public REST API (see
/// "Tools are clients" in emberctl/DESIGN.md).
@main
struct Emberctl: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "emberctl",
        abstract: "Manages an ember-cluster.",
        discussion: """
            Commands that change the cluster show a plan and ask for confirmation. Start with \
            'emberctl status'. Commands and options marked (beta) may change in any feature release.

            Exit codes:
            \(ExitStatus.allCases.map { "  \($0.rawValue): \($0.meaning)" }.joined(separator: "\n"))
            """,
        version: "emberctl \(ReleaseVersion.current)",
        groupedSubcommands: [
            CommandGroup(
                name: "Inspecting",
                subcommands: [
                    StatusCommand.self, FindingsCommand.self, TopCommand.self, SlowLogCommand.self,
                    ClientsCommand.self, WaitCommand.self, EventsCommand.self, DebugCommand.self,
                ]),
            CommandGroup(
                name: "Changing",
                subcommands: [
                    FormationCommand.self, SpecCommand.self, NodeCommand.self, ShardCommand.self,
                    SlotsCommand.self,
                    RebalanceCommand.self, FailoverCommand.self, OperationCommand.self,
                    ConfigCommand.self, PauseCommand.self, RaftCommand.self,
                ]),
            CommandGroup(
                name: "Maintaining",
                subcommands: [
                    MaintenanceCommand.self, RollingRestartCommand.self, UpgradeCommand.self,
                ]),
            CommandGroup(
                name: "Declaring",
                subcommands: [ApplyCommand.self, DiffCommand.self, ExportCommand.self]),
            CommandGroup(
                name: "Data",
                subcommands: [
                    KeysCommand.self, FunctionCommand.self, ImportCommand.self,
                    ExportToCommand.self, SetAsideCommand.self,
                ]),
            CommandGroup(
                name: "Saving",
                subcommands: [
                    Backup.self, Restore.self, RestorePointCommand.self, ArchiveCommand.self,
                    RecoverCommand.self,
                ]),
            CommandGroup(
                name: "Access",
                subcommands: [
                    UserCommand.self, TokenCommand.self, WhoamiCommand.self, AuditCommand.self,
                ]),
            CommandGroup(
                name: "Local",
                subcommands: [
                    ContextCommand.self, DevCommand.self, CompletionCommand.self,
                    ManualCommand.self,
                ]),
        ])

    /// They stand here too, so that they may come before the name of a command.
    @OptionGroup var options: GlobalOptions

    static func main() {
        let arguments = Array(CommandLine.arguments.dropFirst())
        do {
            // The parser's help ignores a word that it does not know.
            if arguments.first == "help" {
                let topic = Array(arguments.drop { $0 == "help" })
                if let unknown = CommandError(unknownCommandIn: topic) { throw unknown }
            }
            var command = try parseAsRoot()
            do { try command.run() } catch let error as ArchiveError { throw CommandError(error) }
        } catch let error as CommandError {
            error.report()
            Glibc.exit(error.status.rawValue)
        } catch {
            guard exitCode(for: error) == .validationFailure else { exit(withError: error) }
            let unknown = CommandError(unknownCommandIn: arguments)
            (unknown ?? usageError(fullMessage(for: error))).report()
            Glibc.exit(ExitStatus.usage.rawValue)
        }
    }

    /// The parser's text in the form of our own errors, without its long line of all options.
    private static func usageError(_ text: String) -> CommandError {
        let lines = text.split(separator: "\n").map { $0.drop { $0 == " " } }
        let message = lines.first?.trimmingPrefix("Error: ") ?? ""
        let help = lines.last { $0.hasPrefix("See '") }?.split(separator: "'").dropFirst().first
        let hint = TimeSpan.fault(in: message)?.description ?? "see '\(help ?? "emberctl --help")'"
        return CommandError(String(message), hint: hint, status: .usage)
    }
}
