import APIDocuments
import ArgumentParser

struct UpgradeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "upgrade", abstract: "(beta) Shows and raises the feature level.",
        discussion: """
            Restart the nodes one by one with the new binary. You can roll each node back to the \
            old binary until you raise the feature level with 'emberctl upgrade finalize'. The \
            feature level never rises by itself.
            """,
        subcommands: [Status.self, Finalize.self], defaultSubcommand: Status.self)

    private static let path = "/v1/cluster/feature_level"

    struct Status: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "(beta) Shows the feature level, and the nodes that prevent raising it.")

        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let status: FeatureLevelDocument = try client.get(UpgradeCommand.path)
            try options.output.print(status) {
                status.lines(naming: try client.topology().name(ofNode:))
            }
        }
    }

    struct Finalize: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "finalize",
            abstract: "(beta) Raises the feature level. Nodes cannot be rolled back afterwards.")

        @Option(
            help: """
                Required if the cluster has async durability and reaches level 8. 'sync' gives it \
                the default of new clusters, which loses no acknowledged write but makes writes \
                wait for disks and replicas. 'async' keeps it as it is.
                """)
        var durability: DurabilityArgument?

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let status: FeatureLevelDocument = try client.get(UpgradeCommand.path)
            let level = status.next_level ?? status.level
            let release = status.next_release ?? status.release
            try requireChoice(at: status, by: client)
            let body = FeatureLevelRequestDocument(level: level, durability: durability?.rawValue)
            var raise = Change(try APIRequest("PUT", UpgradeCommand.path, json: body))
            raise.describe = { plan, topology in
                let raising: [StyledText] = [
                    "raise the feature level from \(status.level) to \(level)",
                    "nodes can no longer be rolled back to a release before \(release)",
                ]
                let others = plan.steps.filter { $0.action != "set_feature_level" }
                return (level == status.level ? [] : raising)
                    + others.map { $0.line(in: topology) }
            }
            raise.whenEmpty = "Nothing to do: the feature level is \(level) already."
            let reply = try raise.apply(with: client, change, output: options.output)
            guard let raised = try reply?.decode(FeatureLevelDocument.self) else { return }
            try options.output.print(raised) { ["The feature level is \(raised.level) now."] }
        }

        /// The node asks for the choice too, but its error cannot name the option.
        private func requireChoice(at status: FeatureLevelDocument, by client: APIClient) throws {
            guard durability == nil, status.level == 7, status.next_level != nil,
                status.held_back_by.isEmpty
            else { return }
            let cluster: ClusterDocument = try client.get("/v1/cluster")
            guard cluster.durability == "async" else { return }
            throw CommandError(
                """
                the cluster has async durability, which can lose acknowledged writes, and new \
                clusters have sync
                """,
                hint: """
                    add '--durability sync' to make writes wait for disks and replicas, or \
                    '--durability async' to keep the cluster as it is
                    """, status: .usage)
        }
    }
}

extension FeatureLevelDocument {
    /// - Parameter name: Names a node by its id.
    func lines(naming name: (String) -> String) -> [StyledText] {
        let present: StyledText = "The feature level is \(level) (release \(release))."
        guard let next_level, let next_release else {
            return [present, "This is the highest feature level that the connected node supports."]
        }
        let next = "level \(next_level) (release \(next_release))"
        guard !held_back_by.isEmpty else {
            return [
                present,
                "All nodes support \(next). To enable it, run 'emberctl upgrade finalize'.",
            ]
        }
        var table = Table(["NODE", "ADDRESS", "SUPPORTS"])
        for member in held_back_by {
            table.add([
                "\(Format.id(member.node_id))", "\(name(member.node_id))",
                member.level.map { "level \($0)" } ?? "\("no response", .red)",
            ])
        }
        return [present, "These nodes block the upgrade to \(next):", ""] + table.lines
    }
}
