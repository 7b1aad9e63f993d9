package import EmberCluster

/// Problems of this node itself that its engine knows.
package struct OwnCondition: Hashable, Sendable {
    /// The disk of the log has no room for changes.
    package var isStorageFull = false
    /// Start time of the oldest write that is not durable yet.
    package var writingSince: Instant?
    /// Whether a write of the Raft log or of the keys has taken so long that this node should not
    /// lead.
    package var isDiskHanging = false
    /// The age of an fsync that is overdue, whether or not clients wait for it.
    package var overdueFsync: Duration?
    /// The members that the leader has found to be impaired (alive, but unable to do their work),
    /// as far as it could not commit that to the log yet.
    package var pendingImpairments: OrderedTable<Impairment> = OrderedTable()
    /// A thread of the data path that has not answered for ``EngineSettings/threadTimeout``.
    package var stuckThread: WatchedThread?
    /// The addresses that this node asks for a leader, while it knows none.
    package var askedForLeader: [NodeAddress] = []
    /// Whether this node may be cut off from a working leader, so that its topology may be
    /// outdated.
    package var isIsolated = false
    /// This node has left another cluster, by removal or reset, and has been alone since then.
    package var hasLeft = false
    /// Why this node is still waiting to form, join or rejoin its cluster automatically; nil if it
    /// is not waiting.
    package var notFormed: String?
    /// The recovery of a quorum keeps this node from voting and serving.
    package var isFenced = false
    /// This node is writing a new identity to its disk, for example after its removal.
    package var isAdopting = false
    /// Whether this node is configured to form a cluster with certain founding nodes, and has not
    /// joined it yet.
    package var awaitsCluster = false
    /// Whether this process has applied every entry that was committed before it started.
    package var knowsPast = false
    /// Another node that leads this cluster with a log of its own, after a forced configuration or
    /// a quorum recovery; nil if there is none.
    package var secondLeader: NodeID?
    /// A setting of this node does not fit the cluster.
    package var timingConflict: TimingConflict?
    /// This node has measured delays that are too long for the lease.
    package var leaseRisk: LeaseRisk?
    /// This node has recently stalled or lacked CPU time, and asks for more than `lease_ms`.
    package var needsLongerLease = false

    package init() {}
}

/// How the timing of a node differs from what its cluster needs (see "Leases" in
/// ClusterEngine/DESIGN.md).
package enum TimingConflict: Hashable, Sendable {
    /// The cluster's lease is too short for this node's election timeout, so leases may expire
    /// before an election ends.
    case shortLease(Duration, electionTimeout: Duration, minimum: Duration)
}
