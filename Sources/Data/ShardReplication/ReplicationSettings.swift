/// Timeouts and intervals of the connections between a primary and its replicas.
package struct ReplicationSettings: Sendable {
    /// How often both ends report their offsets. The reported lag is only this precise. Each
    /// heartbeat costs two packets for each link.
    package var heartbeatInterval = Duration.milliseconds(100)
    /// The time between two heartbeats while the links rest. Lower: an idle node wakes more often.
    /// Higher: a replica that has stopped in an idle shard is noticed later.
    package var restInterval = Duration.milliseconds(500)
    /// The links may rest after so long without a write. The write that ends a rest wakes the data
    /// thread, so a busy shard must not rest between its writes.
    package var idleTime = Duration.seconds(1)
    /// After so much silence, a link is closed and opened again. A replica that executes a
    /// huge unit is silent meanwhile, so this is far above the interval.
    package var silenceLimit = Duration.seconds(10)
    /// The first pause before a lost link is opened again; doubled with each failure. A primary
    /// that hears of its role later than its replicas refuses them for some milliseconds, and
    /// clients may wait for these links.
    package var retryDelay = Duration.milliseconds(10)
    package var retryDelayMax = Duration.seconds(2)
    /// The longest backoff after a failed copy. Each attempt costs the primary as much as a whole
    /// copy, and without a backoff the attempts would never stop.
    package var copyRetryDelayMax = Duration.seconds(60)

    /// A replica that has paused replication for a failover resumes after this time, unless the
    /// leader asks again (see "Leases" in ClusterEngine/DESIGN.md).
    package var pauseLimit = Duration.seconds(2)
    /// In a failover, how long a replica waits for more writes that the old primary may have sent.
    /// Lower: writes in flight may be lost. Higher: a failover takes longer when the primary is
    /// only cut off.
    package var drainLimit = Duration.milliseconds(50)
    /// In a failover, the total time for which a replica keeps accepting the old primary's last
    /// writes. It must be below the second that the leader waits for the replica's report.
    package var drainLimitMax = Duration.milliseconds(800)

    package init() {}
}
