import ClusterEngine
import ClusterService
import EmberCluster
import RaftConsensus

/// What ``LastingFaultChecker`` expects of a cluster that loses a zone and gets it back (see
/// "A lost zone is one event" in ClusterEngine/DESIGN.md).
///
/// - A shard that has the copies for a write takes writes.
/// - No shard lacks a copy beside a healthy spare.
/// - No member is removed.
/// - The zone is the only finding that needs attention, unless another node has failed too.
/// - Afterwards the cluster is healthy, each shard has the members of the spec, and each zone has
///   as many spares as before.
struct LostZoneRules {
    typealias Problem = LastingFaultChecker.Problem

    let census: FaultCensus
    /// Whether no node outside the zone fails.
    let isAlone: Bool

    /// The seconds in which the cluster notices the loss or the return, and syncs a replica.
    static let reactionTime = 15

    var problems: [Problem] {
        guard let spec = census.state.automation.spec else { return [] }
        let limit = Int64(Self.reactionTime)
        let repairLimit = limit + spec.repairWait.components.seconds
        func report(_ rule: Rule, _ texts: [String], after limit: Int64) -> [Problem] {
            texts.map { Problem(rule: rule, text: $0, limit: limit) }
        }
        let isShort = census.state.nodes.count < census.world.nodes.count
        let removals = report(.memberReplacedEarly, isShort ? ["a node is removed"] : [], after: 0)
        guard census.world.activeFaults.values.contains(where: { $0.duration > 0 }) else {
            return removals + report(.specNotReached, leftovers(spec), after: repairLimit)
        }
        // One more failure may cost the quorum.
        guard census.view.raft.leader != nil || isAlone else { return removals }
        return removals + report(.writableShardRefuses, outages, after: limit)
            + report(.sickReplicaKept, missedRepairs(spec), after: repairLimit)
            + report(.healthVerdictWrong, isAlone ? wrongFindings(spec) : [], after: limit)
    }

    private func isWell(_ node: NodeID) -> Bool {
        census.isHealthy(node) && !census.isCut(node, census.view.selfID)
    }

    private var outages: [String] {
        census.shards.filter { shard in
            let needed = census.state.requiresReplica(shard) ? 2 : 1
            return census.copies(of: shard).count(where: isWell) >= needed
                && (isAlone || isWell(shard.primary)) && !census.isServed(shard)
        }.map { "shard \($0.id.short) could take writes, and takes none" }
    }

    private func missedRepairs(_ spec: ClusterSpec) -> [String] {
        census.shards.filter { shard in
            isWell(shard.primary) && census.hasSpare(for: shard.primary)
                && census.copies(of: shard).count(where: isWell) <= spec.replicasPerShard
        }.map { "shard \($0.id.short) lacks a copy beside a spare" }
    }

    private func wrongFindings(_ spec: ClusterSpec) -> [String] {
        let view = census.view
        guard let node = census.world.nodes.first(where: { $0.identity?.node == view.selfID })
        else { return [] }
        var rules = FindingRules(view, ClusterSummary(view), wallTime: view.wallMilliseconds)
        rules.plan = ClusterPlan(for: spec, in: view, at: node.clock.now(at: census.world.time))
        // The loss of writes in a failover, and the settings, are no part of the outage.
        let codes = rules.all.merged.map(\.code).filter {
            $0.severity != .info && ![.writeLoss, .leaseRaised].contains($0)
        }
        return codes == [.domainDown] ? [] : ["the findings are \(codes.map(\.rawValue))"]
    }

    private func leftovers(_ spec: ClusterSpec) -> [String] {
        var found = census.shards.filter { $0.replicas.count != spec.replicasPerShard }
            .map { "shard \($0.id.short) has not the replicas of the spec" }
        if census.verdict != .healthy { found.append("the cluster is not healthy") }
        let plan = census.world.plan
        let former = plan.autopilot?.zones.dropFirst(plan.nodeCount).dropLast(plan.replicaCount)
        let zones = census.state.nodes.filter { census.state.isSpare($0.id) }.map(\.zone).sorted()
        if isAlone, zones != former?.sorted() { found.append("the spares are in other zones") }
        return found
    }
}
