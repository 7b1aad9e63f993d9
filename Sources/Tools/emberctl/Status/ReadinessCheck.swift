// A change is acknowledged as soon as it is committed, but its effects take a moment longer: other
// nodes apply it, new members become voters, replicas copy their data and primaries get leases. A
// script that continues at once races with all of these. `emberctl wait` and `emberctl dev up`
// therefore repeat this check until nothing is missing.

import APIDocuments

/// Finds out whether a cluster has settled. All requests go to one member, which forwards them, so
/// the other members need not be reachable from this machine.
struct ReadinessCheck {
    /// The number of learners that the leader keeps beside the voters, if it has enough members.
    private static let standbyCount = 2
    /// Even the last request outlasts a forwarded one, so that the error names the silent member.
    private static let requestTimeoutMin = Duration.seconds(4)
    /// How long the replicas of a shard get to reach one offset, before the check starts over.
    private static let catchUpTimeout = Duration.seconds(1)
    /// These operations change members or roles, so they count even with ``allowsOperations``.
    private static let membershipKinds: Set<OperationKind> = [
        .bootstrap, .join, .failover, .membership,
    ]

    let client: APIClient
    /// No request waits much longer than this.
    let deadline: ContinuousClock.Instant
    /// Every member must also report the verdict `healthy`.
    var requiresHealth = false
    /// Members that are dead or stopped are skipped.
    var allowsDownNodes = false
    /// Operations on keys and slots may still be running.
    var allowsOperations = false

    /// What is still missing, as clauses. The list is empty if the cluster has settled.
    ///
    /// - Throws: A ``CommandError`` with the status `unavailable` if a member does not answer.
    func blockers() throws -> [String] {
        do {
            return try firstBlockers()
        } catch let error as CommandError where error.code == .notFound {
            return ["a node joined or left the cluster during the check: \(error.message)"]
        }
    }

    /// A read that is not retried, because the caller repeats the whole check.
    func request(_ path: String, query: [String: String] = [:]) -> APIRequest {
        var request = APIRequest("GET", path, query: query)
        request.isRetried = false
        request.deadline = deadline
        request.timeout = min(request.timeout, max(deadline - .now, Self.requestTimeoutMin))
        return request
    }

    /// Returns at the first step that finds a blocker, because the later steps depend on it.
    private func firstBlockers() throws -> [String] {
        // 1) Members and slots, with everything that was committed before this check began.
        let topology: TopologyDocument = try get("/v1/topology", ["consistency": "linearizable"])
        guard let leader = topology.leader_id else { return ["no leader is known"] }
        let absences = topology.nodes.compactMap { absence(of: $0, in: topology) }
        guard absences.isEmpty else { return absences }
        if let blocker = try quarantineBlocker(in: topology) { return [blocker] }

        // 2) The voters. The next step then shows that every member knows them.
        let raft: RaftDocument = try get("/v1/raft", ["node_id": leader])
        if let blocker = try votingBlocker(in: raft, of: topology) { return [blocker] }

        // 3) Each member's own view, and each primary's links to its replicas.
        for node in topology.nodes where node.health == "alive" {
            let found = try blockers(at: node, in: topology)
            guard found.isEmpty else { return found }
        }
        return try topology.shards.flatMap { try replicationBlockers(of: $0, in: topology) }
    }

    private func absence(of node: TopologyNodeDocument, in topology: TopologyDocument) -> String? {
        guard node.health != "alive" else { return nil }
        let health = node.health == "left" ? "stopped" : node.health
        let state = "\(topology.name(ofNode: node.id)) is \(health)"
        guard allowsDownNodes, node.health != "suspect" else { return state }
        let hasLiveReplica = topology.nodes.contains {
            $0.shard_id == node.shard_id && $0.health == "alive"
        }
        guard node.role == "primary", hasLiveReplica else { return nil }
        return "\(state), and no replica has taken over"
    }

    /// A slot that was taken from a shard cannot be assigned until that shard has let go of it.
    private func quarantineBlocker(in topology: TopologyDocument) throws -> String? {
        guard !topology.unassigned_slots.isEmpty else { return nil }
        let ranges = try client.list(
            request("/v1/slots", query: ["state": "unassigned"]), \SlotListDocument.ranges)
        let shards: [String] = ranges.compactMap { $0.quarantine_shard_id }
        return shards.first.map {
            """
            \(topology.name(ofShard: $0)) has not yet confirmed that it has stopped serving the \
            unassigned slots
            """
        }
    }

    private func votingBlocker(
        in raft: RaftDocument, of topology: TopologyDocument
    ) throws -> String? {
        guard raft.role == "leader" else { return "the leader is changing" }
        guard !raft.is_joint else { return "the voters are changing" }
        guard raft.applied_index >= raft.last_log_index else {
            return "the leader has not applied all entries of its log"
        }
        // While members are down, there may be too few candidates for a full set of voters.
        guard topology.nodes.allSatisfy({ $0.health == "alive" }) else { return nil }
        let voterStatus = raft.voter_status
        guard voterStatus.voter_count == voterStatus.voter_target else {
            let count = Format.count(voterStatus.voter_count, "voter")
            return "the cluster has \(count), and should have \(voterStatus.voter_target)"
        }
        // Just after a join, the leader's target does not count the new member yet. Such a member
        // is outside the Raft group although the group has room for it.
        guard voterStatus.standby_count < Self.standbyCount else { return nil }
        let group = Set(raft.members.compactMap { $0.node_id })
        for node in topology.nodes where !group.contains(node.id) {
            let details: NodeDocument = try get("/v1/nodes/\(node.id)")
            if details.voting != "never" { return "\(node.address) has not joined the Raft group" }
        }
        return nil
    }

    private func blockers(
        at node: TopologyNodeDocument, in topology: TopologyDocument
    ) throws -> [String] {
        // A member answers a linearizable read only after it has applied all committed entries.
        let view: ClusterDocument = try get(
            "/v1/cluster", ["node_id": node.id, "consistency": "linearizable"])
        let operations = view.active_operations.filter { isAwaited($0) }
        guard operations.isEmpty else {
            return operations.map { "the \(Format.words($0.kind)) \($0.id) is still running" }
        }
        guard view.revision == topology.revision, view.leader_id == topology.leader_id else {
            return ["the topology is still changing"]
        }
        let report: HealthReportDocument = try get("/v1/nodes/\(node.id)/health")
        var found = report.checks.filter { !$0.is_ok && !$0.is_advisory }.map { $0.message }
        let aliveCount = topology.nodes.count { $0.health == "alive" }
        if view.nodes_by_health.alive != aliveCount {
            found.append(
                "the node sees \(view.nodes_by_health.alive) nodes alive instead of \(aliveCount)")
        }
        if requiresHealth, view.health != "healthy" {
            found.append(
                view.failedChecks.first ?? "the node reports the cluster as \(view.health)")
        }
        return found.map { "\(node.address): \($0)" }
    }

    private func isAwaited(_ operation: ActiveOperationDocument) -> Bool {
        guard let kind = OperationKind(rawValue: operation.kind) else { return !allowsOperations }
        // A script that holds a maintenance would otherwise wait for itself.
        guard kind != .maintenance else { return false }
        // An export stays in these phases until an operator acts.
        if kind == .keyExport, ["following", "halted"].contains(operation.phase) { return false }
        return !allowsOperations || Self.membershipKinds.contains(kind)
    }

    /// The log lists a replica as in sync even while it reconnects, or lacks the last writes.
    private func replicationBlockers(
        of shard: ShardDocument, in topology: TopologyDocument
    ) throws -> [String] {
        let replicas = shard.replica_ids.filter { topology.node(withID: $0)?.health == "alive" }
        guard !replicas.isEmpty else { return [] }
        let path = "/v1/shards/\(shard.id)/replication"
        var links: ShardReplicationDocument = try get(path)
        // The target is fixed, because replicas are always a little behind while clients write.
        let target = links.offset
        let end = ContinuousClock.now + Self.catchUpTimeout
        while true {
            let connected = links.replicas.filter { $0.link == "connected" }
            let caughtUp = connected.filter { ($0.offset ?? 0) >= target }.map { $0.node_id }
            let behind = replicas.filter { !caughtUp.contains($0) }
            guard !behind.isEmpty, ContinuousClock.now < end else {
                return behind.map { "\(topology.name(ofNode: $0)) is behind its primary" }
            }
            try Interrupt.sleep(.milliseconds(20))
            links = try get(path)
        }
    }

    private func get<T: Decodable>(_ path: String, _ query: [String: String] = [:]) throws -> T {
        try client.send(request(path, query: query)).decode()
    }
}
