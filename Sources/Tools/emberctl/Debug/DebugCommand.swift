import ArgumentParser
import HostSystem

struct DebugCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "debug", abstract: "Helps to find out what has gone wrong.",
        subcommands: [Bundle.self])

    struct Bundle: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract:
                "Saves the state, the metrics and the recent log of all nodes in one archive.",
            discussion: """
                It needs no leader, and goes on without nodes that do not answer. The logs and the \
                audit need the role admin. The archive has addresses and the names of users, but \
                no passwords, tokens, keys or values.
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
                Terminal.note("missing.txt in the archive lists all \(report.missing.count) gaps.")
            }
            try options.output.print(report) {
                let nodes = Format.count(report.node_count, "node")
                return ["Wrote \(path), with \(report.answered_node_count) of \(nodes)."]
            }
        }
    }
}
