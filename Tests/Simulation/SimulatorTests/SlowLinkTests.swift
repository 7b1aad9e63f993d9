import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing

@testable import Simulator

/// Sweeps heal the network before they check liveness. These links stay slow.
@Suite struct SlowLinkTests {
    @Test func `nodes outside the Raft group follow the log over slow links`() throws {
        var plan = try #require(Scenario.named("swim-10")).plan(seed: 1)
        // The first lease raises the election timeout to 1 s. Then round trips take 400 ms, and the
        // second lease is the change that every node must learn.
        let faults = "0 lease n0 5000\n2 lag 200000\n5 lease n0 6000"
        plan.schedule = try #require(Schedule.parse(faults).schedule)
        plan.faultDuration = 12_000_000_000
        let world = World(plan: plan, seed: 1)
        defer { world.close() }
        world.warmUp()
        world.runSchedule()
        #expect(world.violation == nil)

        let group = try #require(world.reference?.raftConfiguration.members)
        let engines = world.nodes.compactMap { $0.process?.engine }
        let outsiders = engines.filter { !group.contains($0.identity.raftID) }
        let leases = outsiders.map { $0.state.settings.leaseLength }
        let expected: Set<Duration?> = [Duration.seconds(6)]
        #expect(Set(leases) == expected)
    }

    /// Seed 2 has `sync` durability. Seed 3 has `async`, so it first waits 10 s for the primary.
    @Test(arguments: [2, 3] as [UInt64])
    func `a replica that has restarted takes over behind a slow link`(seed: UInt64) throws {
        var plan = try #require(Scenario.named("power-cuts")).plan(seed: seed)
        // Round trips take 200 ms. The primary n0 stays down, and its replicas restart.
        let faults = """
            0 lease n0 5000
            1 transfer n1
            2 lag 100000
            5 crash n0
            5 kill n3 for 1
            5 kill n4 for 1
            """
        plan.schedule = try #require(Schedule.parse(faults).schedule)
        plan.faultDuration = 30_000_000_000
        let world = World(plan: plan, seed: seed)
        defer { world.close() }
        world.warmUp()
        world.addReplicas()
        world.promiseWrites()
        let primary = try #require(world.nodes[0].identity?.node)
        let before = try #require(world.reference?.state)
        let id = try #require(before.nodes[primary]?.shard)
        let replicas = try #require(before.shards[id]?.replicas)
        let restarted = [3, 4].compactMap { world.nodes[$0].identity?.node }
        #expect(Set(replicas) == Set(restarted))
        world.runSchedule()
        #expect(world.violation == nil)

        let after = try #require(world.reference?.state)
        let successor = try #require(after.shards[id]?.primary)
        #expect(restarted.contains(successor))
    }

    @Test func `new segments reach the manifest over slow links`() throws {
        var plan = try #require(Scenario.named("archive")).plan(seed: 1)
        // Round trips take 500 ms after the first two seconds.
        let faults = "0 lease n0 5000\n2 lag 250000"
        plan.schedule = try #require(Schedule.parse(faults).schedule)
        plan.faultDuration = 20_000_000_000
        let world = World(plan: plan, seed: 1)
        defer { world.close() }
        world.warmUp()
        world.addReplicas()
        world.promiseWrites()
        world.prepareArchive()
        let halfway = world.wallMilliseconds + 10_000
        world.startDataClients()
        world.runSchedule()
        #expect(world.violation == nil)

        // The window grows only if the manifest lists new segments of every primary.
        let window = try #require(world.reference?.state.archive.summary.window)
        #expect(window.upperBound > halfway)
    }
}
