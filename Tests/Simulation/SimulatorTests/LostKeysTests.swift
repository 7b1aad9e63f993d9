import ClusterEngine
import EmberCluster
import Keyspace
import Testing

@testable import Simulator

/// A primary is repaired without its keys while its replica is down. Then the replica returns.
@Suite struct LostKeysTests {
    private static let second: Int64 = 1_000_000_000

    /// The primary n0 and the replica n2 have keys, n1 is a spare, and the autopilot runs.
    private func filledWorld() -> World {
        var random = SplitMix64(seed: 1)
        var plan = Plan.converged((shards: 1, replicas: 1, spares: 1), .judged, &random)
        plan.keepingShare = 1_000
        plan.promisingShare = 0
        plan.workload.flushShare = 0
        plan.autopilot?.spec.repairWait = .seconds(30)
        plan.autopilot?.spec.preferredZones = []
        let world = World(plan: plan, seed: 1)
        world.warmUp()
        world.addReplicas()
        world.declareSpec()
        world.startDataClients()
        world.run(for: 10 * Self.second)
        world.isWorkloadOver = true
        world.run(for: 3 * Self.second)
        return world
    }

    private func shard(in world: World) -> Shard? {
        world.reference?.state.shards.first { !$0.replicas.isEmpty }
    }

    private func inject(_ action: Fault.Action, into world: World) {
        world.begin(Fault(at: world.time, action), number: world.counters.faults)
    }

    @Test(arguments: [true, false])
    func `the autopilot leaves the replica alone until an operator decides`(keepsKeys: Bool) throws
    {
        let world = filledWorld()
        defer { world.close() }
        let primary = world.nodes[0]
        let spare = world.nodes[1]
        let replica = world.nodes[2]
        let id = try #require(replica.identity?.node)
        let before = try #require(shard(in: world))
        try #require((replica.process?.keyspace.storedKeyCount() ?? 0) > 0)
        world.end(replica, .killed)
        world.removeKeys(of: primary)
        primary.acceptsKeyLoss = true
        world.start(primary)
        let isRepaired = world.run(for: 25 * Self.second) {
            (shard(in: world)?.primarySince ?? 0) > before.primarySince
        }
        try #require(isRepaired)
        world.start(replica)
        for leader in [primary, spare] {
            inject(.transfer(leader.index), into: world)
            world.run(for: 40 * Self.second)
            #expect(world.reference?.state.holdsLostKeys(id) == true)
            #expect(shard(in: world)?.replicas == [id])
        }

        if keepsKeys {
            var random = SplitMix64(seed: 2)
            let request = FailoverRequest(shard: before.id, successor: id, mode: .unsafe)
            let job = world.makeJob(.failover(request), at: spare, using: &random)
            world.propose(.createJob(job), at: spare)
        } else {
            world.removeKeys(of: replica)
            world.start(replica)
        }
        let isResolved = world.run(for: 30 * Self.second) {
            world.reference?.state.impairments.isEmpty == true
                && shard(in: world)?.inSync.count == 2
        }
        #expect(isResolved)
        #expect(shard(in: world)?.primary == (keepsKeys ? id : before.primary))
        let keyCount = try #require(primary.process?.keyspace.storedKeyCount())
        #expect((keyCount > 0) == keepsKeys)
        #expect(world.violation == nil)
    }
}
