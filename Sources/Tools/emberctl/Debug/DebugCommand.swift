import ArgumentParser
import HostSystem

struct DebugCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "debug", abstract: "(beta) Collects diagnostic information.",
        subcommands: [Bundle.self])

    struct Bundle: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "bundle",
            abstract: """
                (beta) Saves the state, the metrics and the recent log of all nodes in a tar file.
                """,
            discussion: """
                Works without a Raft leader, and skips unreachable nodes. Node logs and the audit \
                log require the admin role. The bundle contains addresses and user names, but no \
                passwords, tokens, keys or values.
                """)

        /// The archive's `missing.txt` has all of them.
        private static let shownGapLimit = 10

        @Argument(help: "The tar file; by default ember-debug-TIME.tar.", completion: .file())
        var file: String?
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let time = RFC3339.string(milliseconds: NodeClock.wallMilliseconds()).prefix(19)
            let path = file ?? "ember-debug-\(time.filter { $0 != ":" && $0 != "-" })Z.tar"
            let client = try options.client()
            let report = try Interrupt.catching {
                try DebugBundle(at: path, from: client).collect()
            }
            for gap in report.missing.prefix(Self.shownGapLimit) {
                Terminal.note("\("warning:", .yellow) \(gap.name) is missing: \(gap.reason)")
            }
            if report.missing.count > Self.shownGapLimit {
                Terminal.note(
                    """
                    Some data could not be collected; missing.txt in the bundle lists all \
                    \(report.missing.count) missing items.
                    """)
            }
            try options.output.print(report) {
                let nodes = Format.count(report.node_count, "node")
                return ["Wrote \(path), with \(report.answered_node_count) of \(nodes)."]
            }
        }
    }
}
