import APIDocuments
import ArgumentParser

/// The options of every command that changes the cluster.
struct ChangeOptions: ParsableArguments {
    @Flag(name: [.short, .long], help: "Skips the confirmation prompt.")
    var yes = false

    @Flag(help: "Shows the plan without changing anything.")
    var dryRun = false

    @Option(
        help: ArgumentHelp(
            "The reason for the change, recorded in the audit log.", valueName: "text"))
    var reason: String?

    @Option(
        name: .customLong("override"),
        help: ArgumentHelp(
            """
            Proceeds despite the named risk: stops_writes, stops_serving, loses_keys or \
            no_memory. May be repeated.
            """,
            valueName: "risk"),
        completion: .list(["stops_writes", "stops_serving", "loses_keys", "no_memory"]))
    var overrides: [String] = []

    /// The request with the risk that is accepted.
    func overriding(_ request: APIRequest) -> APIRequest {
        var request = request
        if !overrides.isEmpty { request.query["override"] = overrides.joined(separator: ",") }
        return request
    }
}

/// A request that changes the cluster. It is planned with a dry run, shown, confirmed, and then
/// sent on the condition that the cluster is still as the plan has found it.
struct Change {
    /// How often a change is planned anew because the cluster has changed meanwhile.
    static let planLimit = 20

    var request: APIRequest
    /// The request's own steps for people, by default one line each. The autopilot's steps are
    /// not passed to it, and are always shown after these lines.
    var describe: (DryRunDocument, TopologyDocument) throws -> [StyledText] = { plan, topology in
        plan.steps.map { $0.line(in: topology) }
    }
    /// Adds to the result of each dry run what only the command knows.
    var amend: (inout DryRunDocument) -> Void = { _ in }
    /// Ties the request to the plan that was confirmed.
    var bind: (inout APIRequest, DryRunDocument) throws -> Void = { request, plan in
        request.headers["If-Match"] = "\"\(plan.based_on_revision)\""
    }
    /// What is said when the plan is empty.
    var whenEmpty: StyledText = "Nothing to do."
    /// The same if the plan has warnings; nil for ``whenEmpty``.
    var whenEmptyWithWarnings: StyledText?
    /// Steps that the request takes although its plan is empty.
    var unplannedSteps: [StyledText] = []

    init(_ request: APIRequest) {
        self.request = request
    }

    /// Returns the node's reply. Nil after `--dry-run`, and if there is nothing to do; the plan is
    /// then the result of the command, and has been printed.
    func apply(
        with client: APIClient, _ options: ChangeOptions, output: OutputFormat
    ) throws -> APIResponse? {
        let request = options.overriding(request)
        var confirmed: [StyledText]?
        // The lines shorten long lists of slots, so two plans can look the same.
        var confirmedSlots: [[SlotRangeDocument]] = []
        var clusterID: String?
        var mayBeApplied = false
        for _ in 0..<Self.planLimit {
            let topology = try client.topology()
            guard clusterID == nil || clusterID == topology.cluster_id else {
                throw CommandError(
                    "\(client.endpoint) left the cluster while the command was running",
                    hint: """
                        run 'emberctl status -e HOST:PORT' against another node to see whether \
                        the change was made
                        """)
            }
            clusterID = topology.cluster_id
            var plan: DryRunDocument
            do {
                plan = try client.dryRun(request)
                amend(&plan)
            } catch var error as CommandError {
                error.mayBeApplied = mayBeApplied
                throw error
            }
            let lines = try self.lines(of: plan, in: topology)
            let slots = plan.steps.map(\.slots)
            if lines != confirmed || slots != confirmedSlots {
                if confirmed != nil {
                    output.say(
                        "The cluster state changed, so the plan was updated.")
                }
                guard try review(plan, as: lines, options, output) else { return nil }
                confirmed = lines
                confirmedSlots = slots
            }
            var bound = request
            bound.headers["X-Reason"] = options.reason
            try bind(&bound, plan)
            do {
                return try Interrupt.catching { try client.send(bound) }
            } catch var error as CommandError where error.status == .interrupted {
                error.hint = ProblemCode.outcomeUnknown.hint
                throw error
            } catch let error as CommandError where error.code == .preconditionFailed {
                mayBeApplied = mayBeApplied || error.mayBeApplied
            }
        }
        throw CommandError(
            "cannot apply the plan because the cluster state keeps changing",
            hint: "retry when the running operations have finished; see 'emberctl operation list'")
    }

    /// Applies the deletion of a user, a token or a library, and prints its result.
    func revoke(
        saying done: StyledText, pendingNote: String? = nil, with client: APIClient,
        _ options: ChangeOptions, output: OutputFormat
    ) throws {
        var result = ChangeResultDocument(pending_node_ids: [])
        do {
            guard let reply = try apply(with: client, options, output: output) else { return }
            result = try reply.decode()
        } catch let error as CommandError where error.code == .notFound && error.mayBeApplied {
            // An attempt whose reply was lost has deleted it.
        }
        try output.print(result) { [done] }
        warnOfPendingNodes(result.pending_node_ids, pendingNote)
    }

    func lines(of plan: DryRunDocument, in topology: TopologyDocument) throws -> [StyledText] {
        var lines: [StyledText] = []
        if !isEmpty(plan) {
            lines.append(StyledText("Plan:", .bold))
            let steps = plan.steps.isEmpty ? unplannedSteps : try steps(of: plan, in: topology)
            for step in steps { lines.append("  \(step)") }
        }
        return lines + plan.warningLines
    }

    private func steps(
        of plan: DryRunDocument, in topology: TopologyDocument
    ) throws -> [StyledText] {
        var own = plan
        own.steps.removeAll { $0.goal != nil }
        let consequences = plan.steps.filter { $0.goal != nil }.map { $0.line(in: topology) }
        guard !own.steps.isEmpty else { return consequences }
        return try describe(own, topology) + consequences.map { "then \($0)" }
    }

    private func isEmpty(_ plan: DryRunDocument) -> Bool {
        plan.steps.isEmpty && unplannedSteps.isEmpty
    }

    /// Shows the plan and asks. Returns whether it is to be applied.
    func review(
        _ plan: DryRunDocument, as lines: [StyledText], _ options: ChangeOptions,
        _ output: OutputFormat
    ) throws -> Bool {
        let isApplied = !options.dryRun && !isEmpty(plan) && plan.blockers.isEmpty
        if isApplied {
            for line in lines { output.say(line) }
            if !options.yes { try Terminal.confirm("Apply this plan?") }
            return true
        }
        let nothing = plan.warnings.isEmpty ? whenEmpty : whenEmptyWithWarnings ?? whenEmpty
        let last = isEmpty(plan) ? nothing : "This was a dry run. Nothing was changed."
        try output.print(plan) { plan.blockers.isEmpty ? lines + [last] : lines }
        guard !plan.blockers.isEmpty else { return false }
        throw CommandError(blockers: plan.blockers)
    }
}

extension DryRunDocument {
    var warningLines: [StyledText] { warnings.map { "\("warning:", .yellow) \($0)" } }
}

extension DryRunStepDocument {
    /// The step for people. An action of a later version is shown by its name.
    func line(in topology: TopologyDocument) -> StyledText {
        let name = topology.name(ofSubject: subject)
        let count = Format.count(slots.reduce(0) { $0 + $1.end - $1.start + 1 }, "slot")
        let ranges = "\(count) (\(Format.slots(slots)))"
        let shard = shard_id.map(topology.name(ofShard:)) ?? "a shard"
        let text: StyledText =
            switch Action(rawValue: action) {
            case .addNode?: "add \(name) to the cluster"
            case .removeNode?: "remove \(name) from the cluster"
            case .assignSlots?: "assign \(ranges) to \(name)"
            case .unassignSlots?: "unassign \(ranges) from \(name)"
            case .closeToClients?: "close \(ranges) to clients until the restore has succeeded"
            case .reopenSlots?: "open \(ranges) to clients"
            case .moveSlots?: "move \(ranges) to \(name)"
            case .addReplica? where subject.hasPrefix("shard:"):
                "add a spare to \(name) as a replica"
            case .addReplica?: "make \(name) a replica of \(shard)"
            case .replicate?:
                "make \(name) a replica\(primary_address.map { " of \($0)" } ?? "")"
            case .importKeys?: "import the keys of \(name)"
            case .exportKeys?: "copy the keys to \(name), and keep them current"
            case .closeToWrites?: "close this cluster to writes until the import has succeeded"
            case .failOver?: "fail over \(name)"
            case .transferLeadership?: "make \(name) the Raft leader"
            case .recoverQuorum?: "make \(name), which has the newest state, the only voter"
            case .releaseReplica?: "make \(name) a spare"
            case .handOver?: "hand \(shard) over to \(name)"
            default: "\(Format.words(action)): \(name)"
            }
        guard let reason else { return text }
        return "\(text): \(reason)"
    }
}
