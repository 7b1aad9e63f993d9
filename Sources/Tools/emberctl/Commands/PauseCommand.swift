import APIDocuments
import ArgumentParser
import EmberCluster

struct PauseCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pause", abstract: "(beta) Pauses automatic failovers or the autopilot.",
        discussion: "To pause a migration, use 'emberctl operation pause'.",
        subcommands: [List.self, Start.self, End.self], defaultSubcommand: List.self)

    /// What can be paused.
    enum Scope: String, ExpressibleByArgument, CaseIterable {
        case failover
        case autopilot

        var path: String { "/v1/cluster/pauses/\(rawValue)" }
        var noun: String { self == .failover ? "automatic failovers" : "the autopilot" }
        var endCommand: String { "emberctl pause end" + (self == .failover ? "" : " \(rawValue)") }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "(beta) Shows what is paused.")

        @OptionGroup var options: GlobalOptions

        func run() throws {
            let pauses = try options.client().list("/v1/cluster/pauses", \PauseListDocument.pauses)
            try options.output.print(pauses) {
                var table = Table(["PAUSED", "SINCE", "UNTIL", "REASON"])
                for pause in pauses {
                    table.add(plain: [
                        pause.scope, pause.created_at, pause.expires_at, pause.reason,
                    ])
                }
                return pauses.isEmpty ? ["Nothing is paused."] : table.lines
            }
        }
    }

    struct Start: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "start",
            abstract: "(beta) Pauses automatic failovers or the autopilot for a limited time.",
            discussion: """
                --reason is required, and is shown to other operators. Manual failovers still \
                work. A new pause replaces an existing pause of the same scope.
                """)

        @Argument(help: "The scope of the pause.") var scope = Scope.failover

        @Option(
            name: .customLong("for"),
            help: ArgumentHelp(
                "The duration of the pause, at most 7d.", valueName: "duration"))
        var length = TimeSpan(.seconds(3_600))
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            guard let reason = change.reason else {
                throw CommandError("--reason is required", status: .usage)
            }
            let body = { PauseRequestDocument(reason: reason, expires_at: length.timeFromNow) }
            var start = Change(try APIRequest("PUT", scope.path, json: body()))
            start.describe = { _, _ in
                ["pause \(scope.noun) for \(DurationText.string(length.duration))"]
            }
            // The time counts from the answer to the question.
            start.bind = { request, _ in try request.setBody(body()) }
            let reply = try start.apply(with: options.client(), change, output: options.output)
            guard let pause = try reply?.decode(PauseDocument.self) else { return }
            try options.output.print(pause) {
                ["Paused until \(pause.expires_at). '\(scope.endCommand)' ends the pause early."]
            }
        }
    }

    struct End: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "end", abstract: "(beta) Ends the pause now.")

        @Argument(help: "The scope of the pause.") var scope = Scope.failover
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            var end = Change(APIRequest("DELETE", scope.path))
            end.describe = { _, _ in ["resume \(scope.noun)"] }
            let isOtherPaused = try client.list("/v1/cluster/pauses", \PauseListDocument.pauses)
                .contains { $0.scope != scope.rawValue }
            end.whenEmpty =
                isOtherPaused
                ? "Not paused: \(scope.noun). 'emberctl pause list' shows what is paused."
                : "Nothing is paused."
            guard try end.apply(with: client, change, output: options.output) != nil else { return }
            let pauses = try client.list("/v1/cluster/pauses", \PauseListDocument.pauses)
            try options.output.print(pauses) { ["The pause has ended."] }
        }
    }
}
