import APIDocuments
import EmberCluster
import Glibc
import KeyArchive
import KeyBackup

/// Fetches the keys of all slots into the parts of a backup. `BackupPlan` decides, and this carries
/// it out.
struct KeyCollector {
    /// The pause before slots are asked for again, when the last attempt has brought nothing.
    private static let retryPause = Duration.milliseconds(100)
    private static let pollInterval = Duration.milliseconds(5)

    private let client: APIClient
    private let location: ArchiveLocation
    private let keyspace: KeyspaceKind
    private let parallel: Int
    private let timeout: Duration
    private var topology: TopologyDocument
    private var plan: BackupPlan
    private var downloads: [ShardDownload] = []
    private var parts: [BackupPart] = []
    /// Why the last fetch from each node has failed.
    private var failures: [NodeID: String] = [:]
    /// When the first attempt since the last progress has brought nothing.
    private var stalledSince: ContinuousClock.Instant?
    /// When the topology is to be read again; nil while nothing has changed.
    private var nextRound: ContinuousClock.Instant?

    /// - Parameter timeout: The collector gives up when no slot has been completed for so long.
    init(
        _ topology: TopologyDocument, of keyspace: KeyspaceKind, client: APIClient,
        location: ArchiveLocation, parallel: Int,
        timeout: Duration
    ) {
        self.topology = topology
        self.client = client
        self.location = location
        self.keyspace = keyspace
        self.parallel = parallel
        self.timeout = timeout
        let leftOut = topology.unassigned_slots + (topology.closed_slots ?? [])
        plan = BackupPlan(slots: SlotSet.all.subtracting(SlotSet(documents: leftOut)))
    }

    /// - Returns: The parts, which are on the disk. Nothing is written after an error either.
    mutating func run() throws -> [BackupPart] {
        defer { for download in downloads { download.stop() } }
        let bar = ProgressBar()
        try startFetches()
        let expectedKeyCount = Terminal.isInteractive(STDERR_FILENO) ? countKeys() : nil
        while !plan.isComplete {
            try Interrupt.sleep(Self.pollInterval)
            try endFetches()
            if !plan.isComplete, let due = nextRound, due <= .now { try beginRound() }
            show(on: bar, of: expectedKeyCount)
        }
        return parts
    }

    // MARK: Fetches

    private mutating func beginRound() throws {
        if let stalledSince, stalledSince.duration(to: .now) > timeout {
            // A fetch of one huge slot may take longer, and still succeed.
            if plan.running.isEmpty { throw timeoutError }
            return
        }
        do {
            let response = try client.send(APIRequest("GET", "/v1/topology"))
            let fresh = try response.decode(TopologyDocument.self)
            if fresh.cluster_id != topology.cluster_id {
                // The node was removed or wiped meanwhile. The client skips it from now on.
                client.demote(response.endpoint)
            } else if fresh.revision >= topology.revision {
                topology = fresh
            }
        } catch let error as CommandError where error.status == .unavailable {
            // The last topology serves until a node answers again.
        }
        try startFetches()
    }

    private mutating func startFetches() throws {
        let shards = topology.shards.compactMap { BackupPlan.Shard($0, in: topology) }
        let openings = (topology.open_slots ?? []).compactMap { BackupPlan.Opening($0) }
        for fetch in plan.start(in: shards, openings: openings, limit: parallel) {
            let nodes = fetch.sources.compactMap { topology.node(withID: $0.node.description) }
            let clients = nodes.map { client.pinned(to: client.endpoint(of: $0)) }
            downloads.append(ShardDownload(fetch, of: keyspace, from: clients, to: location))
        }
        // Slots may be waiting for an owner, or for their keys to return.
        if plan.running.isEmpty { stalledSince = stalledSince ?? .now }
        let isWaiting = plan.running.reduce(0) { $0 + $1.slots.count } < plan.missing.count
        nextRound = isWaiting && plan.running.count < parallel ? .now + Self.retryPause : nil
    }

    private mutating func endFetches() throws {
        for download in downloads {
            guard let outcome = download.outcome else { continue }
            downloads.removeAll { $0 === download }
            parts += outcome.parts
            if let error = outcome.error, !Self.isOfNode(error) { throw error }
            failures[download.fetch.sources[0].node] = outcome.error.map { "\($0)" }
            let before = plan.missing.count
            plan.end(download.fetch, confirmed: outcome.parts.first?.slots ?? SlotSet())
            if plan.missing.count < before {
                stalledSince = nil
                nextRound = .now
            } else {
                stalledSince = stalledSince ?? .now
                nextRound = nextRound ?? .now + Self.retryPause
            }
        }
    }

    /// Whether another attempt, or another node, may do better. A node that has lost its disk
    /// knows no token. If the token is revoked, the next request for the topology fails too.
    static func isOfNode(_ error: any Error) -> Bool {
        if case ArchiveError.interrupted = error { return true }
        guard let error = error as? CommandError else { return false }
        return error.status == .unavailable || error.code == .unauthenticated
            || error.status == .failure && error.problem != nil
    }

    private var timeoutError: CommandError {
        let shards = topology.shards.filter {
            !SlotSet(documents: $0.slots).intersection(plan.missing).isEmpty
        }
        let nodes = shards.flatMap { [$0.primary_id] + $0.replica_ids }
        let causes = nodes.compactMap { id in
            NodeID(hex: id).flatMap { failures[$0] }.map { "\(topology.name(ofNode: id)): \($0)" }
        }
        return CommandError(
            """
            the backup failed: no node sent the keys of slots \
            \(Format.slots(plan.missing.documents)) within \(Format.duration(timeout))
            """,
            details: causes,
            hint: """
                check with 'emberctl status' that the slots are served, and that this machine can \
                reach the nodes at their announced addresses
                """,
            status: .unavailable)
    }

    // MARK: Progress

    /// The keys of all primaries; nil if that is not known.
    private func countKeys() -> Int? {
        let primaries = Set(topology.shards.map(\.primary_id))
        let nodes = try? client.list("/v1/nodes/stats", \NodeStatisticsListDocument.nodes)
        return nodes?.filter { primaries.contains($0.node_id) }
            .reduce(0) { $0 + ($1.usage?.key_count ?? 0) }
    }

    private func show(on bar: ProgressBar, of expectedKeyCount: Int?) {
        let sizes = downloads.map(\.progress) + parts.map { ($0.byteCount, $0.keyCount) }
        let bytes = sizes.reduce(0) { $0 + $1.0 }
        let keys = sizes.reduce(0) { $0 + $1.1 }
        // The keys so far give the size of a key.
        let total = expectedKeyCount.map { expected in
            Int(min(Double(bytes) * Double(max(expected, keys, 1)) / Double(max(keys, 1)), 1e18))
        }
        bar.show("backing up", bytes: bytes, of: total)
    }
}

extension BackupPlan.Shard {
    fileprivate init?(_ shard: ShardDocument, in topology: TopologyDocument) {
        guard let id = ShardID(hex: shard.id), let primary = NodeID(hex: shard.primary_id) else {
            return nil
        }
        let replicas = shard.in_sync_replica_ids.filter {
            topology.node(withID: $0)?.health == "alive"
        }
        self.init(
            id, slots: SlotSet(documents: shard.slots), primary: primary,
            replicas: replicas.compactMap { NodeID(hex: $0) })
    }
}

extension BackupPlan.Opening {
    fileprivate init?(_ open: OpenSlotDocument) {
        guard let slot = HashSlot(open.slot), let target = ShardID(hex: open.target_shard_id) else {
            return nil
        }
        self.init(of: slot, to: target, revision: open.open_revision)
    }
}
