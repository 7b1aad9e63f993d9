import EmberCluster
import WireCodec

extension FailoverController {
    /// The controller's view of a shard.
    struct View {
        let shard: Shard
        /// Nobody can hold a lease for the shard after this instant.
        let leaseEnd: Instant
        /// The process of the primary that the log names has ended, for sure.
        let hasEnded: Bool
        /// The running operation for this shard.
        let job: Job?
        /// The replicas that could take over now.
        let ready: [NodeID]
        /// Whether the log has the entry of this attempt and has not applied it.
        let isAppended: Bool
        /// Whether clients hear of a write only when every member of the in-sync set has it.
        var isSynchronous = false
        /// Whether `sync` durability is configured, even if the primary has not applied it yet.
        var isSyncOrdered = false
        /// Whether a primary refuses writes while no replica is in sync.
        var requiresReplicas = false
        /// Whether the log has a change of the in-sync set that is not applied. The old primary may
        /// apply it before the failover, and acknowledge writes that a dropped member lacks.
        var isInSyncSetPending = false
        /// The replication position at which the current primary took over. Data from the previous
        /// primary is valid up to there.
        let fork: StreamPosition?
        let wallClock: Int64
        /// Why automatic failover is off for the shard; nil if it is on, or the primary serves.
        var restraint: SkippedFailover.Reason?
        /// The members of the cluster, with their promotion rules and zones.
        var nodes = OrderedTable<ClusterNode>()
        /// Replicas below this offset were too far behind when the primary was last heard.
        var leastOffset: UInt64 = 0
        /// The primary's recently reported replication offsets; nil if this leader has none.
        var trail: StreamTrail?
        /// The final replication position of the dead primary, if its witness has reported it.
        var streamEnd: StreamPosition?
        /// When this node learned that the primary's process has ended.
        var endedAt: Instant?
        /// The applied cluster state; set only while an attempt is under way.
        var state: ClusterState?
        /// Since when the primary has been missing; nil unless a live replica might be promoted
        /// although it is not in sync (see ``CatchUpRule``).
        var missingSince: Instant?
        /// The end of the shard's last manual slot migration that this process has seen.
        var closing: CatchUpRule.Closing?
        /// The longest ``EngineSettings/restartWait`` of the shard's members.
        var restartWait = Duration.zero
        /// When a member last made progress in loading its keys, while an attempt is under way.
        var loadAdvancedAt: Instant?
        /// When a member last joined the in-sync set; nil unless the stream is archived.
        var lastJoining: Instant?
        /// The replicas that gossip reports as alive, while an attempt is under way.
        var alive: [NodeID] = []
        /// Whether the primary gets more time, although its lease has expired.
        var isExcused = false
        /// Whether other nodes miss the primary, so that it is replaced even if it holds a lease.
        var isPrimaryMissed = false
        /// The time that is added to handover timeouts to allow for stalls of the machines.
        var stallAllowance = Duration.zero
    }
}

extension FailoverController.View {
    /// The primary's last reported replication position.
    var lastHeard: StreamPosition? {
        trail.map { StreamPosition(history: shard.primarySince, offset: $0.end) }
    }

    /// Why automatic failover is off. A block on failovers is ignored if the primary's process has
    /// certainly ended.
    func restraint(
        behind fence: FailoverAccount.Fence
    ) -> SkippedFailover.Reason? {
        restraint == .blocked && fence == .ended ? nil : restraint
    }
}
