import DataPath
@_spi(Mutants) import EmberCluster
import Keyspace

/// One primary's work on one key job (see "Key jobs" in NodeDriver/DESIGN.md). It walks the shard's
/// slots, and reports those that it has finished.
///
///     walking ──▶ unsafe ──▶ proposed ──▶ ended      the life of a report
///
/// A report with changes is *unsafe* until the disk and all replicas in sync have the stream up to
/// its offset. The walk goes on meanwhile, but there is one report at a time. A report is never
/// repeated, because its counts would be added twice. If it is lost, its slots are walked again.
struct KeyJobWorker {
    private struct Report {
        let content: KeyJobReport
        /// The end of the stream when the report was made; 0 if it waits for nothing.
        let offset: UInt64
        var isProposed = false
    }

    private(set) var part: KeyJobAssignment.Part
    private let shard: ShardID
    private let since: Revision
    private let reportInterval: Duration
    private var walk: SlotWalk
    private var report: Report?
    private var reportDue: Instant
    /// Whether the failure of the job is being proposed. It is proposed again only if that proposal
    /// ends and the job still runs.
    private var isFailureProposed = false

    init(_ part: KeyJobAssignment.Part, of assignment: KeyJobAssignment, at now: Instant) {
        self.part = part
        shard = assignment.shard
        since = assignment.since
        reportInterval = assignment.reportInterval
        reportDue = now.advanced(by: reportInterval)
        walk = SlotWalk(part.request, over: part.slots)
        walk.rateLimit = part.rateLimit
    }

    // MARK: Inputs

    /// - Returns: False if the assignment has no part for this worker any more.
    mutating func follow(_ assignment: KeyJobAssignment?) -> Bool {
        guard let assignment, assignment.shard == shard, assignment.since == since,
            let next = assignment.parts.first(where: { $0.job == part.job })
        else { return false }
        part = next
        walk.rateLimit = next.rateLimit
        updateSlots()
        return true
    }

    /// Handles the end of a proposal. Either the log has decided it and ``follow(_:)`` has
    /// delivered the result, or the outcome is unknown.
    mutating func proposalEnded(_ command: ClusterCommand) {
        switch command {
        case .endJob(part.job, _, _): isFailureProposed = false
        case .updateJob(part.job, .keyJob(.report(let ended))) where ended == report?.content:
            report = nil
            updateSlots()
        default: break
        }
    }

    /// Takes a turn of the walk if one is due.
    ///
    /// - Parameter offset: Returns the end of the shard's stream.
    /// - Returns: Whether a report has begun to wait for the disk and the replicas.
    mutating func run(
        in keyspace: EmbeddedKeyspace<some PartitionAccess>, gate: ServingGate, wallTime: Int64,
        offset: () -> UInt64
    ) -> Bool {
        let now = gate.refreshedAt
        let changesKeys = part.request.changesKeys
        let isReportDue = report == nil && walk.hasProgress && reportDue <= now
        if isWalking {
            walk.run(
                in: keyspace, gate: gate, wallTime: wallTime,
                endsWithSlot: isReportDue && !changesKeys)
        }
        // A count reports only whole slots, unless its reports are cumulative, so that each
        // replaces the one before.
        guard report == nil, walk.hasProgress, isReportDue || !isWalking,
            changesKeys || part.request.isCumulative || !walk.isWithinSlot
        else { return false }
        report = Report(content: takeReport(), offset: changesKeys ? offset() : 0)
        reportDue = now.advanced(by: reportInterval)
        return changesKeys
    }

    /// Returns the entry that the log should get now.
    ///
    /// - Parameter safeOffset: The disk and all replicas in sync have the stream up to here.
    mutating func takeProposal(safeOffset: UInt64, wallTime: Int64) -> ClusterCommand? {
        if walk.isExhausted, !isFailureProposed {
            isFailureProposed = true
            let error = ClusterError.invalidArgument(
                pointer: "/pattern",
                message: "the pattern takes too long to match; use a shorter pattern")
            return .endJob(part.job, .failed(error), at: wallTime)
        }
        var safeOffset = safeOffset
        if Mutant.unsafeDeletionsReported.isPlanted { safeOffset = .max }
        guard let report, !report.isProposed, report.offset <= safeOffset else { return nil }
        self.report?.isProposed = true
        return .steerKeyJob(part.job, .report(report.content))
    }

    /// Ends the work, and returns an entry that reports the changes not yet in the log. The entry
    /// marks no slot as finished, because those changes may not be on the disk and the replicas
    /// yet.
    mutating func finish() -> ClusterCommand? {
        var result = walk.takeProgress().result
        let position = result.position
        if let report, !report.isProposed { result.merge(report.content.result) }
        result.position = position
        guard result.changedCount > 0 else { return nil }
        return .steerKeyJob(
            part.job, .report(KeyJobReport(by: shard, since: since, SlotSet(), result)))
    }

    // MARK: Queries

    /// The offset that must be safe before the next report; nil if none waits.
    var awaitedOffset: UInt64? { report.flatMap { $0.isProposed ? nil : $0.offset } }

    /// The time of the next turn; nil while the worker waits for an input.
    var deadline: Instant? { isWalking ? walk.due : nil }

    private var isWalking: Bool {
        !part.isPaused && !walk.isExhausted && (!walk.slots.isEmpty || walk.isWithinSlot)
    }

    // MARK: Private steps

    private mutating func takeReport() -> KeyJobReport {
        let progress = walk.takeProgress()
        return KeyJobReport(by: shard, since: since, progress.slots, progress.result)
    }

    private mutating func updateSlots() {
        walk.slots = part.slots.subtracting(walk.finished)
            .subtracting(report?.content.slots ?? SlotSet())
    }
}
