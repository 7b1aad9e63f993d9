// A long `archive_interval_ms` saves requests while a cluster only takes ordinary writes.
// Everything else that involves the archive must be as prompt as it is at the default.

import ArchiveReplay
import ClusterEngine
import EmberCluster
import KeyArchive

/// Decides whether a primary may wait for `archive_interval_ms` between uploads of its writes
/// (segments), or must upload them promptly. The uploader's task owns it.
///
/// The restorable window ends with the shard that is furthest behind. So all primaries stop
/// deferring and catch up, even for an event in another shard.
struct SegmentPace {
    /// The parts of the cluster state whose change makes all primaries upload their pending writes
    /// at once.
    private struct Triggers: Equatable {
        /// The topology. After slots have moved, the archive gets a gap unless the last writes of
        /// their former owner arrive soon.
        let revision: Revision
        /// The in-sync set. A new replica can be promoted without a gap only once the archive has
        /// passed the offset of its full sync.
        let inSync: [InSyncMember]
        /// Identifies the sequences of segments (runs) that the primaries are uploading. A new run
        /// may follow a gap in the restorable window, and the window resumes only when all shards
        /// have uploaded segments.
        let runs: [UInt64]
        /// The last `FLUSHALL` or `FLUSHDB`, which somebody may want to undo at once.
        let lastFlush: UInt64?
    }

    /// How long segments are not deferred after a trigger. It is longer than it takes to flush all
    /// shards, and than a handover waits for the archive.
    static let catchUpTime = Duration.seconds(15)

    private var triggers: Triggers?
    private var catchUpEnd = Instant.zero

    /// The time for which segments may be deferred; nil if they are due in each round.
    ///
    /// - Parameter isAsked: Whether a request has begun to wait for the archive.
    mutating func period(
        of shard: ShardID, in state: ClusterState, isAsked: Bool, at now: Instant
    ) -> Duration? {
        guard let interval = state.settings.longArchiveInterval else { return nil }
        let present = Triggers(
            revision: state.revision, inSync: state.shards[shard]?.inSync ?? [],
            runs: state.archive.summary.positions.map(\.run),
            lastFlush: state.archive.flushes.last?.id)
        // Upload promptly during a backup, because point-in-time recovery can use the backup only
        // once the archive has all writes up to its end.
        let isBusy = !state.archiveJobs.isEmpty || state.runningMigration != nil
        if isAsked || isBusy || present != triggers {
            catchUpEnd = now.advanced(by: Self.catchUpTime)
        }
        triggers = present
        return now < catchUpEnd ? nil : interval
    }
}
