import APIDocuments
import ArgumentParser

struct StatusCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Shows the cluster's health, the reasons for it, and all shards and nodes.",
        discussion: """
            Works with one reachable node, even without a Raft leader. Exits with 3 if the cluster \
            is not healthy.
            """)

    @OptionGroup var watching: WatchOptions
    @OptionGroup var options: GlobalOptions

    func run() throws {
        let client = try options.client()
        var counts: CommandCounts?
        // A script that asks once gets the counters, and no delay.
        let needsRates = watching.watch || options.output == .table
        let status = try watching.show(as: options.output) { width in
            let status = try ClusterStatus(asking: client, counts: &counts, needsRates: needsRates)
            if watching.watch, status.cluster.leader_id == nil { client.preferEndpointWithLeader() }
            return (status, status.lines(width: width))
        }
        guard status.cluster.health == "healthy" else { throw CommandError(.unhealthy) }
    }
}
