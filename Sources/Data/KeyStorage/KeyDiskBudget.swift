// How the append-only log shares a volume (see "What is on disk" in KeyStorage/DESIGN.md). The free
// space is used in this order:
//
//   slack              writes of clients
//   rewrite            room for a new base, so that the log can always be made smaller
//   deletion reserve   deletions, and writes that were on their way when the slack ended; its first
//                      half also consumers of queues, which write a little before they delete
//   floor              never: it belongs to the Raft log
//
// So a volume holds keys of a little less than half its size. Writes stop before a rewrite becomes
// impossible, and each deletion gives slack back at once. Segments that are kept for the archive
// take a quarter of the slack at most, so they are gone before it ends.

import DurableLog
import EmberCluster

/// The decisions that follow from one measurement of the free space.
struct KeyDiskBudget: Sendable {
    /// Bytes that the log may still write.
    var freeByteCount = Int.max
    /// Bytes until the next measurement.
    var checkByteCount: Int
    var admission = DiskAdmission.unlimited
    /// Whether a base should begin or go on.
    var mayRewrite: Bool
    /// Whether a base is needed and does not fit.
    var isRewriteBlocked = false
    /// Whether zeros may be written ahead of the records. They go long before the slack ends.
    var mayPrepare = false

    /// The Raft log refuses changes below its reserve, and needs some bytes above it.
    static func freeByteCount(of space: DiskSpace) -> Int {
        space.available - space.reserve - space.reserve / 16
    }

    static func deletionReserve(of space: DiskSpace) -> Int { space.reserve / 2 }

    /// A base needs so much more than its size. If it is interrupted, deletions still have room.
    static func margin(for keyByteCount: Int, in space: DiskSpace) -> Int {
        min(keyByteCount, deletionReserve(of: space)) / 2
    }

    /// The bytes that segments for the archive may take.
    static func keptByteLimit(
        _ space: DiskSpace?, for log: AppendOnlyLog<some Disk>, keyByteCount: Int,
        _ settings: AppendOnlyLogSettings
    ) -> Int {
        guard let space else { return settings.keptByteLimit }
        let slack = slack(in: space, for: log, keyByteCount: keyByteCount) + log.keptByteCount
        return min(settings.keptByteLimit, max(0, slack / 4))
    }

    /// The size that a ``SpillFile`` may reach: about a quarter of the slack that is left. So a
    /// copy goes on in memory long before it would stop the writes of clients.
    static func spillByteLimit(under admission: DiskAdmission) -> Int {
        admission.requestByteLimit / 2
    }

    private static func slack(
        in space: DiskSpace, for log: AppendOnlyLog<some Disk>, keyByteCount: Int
    ) -> Int {
        let needed = max(0, keyByteCount - (log.rewrittenByteCount ?? 0))
        // If the keys have grown since this base began, it frees less than the next one needs.
        let growth = max(0, keyByteCount - (log.replacedByteCount ?? keyByteCount))
        return freeByteCount(of: space) - needed - growth - deletionReserve(of: space)
    }

    /// Before the first measurement.
    init() {
        checkByteCount = 0
        mayRewrite = false
    }

    /// - Parameters:
    ///   - keyByteCount: Upper estimate of a new base.
    ///   - expansion: How many times larger than its estimate the last base was; at least 1.
    ///   - isFreeing: Whether obsolete segments are being removed.
    ///   - isRequested: Whether an operator wants a base.
    init(
        _ space: DiskSpace?, for log: AppendOnlyLog<some Disk>, keyByteCount: Int, expansion: Int,
        isFreeing: Bool, isRequested: Bool = false, _ settings: AppendOnlyLogSettings
    ) {
        let isFreeing = isFreeing || log.freesByFlush
        let isUnderWay = log.rewrittenByteCount != nil && !log.isCopyUnderWay
        let mayBegin = !log.isBaseUnderWay && !isFreeing
        checkByteCount = settings.checkInterval
        let isDue = isRequested || log.needsBase(for: expansion * keyByteCount)
        mayRewrite = isUnderWay || mayBegin && isDue
        mayPrepare = true
        guard let space else { return }

        let free = Self.freeByteCount(of: space)
        let reserve = Self.deletionReserve(of: space)
        let needed = max(0, keyByteCount - (log.rewrittenByteCount ?? 0))
        let slack = Self.slack(in: space, for: log, keyByteCount: keyByteCount)
        // A base begins at the latest when half of the room for old records is used.
        // The estimate is high, so a log that has grown gets one before writes are refused.
        let isTight =
            log.byteCount - keyByteCount >= max(slack, reserve / 4)
            || slack <= 0 && log.grownByteCount >= reserve / 4
        let isWanted = mayRewrite || mayBegin && isTight
        let margin = Self.margin(for: keyByteCount, in: space)
        mayRewrite = isWanted && free >= needed + (isUnderWay ? margin * 3 / 4 : margin)
        isRewriteBlocked = isWanted && !mayRewrite
        mayPrepare = slack >= 32 * settings.preparedByteLimit
        freeByteCount = free
        // Consumers leave the room for a rewrite, which frees their records, unless that is gone.
        let consumerRoom = (free < needed ? free : slack + reserve) - reserve / 2
        // A write takes its size twice: in the log, and in the next base. Kept segments give way
        // before that base.
        let room = slack + min(log.keptByteCount, slack / 3)
        admission = DiskAdmission(
            requestByteLimit: slack > 0 ? room / 2 + reserve / 4 : 0,
            consumerByteLimit: min(max(0, consumerRoom / 2), reserve / 4),
            admitsDeletions: free > reserve / 4, isRewriting: mayRewrite || isFreeing)
        checkByteCount = min(settings.checkInterval, max(slack / 8, reserve / 32))
    }
}
