// A primary that reaches the leader but none of its replicas keeps its lease, and refuses writes
// for lack of a second copy (see "The last replica" in ClusterEngine/DESIGN.md). No rule of safety
// depends on this file: it only begins an ordinary failover.

import EmberCluster

extension ClusterEngine {
    /// The time between two attempts for one shard. Each attempt stops the shard's reads too.
    private static let cutOffRetryInterval = Duration.seconds(10)

    /// Whether a failover should begin because the shard would take writes without its primary. It
    /// is true at most once in ``cutOffRetryInterval``.
    mutating func takeCutOffPrimary(of shard: Shard, at now: Instant) -> Bool {
        guard controllers.cutOffRetries[shard.id] == nil, isCutOffFromReplicas(shard) else {
            return false
        }
        controllers.cutOffRetries[shard.id] = now.advanced(by: Self.cutOffRetryInterval)
        return true
    }

    /// Whether the primary refuses writes and has a cut link to each running replica, while every
    /// possible successor reaches another replica. The successor is then not cut off itself, so the
    /// role does not move on again.
    private func isCutOffFromReplicas(_ shard: Shard) -> Bool {
        guard shard.floor == .unmet, !state.cutLinks.isEmpty else { return false }
        let running = shard.replicas.filter { process(of: $0) != nil }
        let successors = shard.absentReplicas.filter {
            running.contains($0) && state.nodes[$0]?.promotion != .mustNot
        }
        return !successors.isEmpty && running.allSatisfy { state.isCut($0, from: shard.primary) }
            && successors.allSatisfy { successor in
                running.contains { $0 != successor && !state.isCut($0, from: successor) }
            }
    }
}
