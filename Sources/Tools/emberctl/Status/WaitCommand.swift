import APIDocuments
import ArgumentParser

struct WaitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "wait", abstract: "Waits until the cluster is healthy.",
        discussion: "It also waits for nodes that have not started yet. At the timeout it exits "
            + "with 6, and says what is missing.")

    @Flag(help: "Waits for the verdict 'healthy'.")
    var healthy = false

    @Option(help: ArgumentHelp("Also waits until so many nodes are alive.", valueName: "count"))
    var nodes: Int?

    @Option(help: ArgumentHelp("When to give up.", valueName: "duration"))
    var timeout = TimeSpan(.seconds(300))

    @OptionGroup var options: GlobalOptions

    func validate() throws {
        guard healthy else { throw ValidationError("Say what to wait for: --healthy.") }
    }

    func run() throws {
        let client = try options.client()
        let deadline = ContinuousClock.now + timeout.duration
        let bar = ProgressBar()
        defer { bar.clear() }
        while true {
            var reasons: [String]
            do {
                let cluster = try read(with: client, until: deadline)
                if cluster.health == "healthy", cluster.nodes.alive >= nodes ?? 0 {
                    return try options.output.print(cluster) { [cluster.verdict] }
                }
                reasons = cluster.failedConditions
                if let nodes, cluster.nodes.alive < nodes {
                    reasons.insert("\(cluster.nodes.alive) of \(nodes) nodes are alive", at: 0)
                }
            } catch let error as CommandError where error.status == .unavailable {
                reasons = [error.description]
            }
            guard ContinuousClock.now < deadline else {
                throw CommandError(
                    "the cluster is not healthy after \(Format.duration(timeout.duration))",
                    details: reasons, hint: "'emberctl status' shows more", status: .timedOut)
            }
            bar.show("waiting", fraction: nil, details: Array(reasons.prefix(1)))
            try Interrupt.sleep(.milliseconds(100))
        }
    }

    /// A node that lags must not call the cluster healthy, so a good verdict is read again through
    /// the leader.
    private func read(
        with client: APIClient, until deadline: ContinuousClock.Instant
    ) throws -> ClusterDocument {
        var request = APIRequest("GET", "/v1/cluster")
        request.isRetried = false
        request.timeout = min(request.timeout, max(deadline - .now, .seconds(1)))
        let cluster: ClusterDocument = try client.send(request).decode()
        guard cluster.health == "healthy" else {
            // This node may be the only one that is cut off.
            if cluster.leader_id == nil { client.demote(client.endpoint) }
            return cluster
        }
        request.query["consistency"] = "linearizable"
        return try client.send(request).decode()
    }
}
