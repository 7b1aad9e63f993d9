import EmberCluster

/// The calls that the leader holds back for a moment, so that they reach the log together (see
/// "Nodes that join together share their entries" in ClusterEngine/DESIGN.md).
///
/// A call after a quiet time is due at once. Only those that follow it wait.
struct ProposalQueue: Sendable {
    /// Every node fetches, flushes and applies each round of entries, so the pause between two
    /// rounds grows with the cluster.
    private static let pausePerNode = Duration.milliseconds(1)
    /// A write may wait for a change of its shard's in-sync set, so the pause stays far below a
    /// lease.
    private static let pauseLimit = Duration.milliseconds(100)

    /// In the order of their arrival. Some may have ended since.
    private(set) var ids: [UInt64] = []
    private var notBefore = Instant.zero

    /// When the calls are due; nil if there are none.
    var deadline: Instant? { ids.isEmpty ? nil : notBefore }

    mutating func add(_ id: UInt64) { ids.append(id) }

    /// Removes and returns all calls, and begins the next pause.
    mutating func take(nodeCount: Int, at now: Instant) -> [UInt64] {
        notBefore = now.advanced(by: min(Self.pausePerNode * nodeCount, Self.pauseLimit))
        return exchange(&ids, with: [])
    }
}
