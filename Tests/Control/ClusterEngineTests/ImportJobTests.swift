import ClusterEngine
import EmberCluster
import Testing

/// An import or an export runs in one process. The leader ends it when that process is gone.
@Suite struct ImportJobTests {
    /// Node 2 of three runs the job, which has gone through the updates.
    private func copying(
        isExport: Bool, after updates: [CopyUpdate] = []
    ) throws -> (cluster: VirtualCluster, job: JobID) {
        let cluster = VirtualCluster(nodes: 3, seed: 5)
        for other in 1...2 { #expect(cluster.meet(0, other) != nil) }
        let boot = try #require(cluster.nodes[2].engine?.boot)
        let node = cluster.node(2)
        let kind: Job.Kind =
            isExport
            ? .keyExport(ExportRequest(toHost: "redis", port: 6_379, by: node, boot: boot))
            : .keyImport(
                ImportRequest(from: .server(host: "redis", port: 6_379), by: node, boot: boot))
        let job = Job(id: JobID(high: 1, low: 1), kind: kind, createdAt: 0, createdBy: "test")
        guard case .success(.applied(.job, _)) = cluster.answer(0, .propose(.createJob(job)))
        else { throw ClusterError.internal("no job") }
        for update in updates { _ = cluster.answer(0, .propose(.updateCopy(job.id, update))) }
        return (cluster, job.id)
    }

    private func end(of job: JobID, in cluster: VirtualCluster) throws -> Job {
        #expect(cluster.run(for: .seconds(60)) { cluster.state(0)?.jobs[job]?.status != .running })
        return try #require(cluster.state(0)?.jobs[job])
    }

    @Test(arguments: [false, true], [false, true])
    func `a copy fails with a sentence when its node has died, or is back`(
        isExport: Bool, comesBack: Bool
    ) throws {
        let (cluster, job) = try copying(isExport: isExport)
        cluster.run(for: .seconds(5))
        #expect(cluster.state(0)?.jobs[job]?.status == .running)
        cluster.kill(2)
        if comesBack { cluster.start(2) }
        let cause = comesBack ? "has restarted" : "is down"
        let advice = isExport ? "the target keeps the keys that it has" : "start it again"
        let reason =
            "the operation was running on node \(cluster.node(2)), which \(cause); \(advice)"
        #expect(try end(of: job, in: cluster).status == .failed(.notReady(reason)))
    }

    @Test(arguments: [false, true])
    func `a copy whose node dies in the last step of the cutover leaves a safe state`(
        isExport: Bool
    ) throws {
        let updates: [CopyUpdate] = [
            .advance(to: .closingSlots), .advance(to: .copying), .advance(to: .following),
            .cutOver(CutoverOptions()), .advance(to: .finishing),
        ]
        let (cluster, job) = try copying(isExport: isExport, after: updates)
        #expect(cluster.state(0)?.closures[job]?.mode == .writes)
        cluster.kill(2)
        let blockers = try end(of: job, in: cluster).blockers
        // The cluster has all keys after an export, and may lack some after an import.
        #expect(cluster.state(0)?.closures.isEmpty == isExport)
        let advice = ClusterError.notReady(ImportRequest.unpauseAdvice)
        #expect(blockers.map(\.reason) == (isExport ? [] : [advice]))
    }

    @Test func `a copy whose node dies during its cancellation is cancelled`() throws {
        let (cluster, job) = try copying(isExport: false)
        _ = cluster.answer(0, .propose(.advanceJob(job, phase: Job.Phase(.cancelling))))
        cluster.kill(2)
        #expect(try end(of: job, in: cluster).status == .cancelled)
    }
}
