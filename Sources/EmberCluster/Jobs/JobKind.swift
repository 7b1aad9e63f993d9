// The kinds of jobs. This file lists them, and each has a file of its own beside it. The code that
// all jobs share asks a kind through ``JobRequest`` and ``JobUpdate``.

extension Job {
    /// What a job does, with its parameters.
    public enum Kind: Hashable, Sendable {
        /// Bring these nodes together and spread the slots over them.
        case bootstrap(BootstrapManifest)
        /// Take one node in.
        case join(JoinTarget)
        /// Give a shard another primary.
        case failover(FailoverRequest)
        /// Move slots to other shards, with their keys.
        case migration(MigrationPlan)
        /// Take over the keys of a Redis or Valkey server.
        case keyImport(ImportRequest)
        /// Copy all keys to another server.
        case keyExport(ExportRequest)
        /// Count, analyze, delete or expire the keys that match a pattern.
        case keyJob(KeyJobRequest)
        /// Give a shard a replica, or take a member from it.
        case membership(MemberChange)
        /// Take the steps that bring the cluster to its spec.
        case plan(PlanRequest)
        /// Let a client stop some nodes, as soon as that is safe.
        case maintenance(MaintenanceRequest)
        /// Write a backup to the archive, verify one, or restore keys from there.
        case archive(ArchiveRequest)
        /// Go on without the voters that are lost.
        case quorumRecovery(QuorumRecoveryRequest)
        /// Give the slots of lost shards to other shards, and bring their keys back.
        case shardRecovery(ShardRecoveryRequest)

        /// The job's parameters, as the protocol through which generic code applies the rules of
        /// each kind.
        package var request: any JobRequest {
            switch self {
            case .bootstrap(let request): request
            case .join(let request): request
            case .failover(let request): request
            case .migration(let request): request
            case .keyImport(let request): request
            case .keyExport(let request): request
            case .keyJob(let request): request
            case .membership(let request): request
            case .plan(let request): request
            case .maintenance(let request): request
            case .shardRecovery(let request): request
            case .archive(let request): request
            case .quorumRecovery(let request): request
            }
        }
    }

    /// An update that is specific to one kind of job; see ``ClusterCommand/updateJob(_:_:)``.
    public enum Update: Hashable, Sendable {
        /// An operator changes the options of a migration.
        case migration(MigrationOptionsChange)
        /// An import or an export reports, or an operator asks for its cutover.
        case copy(CopyUpdate)
        /// A step of an import in a log of build 5dd1be41. Nodes no longer propose it.
        case runnerStep(RunnerStep)
        /// Records progress of a key job, or changes its pace.
        case keyJob(KeyJobStep)
        /// A maintenance is granted or renewed.
        case maintenance(MaintenanceUpdate)
        /// Records progress of a backup, a verification or a restore.
        case archive(ArchiveJobStep)
        /// The leader takes a step in the recovery of lost shards.
        case shardRecovery(ShardRecoveryStep)

        /// The update's payload, as the protocol through which generic code applies it.
        package var content: any JobUpdate {
            switch self {
            case .migration(let content): content
            case .copy(let content): content
            case .runnerStep(let content): content
            case .keyJob(let content): content
            case .maintenance(let content): content
            case .archive(let content): content
            case .shardRecovery(let content): content
            }
        }
    }
}

/// The additional state that some kinds of jobs keep. A record is forgotten with its job.
public struct JobRecords: Hashable, Sendable {
    /// The present options and key counts of migrations. A job has no record until one of them
    /// changes, or the migration fails or is cancelled.
    public package(set) var migrations: OrderedTable<MigrationRecord> = OrderedTable()
    /// The progress and the result of each key job.
    package var keyJobs: OrderedTable<KeyJobRecord> = OrderedTable()
    /// The state of each maintenance window: its position in the queue, its grant and its last
    /// renewal.
    package var maintenances: OrderedTable<MaintenanceRecord> = OrderedTable()
    /// The progress and the counts of each backup, verification and restore.
    package var archiveJobs: OrderedTable<ArchiveJobRecord> = OrderedTable()
    /// The counts and the cutover of each import and export.
    package var copies: OrderedTable<CopyRecord> = OrderedTable()

    mutating func forget(_ id: JobID) {
        copies[id] = nil
        migrations[id] = nil
        keyJobs[id] = nil
        maintenances[id] = nil
        archiveJobs[id] = nil
    }
}

/// Names and values for the audit. A field without a value is left out.
package typealias AuditFields = [(name: String, value: Any?)]

/// The rules of one kind of job.
package protocol JobRequest: Sendable {
    /// The feature level (format version) that the cluster needs for this job.
    var level: FeatureLevel { get }
    /// The role of a client that may start the job.
    var requiredRole: AccessRole { get }
    /// The fields that the audit records when the job starts. By default there are none.
    var auditFields: AuditFields { get }
    /// Whether the request stays valid if this node joins another cluster, and is harmless to
    /// repeat there. False by default.
    var outlivesCluster: Bool { get }

    /// Why the job cannot be made; by default nil.
    func refusal(in state: ClusterState) -> ClusterError?
    /// Whether an earlier job prevents this one from being created. If their kinds are equal, the
    /// request counts as a repeat and gets the earlier job. By default jobs do not exclude each
    /// other.
    func isExcluded(by other: Job) -> Bool
    /// Whether the job changes this shard's primary, or moves slots to or from it. False by
    /// default.
    func involves(_ shard: ShardID) -> Bool
    /// Whether the state shows work that is left. The job cannot succeed then. By default false.
    func hasWorkLeft(_ id: JobID, in state: ClusterState) -> Bool

    /// Called just after the job has been added to the state.
    func didStart(_ id: JobID, in state: inout ClusterState)
    /// Called while the job runs, when the shard gets a primary that may lack earlier writes.
    func didLoseWrites(_ id: JobID, of shard: ShardID, in state: inout ClusterState)
    /// Called when the job has ended.
    func didEnd(_ id: JobID, in state: inout ClusterState)
}

extension JobRequest {
    package var auditFields: AuditFields { [] }
    package var outlivesCluster: Bool { false }
    package func refusal(in state: ClusterState) -> ClusterError? { nil }
    package func isExcluded(by other: Job) -> Bool { false }
    package func involves(_ shard: ShardID) -> Bool { false }
    package func hasWorkLeft(_ id: JobID, in state: ClusterState) -> Bool { false }
    package func didStart(_ id: JobID, in state: inout ClusterState) {}
    package func didLoseWrites(_ id: JobID, of shard: ShardID, in state: inout ClusterState) {}
    package func didEnd(_ id: JobID, in state: inout ClusterState) {}
}

/// The rules of one kind of ``Job/Update``.
package protocol JobUpdate: Sendable {
    /// The name of its entry in logs and metrics.
    var name: String { get }
    /// The feature level (format version) that the cluster needs for this update.
    var level: FeatureLevel { get }
    /// The role of a client that may ask for it.
    var requiredRole: AccessRole { get }
    /// What the audit says about it; nil for an update that only nodes make.
    var auditFields: AuditFields? { get }

    /// Applies the entry at `index`. The job may be missing, ended, or of another kind.
    func apply(to id: JobID, in state: inout ClusterState, at index: Revision) -> ApplyOutcome
}
