import ClusterEngine
import EmberCluster
import Testing

@Suite struct ImportJobTests {
    /// Node 2 of three runs an import.
    private func importing(
        from source: ImportRequest.Source = .file("dump.rdb"), merges: Bool = false
    ) throws -> (cluster: VirtualCluster, job: JobID) {
        let cluster = VirtualCluster(nodes: 3, seed: 5)
        for other in 1...2 { #expect(cluster.meet(0, other) != nil) }
        let boot = try #require(cluster.nodes[2].engine?.boot)
        let request = ImportRequest(from: source, by: cluster.node(2), boot: boot, merges: merges)
        let job = Job(
            id: JobID(high: 1, low: 1), kind: .keyImport(request), createdAt: 0, createdBy: "test")
        guard case .success(.applied(.job, _)) = cluster.answer(0, .propose(.createJob(job)))
        else { throw ClusterError.internal("no job") }
        return (cluster, job.id)
    }

    @Test func `an import ends with a sentence when its node has died, or is back`() throws {
        for comesBack in [false, true] {
            let (cluster, job) = try importing()
            cluster.run(for: .seconds(5))
            #expect(cluster.state(0)?.jobs[job]?.status == .running)
            cluster.kill(2)
            if comesBack { cluster.start(2) }
            #expect(
                cluster.run(for: .seconds(60)) { cluster.state(0)?.jobs[job]?.status != .running })
            guard case .failed(.notReady(let reason)) = cluster.state(0)?.jobs[job]?.status else {
                Issue.record("\(String(describing: cluster.state(0)?.jobs[job]))")
                continue
            }
            #expect(reason.contains(comesBack ? "has restarted" : "is down"))
            #expect(reason.contains("start the import again"))
        }
    }

    private let server = ImportRequest.Source.server(host: "redis", port: 6_379)

    private func importRequest(of job: JobID, _ cluster: VirtualCluster) -> ImportRequest? {
        cluster.state(0)?.jobs[job]?.importRequest
    }

    @Test func `the leader takes an import over, and the former process changes it no more`()
        throws
    {
        let (cluster, job) = try importing(from: server)
        let former = try #require(importRequest(of: job, cluster))
        #expect(cluster.answer(0, .propose(.advanceJob(job, phase: "cutting over"))) != nil)
        cluster.kill(2)
        #expect(
            cluster.run(for: .seconds(60)) { importRequest(of: job, cluster)?.node != former.node })
        for step in [ImportStep.advance("following"), .end(.succeeded, at: 1)] {
            let late = ClusterCommand.steerImport(job, runner: former.node, former.boot, step)
            #expect(cluster.answer(0, .propose(late)) != nil)
        }
        #expect(cluster.state(0)?.jobs[job]?.status == .running)
        #expect(cluster.state(0)?.jobs[job]?.phase == ImportRequest.resumeAfterCutOverPhase)
    }

    /// The next process would remove keys that are not the import's.
    @Test(arguments: [true, false])
    func `a merge is not taken over, nor an import that has not checked the cluster`(merges: Bool)
        throws
    {
        let (cluster, job) = try importing(from: server, merges: merges)
        if merges {
            #expect(cluster.answer(0, .propose(.advanceJob(job, phase: "copying"))) != nil)
        }
        cluster.kill(2)
        #expect(cluster.run(for: .seconds(60)) { cluster.state(0)?.jobs[job]?.status != .running })
        #expect(importRequest(of: job, cluster)?.node == cluster.node(2))
    }

    @Test func `the password goes only to the process that runs the job, and ends with it`() throws
    {
        let (cluster, job) = try importing(from: server)
        let access = ImportAccess(of: job, username: nil, password: "secret", nodes: [server])
        func isKnown(to node: Int) -> Bool {
            _ = cluster.answer(node, .findImport(job))
            cluster.run(for: .seconds(1))
            return cluster.answer(node, .findImport(job)) == .success(.importAccess(access))
        }
        cluster.run(for: .seconds(1))
        _ = cluster.answer(2, .shareImport(access))
        #expect(isKnown(to: 0) && isKnown(to: 1))
        #expect(!"\(EngineCall.shareImport(access))".contains("secret"))
        cluster.kill(1)
        cluster.start(1)
        cluster.run(for: .seconds(10))
        #expect(!isKnown(to: 1))

        let former = try #require(importRequest(of: job, cluster))
        let next = ImportStep.move(to: cluster.node(1), try #require(cluster.nodes[1].engine?.boot))
        for step in [.advance("copying"), next] {
            _ = cluster.answer(
                0, .propose(.steerImport(job, runner: former.node, former.boot, step)))
        }
        #expect(isKnown(to: 1))
        _ = cluster.answer(0, .propose(.endJob(job, .cancelled, at: 1)))
        cluster.run(for: .seconds(2))
        #expect(!isKnown(to: 0) && !isKnown(to: 1) && !isKnown(to: 2))
    }
}
