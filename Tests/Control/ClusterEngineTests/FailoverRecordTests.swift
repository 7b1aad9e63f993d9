import ClusterEngine
import EmberCluster
import Testing
import WireCodec

/// What the record of a failover says about its cause and its times.
extension FailoverTests {
    /// Node 2 leads, so it hears the primary's reports and outlives it.
    private func ledByAnother(seed: UInt64, isInSync: Bool = true) throws -> VirtualCluster {
        let cluster = try replicated(seed: seed, isInSync: isInSync)
        _ = cluster.answer(2, .transferLeadership(to: cluster.node(2)))
        #expect(cluster.run(for: .seconds(5)) { cluster.nodes[2].engine?.isLeader == true })
        cluster.run(for: .seconds(2))
        return cluster
    }

    @Test func `a replica does not take over while an entry that drops it is uncommitted`() throws {
        let cluster = try ledByAnother(seed: 50)
        cluster.run(for: .seconds(2))
        let shard = try #require(cluster.state(2)?.shards.first { !$0.replicas.isEmpty })
        for node in [0, 1, 3] { cluster.hangDisk(of: node, for: .milliseconds(150)) }
        let alone = shard.inSync.filter { $0.node == shard.primary }
        _ = cluster.call(2, .propose(.setInSync(shard.id, primarySince: shard.primarySince, alone)))
        cluster.killWithWitness(0, streamEndsAt: 620)
        #expect(!cluster.run(for: .seconds(3)) { cluster.hasLease(1) })
        #expect(cluster.state(2)?.shards[shard.id]?.inSync == alone)
    }

    @Test(arguments: [0, 150, 300])
    func `a reported death is detected at once, whenever the last report came`(delay: Int) throws {
        let cluster = try ledByAnother(seed: 50)
        cluster.run(for: .milliseconds(delay))
        cluster.killWithWitness(0, streamEndsAt: 500)
        #expect(cluster.run(for: .seconds(1)) { cluster.hasLease(1) })
        let estimate = try #require(cluster.state(1)?.failoverEstimates.last)
        #expect(estimate.silenceMilliseconds < 20)
    }

    @Test func `a skipped failover names a reported death`() throws {
        let cluster = try ledByAnother(seed: 51, isInSync: false)
        cluster.report = { _ in .empty }
        cluster.killWithWitness(0, streamEndsAt: 500)
        #expect(
            cluster.run(for: .seconds(12)) { cluster.state(1)?.skippedFailovers.isEmpty == false })
        #expect(cluster.state(1)?.skippedFailovers.first?.cause == .processEnded)
    }

    @Test func `a record has the times of all attempts`() throws {
        let cluster = try ledByAnother(seed: 52)
        cluster.filter = { message, _ in
            if case .reply(_, .quiesced) = message { false } else { true }
        }
        cluster.killWithWitness(0, streamEndsAt: 500)
        #expect(!cluster.run(for: .seconds(2)) { cluster.hasLease(1) })
        cluster.filter = { _, _ in true }
        #expect(cluster.run(for: .seconds(2)) { cluster.hasLease(1) })
        let record = try #require(cluster.state(1)?.failovers.last)
        #expect((1_900...3_000).contains(record.account.collectingMilliseconds))
        #expect(try #require(cluster.state(1)?.failoverEstimates.last).silenceMilliseconds < 20)
    }

    @Test func `attempts before the primary's last lease are not counted`() throws {
        let cluster = try ledByAnother(seed: 53)
        // The primary is cut off for a while, and its replica does not answer.
        cluster.filter = { message, node in
            if case .reply(_, .quiesced) = message { node != 1 } else { true }
        }
        for other in 1...3 { cluster.cuts.insert([0, other]) }
        cluster.run(for: .seconds(4))
        cluster.cuts = []
        #expect(cluster.run(for: .seconds(10)) { cluster.hasLease(0) })
        cluster.filter = { _, _ in true }
        cluster.run(for: .seconds(3))
        cluster.killWithWitness(0, streamEndsAt: 500)
        #expect(cluster.run(for: .seconds(5)) { cluster.hasLease(1) })
        #expect(try #require(cluster.state(1)?.failovers.last).account.collectingMilliseconds < 500)
    }

    @Test func `a requested failover that leaves the same primary has not succeeded`() throws {
        let cluster = try ledByAnother(seed: 54)
        cluster.expectChange(.configure(SettingsChange(\.failsOver, false)))
        let shard = try #require(cluster.state(2)?.nodes[cluster.node(0)]).shard
        let job = Job(
            id: JobID(high: 1, low: 1),
            kind: .failover(FailoverRequest(shard: shard, mode: .forced)),
            createdAt: 0, createdBy: "test")
        // The primary restarts with all its data while the leader waits for it to stop.
        cluster.kill(0)
        _ = cluster.answer(2, .propose(.createJob(job)))
        cluster.start(0)
        #expect(
            cluster.run(for: .seconds(10)) {
                cluster.state(2)?.jobs[job.id]?.status.isEnded == true
            })
        #expect(cluster.state(2)?.shards[shard]?.primary == cluster.node(0))
        #expect(cluster.state(2)?.failovers.last?.account.job == job.id)
        #expect(cluster.state(2)?.jobs[job.id]?.status != .succeeded)
    }
}
