import APIDocuments
import ArgumentParser

struct WaitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "wait", abstract: "Waits until the cluster is healthy, or in shape.",
        discussion: "It also waits for nodes that have not started yet. At the timeout it exits "
            + "with 6, and says what is missing.")

    @Flag(help: "Waits for the verdict 'healthy'.")
    var healthy = false

    @Flag(help: "Waits until the cluster matches its spec.")
    var inShape = false

    @Option(help: ArgumentHelp("Also waits until so many nodes are alive.", valueName: "count"))
    var nodes: Int?

    @Option(help: ArgumentHelp("When to give up.", valueName: "duration"))
    var timeout = TimeSpan(.seconds(300))

    @OptionGroup var options: GlobalOptions

    func validate() throws {
        guard healthy || inShape else {
            throw ValidationError("Say what to wait for: --healthy or --in-shape.")
        }
    }

    func run() throws {
        let client = try options.client()
        let deadline = ContinuousClock.now + timeout.duration
        let bar = ProgressBar()
        defer { bar.clear() }
        var isUnhealthy = healthy
        while true {
            var reasons: [String]
            do {
                let cluster = try read(with: client, until: deadline)
                isUnhealthy = healthy && cluster.health != "healthy"
                reasons = isUnhealthy ? cluster.failedConditions : []
                if let nodes, cluster.nodes.alive < nodes {
                    isUnhealthy = true
                    reasons.insert("\(cluster.nodes.alive) of \(nodes) nodes are alive", at: 0)
                }
                if !isUnhealthy {
                    guard inShape else {
                        return try options.output.print(cluster) {
                            [cluster.verdict(shardCount: cluster.serving_shard_count)]
                        }
                    }
                    let plan = try client.specPlan(request(SpecCommand.planPath, until: deadline))
                    if plan.is_in_shape {
                        return try options.output.print(plan) { [SpecPlanDocument.inShape] }
                    }
                    reasons = plan.reasons
                }
            } catch let error as CommandError where error.status == .unavailable {
                reasons = [error.description]
            }
            guard ContinuousClock.now < deadline else {
                let (state, more) = isUnhealthy ? ("healthy", "status") : ("in shape", "spec plan")
                throw CommandError(
                    "the cluster is not \(state) after \(Format.duration(timeout.duration))",
                    details: reasons, hint: "'emberctl \(more)' shows more", status: .timedOut)
            }
            bar.show("waiting", fraction: nil, details: Array(reasons.prefix(1)))
            // For a plan, the leader may ask all nodes.
            try Interrupt.sleep(.milliseconds(isUnhealthy ? 100 : 250))
        }
    }

    private func request(_ path: String, until deadline: ContinuousClock.Instant) -> APIRequest {
        var request = APIRequest("GET", path)
        request.isRetried = false
        request.timeout = min(request.timeout, max(deadline - .now, .seconds(1)))
        return request
    }

    /// A node that lags must not call the cluster healthy, so a good verdict is read again through
    /// the leader.
    private func read(
        with client: APIClient, until deadline: ContinuousClock.Instant
    ) throws -> ClusterDocument {
        var request = request("/v1/cluster", until: deadline)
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
