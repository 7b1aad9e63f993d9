import APIDocuments
import ArgumentParser

struct RecoverQuorum: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "quorum",
        abstract: "(beta) Lets the surviving nodes go on after most voters were lost.",
        discussion: """
            Name every node that does not respond, and make sure that these nodes are stopped. No \
            survivor restarts. If the recovery is interrupted, run the same command again.
            """)

    @Argument(help: ArgumentHelp("The lost nodes, by ID or address.", valueName: "node"))
    var lostNodes: [String] = []

    @OptionGroup var change: ChangeOptions
    @OptionGroup var follow: FollowOptions
    @OptionGroup var options: GlobalOptions

    func run() throws {
        let body = QuorumRecoveryRequestDocument(lost_node_ids: lostNodes)
        var recovery = Change(try APIRequest("POST", "/v1/quorum_recoveries", json: body))
        recovery.whenEmpty = "The cluster has already recovered its quorum without these nodes."
        // Survivors may be at different revisions, and the request names all that matters.
        recovery.bind = { _, _ in }
        let client = try options.client()
        try recovery.start(with: client, change, follow, output: options.output)
        guard !change.dryRun, !follow.noWait else { return }
        let cluster: ClusterDocument = try client.get("/v1/cluster")
        guard cluster.slots_served < cluster.slots_assigned else { return }
        Terminal.note(
            """
            \("warning:", .yellow) some slots are not served yet; 'emberctl findings' says what \
            their shards need
            """)
    }
}
