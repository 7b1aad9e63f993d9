// Half of all nodes die at one moment: every primary, but for some that the Raft group cannot do
// without. How long until each shard has another primary that serves? The leader asks the replicas
// of all shards, and the log takes one entry for each.

import ClusterEngine
import ClusterService
import EmberCluster
import RaftConsensus

/// The time until all shards serve again after half of the nodes have died.
package struct MassFailureBar: Sendable {
    /// Each has a primary and a replica.
    package var shardCount: Int
    package var seed: UInt64 = 1

    package init(shardCount: Int, seed: UInt64 = 1) {
        self.shardCount = shardCount
        self.seed = seed
    }

    package func measure() -> Bar {
        let world = World(plan: plan, seed: seed)
        world.checkers = [LeaderChecker(), LeaseChecker()]
        world.warmUp()
        world.addPairs()
        let isReady = world.violation == nil
        let lost = world.primariesToKill
        let begin = world.time
        for node in lost { world.end(node, .killed) }
        let isServed = world.run(for: 60_000_000_000) { world.servingCount == shardCount }
        let time = (world.time - begin) / 1_000_000
        let remark = world.violation.map { "\($0.rule): \($0.message)" } ?? world.differences
        world.close()
        return Bar(
            name: "primaries of \(shardCount) shards die at once: all shards serve again",
            measured: isReady && isServed ? time : .max, limit: 4_000, unit: "ms",
            remark: isReady && isServed ? "\(lost.count) of \(2 * shardCount) nodes died" : remark)
    }

    private var plan: Plan {
        var plan = Plan(nodeCount: shardCount)
        plan.spareCount = shardCount
        plan.hasWitness = true
        plan.clients.topology = 0
        plan.clients.data = 0
        plan.synchronousShare = 0
        return plan
    }
}

extension World {
    /// Makes each spare node the replica of one of the others.
    fileprivate func addPairs() {
        guard violation == nil else { return }
        var random = streams.stream("replicas")
        for (primary, spare) in zip(nodes, nodes.suffix(plan.spareCount)) {
            guard let id = primary.identity?.node else { continue }
            add(spare, asReplicaOf: id, &random)
        }
        let isDone = run(for: formationLimit) { [self] in
            let shards = reference?.state.shards.count { $0.hasOtherInSync } ?? 0
            return shards == plan.spareCount
        }
        if !isDone, violation == nil {
            fail(.setupTimedOut, "some shards have no replica: \(differences)")
        }
        // The voters are spread, and everybody has a lease.
        run(for: 20_000_000_000)
    }

    /// All primaries, but a minority of the voters only. The Raft group must be able to decide.
    fileprivate var primariesToKill: [SimNode] {
        let ids = Set(reference?.state.shards.map(\.primary) ?? [])
        let voters = leader?.process?.summary.raftConfiguration.voters ?? []
        var lostVoters = 0
        return nodes.filter { node in
            guard let identity = node.identity, ids.contains(identity.node) else { return false }
            guard voters.contains(identity.raftID) else { return true }
            lostVoters += 1
            return lostVoters <= (voters.count - 1) / 2
        }
    }

    fileprivate var servingCount: Int {
        nodes.count { node in
            node.process.map { $0.published.leaseDeadline > node.clock.now(at: time) } ?? false
        }
    }
}
