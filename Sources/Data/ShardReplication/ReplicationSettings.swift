/// Times and sizes of the links of a shard.
package struct ReplicationSettings: Sendable {
    /// How often both ends report their offsets. The reported lag is only this precise. Each
    /// heartbeat costs two packets for each link.
    package var heartbeatInterval = Duration.milliseconds(100)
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

    /// A replica that is quiesced for a failover resumes after this time, if the leader has not
    /// asked again (see "Leases" in ClusterEngine/DESIGN.md).
    package var pauseLimit = Duration.seconds(2)
    /// How long a replica waits for the next effects that a dead primary has sent. Lower: effects
    /// on their way may be lost. Higher: a failover waits longer when the primary is only cut off.
    package var drainLimit = Duration.milliseconds(50)
    /// The total time for which a replica accepts such effects. It must be below the second that
    /// the leader waits for the replica's report.
    package var drainLimitMax = Duration.milliseconds(800)

    package init() {}
}
