import EmberCluster

/// The leader's own work for the cluster, with one controller for each task. The
/// controllers keep nothing on disk. A new leader starts again from the committed state, which
/// shows the remaining work.
struct LeaderControllers: Sendable {
    var voters = VoterController()
    var jobs: JobController
    var health = HealthJudge()
    /// The members that ``health`` has found impaired, until the log has recorded them.
    var pendingImpairments = OrderedTable<Impairment>()
    var clocks = ClockSurvey()
    /// An impaired leader does not try to hand leadership over before this instant.
    var nextResignation = Instant.zero
    var arrivals = ArrivalReminders()
    /// The nonces of the admissions that are in the log, and not applied yet.
    var pendingAdmissions: Set<UInt64> = []
    var lease = LeaseController()
    var failovers: FailoverController
    /// The requests of primaries to go on without their last replicas.
    var evictions = OrderedTable<EvictionReview>()
    /// When the leader may try again to replace a primary that is cut off from its replicas.
    var cutOffRetries: [ShardID: Instant] = [:]
    var barrier = FailoverBarrier()
    /// The index of the last entry that changes the in-sync set of each shard, until it is applied.
    var pendingInSyncSets: [ShardID: Revision] = [:]
    var outages = OutageWatch()
    /// Since when a migration has nothing left to move and is not ended yet.
    var migrationsDoneSince: Instant?

    init(settings: EngineSettings) {
        jobs = JobController(settings: settings)
        failovers = FailoverController(restartWait: settings.restartWait)
    }
}
