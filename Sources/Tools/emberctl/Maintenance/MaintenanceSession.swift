import APIDocuments
import ArgumentParser

/// The options of the commands that hold a maintenance.
struct SessionOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The duration after which a maintenance window expires unless it is renewed.",
            valueName: "duration"))
    var ttl = TimeSpan(.seconds(900))

    @Option(
        help: ArgumentHelp(
            "How long to wait for the window to be granted, and for the nodes to come back.",
            valueName: "duration"))
    var timeout = TimeSpan(.seconds(3_600))

    func validate() throws {
        guard (Duration.seconds(1) ... .seconds(86_400)).contains(ttl.duration) else {
            throw ValidationError("--ttl must be from 1s to 24h.")
        }
    }
}

/// Holds maintenances for a command. All its waits renew them, so it needs no thread.
///
/// Use it inside ``Interrupt/catching(_:)``.
final class MaintenanceSession {
    private static let pollInterval = Duration.milliseconds(100)

    /// In the order of their requests, as they were read last.
    private(set) var held: [MaintenanceWindowDocument] = []

    private let client: APIClient
    private let options: SessionOptions
    private var renewalTime = ContinuousClock.now
    private var hasWarnedOfRenewal = false

    init(client: APIClient, options: SessionOptions) {
        self.client = client
        self.options = options
    }

    func hold(_ maintenance: MaintenanceWindowDocument) { held.append(maintenance) }

    /// Returns the first maintenance that is granted, and says why none is yet.
    ///
    /// - Parameter check: Runs repeatedly while none is granted, and throws to end the wait.
    func waitForGrant(checking check: () throws -> Void = {}) throws -> MaintenanceWindowDocument {
        try wait(failure: "the maintenance window is not granted") {
            try refresh { APIRequest("GET", $0.path) }
            // The node that has answered may lag. A renewal goes through the log.
            if held.contains(where: \.isGranted) { try refresh(by: \.renewal) }
            if let closed = held.first(where: { !$0.isOpen }) { throw Self.loss(of: closed) }
            if held.contains(where: \.isGranted) { return nil }
            try check()
            return held[0].reasons
        }
        let granted = held.first(where: \.isGranted) ?? held[0]
        // Renewals should not depend on a node that is about to stop.
        let topology = try client.topology()
        for node in granted.node_ids.compactMap(topology.node(withID:)) {
            client.demote(client.endpoint(of: node))
        }
        return granted
    }

    /// Runs commands, at most `limit` at a time. None starts after a failure, or after the loss of
    /// the maintenance. That loss stops no command, because half a restart is worse than a whole.
    ///
    /// - Returns: The exit codes by the index of the command. One that has not started has none.
    /// - Throws: After a signal, which the commands get as SIGTERM, when they have ended.
    func run(
        _ count: Int, limit: Int, under maintenance: MaintenanceWindowDocument,
        start: (Int) throws -> ChildProcess
    ) throws -> [Int: Int32] {
        var running: [Int: ChildProcess] = [:]
        var codes: [Int: Int32] = [:]
        var failure: (any Error)?
        while true {
            for (index, child) in running {
                codes[index] = child.poll()
                if codes[index] != nil { running[index] = nil }
            }
            let next = codes.count + running.count
            let mayStart =
                next < count && running.count < limit && failure == nil && !Interrupt.isPending
                && codes.values.allSatisfy { $0 == 0 } && isHeld(maintenance)
            guard mayStart || !running.isEmpty else { break }
            do {
                if mayStart { running[next] = try start(next) } else { try pause() }
            } catch {
                failure = error
                guard Interrupt.isPending else { continue }
                Interrupt.reset()
                for child in running.values { child.terminate() }
            }
        }
        if let failure { throw failure }
        try Interrupt.check()
        return codes
    }

    /// Waits until the nodes of the maintenance run, are ready, and are in sync.
    ///
    /// - Parameter boots: The boot epochs of the nodes that must also have restarted.
    func waitForNodes(
        of maintenance: MaintenanceWindowDocument, after boots: [String: UInt64]
    ) throws {
        try wait(failure: "the nodes under maintenance are not back in service") {
            try checkHeld(maintenance)
            let nodes = try client.nodesThroughLeader().filter {
                maintenance.node_ids.contains($0.id)
            }
            let topology = try client.topology()
            var lacks = nodes.compactMap { $0.lack(in: topology, after: boots[$0.id]) }
            if lacks.isEmpty, let lack = try client.firstLack(of: nodes) {
                lacks = [lack]
            }
            return lacks.isEmpty ? nil : lacks
        }
    }

    /// Throws if the maintenance has expired, or somebody has ended it.
    func checkHeld(_ maintenance: MaintenanceWindowDocument) throws {
        if let known = held.first(where: { $0.id == maintenance.id }), !known.isOpen {
            throw Self.loss(of: known)
        }
    }

    /// Ends a maintenance whose work is done. Throws if it was lost before.
    func end(_ maintenance: MaintenanceWindowDocument) throws {
        try refresh(by: \.renewal)
        try checkHeld(maintenance)
        try client.send(APIRequest("DELETE", maintenance.path))
        held.removeAll { $0.id == maintenance.id }
    }

    /// Cancels the maintenances, so that none counts as done. One that it cannot cancel expires.
    func cancel(except kept: [MaintenanceWindowDocument] = []) {
        let keptIDs = Set(kept.map(\.id))
        // The last goes first, or it would be granted when an earlier one goes.
        for maintenance in held.reversed()
        where !keptIDs.contains(maintenance.id) && maintenance.isOpen {
            var request = APIRequest("POST", "/v1/operations/\(maintenance.id)/cancel")
            request.needsKey = false
            do {
                try client.send(request)
            } catch {
                warn("could not cancel maintenance window \(maintenance.shortID): \(error)")
            }
        }
        held.removeAll { !keptIDs.contains($0.id) }
    }

    /// Cleans up after an error. The maintenance in use stays, because its nodes may be down.
    func abandon(keeping used: MaintenanceWindowDocument?) {
        Interrupt.reset()
        cancel(except: used.map { [$0] } ?? [])
        guard let used, isHeld(used) else { return }
        Terminal.note("Maintenance window \(used.shortID) remains open until it expires.")
    }

    // MARK: Waiting and renewing

    /// A renewal also shows a loss, so a long time to live does not make them rare.
    private var renewalInterval: Duration {
        min(.milliseconds(held.map(\.ttl_ms).min() ?? 0) / 4, .seconds(30))
    }

    private func isHeld(_ maintenance: MaintenanceWindowDocument) -> Bool {
        held.contains { $0.id == maintenance.id && $0.isGranted }
    }

    /// Repeats the check while it returns reasons to wait. Each new reason is printed.
    private func wait(failure: String, for check: () throws -> [String]?) throws {
        let deadline = ContinuousClock.now + options.timeout.duration
        var notes = WaitNotes()
        while true {
            var reasons: [String]
            do {
                guard let found = try check() else { return }
                reasons = found
            } catch let error as CommandError where error.status == .unavailable {
                reasons = [error.message]
            }
            guard ContinuousClock.now < deadline else {
                throw CommandError(
                    "\(failure) after \(Format.duration(options.timeout.duration))",
                    details: reasons, status: .timedOut)
            }
            notes.show(reasons)
            try pause()
        }
    }

    /// Sleeps for a moment, and renews what is due. It throws only after a signal.
    private func pause() throws {
        try Interrupt.sleep(Self.pollInterval)
        let now = ContinuousClock.now
        guard now - renewalTime >= renewalInterval else { return }
        do {
            let granted = held.filter(\.isGranted)
            try refresh(by: \.renewal)
            renewalTime = now
            hasWarnedOfRenewal = false
            for lost in granted where !isHeld(lost) {
                warn(
                    """
                    maintenance window \(lost.shortID) has ended, so stopping its nodes may no \
                    longer be safe
                    """)
            }
        } catch {
            try Interrupt.check()
            if !hasWarnedOfRenewal {
                warn(
                    "could not renew the maintenance window, retrying: \(error)")
            }
            hasWarnedOfRenewal = true
        }
    }

    /// Replaces each open maintenance with the reply to its request.
    private func refresh(by request: (MaintenanceWindowDocument) -> APIRequest) throws {
        for (index, maintenance) in held.enumerated() where maintenance.isOpen {
            var request = request(maintenance)
            // A node that hangs must leave time to ask another one.
            request.timeout = min(max(renewalInterval, .seconds(1)), .seconds(5))
            do {
                held[index] = try client.send(request).decode()
            } catch let error as CommandError where error.status == .failure {
                // It is over, or this node does not know it yet.
                held[index] = try client.get(
                    maintenance.path, query: ["consistency": "linearizable"])
            }
        }
    }

    private func warn(_ text: String) { Terminal.note("\("warning:", .yellow) \(text)") }

    private static func loss(of maintenance: MaintenanceWindowDocument) -> CommandError {
        guard maintenance.state == MaintenanceState.expired.rawValue else {
            let id = maintenance.shortID
            if maintenance.state == MaintenanceState.cancelled.rawValue, maintenance.end_on_restart,
                !maintenance.node_ids.isEmpty
            {
                return CommandError(
                    """
                    maintenance window \(id) was cancelled, because its nodes have restarted or \
                    someone has withdrawn it
                    """,
                    hint: "if you still need the window, request it again")
            }
            return CommandError(
                maintenance.node_ids.isEmpty
                    ? "maintenance window \(id) ended because its nodes have left the cluster"
                    : "maintenance window \(id) was ended by someone else")
        }
        return CommandError(
            "maintenance window \(maintenance.shortID) has expired",
            hint:
                "check the nodes with 'emberctl status'; increase --ttl to tolerate longer outages")
    }
}

extension APIClient {
    /// All members, not as a node shows them that has just started.
    func nodesThroughLeader() throws -> [NodeDocument] {
        try list("/v1/nodes", \NodeListDocument.nodes, query: ["consistency": "linearizable"])
            .sorted { ($0.host, $0.resp_port) < ($1.host, $1.resp_port) }
    }

    /// Asks the nodes and their primaries, because the log learns late of a quick restart.
    ///
    /// - Returns: The first reason why one of the nodes is not back.
    fileprivate func firstLack(of nodes: [NodeDocument]) throws -> String? {
        func ask<T: Decodable>(_ path: String) throws -> T {
            var request = APIRequest("GET", path)
            request.isRetried = false
            return try send(request).decode()
        }
        for node in nodes {
            let report: HealthReportDocument = try ask("/v1/nodes/\(node.id)/health")
            if let check = report.checks.first(where: { !$0.is_ok && !$0.is_advisory }) {
                return "\(node.address) is not ready: \(check.message)"
            }
            guard node.role == "replica" else { continue }
            let shard: ShardReplicationDocument = try ask("/v1/shards/\(node.shard_id)/replication")
            if shard.replicas.contains(where: { $0.node_id == node.id && $0.link != "connected" }) {
                return "\(node.address) is not in sync"
            }
        }
        return nil
    }
}

extension NodeDocument {
    /// Why the node is not back, as far as gossip and the log know.
    fileprivate func lack(in topology: TopologyDocument, after boot: UInt64?) -> String? {
        guard health == "alive" else { return "\(address) is down" }
        if let boot, boot_epoch ?? 0 <= boot { return "\(address) has not restarted" }
        guard let shard = topology.shard(withID: shard_id), shard.replica_ids.contains(id),
            !shard.in_sync_replica_ids.contains(id)
        else { return nil }
        return "\(address) is not in sync"
    }
}

extension [NodeDocument] {
    /// The boot epochs of the nodes of a maintenance, by their ids.
    func boots(of maintenance: MaintenanceWindowDocument) -> [String: UInt64] {
        let covered = filter { maintenance.node_ids.contains($0.id) }
        return Dictionary(covered.map { ($0.id, $0.boot_epoch ?? 0) }) { first, _ in first }
    }
}
