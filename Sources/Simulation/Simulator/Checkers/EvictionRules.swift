import EmberCluster

/// The rules for a `sync` shard that may write without a replica, in a run whose primaries are sick
/// for less than five seconds before they die (see "The last replica" in ClusterEngine/DESIGN.md).
///
/// - A dead primary leaves its healthy replica in sync.
/// - Writes stop for no longer than the fault explains.
struct EvictionRules {
    let census: FaultCensus
    /// In seconds, beyond the second for which a shard still counts as served.
    let outageLimit: Int64

    var problems: [LastingFaultChecker.Problem] {
        census.shards.flatMap(problems)
    }

    private func problems(of shard: Shard) -> [LastingFaultChecker.Problem] {
        var found: [LastingFaultChecker.Problem] = []
        func add(_ rule: Rule, _ text: String, limit: Int64) {
            found.append(.init(rule: rule, text: "shard \(shard.id.short) \(text)", limit: limit))
        }
        if census.conditions[shard.primary] == .dead, !shard.hasOtherInSync,
            shard.replicas.contains(where: census.isHealthy)
        {
            add(.healthyReplicaEvicted, "has lost its only copy with its primary", limit: 0)
        }
        if !census.isServed(shard) {
            add(.writableShardRefuses, "takes no writes", limit: outageLimit)
        }
        return found
    }
}
