@testable import ClusterEngine
import EmberCluster
import Testing
import WireCodec

/// What nodes report about themselves, and the bootstrap that goes by their zones.
@Suite struct ReportTests {
    private func collect(_ cluster: VirtualCluster, from others: [Int]) -> [ReportAnswer?] {
        let call = EngineCall.collectReports(others.map { cluster.nodes[$0].address })
        guard case .success(.reports(let answers)) = cluster.answer(0, call) else { return [] }
        return answers
    }

    private var failing: NodeReport {
        var report = NodeReport()
        report.failures = [NodeReport.Failure(check: "memory", message: "full", since: 5)]
        return report
    }

    @Test func `members report, and a dead one is not waited for for ever`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 1)
        _ = cluster.answer(1, .setReport(failing))
        cluster.kill(2)
        let answers = collect(cluster, from: [1, 2])
        #expect(answers.map { $0?.node } == [cluster.id(1), nil])
        let answer = try #require(answers.first ?? nil)
        #expect(answer.report.failures == failing.failures)
        #expect(abs(answer.clockOffset.lowerBound) < 100)
    }

    @Test func `many callers cost one request for each node`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 2)
        var requests = 0
        cluster.filter = { message, _ in
            if case .request(_, .report) = message { requests += 1 }
            return true
        }
        // The leader asks for the clocks every five seconds, with the same request.
        #expect(cluster.run(for: .seconds(6)) { requests == 2 })
        requests = 0
        let call = EngineCall.collectReports([1, 2].map { cluster.nodes[$0].address })
        let callers = (0..<20).map { _ in cluster.call(0, call) }
        #expect(cluster.run(for: .seconds(1)) { callers.allSatisfy { cluster.answers[$0] != nil } })
        #expect(collect(cluster, from: [1, 2]).count == 2 && requests == 2)
        _ = cluster.run(for: .seconds(3))
        #expect(requests == 2)
        #expect(collect(cluster, from: [1, 2]).count == 2 && requests == 4)
    }

    @Test func `another cluster learns only the zone`() {
        let cluster = VirtualCluster(nodes: 2, seed: 3, zones: ["a", "b"])
        _ = cluster.run(for: .seconds(1))
        _ = cluster.answer(1, .setReport(failing))
        let report = collect(cluster, from: [1]).first??.report
        #expect(report?.zone == "b" && report?.failures == [])
    }

    @Test(arguments: [UInt64(1), 2, 3])
    func `a bootstrap separates the zones, and ends when its replicas are in sync`(seed: UInt64)
        throws
    {
        // In the order of the list, each shard would have both members in one zone.
        let cluster = VirtualCluster(
            nodes: 6, seed: seed, settings: .brisk, zones: ["a", "b", "c", "a", "b", "c"])
        _ = cluster.run(for: .milliseconds(200))
        let targets = cluster.nodes.map(\.address).map {
            JoinTarget(host: $0.host, respPort: $0.respPort, busPort: $0.busPort)
        }
        let job = Job(
            id: JobID(high: 1, low: 1),
            kind: .bootstrap(BootstrapManifest(nodes: targets, replicasPerShard: 1)), createdAt: 0,
            createdBy: "test")
        _ = cluster.answer(0, .propose(.createJob(job)))
        #expect(cluster.run(for: .seconds(30)) { cluster.state(0)?.slots.isComplete == true })
        _ = cluster.run(for: .seconds(2))
        let state = try #require(cluster.state(0))
        #expect(state.jobs[job.id]?.status == .running)
        #expect(Set(state.shards.map { state.nodes[$0.primary]?.zone }) == ["a", "b", "c"])
        for shard in state.shards {
            let replica = try #require(shard.replicas.first)
            #expect(state.nodes[replica]?.zone != state.nodes[shard.primary]?.zone)
            let members = (shard.inSync + [InSyncMember(node: replica, boot: 1)]).sorted()
            _ = cluster.answer(
                0, .propose(.setInSync(shard.id, primarySince: shard.primarySince, members)))
        }
        #expect(
            cluster.run(for: .seconds(5)) { cluster.state(0)?.jobs[job.id]?.status == .succeeded })
    }
}
