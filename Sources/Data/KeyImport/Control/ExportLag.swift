import EmberCluster

/// Estimates how old the target's copy is, and notices when an export does not advance.
///
/// Keys are written in about the order in which they have changed. So the target has all changes up
/// to some moment once it has taken as many keys as were waiting at that moment.
struct ExportLag {
    /// The target has all changes up to this time. Before its first complete copy, this is the
    /// start of the export.
    private var currentAt: Instant
    /// The target will be current up to `time` when it has taken `keyCount` keys in total.
    private var mark: (time: Instant, keyCount: Int)?
    private var advancedAt: Instant
    private var waitingKeyCount = 0

    /// A target that restarts or fails over is usually back sooner.
    private static let stallTime = Duration.seconds(15)
    /// A target that takes some keys and refuses others has stalled once the lag is so high.
    private static let refusalLimit = Duration.seconds(60)

    init(since start: Instant) {
        currentAt = start
        advancedAt = start
    }

    /// A new session counts its keys from zero.
    mutating func restart(at now: Instant) {
        mark = nil
        advancedAt = now
    }

    mutating func measure(_ session: ImportSession, at now: Instant) {
        let waiting = session.progress.waitingKeyCount
        let hasShrunk = exchange(&waitingKeyCount, with: waiting) > waiting
        let isObstructed = session.isTargetDown || session.isTargetRefusing
        if !session.isTargetDown, session.writes.lastTaken > advancedAt { advancedAt = now }
        if !isObstructed, waiting == 0 || hasShrunk { advancedAt = now }
        guard !isObstructed, !session.isListing, session.postponed.isEmpty,
            let namedAt = session.changesNamedAt
        else {
            mark = nil
            return
        }
        if waiting == 0 {
            currentAt = max(currentAt, namedAt)
            mark = nil
        } else if let mark, session.progress.keyCount >= mark.keyCount {
            currentAt = max(currentAt, mark.time)
            self.mark = nil
        } else if mark == nil {
            mark = (namedAt, session.progress.keyCount + waiting)
        }
    }

    func lag(at now: Instant) -> Duration { currentAt.duration(to: now) }

    /// Why the export has stalled; nil if it has not.
    func stall(of session: ImportSession, at now: Instant) -> String? {
        let isRefused =
            session.progress.phase == .following && session.isTargetRefusing
            && lag(at: now) >= Self.refusalLimit
        guard isRefused || advancedAt.duration(to: now) >= Self.stallTime else { return nil }
        return session.targetSilence ?? session.progress.trouble ?? "the target takes no keys"
    }
}
