import APIDocuments
import HostSystem

/// One run of `emberctl rolling-restart`.
///
/// It asks for the maintenances of all waves at the start. The cluster then hands shards over to
/// nodes that have restarted, and spreads no primaries between two waves. These maintenances have
/// one owner, and are all the state that `--resume` needs: a wave is done if its own has `ended`.
final class RollingRestart {
    /// The plan or the result. With `-o json` it is the output.
    private struct Report: Encodable {
        var owner: String
        /// Node ids.
        var waves: [[String]]
        /// Nodes that an earlier run has restarted.
        var skipped_node_count: Int
    }

    /// Thrown when a wave that is waiting would stop too many voters.
    private struct OutdatedPlan: Error {}

    private static let ownerPrefix = "rolling-restart-"

    private let command: RollingRestartCommand
    private let client: APIClient
    private let session: MaintenanceSession
    private var report: Report
    private var nodes: [NodeDocument]
    /// The ids of the nodes that are left. One that joins meanwhile is new, and needs no restart.
    private var pending: Set<String>
    /// The voters that the latest plan has assumed.
    private var plannedVoterIDs: Set<String> = []
    /// The maintenances that an earlier run has left open, the oldest first.
    private let inherited: [MaintenanceWindowDocument]

    private var output: OutputFormat { command.options.output }

    /// The inherited maintenances that go on as they are, whatever the options of this run.
    private var adopted: [MaintenanceWindowDocument] {
        inherited.filter { $0.isGranted && !$0.node_ids.isEmpty }
    }

    init(_ command: RollingRestartCommand, client: APIClient) throws {
        self.command = command
        self.client = client
        session = MaintenanceSession(client: client, options: command.holding)
        try client.topology()
        nodes = try client.nodesThroughLeader()
        let all = try client.maintenances(openOnly: false)
            .filter { $0.owner.hasPrefix(Self.ownerPrefix) }
        if !command.resume { try Self.checkStart(nodes, all) }
        let fresh = Self.ownerPrefix + RFC3339.string(milliseconds: NodeClock.wallMilliseconds())
        guard let owner = command.resume ? all.first?.owner : fresh else {
            throw CommandError(
                "there is no rolling restart to resume",
                hint: "run the command without --resume")
        }
        let own = all.filter { $0.owner == owner }
        let done = own.filter {
            $0.state == MaintenanceState.ended.rawValue && $0.granted_at != nil
        }
        pending = Set(nodes.map(\.id)).subtracting(done.flatMap(\.node_ids))
        inherited = own.filter(\.isOpen).reversed()
        report = Report(owner: owner, waves: [], skipped_node_count: nodes.count - pending.count)
    }

    private static func checkStart(
        _ nodes: [NodeDocument], _ earlier: [MaintenanceWindowDocument]
    ) throws {
        if let open = earlier.first(where: \.isOpen) {
            throw CommandError(
                "an earlier rolling restart (\(open.owner)) is not finished",
                hint: """
                    to continue an interrupted rolling restart, add --resume; to abandon it, \
                    find its maintenance windows with 'emberctl maintenance list' and cancel \
                    them with 'emberctl operation cancel'
                    """)
        }
        let down = nodes.filter { $0.health != "alive" }
        guard down.isEmpty else {
            throw CommandError(
                "cannot start a rolling restart, because not all nodes are alive",
                details: down.map { "\($0.shownAddress) is down" },
                hint: """
                    start or remove the nodes that are down; to continue a failed rolling \
                    restart, add --resume
                    """,
                status: .unhealthy)
        }
    }

    // MARK: Planning

    /// Shows the waves and asks. Returns whether they are to be run.
    func review() throws -> Bool {
        let waves = try adopted.map(\.node_ids) + plan(after: adopted)
        report.waves = waves
        guard !waves.isEmpty else {
            try output.print(report) { ["Nothing to do: \(report.owner) has restarted all nodes."] }
            return false
        }
        var lines = try lines(of: waves)
        // The maintenances of an earlier run would be in the way of a dry run.
        if inherited.isEmpty {
            let blockers = try waves.flatMap { try request(for: $0).plan(with: client).blockers }
            for message in blockers.map(\.message).withoutRepeats {
                lines.append("\("warning:", .yellow) currently blocked: \(message)")
            }
        }
        guard !command.change.dryRun else {
            try output.print(report) { lines + ["This was a dry run. Nothing was changed."] }
            return false
        }
        for line in lines { output.say(line) }
        if !command.change.yes { try Terminal.confirm("Apply this plan?") }
        return true
    }

    private func lines(of waves: [[String]]) throws -> [StyledText] {
        var table = Table(["WAVE", "NODE", "ADDRESS", "ROLE", "ZONE", "RAFT"])
        for (index, wave) in waves.enumerated() {
            for node in nodes where wave.contains(node.id) {
                table.add(plain: [
                    "\(index + 1)", Format.id(node.id), node.shownAddress, node.role,
                    node.zone.isEmpty ? "-" : node.zone, node.raft_role == "voter" ? "voter" : "-",
                ])
            }
        }
        let handovers = Format.count(try planner().handoverCount(of: waves), "handover")
        let size = "\(Format.count(pending.count, "node")) in \(Format.count(waves.count, "wave"))"
        var lines = table.lines + ["restart \(size), with \(handovers)"]
        if report.skipped_node_count > 0 {
            let skipped = Format.count(report.skipped_node_count, "node")
            lines.append("skip \(skipped) that \(report.owner) has restarted")
        }
        return [StyledText("Plan:", .bold)] + lines.map { "  \($0)" }
    }

    /// The waves that follow these maintenances. They begin with the nodes that are down, which
    /// other waves may have to wait for.
    private func plan(after granted: [MaintenanceWindowDocument]) throws -> [[String]] {
        let first = Set(granted.flatMap(\.node_ids))
        let down = nodes.filter { $0.health != "alive" && !first.contains($0.id) }.map(\.id)
            .filter(pending.contains)
        let rest = try planner(without: first.union(down)).waves
        plannedVoterIDs = nodes.voterIDs
        return ([down] + rest).filter { !$0.isEmpty }
    }

    private func planner(without earlier: Set<String> = []) throws -> WavePlanner {
        let settings = try client.get("/v1/cluster/config", as: ClusterConfigDocument.self).values
        let keepsWrites = command.change.overrides.allSatisfy { !$0.hasPrefix("stops_") }
        let shards = keepsWrites ? try client.topology().shards : []
        let floors = Dictionary(shards.map { ($0.id, $0.copy_floor ?? 1) }, uniquingKeysWith: max)
        // Nodes of the previous release report no floor, so their settings decide.
        let needsReplica =
            settings["durability"]?.description == "sync"
            && settings["sync_without_replicas"]?.description == "refuse"
            && keepsWrites
        let serving = Set(nodes.filter { $0.slot_count > 0 }.map(\.shard_id))
        let members = nodes.map { node in
            WavePlanner.Node(
                id: node.id, shard: serving.contains(node.shard_id) ? node.shard_id : nil,
                zone: node.zone, isPrimary: node.role == "primary",
                isVoter: node.raft_role == "voter",
                mayTakeOver: node.promotion_rule != "must_not",
                isDone: !pending.contains(node.id) || earlier.contains(node.id),
                floor: floors[node.shard_id] ?? 1)
        }
        return WavePlanner(members, requiredMembers: needsReplica ? 2 : 1)
    }

    private func request(for wave: [String]) -> WindowRequest {
        let body = MaintenanceWindowRequestDocument(
            node_ids: wave, owner: report.owner,
            ttl_ms: Int64(command.holding.ttl.duration.milliseconds), end_on_restart: false)
        return WindowRequest(body: body, options: command.change)
    }

    // MARK: Running

    func run() throws {
        let start = ContinuousClock.now
        let planned = report.waves
        report.waves = []
        var used: MaintenanceWindowDocument?
        do {
            try Interrupt.catching {
                for maintenance in inherited where !maintenance.isGranted {
                    session.hold(maintenance)
                }
                session.cancel()
                used = adopted.first
                for maintenance in adopted { session.hold(maintenance) }
                // The plan begins with their waves.
                try enqueue(Array(planned.dropFirst(adopted.count)))
                while !session.held.isEmpty {
                    guard let wave = try nextWave() else { continue }
                    used = wave
                    try restart(wave)
                    try replanIfNeeded(after: wave)
                    try session.end(wave)
                    used = nil
                }
            }
        } catch let error as CommandError {
            session.abandon(keeping: used)
            if used != nil || pending.count < nodes.count {
                Terminal.note("The rolling restart has stopped. Add --resume to continue.")
            }
            throw error
        }
        try output.print(report) {
            let count = Format.count(report.waves.joined().count, "node")
            let waves = Format.count(report.waves.count, "wave")
            return ["Restarted \(count) in \(waves), in \(Format.duration(.now - start))."]
        }
    }

    /// Requests the maintenances of these waves, behind those that are granted.
    private func enqueue(_ waves: [[String]]) throws {
        let granted = session.held
        do {
            for wave in waves { session.hold(try request(for: wave).send(with: client)) }
        } catch let error as CommandError where error.code == .blocked {
            guard try newVotersRuleOut(waves) else { throw error }
            try replan(after: granted)
        }
    }

    /// Waits until a wave is granted.
    ///
    /// - Returns: Nil if the waves had to be planned again.
    private func nextWave() throws -> MaintenanceWindowDocument? {
        do {
            return try session.waitForGrant {
                if try newVotersRuleOut(session.held.map(\.node_ids)) { throw OutdatedPlan() }
            }
        } catch is OutdatedPlan {
            try replan(after: [])
            return nil
        }
    }

    private func restart(_ wave: MaintenanceWindowDocument) throws {
        nodes = try client.nodesThroughLeader()
        let members = nodes.filter { wave.node_ids.contains($0.id) }
        let number = "\(report.waves.count + 1) of \(report.waves.count + session.held.count)"
        output.say("Wave \(number): restarting \(Format.count(members.count, "node")).")
        // A node that is down cannot answer, and counts as one whose certificate was accepted.
        let accepted = members.filter { (try? certificateFault(of: $0, isRetried: false)) == nil }
        let codes = try session.run(members.count, limit: command.parallel ?? .max, under: wave) {
            try ChildProcess(
                ["/bin/sh", "-c", command.exec], variables: members[$0].variables, output: output)
        }
        let failures = codes.filter { $0.value != 0 }.sorted { $0.key < $1.key }
        guard failures.isEmpty else {
            throw CommandError(
                "the --exec command failed",
                details: failures.map { "\(members[$0.key].address): exit code \($0.value)" })
        }
        try session.waitForNodes(of: wave, after: members.boots(of: wave))
        try checkCertificates(of: accepted)
        pending.subtract(wave.node_ids)
        report.waves.append(wave.node_ids)
    }

    /// The restart command may install other files, and a node is ready with any certificate.
    /// The other nodes probably have the same files, so going on would lock clients out of all.
    private func checkCertificates(of restarted: [NodeDocument]) throws {
        let faults = try restarted.compactMap { try certificateFault(of: $0, isRetried: true) }
        guard !faults.isEmpty else { return }
        throw CommandError(
            "the restart has loaded TLS files that lock clients out", details: faults,
            hint: "fix the files on all nodes before you continue", status: .unhealthy)
    }

    private func certificateFault(of node: NodeDocument, isRetried: Bool) throws -> String? {
        var request = APIRequest("GET", "/v1/nodes/\(node.id)/health")
        request.isRetried = isRetried
        let health: HealthReportDocument = try client.send(request).decode()
        return health.checks.first { $0.name == "certificate_accepted" && !$0.is_ok }
            .map { "\(node.address): \($0.message)" }
    }

    // MARK: Planning again

    /// Voters and the members of shards may have changed, so that a wave would never be granted.
    private func replanIfNeeded(after wave: MaintenanceWindowDocument) throws {
        nodes = try client.nodesThroughLeader()
        let planner = try planner()
        let later = session.held.filter { $0.id != wave.id }
        guard !later.allSatisfy({ $0.isOpen && planner.allows($0.node_ids) }) else { return }
        try replan(after: [wave])
    }

    /// Reads the nodes again. A new cluster is still choosing its voters, and any cluster may
    /// change them while the user reviews the plan.
    ///
    /// - Returns: Whether the voters have changed so that one of these waves cannot stop.
    private func newVotersRuleOut(_ waves: [[String]]) throws -> Bool {
        nodes = try client.nodesThroughLeader()
        guard nodes.voterIDs != plannedVoterIDs else { return false }
        return try !waves.allSatisfy(planner().allows)
    }

    /// Replaces all maintenances except `granted`.
    private func replan(after granted: [MaintenanceWindowDocument]) throws {
        output.say(
            """
            The cluster state changed, so the restart order of the remaining nodes was planned \
            again.
            """)
        session.cancel(except: granted)
        try enqueue(plan(after: granted))
    }
}

extension [NodeDocument] {
    fileprivate var voterIDs: Set<String> { Set(filter { $0.raft_role == "voter" }.map(\.id)) }
}

extension NodeDocument {
    /// A node that the command starts would take names with `EMBER_` for its settings.
    fileprivate var variables: [String: String] {
        [
            "NODE_ID": id, "NODE_ADDRESS": address, "NODE_HOST": host, "NODE_PORT": "\(resp_port)",
            "NODE_HOST_LABEL": host_label ?? host, "NODE_ZONE": zone,
        ]
    }
}
