import APIDocuments

/// What `emberctl status` shows. With `-o json` it is the output.
struct ClusterStatus: Codable {
    var cluster: ClusterDocument
    /// Nil if the node could not say.
    var findings: [FindingDocument]?
    var shards: [ShardDocument]
    var nodes: [NodeDocument]
    var statistics: [NodeStatisticsDocument]
    /// Those that run.
    var operations: [OperationDocument]
    /// Those that wait or are granted.
    var maintenance_windows: [MaintenanceWindowDocument] = []
    /// Nil without a spec, or if the leader could not say.
    var plan: SpecPlanDocument?
    /// By node id. Nil unless an earlier reading was there to compare with.
    var requests_per_second: [String: Int]?
    /// One message for each part that could not be fetched. Nil if the status is complete.
    var warnings: [String]?
}

/// The nodes' counters of commands at one time.
struct CommandCounts {
    let time: ContinuousClock.Instant
    private let totals: [String: UInt64]

    init(_ statistics: [NodeStatisticsDocument], at time: ContinuousClock.Instant) {
        self.time = time
        let pairs = statistics.compactMap { node in
            node.usage.map { (node.node_id, $0.commands_total) }
        }
        totals = Dictionary(pairs) { first, _ in first }
    }

    /// Commands a second. A node that has restarted meanwhile is left out.
    func rates(since earlier: CommandCounts) -> [String: Int] {
        let seconds = max((time - earlier.time) / Duration.seconds(1), 0.001)
        return totals.reduce(into: [:]) { rates, node in
            guard let before = earlier.totals[node.key], before <= node.value else { return }
            rates[node.key] = Int(min(Double(node.value - before) / seconds, 1e15).rounded())
        }
    }
}

extension ClusterStatus {
    /// More findings or operations would push the table off the screen.
    private static let listLimit = 8
    /// The least time between the two readings that a rate is taken from.
    private static let rateInterval = Duration.milliseconds(250)

    /// Needs one node, and no leader. What that node must ask others for may be missing.
    ///
    /// - Parameters:
    ///   - counts: Those of the last round, which are replaced.
    ///   - needsRates: Whether to read the counters twice if there was no such round.
    init(asking client: APIClient, counts: inout CommandCounts?, needsRates: Bool) throws {
        shards = try client.topology().shards
        let summary: ClusterDocument = try client.get("/v1/cluster")
        cluster = summary
        nodes = try client.list("/v1/nodes", \NodeListDocument.nodes)
        let hasty = client.pinned(to: client.endpoint, retryTimeout: .zero)
        let reads = OptionalReads()
        func read() -> (statistics: [NodeStatisticsDocument], counts: CommandCounts) {
            // A silent node delays the reply, but the others have answered at once.
            let time = ContinuousClock.now
            let fetched = reads.fetch("the statistics of the nodes") {
                try hasty.list("/v1/nodes/stats", \NodeStatisticsListDocument.nodes)
            }
            let all = fetched ?? []
            return (all, CommandCounts(all, at: time))
        }
        let earlier = counts ?? (needsRates ? read().counts : nil)
        findings = reads.fetch("the findings") {
            try hasty.list("/v1/cluster/findings", \FindingListDocument.findings)
        }
        let active = summary.active_operations.filter { !$0.isMaintenance }
        operations = active.prefix(Self.listLimit).compactMap { operation in
            reads.fetch("operation \(Format.operationID(operation.id))") {
                try hasty.get("/v1/operations/\(operation.id)", as: OperationDocument.self)
            }
        }
        if active.count < summary.active_operations.count {
            let windows = reads.fetch("the maintenance windows") {
                try hasty.maintenances(openOnly: true)
            }
            maintenance_windows = windows ?? []
        }
        if summary.leader_id != nil, reads.fetch("the spec", { try hasty.spec() != nil }) == true {
            var request = APIRequest("GET", SpecCommand.planPath)
            request.timeout = .seconds(2)
            plan = reads.fetch("the autopilot's plan") { try hasty.specPlan(request) }
        }
        if counts == nil, let earlier {
            try Interrupt.sleep(earlier.time + Self.rateInterval - .now)
        }
        let latest = read()
        statistics = latest.statistics
        counts = latest.counts
        requests_per_second = earlier.map(latest.counts.rates(since:))
        warnings = reads.warnings.isEmpty ? nil : reads.warnings
    }

    /// By node id.
    var usage: [String: NodeUsageDocument] {
        Dictionary(statistics.compactMap { node in node.usage.map { (node.node_id, $0) } }) {
            first, _ in first
        }
    }

    /// - Parameter width: Of the screen, in columns.
    func lines(width: Int) -> [StyledText] {
        let verdict = cluster.verdict(shardCount: shards.count { $0.slot_count > 0 })
        let head = ([verdict] + reasons).flatMap { $0.wrapped(width: width) }
        let archive = cluster.archive.map { [$0.line] } ?? []
        let totals: [StyledText] = [load] + omissions
        let facts: [StyledText] = totals + [leadership] + archive + autopilot + activity
        let foot = (facts + OptionalReads.lines(of: warnings ?? [])).flatMap {
            $0.wrapped(width: width)
        }
        return Array([head, StatusTable(self).lines(width: width), foot].joined(separator: [""]))
    }

    private var reasons: [StyledText] {
        guard let findings else { return cluster.failedChecks.map { "  \($0)" } }
        // Reports are missing for a moment after every start.
        let relevant = findings.filter { $0.code != "reports_missing" }
        let width = relevant.map(\.severity.count).max() ?? 0
        let indent = String(repeating: " ", count: width + 4)
        var lines: [StyledText] = []
        for finding in relevant.prefix(Self.listLimit) {
            let gap = String(repeating: " ", count: width - finding.severity.count)
            lines.append("  \(finding.severity, finding.style)\(gap)  \(finding.evidence)")
            for fact in finding.facts ?? [] { lines.append("\(indent)- \(fact)") }
        }
        if relevant.count > Self.listLimit {
            lines.append("  and \(relevant.count - Self.listLimit) more")
        }
        if cluster.leader_id == nil, let own = nodes.first(where: \.is_self) {
            lines.append(
                """
                  This status was reported by \(own.address). If that node is cut off from the \
                cluster, query another node.
                """)
        }
        if cluster.health != "healthy" { lines.append("  Run 'emberctl findings' for advice.") }
        return lines
    }

    private var leadership: StyledText {
        guard let leader = nodes.first(where: \.is_leader) else { return "No leader is known." }
        let voters = nodes.count { $0.raft_role == "voter" }
        let tolerance = cluster.failure_tolerance
        return "Raft leader: \(leader.address). Voters: \(voters), of which \(tolerance) may fail."
    }

    /// Keys and memory are those of the primaries that have answered.
    private var load: StyledText {
        let usage = usage
        let primaries = shards.filter { $0.slot_count > 0 }.compactMap { usage[$0.primary_id] }
        let rate = requests_per_second.map { Format.count($0.values.reduce(0, +)) } ?? "-"
        let keys = Format.count(primaries.reduce(0) { $0 + $1.key_count }, "key")
        let used = Format.bytes(primaries.reduce(0) { $0 + $1.memory_bytes })
        let start: StyledText = "Load: \(rate) requests/s. \(keys) in \(used)"
        let percents = primaries.compactMap(\.memoryPercent)
        guard percents.count == primaries.count, let fullest = percents.max() else {
            return "\(start)."
        }
        // Each limit may be the largest integer.
        let limits = primaries.map { Int128($0.memory_limit_bytes ?? 0) }
        let limit = Format.bytes(limits.reduce(0, +))
        guard !cluster.hasOneShard else { return "\(start) of \(limit); \(fullest)% full." }
        return "\(start) of \(limit); fullest shard \(fullest)%."
    }

    /// Says so if ``load`` does not cover all shards.
    private var omissions: [StyledText] {
        let usage = usage
        let count = shards.count { $0.slot_count > 0 && usage[$0.primary_id] == nil }
        guard count > 0 else { return [] }
        let missing = Format.count(count, "shard")
        return ["These totals exclude \(missing) whose primary did not respond."]
    }

    private var autopilot: [StyledText] {
        guard let plan else { return [] }
        if plan.is_converged {
            let isCrowded = plan.blockers.contains { $0.code == "too_few_domains" }
            let limit =
                isCrowded
                ? ", but there are too few zones or hosts to separate each shard's nodes" : ""
            return ["Spec: \("converged", .green)\(limit)."]
        }
        let steps = plan.steps.isEmpty ? "" : ", \(Format.count(plan.steps.count, "step")) to go"
        let reason = plan.reasons.first.map { ": \($0)" } ?? ""
        return ["Spec: \("not converged", .yellow)\(steps)\(reason)."]
    }

    private var activity: [StyledText] {
        var lines: [StyledText] = operations.filter(\.isRunning).map { operation in
            let reason = operation.reason.map { ". Reason: \($0)" } ?? ""
            let id = Format.operationID(operation.id)
            return "\(operation.title, .cyan) \(id): \(operation.progress.summary)\(reason)"
        }
        for maintenance in maintenance_windows.reversed().prefix(Self.listLimit) {
            let scope = maintenance.scope.text { id in
                nodes.first { $0.id == id }?.shownAddress ?? Format.id(id)
            }
            let reason = maintenance.reasons.first.map { ": \($0)" } ?? ""
            // The owner of a rolling restart still fits.
            let owner = Format.cut(maintenance.owner, to: 40)
            let state: StyledText = "\(maintenance.styledState) for \(owner)\(reason)"
            lines.append("\("maintenance", .cyan) \(maintenance.shortID): \(scope), \(state)")
        }
        let hidden = cluster.active_operations.count - lines.count
        return hidden > 0 ? lines + ["and \(Format.count(hidden, "more operation"))"] : lines
    }
}

extension ActiveOperationDocument {
    fileprivate var isMaintenance: Bool { kind == OperationKind.maintenance.rawValue }
}

extension ClusterDocument {
    /// Whether it has the keyspace `databases`, in which no slot moves.
    var hasOneShard: Bool { keyspace == KeyspaceArgument.databases.rawValue }

    /// - Parameter shardCount: The shards with slots. The document counts only those that serve.
    func verdict(shardCount: Int) -> StyledText {
        let style: Style = health == "healthy" ? .green : health == "degraded" ? .yellow : .red
        func share(_ part: Int, of whole: Int, _ noun: String) -> String {
            (part == whole ? "" : "\(Format.count(part)) of ") + Format.count(whole, noun)
        }
        let alive = share(nodes_by_health.alive, of: node_count, "node") + " alive"
        let served = share(slots_served, of: slots_assigned + slots_unassigned, "slot") + " served"
        let facts =
            hasOneShard
            ? ["keyspace databases", alive, slots_served > 0 ? "all keys served" : "no key served"]
            : [Format.count(shardCount, "shard"), alive, served]
        return "Cluster \(Format.id(id)) is \(health, style): \(facts.joined(separator: ", "))"
    }

    /// The reasons for the verdict, each once. Two checks do not count for it.
    var failedChecks: [String] {
        checks.filter {
            !$0.is_ok && !["tolerates_failure", "automation_enabled"].contains($0.name)
        }
        .map(\.message).withoutRepeats
    }
}

extension NodeDocument {
    /// A member has no address after another node has taken it over.
    var shownAddress: String { host.isEmpty ? "-" : address }

    var styledHealth: StyledText {
        let name = health == "left" ? "stopped" : health
        return StyledText(name, health == "alive" ? .green : health == "suspect" ? .yellow : .red)
    }
}

extension FindingDocument {
    var style: Style { severity == "critical" ? .red : severity == "warning" ? .yellow : .dim }
}
