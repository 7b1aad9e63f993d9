// A long `archive_interval_ms` saves requests while a cluster only takes ordinary writes.
// Everything else that involves the archive must be as prompt as it is at the default.

import ArchiveReplay
import ClusterEngine
import EmberCluster
import KeyArchive

/// Decides whether a primary may defer its segments. The archiver's task owns it.
///
/// The window ends with the shard that is furthest behind. So all primaries catch up, also for
/// something that has happened in one other shard.
struct SegmentPace {
    /// After a change of any of these, the archive must reach the present.
    private struct Triggers: Equatable {
        /// A former owner of slots is given up, with a gap, unless its last writes arrive soon.
        let revision: Revision
        /// A new replica can take over without a gap only when the archive has passed its copy.
        let inSync: [InSyncMember]
        /// A new run may have closed the window's span, and the next one needs all shards.
        let runs: [UInt64]
        /// Somebody may want to undo it.
        let lastFlush: UInt64?
    }

    /// Longer than the flushes of one round take, and than a handover waits for the archive.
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
        // A backup becomes a base only when the archive has the streams up to its end.
        let isBusy = !state.archiveJobs.isEmpty || state.runningMigration != nil
        if isAsked || isBusy || present != triggers {
            catchUpEnd = now.advanced(by: Self.catchUpTime)
        }
        triggers = present
        return now < catchUpEnd ? nil : interval
    }
}

extension ClusterService {
    /// Has the primaries write the segments that they have deferred. It does not wait for those.
    func askPrimariesToCatchUp() async {
        let view = view
        guard view.state.settings.longArchiveInterval != nil else { return }
        _ = await survey(.archive(.catchUp), of: view.state.shards.map(\.primary), in: view)
    }

    /// The age at which the last manifest is replaced although there is no news. While the
    /// primaries defer their segments, another manifest would not even extend the window.
    func idleInterval(from last: Catalog, to next: Catalog, in state: ClusterState) -> Duration {
        let usual = archiveSettings.idleInterval
        guard let interval = state.settings.longArchiveInterval, next.isSpanOpen,
            next.window.last?.end == last.window.last?.end
        else { return usual }
        return usual + interval
    }
}
