import APIDocuments
import ArgumentParser

struct WaitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "wait", abstract: "Waits until the cluster is stable.",
        discussion: """
            A cluster is stable when all members are alive and have applied all changes, the set \
            of Raft voters is complete, the replicas are in sync, the primaries hold their leases, \
            and no operation is running. An export that follows or is halted does not count. The \
            command also waits for nodes that have not started yet. On timeout it exits with 6 and \
            lists the unmet conditions.
            """)

    @Flag(help: "Also waits until the cluster is healthy, which requires all slots to be served.")
    var healthy = false

    @Flag(help: "Also waits until the cluster matches its spec.")
    var converged = false

    @Option(
        help: ArgumentHelp(
            "Also waits until at least this many nodes are alive.", valueName: "count"))
    var nodes: Int?

    @Flag(help: "Skips members that are dead or stopped, but waits for their failovers.")
    var allowDown = false

    @Flag(help: "Does not wait for operations on keys and slots, such as migrations and backups.")
    var allowOperations = false

    @Option(help: ArgumentHelp("The maximum time to wait.", valueName: "duration"))
    var timeout = TimeSpan(.seconds(300))

    @OptionGroup var options: GlobalOptions

    private enum Goal {
        case health
        case convergence
        case readiness

        var failure: String {
            switch self {
            case .health: "the cluster is not healthy"
            case .convergence: "the cluster is not converged"
            case .readiness: "the cluster is not stable"
            }
        }
    }

    private enum Outcome {
        case reached(ClusterDocument, SpecPlanDocument?)
        case missed(Goal, reasons: [String])
    }

    func validate() throws {
        guard healthy, allowDown else { return }
        throw ValidationError(
            "A cluster is not healthy while a member is down. Remove --healthy or --allow-down.")
    }

    func run() throws {
        let start = ContinuousClock.now
        let client = try options.client()
        let check = ReadinessCheck(
            client: client, deadline: start + timeout.duration, requiresHealth: healthy,
            allowsDownNodes: allowDown, allowsOperations: allowOperations)
        let bar = ProgressBar()
        defer { bar.clear() }
        while true {
            switch try poll(check) {
            case .reached(let cluster, let plan):
                return try report(cluster, plan)
            case .missed(let goal, let reasons):
                guard ContinuousClock.now < check.deadline else {
                    let command = goal == .convergence ? "spec plan" : "status"
                    throw CommandError(
                        "\(goal.failure) after \(Format.duration(timeout.duration))",
                        details: reasons, hint: "'emberctl \(command)' shows more",
                        status: .timedOut)
                }
                bar.show("waiting", fraction: nil, details: Array(reasons.prefix(1)))
            }
            // Most waits are short. A long one polls less often, because a poll may ask all nodes.
            let isLong = ContinuousClock.now - start > Duration.seconds(2)
            try Interrupt.sleep(.milliseconds(isLong ? 250 : 50))
        }
    }

    private func poll(_ check: ReadinessCheck) throws -> Outcome {
        let firstGoal: Goal = healthy ? .health : converged ? .convergence : .readiness
        do {
            try identifyCluster(for: check)
            let cluster = try summary(for: check)
            let isUnhealthy = healthy && cluster.health != "healthy"
            var reasons = isUnhealthy ? cluster.failedChecks : []
            if let nodes, cluster.nodes_by_health.alive < nodes {
                reasons.insert(
                    "\(cluster.nodes_by_health.alive) of \(nodes) nodes are alive", at: 0)
            }
            if isUnhealthy || !reasons.isEmpty { return .missed(firstGoal, reasons: reasons) }
            var plan: SpecPlanDocument?
            if converged { plan = try check.client.specPlan(check.request(SpecCommand.planPath)) }
            if let plan, !plan.is_converged { return .missed(.convergence, reasons: plan.reasons) }
            let blockers = try check.blockers()
            guard blockers.isEmpty else { return .missed(.readiness, reasons: blockers) }
            // The first summary may be from before this node had applied the last changes.
            let latest = try summary(for: check)
            guard latest.revision == cluster.revision, latest.health == cluster.health else {
                return .missed(.readiness, reasons: ["the cluster is still changing"])
            }
            return .reached(latest, plan)
        } catch let error as CommandError where error.status == .unavailable {
            return .missed(firstGoal, reasons: [error.description])
        }
    }

    /// A new or wiped node must not answer in place of members that have not started yet. So it
    /// counts as the cluster only if all endpoints answer, and none of them is a member of one.
    private func identifyCluster(for check: ReadinessCheck) throws {
        let client = check.client
        guard !client.knowsCluster, client.endpoints.count > 1 else { return }
        if let id = try client.identifyCluster(within: .seconds(1)) {
            return client.require(clusterID: id)
        }
        // The default endpoints are guesses, so one of them may never answer.
        let addresses = client.endpoints.map { "\($0.host):\($0.port)" }
        guard Set(addresses) != Set(Context.defaultEndpoints) else { return }
        for endpoint in client.endpoints {
            // A founder refuses this request while it waits for the other founders.
            try client.pinned(to: endpoint).send(check.request("/v1/slots"))
        }
        // A member may have started since the first attempt.
        if let id = try client.identifyCluster() { client.require(clusterID: id) }
    }

    private func summary(for check: ReadinessCheck) throws -> ClusterDocument {
        let cluster: ClusterDocument = try check.client.send(check.request("/v1/cluster")).decode()
        // This node may be the only one that is cut off.
        if cluster.leader_id == nil { check.client.demote(check.client.endpoint) }
        return cluster
    }

    private func report(_ cluster: ClusterDocument, _ plan: SpecPlanDocument?) throws {
        if let plan { return try options.output.print(plan) { [SpecPlanDocument.converged] } }
        let verdict = cluster.verdict(shardCount: cluster.serving_shard_count)
        let line: StyledText = healthy ? verdict : "The cluster is stable."
        try options.output.print(cluster) { [line] }
    }
}
