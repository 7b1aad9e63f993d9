import APIDocuments

/// What `emberctl status` shows. With `-o json` it is the output.
struct ClusterStatus: Codable {
    var cluster: ClusterDocument
    /// Nil if the node could not say.
    var problems: [FindingDocument]?
    var shards: [ShardDocument]
    var nodes: [NodeDocument]
    var statistics: [NodeStatisticsDocument]
    /// Those that run.
    var operations: [OperationDocument]
}

extension ClusterStatus {
    /// More problems or operations would push the table off the screen.
    private static let listLimit = 8

    /// Needs one node, and no leader. What that node must ask others for may be missing.
    init(asking client: APIClient) throws {
        shards = try client.topology().shards
        let summary: ClusterDocument = try client.get("/v1/cluster")
        cluster = summary
        nodes = try client.list("/v1/nodes", \NodeListDocument.nodes)
        let hasty = client.pinned(to: client.endpoint, retryTimeout: .zero)
        problems = try? hasty.list("/v1/cluster/problems", \FindingListDocument.problems)
        statistics = (try? hasty.list("/v1/nodes/stats", \NodeStatisticsListDocument.nodes)) ?? []
        operations = summary.active_operations.prefix(Self.listLimit).compactMap { operation in
            try? hasty.get("/v1/operations/\(operation.id)", as: OperationDocument.self)
        }
    }

    var lines: [StyledText] {
        let sections = [[cluster.verdict] + reasons, table.lines, [leadership] + activity]
        return Array(sections.joined(separator: [""]))
    }

    private var reasons: [StyledText] {
        guard let problems else { return cluster.failedConditions.map { "  \($0)" } }
        // Reports are missing for a moment after every start.
        let relevant = problems.filter { $0.code != "reports_missing" }
        let width = relevant.map(\.severity.count).max() ?? 0
        var lines: [StyledText] = relevant.prefix(Self.listLimit).map { finding in
            let gap = String(repeating: " ", count: width - finding.severity.count)
            return "  \(finding.severity, finding.style)\(gap)  \(finding.evidence)"
        }
        if relevant.count > Self.listLimit {
            lines.append("  and \(relevant.count - Self.listLimit) more")
        }
        if cluster.leader_id == nil, let own = nodes.first(where: \.is_self) {
            lines.append(
                "  This is the view of \(own.address). If it is cut off, ask another node.")
        }
        if cluster.health != "healthy" { lines.append("  'emberctl problems' says what to do.") }
        return lines
    }

    private var leadership: StyledText {
        guard let leader = nodes.first(where: \.is_leader) else { return "No leader is known." }
        let voters = nodes.count { $0.raft_role == "voter" }
        let tolerance = cluster.failure_tolerance
        return "Raft leader: \(leader.address). Voters: \(voters), of which \(tolerance) may fail."
    }

    private var activity: [StyledText] {
        let hidden = cluster.active_operations.count - operations.count
        let lines: [StyledText] = operations.filter(\.isRunning).map {
            "\($0.title, .cyan) \($0.id): \($0.progress.summary)"
        }
        return hidden > 0 ? lines + ["and \(Format.count(hidden, "more operation"))"] : lines
    }

    /// The shards in the order of their slots, each with its primary first.
    private var table: Table {
        var table = Table(
            [
                "SHARD", "SLOTS", "NODE", "ADDRESS", "ROLE", "ZONE", "STATE", "LAG", "KEYS",
                "MEMORY",
            ], rightAligned: ["LAG", "KEYS", "MEMORY"])
        let usage = Dictionary(
            statistics.compactMap { node in node.usage.map { (node.node_id, $0) } }
        ) { first, _ in first }
        let shardsByID = Dictionary(shards.map { ($0.id, $0) }) { first, _ in first }
        var previous = ""
        for node in nodes.sorted(by: { precedes($0, $1, shardsByID) }) {
            let shard = shardsByID[node.shard_id]
            let link = shard.flatMap { usage[$0.primary_id] }?.replicas
                .first { $0.node_id == node.id }
            let isFirst = node.shard_id != previous
            previous = node.shard_id
            table.add([
                StyledText(isFirst ? Format.id(node.shard_id) : ""),
                StyledText(isFirst ? Format.slots(shard?.slots ?? [], limit: 2) : ""),
                StyledText(Format.id(node.id)), StyledText(node.shownAddress),
                StyledText(node.role),
                StyledText(node.zone.isEmpty ? "-" : node.zone), Self.state(of: node, link),
                Self.lag(link),
                StyledText(usage[node.id].map { Format.count($0.key_count) } ?? "-"),
                Self.memory(usage[node.id]),
            ])
        }
        return table
    }

    private func precedes(
        _ left: NodeDocument, _ right: NodeDocument, _ shards: [String: ShardDocument]
    ) -> Bool {
        func rank(_ node: NodeDocument) -> (Int, String, Int, String, UInt16) {
            let shard = shards[node.shard_id]
            let start = shard?.slots.first?.start
            // Shards without slots come last, in the order of their primaries' addresses.
            let name =
                start == nil ? nodes.first { $0.id == shard?.primary_id }?.address ?? "" : ""
            return (start ?? .max, name, node.role == "primary" ? 0 : 1, node.host, node.resp_port)
        }
        return rank(left) < rank(right)
    }

    private static func state(of node: NodeDocument, _ link: LinkedReplicaDocument?) -> StyledText {
        guard node.health == "alive", let link, link.link != "connected" else {
            return node.styledHealth
        }
        return StyledText(link.link, .yellow)
    }

    private static func lag(_ link: LinkedReplicaDocument?) -> StyledText {
        guard let link, link.link == "connected", let lag = link.lag_ms else { return "-" }
        return StyledText(Format.duration(.milliseconds(lag)), lag >= 1_000 ? .yellow : .plain)
    }

    private static func memory(_ usage: NodeUsageDocument?) -> StyledText {
        guard let usage else { return "-" }
        let used = Format.bytes(usage.memory_bytes)
        guard let limit = usage.memory_limit_bytes, limit >= 100 else { return StyledText(used) }
        let percent = usage.memory_bytes / (limit / 100)
        return StyledText("\(used) (\(percent)%)", percent >= 90 ? .yellow : .plain)
    }
}

extension ClusterDocument {
    var verdict: StyledText {
        let style: Style = health == "healthy" ? .green : health == "degraded" ? .yellow : .red
        func share(_ part: Int, of whole: Int, _ noun: String) -> String {
            (part == whole ? "" : "\(Format.count(part)) of ") + Format.count(whole, noun)
        }
        let facts = [
            Format.count(shard_count, "shard"),
            share(nodes.alive, of: node_count, "node") + " alive",
            share(slots_served, of: slots_assigned + slots_unassigned, "slot") + " served",
        ]
        return "Cluster \(Format.id(id)) is \(health, style): \(facts.joined(separator: ", "))"
    }

    /// The reasons for the verdict, each once. Two conditions do not count for it.
    var failedConditions: [String] {
        var seen: Set<String> = []
        return conditions.filter {
            !$0.is_ok && !["tolerates_failure", "automation_enabled"].contains($0.type)
        }
        .map(\.message).filter { seen.insert($0).inserted }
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
