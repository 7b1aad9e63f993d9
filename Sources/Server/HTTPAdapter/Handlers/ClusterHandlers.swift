// `/v1/cluster`: the summary of the whole cluster, its creation from a manifest, and its feature
// level.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HTTPServer
import RaftConsensus

extension ControlHandlers {
    func getCluster(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        return try reply(
            ClusterDocument(reading.view, at: service.wallMilliseconds()), from: reading)
    }

    func bootstrapCluster(_ request: HTTPRequest) async throws -> Change {
        let manifest = try request.json(BootstrapRequestDocument.self).manifest(service)
        return try await submit(.bootstrap(manifest), by: request)
    }

    func getFeatureLevel(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        _ = try request.query()
        let status = try await result(of: await service.levelStatus())
        return try reply(to: status)
    }

    private func reply(to status: LevelStatus) throws(Problem) -> HTTPResponse {
        let reading = localReading
        return try reply(
            FeatureLevelDocument(status), from: reading, taggedBy: reading.view.state.revision)
    }

    func setFeatureLevel(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let body = try request.json(FeatureLevelRequestDocument.self)
        let durability = try ClusterSettings.Durability.named(body.durability)
        return try await service.raiseLevel(to: body.level, durability: durability)
            .replying { try reply(to: $0) }
    }
}

extension ClusterSettings.Durability {
    /// The value of the member `durability` of a request; nil if the request has none.
    fileprivate static func named(_ name: String?) throws(Problem) -> Self? {
        guard let name else { return nil }
        guard let value = allCases.first(where: { "\($0)" == name }) else {
            throw Problem(fault: "must be 'sync' or 'async'", at: "/durability")
        }
        return value
    }
}

extension FeatureLevelDocument {
    fileprivate init(_ status: LevelStatus) {
        self.init(
            level: status.level.number, release: status.level.release,
            next_level: status.next?.number, next_release: status.next?.release,
            held_back_by: status.heldBackBy.map {
                MemberLevelDocument(node_id: $0.node.description, level: $0.level)
            })
    }
}

extension BootstrapRequestDocument {
    fileprivate func manifest(_ service: ClusterService) throws(Problem) -> BootstrapManifest {
        let targets = try addresses.targets(service)
        guard let kind = KeyspaceKind.allCases.first(where: { "\($0)" == keyspace ?? "slots" })
        else { throw Problem(fault: "must be 'slots' or 'databases'", at: "/keyspace") }
        let mode = try ClusterSettings.Durability.named(durability)
        return try validated(
            ClusterService.manifest(
                of: targets, replicasPerShard: replicas_per_shard, writesSpec: write_spec ?? true,
                keyspace: kind, durability: mode))
    }
}

extension [String] {
    /// The nodes of a manifest, none of them twice.
    fileprivate func targets(_ service: ClusterService) throws(Problem) -> [JoinTarget] {
        var targets: [JoinTarget] = []
        for (position, node) in enumerated() {
            targets.append(try service.joinTarget(node, at: "/addresses/\(position)"))
        }
        try validated(ClusterService.check(manifestNodes: targets))
        return targets
    }
}

extension ClusterDocument {
    /// - Parameter now: Wall-clock milliseconds since 1970.
    fileprivate init(_ view: ClusterView, at now: Int64) {
        let summary = ClusterSummary(view)
        self.init(
            id: view.state.id.description, health: summary.health.rawValue,
            checks: ClusterCheck.all(view, summary, at: now).map(\.document),
            node_id: view.selfID.description, leader_id: view.leader?.id.description,
            term: view.raft.term.rawValue, revision: view.state.revision, is_stale: view.isStale,
            feature_level: view.state.featureLevel.number,
            durability: "\(view.state.settings.durability)",
            node_count: view.state.nodes.count, nodes_by_health: NodeCountsDocument(summary),
            shard_count: view.state.shardsWithoutSpares.count,
            serving_shard_count: summary.servingShards,
            slots_assigned: summary.slotsAssigned,
            slots_unassigned: HashSlot.count - summary.slotsAssigned,
            slots_served: summary.slotsServed - summary.slotsClosed,
            slots_suspect: summary.slotsSuspect,
            slots_dead: summary.slotsDead, failure_tolerance: summary.failureTolerance,
            active_operations: view.state.jobs.filter { !$0.status.isEnded }.map { job in
                ActiveOperationDocument(
                    id: job.id.description, kind: job.kindName.rawValue,
                    phase: job.phase.description)
            },
            pauses: view.state.automation.pauses.filter { $0.expiresAt > now }.map {
                PauseDocument($0)
            })
        keyspace = "\(view.state.settings.keyspace)"
        effective_lease_ms = view.state.settings.effectiveLease.map { Int($0.wholeMilliseconds) }
        archive = ArchiveSummaryDocument(view.state, at: now)
    }
}

extension NodeCountsDocument {
    fileprivate init(_ summary: ClusterSummary) {
        self.init(
            alive: summary.nodeCount(.alive), suspect: summary.nodeCount(.suspect),
            dead: summary.nodeCount(.dead), left: summary.nodeCount(.left))
    }
}

extension BootstrapManifest: DocumentedJob {
    func kindName(of job: Job) -> OperationKind { .bootstrap }

    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader) {
        document.request?.bootstrap = BootstrapRequestDocument(
            addresses: nodes.map(\.joinAddress),
            replicas_per_shard: replicasPerShard,
            write_spec: writesSpec ? nil : false,
            keyspace: keyspace == .slots ? nil : "\(keyspace)",
            durability: durability.map { "\($0)" })
    }
}
