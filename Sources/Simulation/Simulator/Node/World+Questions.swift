// The services of simulated nodes ask each other through their engines and the bus, as in the
// product.

import ClusterEngine
import ClusterService
import EmberCluster
import KeyImport
import NodeDriver
import ShardReplication

/// The ports behind the end of a stream and the status of an import. Nothing is imported: in place
/// of the keys of the source, a node reports its index; in place of the bytes, the true time.
///
/// Confined to the thread that runs the world.
struct SimReports: ShardReplicas, KeyImports, @unchecked Sendable {
    unowned let world: World
    let node: SimNode
    let process: SimProcess

    func position() async -> ReplicationPosition? {
        // The clock stops with the run, so a replica that waits would never reach its deadline.
        if world.isOver { withUnsafeCurrentTask { $0?.cancel() } }
        guard node.process === process, let end = process.replicator.store.position
        else { return nil }
        return ReplicationPosition(historyID: end.history.replicationID, offset: end.offset)
    }

    /// Only the grants of maintenances ask for it.
    var status: ReplicationStatus? {
        guard world.plan.maintenances != nil else { return nil }
        return process.member.status(at: node.clock.now(at: world.time))
    }

    func progress(of _: JobID) -> ImportProgress? {
        var progress = ImportProgress()
        progress.totalKeyCount = node.index
        progress.byteCount = Int(world.time)
        return progress
    }

    // The rest is as on a node without replication and without a network.
    func wait(for _: Int, until _: Instant) async -> Int { 0 }
    func compare() async -> ReplicaComparison? { nil }
    func begin(_: Job, _: ImportCredentials, reportingTo _: ClusterService) {}
    func credentials(of _: JobID) -> ImportCredentials? { nil }
    func upload(_: [UInt8], at _: Int, to _: JobID) async {}
    func fence(_: ImportRoutes) async {}

    func survey(_: ImportRequest, _: ImportCredentials, _: ImportRoutes) async -> ImportSurvey {
        ImportSurvey(sources: [])
    }

    func survey(
        _: ExportRequest, _: ImportCredentials, _: ImportRoutes, in _: ClusterState,
        countsKeys _: Bool
    ) async -> ExportSurvey {
        ExportSurvey()
    }
    func connect(by delivery: KeyDelivery) async throws(ImportError) -> any KeyTarget {
        try await NoImports().connect(by: delivery)
    }
}

extension World {
    /// Lets a new process ask and answer, if the run has clients for that, a planner, an archive
    /// or a recovery. In place of its memory, a node reports its index; in place of its commands,
    /// the true time.
    func openQuestions(at node: SimNode) {
        let hasClients = plan.clients.scans > 0 || plan.clients.hasSurveys
        guard hasClients || recovery.isOn || plan.autopilot != nil || plan.archive != nil else {
            return
        }
        let usage: NodeUsage.Source = { [unowned self, index = node.index] in
            var usage = NodeUsage()
            usage.memory.byteCount = index
            usage.commandCount = UInt64(time)
            return usage
        }
        api(of: node)?.service.answerNodes(usage: usage) { _ in
            ForwardedReply(status: 404)
        }
    }

    func serve(
        _ request: ServiceRequest, for origin: QueryOrigin, at node: SimNode,
        _ process: SimProcess
    ) {
        let published = process.published
        let id = node.processID
        spawn { [self] in
            let reply = await published.answer(request)
            if !published.isClosed { schedule(.process(id, .served(reply, for: origin)), at: time) }
        }
    }
}
