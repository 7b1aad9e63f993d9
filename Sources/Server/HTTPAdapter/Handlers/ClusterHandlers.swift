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

    func bootstrapCluster(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let manifest = try request.json(ClusterManifestDocument.self).manifest(service)
        return try await bootstrap(manifest, request)
    }

    func restoreCluster(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let manifest = try request.json(RestoreRequestDocument.self).manifest(service)
        return try await bootstrap(manifest, request)
    }

    func getFeatureLevel(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        _ = try request.query()
        return try await featureLevel()
    }

    func setFeatureLevel(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let query = try request.query("dry_run")
        let level = try request.json(FeatureLevelRequestDocument.self).level
        if try query.flag("dry_run") {
            let change = try await asking { () throws(ClusterError) in
                try await service.planLevel(level)
            }
            return try reply(PlanDocument(change.plan), from: localReading)
        }
        try await asking { () throws(ClusterError) in try await service.raiseLevel(to: level) }
        return try await featureLevel()
    }

    private func featureLevel() async throws(Problem) -> HTTPResponse {
        let status = try await asking { () throws(ClusterError) in
            try await service.levelStatus()
        }
        return try reply(
            FeatureLevelDocument(
                level: status.level.number, release: status.level.release,
                next_level: status.next?.number, next_release: status.next?.release,
                held_back_by: status.heldBackBy.map {
                    MemberLevelDocument(node_id: $0.node.description, level: $0.level)
                }), from: localReading)
    }

    private func bootstrap(
        _ manifest: BootstrapManifest, _ request: HTTPRequest
    ) async throws(Problem) -> HTTPResponse {
        try await start(
            by: request,
            plan: { view, key throws(ClusterError) in
                try ClusterService.planBootstrap(manifest, idempotencyKey: key, in: view)
            },
            begin: { key throws(ClusterError) in
                try await service.startBootstrap(
                    manifest, createdBy: origin(of: request), idempotencyKey: key)
            })
    }
}

extension ClusterManifestDocument {
    fileprivate func manifest(_ service: ClusterService) throws(Problem) -> BootstrapManifest {
        BootstrapManifest(nodes: try nodes.targets(service))
    }
}

extension RestoreRequestDocument {
    fileprivate func manifest(_ service: ClusterService) throws(Problem) -> BootstrapManifest {
        let targets = try nodes.targets(service)
        let backup = try snapshot.backup
        do throws(ClusterError) {
            return try ClusterService.manifest(restoring: backup, on: targets)
        } catch {
            guard case .invalidArgument(let pointer, let message) = error else {
                throw Problem(error)
            }
            throw Problem(
                fault: message, at: pointer == "/nodes" ? pointer : "/snapshot" + pointer)
        }
    }
}

extension [NodeTargetDocument] {
    /// The nodes of a manifest, none of them twice.
    fileprivate func targets(_ service: ClusterService) throws(Problem) -> [JoinTarget] {
        var targets: [JoinTarget] = []
        for (position, node) in enumerated() {
            targets.append(try node.target(service, at: "/nodes/\(position)"))
        }
        guard (1...BootstrapManifest.nodeLimit).contains(targets.count) else {
            throw Problem(
                fault: "a manifest names 1 to \(BootstrapManifest.nodeLimit) nodes", at: "/nodes")
        }
        guard Set(targets).count == targets.count else {
            throw Problem(fault: "a node is named twice", at: "/nodes")
        }
        return targets
    }
}

extension ClusterDocument {
    /// - Parameter now: Wall-clock milliseconds since 1970.
    fileprivate init(_ view: ClusterView, at now: Int64) {
        let summary = ClusterSummary(view)
        self.init(
            id: view.state.id.description, health: summary.health.rawValue,
            conditions: ClusterCondition.all(view, summary, at: now).map(\.document),
            self_id: view.selfID.description, leader_id: view.leader?.id.description,
            term: view.raft.term.rawValue, revision: view.state.revision, is_stale: view.isStale,
            feature_level: view.state.featureLevel.number,
            durability: view.state.settings.durability.name,
            node_count: view.state.nodes.count, nodes: NodeCountsDocument(summary),
            shard_count: view.state.shards.count, serving_shard_count: summary.servingShards,
            slots_assigned: summary.slotsAssigned,
            slots_unassigned: HashSlot.count - summary.slotsAssigned,
            slots_served: summary.slotsServed, slots_suspect: summary.slotsSuspect,
            slots_dead: summary.slotsDead, failure_tolerance: summary.failureTolerance,
            active_operations: view.state.jobs.filter { !$0.status.isEnded }.map { job in
                ActiveOperationDocument(
                    id: job.id.description, kind: job.kind.name.rawValue, phase: job.phase)
            }, pauses: view.state.pauses.filter { $0.expiresAt > now }.map { PauseDocument($0) })
    }
}

extension NodeCountsDocument {
    fileprivate init(_ summary: ClusterSummary) {
        self.init(
            alive: summary.nodeCount(.alive), suspect: summary.nodeCount(.suspect),
            dead: summary.nodeCount(.dead), left: summary.nodeCount(.left))
    }
}
