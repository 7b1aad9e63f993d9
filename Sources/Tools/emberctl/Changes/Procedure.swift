import APIDocuments
import ArgumentParser

/// The options of a command that makes several changes, each after the end of the one before.
struct ProcedureOptions: ParsableArguments {
    @OptionGroup var change: ChangeOptions

    @Option(
        help: ArgumentHelp(
            "Stops waiting for a step after this duration. The step keeps running.",
            valueName: "duration"))
    var timeout: TimeSpan?
}

/// Several changes behind one plan and one question.
///
/// A command derives its steps from the cluster's state, so after an error or Ctrl-C the same
/// command takes those that are left. The nodes check each request when it is sent.
struct Procedure {
    /// With `-o json` it is the output.
    private struct Report: Encodable {
        var steps: [String]
        var is_applied: Bool
    }

    /// The cluster ends the pause after this time, if this program cannot.
    private static let pauseLength = TimeSpan(.seconds(120))

    let client: APIClient
    private let options: ProcedureOptions
    private let output: OutputFormat
    private var lines: [StyledText] = []
    private var actions: [(Procedure) throws -> Void] = []

    init(_ client: APIClient, _ options: ProcedureOptions, output: OutputFormat) {
        self.client = client
        self.options = options
        self.output = output
    }

    /// Adds lines to the plan, and the action that carries them out.
    mutating func add(_ steps: [StyledText], _ action: @escaping (Procedure) throws -> Void) {
        lines += steps
        actions.append(action)
    }

    /// Adds the removal of nodes that will serve nothing by then, in this order.
    mutating func addRemoval(of nodes: [NodeDocument]) {
        for node in nodes {
            // Another node may get the address of one that is down.
            let name = node.health == "alive" ? node.address : Format.id(node.id)
            add(["remove \(name) from the cluster"]
            ) {
                $0.client.avoid(nodeID: node.id)
                // The node goes on as a cluster of its own, so other nodes get the requests.
                if let own = try $0.client.topology().node(withID: node.id) {
                    $0.client.demote($0.client.endpoint(of: own))
                }
                do {
                    try $0.send(APIRequest("DELETE", "/v1/nodes/\(node.id)"))
                } catch let error as CommandError where error.code == .notFound {
                    // The autopilot removes dead members too.
                }
            }
        }
    }

    /// Shows the plan, asks, takes the steps, and prints the result.
    func run(saying done: StyledText) throws {
        let report = Report(
            steps: lines.map { $0.rendered(inColor: false) }, is_applied: !options.change.dryRun)
        let plan = [StyledText("Plan:", .bold)] + lines.map { "  \($0)" }
        guard report.is_applied else {
            return try output.print(report) { plan + ["This was a dry run. Nothing was changed."] }
        }
        for line in plan { output.say(line) }
        if !options.change.yes { try Terminal.confirm("Apply this plan?") }
        do {
            try Interrupt.catching { for action in actions { try action(self) } }
        } catch {
            Terminal.note(
                "Some steps were not completed. Run the same command again to finish them.")
            throw error
        }
        try output.print(report) { [done] }
    }

    // MARK: For the actions

    /// The plan of a request that could be sent now. Throws if it is blocked.
    func check(_ request: APIRequest) throws -> DryRunDocument {
        let plan = try client.dryRun(withOptions(request))
        guard plan.blockers.isEmpty else { throw CommandError(blockers: plan.blockers) }
        return plan
    }

    @discardableResult
    func send(_ request: APIRequest) throws -> APIResponse { try client.send(withOptions(request)) }

    /// Starts an operation, and throws unless it succeeds.
    func complete(_ request: APIRequest) throws {
        let follower = OperationFollower(
            client: client, output: output, timeout: options.timeout?.duration)
        let ended = try follower.follow(send(request).decode())
        if ended.state != "succeeded" { try follower.report(ended) }
    }

    func markAsLeaving(_ node: NodeDocument) throws {
        let body = NodeChangeDocument(is_leaving: true)
        try send(APIRequest("PATCH", "/v1/nodes/\(node.id)", json: body))
    }

    /// Keeps the autopilot from acting on the first of several requests.
    func withAutopilotPaused(_ body: () throws -> Void) throws {
        let scope = PauseCommand.Scope.autopilot
        let pauses = try client.list("/v1/cluster/pauses", \PauseListDocument.pauses)
        guard !pauses.contains(where: { $0.scope == scope.rawValue }) else { return try body() }
        let pause = PauseRequestDocument(
            reason: "paused by emberctl while it applies a change that takes several steps",
            expires_at: Self.pauseLength.timeFromNow)
        try send(APIRequest("PUT", scope.path, json: pause))
        let result = Result(catching: body)
        Interrupt.reset()
        try send(APIRequest("DELETE", scope.path))
        try result.get()
    }

    /// Waits until the autopilot has made these nodes spares, or has removed them.
    func waitForRelease(of nodes: [NodeDocument]) throws {
        let start = ContinuousClock.now
        var notes = WaitNotes()
        while true {
            let topology = try client.get(
                "/v1/topology", query: ["consistency": "linearizable"], as: TopologyDocument.self)
            let busy = nodes.first { node in
                topology.node(withID: node.id).flatMap { topology.shard(withID: $0.shard_id) }
                    .map { !$0.isSpare } ?? false
            }
            guard let busy else { return }
            let reasons =
                try client.specPlan().reasons + [
                    "\(busy.address) is still in use as a primary or replica"
                ]
            if let timeout = options.timeout?.duration, ContinuousClock.now - start >= timeout {
                throw CommandError(
                    "a step did not finish within \(Format.duration(timeout))", details: reasons,
                    status: .timedOut)
            }
            notes.show(reasons)
            try Interrupt.sleep(.milliseconds(250))
        }
    }

    private func withOptions(_ request: APIRequest) -> APIRequest {
        var request = options.change.overriding(request)
        request.headers["X-Reason"] = options.change.reason
        return request
    }
}
