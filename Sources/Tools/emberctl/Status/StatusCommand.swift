import APIDocuments
import ArgumentParser
import Glibc

struct StatusCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Shows the cluster's health, the reasons for it, and all shards and nodes.",
        discussion: """
            Works with one reachable node, even without a Raft leader. Exits with 3 if the cluster \
            is not healthy.
            """)

    @Flag(name: [.short, .long], help: "Refreshes the output until Ctrl-C.")
    var watch = false

    @Option(help: ArgumentHelp("The refresh interval of --watch.", valueName: "duration"))
    var interval = TimeSpan(.seconds(1))

    @OptionGroup var options: GlobalOptions

    private var width: Int { Terminal.size(of: STDOUT_FILENO).columns }

    func validate() throws {
        guard interval.duration >= .milliseconds(100) else {
            throw ValidationError("--interval must be at least 100ms.")
        }
    }

    func run() throws {
        let client = try options.client()
        guard !watch else { return try keepShowing(client) }
        var counts: CommandCounts?
        // A script gets the counters, and no delay.
        let status = try ClusterStatus(
            asking: client, counts: &counts, needsRates: options.output == .table)
        try options.output.print(status) { status.lines(width: width) }
        guard status.cluster.health == "healthy" else { throw CommandError(.unhealthy) }
    }

    /// Goes on while no node answers, because that is when an operator watches.
    private func keepShowing(_ client: APIClient) throws {
        var shown: [StyledText] = []
        var counts: CommandCounts?
        while true {
            do {
                let status = try ClusterStatus(asking: client, counts: &counts, needsRates: true)
                if options.output == .json {
                    Terminal.write(try JSONText.line(status) + "\n")
                } else {
                    show(status.lines(width: width - 1), after: &shown)
                }
                if status.cluster.leader_id == nil { client.preferEndpointWithLeader() }
            } catch let error as CommandError where error.status == .unavailable {
                if options.output == .json {
                    error.report()
                } else {
                    show(error.lines, after: &shown)
                }
            }
            try Interrupt.sleep(interval.duration)
        }
    }

    /// A terminal is drawn anew. A file or a pipe gets each state once.
    private func show(_ lines: [StyledText], after shown: inout [StyledText]) {
        if Terminal.isInteractive(STDOUT_FILENO) {
            Terminal.redraw(lines)
        } else if lines != shown {
            Terminal.print(lines: lines + [""])
        }
        shown = lines
    }
}
