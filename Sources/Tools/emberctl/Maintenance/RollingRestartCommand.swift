import APIDocuments
import ArgumentParser

struct RollingRestartCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rolling-restart",
        abstract: """
            (beta) Restarts all nodes with your command, in as few safe batches (waves) as \
            possible.
            """,
        discussion: """
              emberctl rolling-restart --exec 'ssh $NODE_HOST systemctl restart ember@$NODE_PORT'

            The command runs once for each node, and must stop no other node. It gets NODE_ID, \
            NODE_ADDRESS, NODE_HOST, NODE_PORT, NODE_HOST_LABEL and NODE_ZONE. Each wave uses one \
            maintenance window, which ends when its nodes have restarted and are in sync.
            """)

    @Option(
        help: ArgumentHelp(
            "The command that restarts one node, run with /bin/sh.", valueName: "command"))
    var exec: String

    @Option(
        help: ArgumentHelp(
            """
            The maximum number of nodes to restart in parallel; by default all nodes of a batch \
            (wave).
            """,
            valueName: "count"))
    var parallel: Int?

    @Flag(
        help: """
            Resumes the last rolling restart, skipping the batches of nodes that it has \
            completed.
            """)
    var resume = false

    @OptionGroup var holding: SessionOptions
    @OptionGroup var change: ChangeOptions
    @OptionGroup var options: GlobalOptions

    func validate() throws {
        guard !exec.allSatisfy(\.isWhitespace) else {
            throw ValidationError("--exec needs the command that restarts one node.")
        }
        guard parallel ?? 1 > 0 else { throw ValidationError("--parallel must be at least 1.") }
    }

    func run() throws {
        let restart = try RollingRestart(self, client: options.client())
        guard try restart.review() else { return }
        try restart.run()
    }
}
