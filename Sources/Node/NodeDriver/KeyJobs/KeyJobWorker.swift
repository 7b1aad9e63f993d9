import DataPath
@_spi(Mutants) import EmberCluster
import Keyspace

/// Runs one key job, such as a delete by pattern, on one primary (see "Key jobs" in
/// NodeDriver/DESIGN.md). It walks the shard's slots, and reports those that it has finished to the
/// Raft log.
///
///     walking ──▶ unsafe ──▶ proposed ──▶ ended      the life of a report
///
/// A report with changes is *unsafe* until the disk and all replicas in sync have the stream up to
/// its offset. The walk goes on meanwhile, but there is one report at a time. A report is never
/// repeated, because its counts would be added twice. If it is lost, its slots are walked again.
struct KeyJobWorker {
    private struct Report {
        let content: KeyJobReport
        /// The replication offset that the disk and the replicas must reach before this report is
        /// proposed; 0 if it need not wait.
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

    /// Updates the worker's slots and options from the cluster state. Returns false if this primary
    /// has no more work on the job.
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

    /// Processes the next batch of keys, if one is due.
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
        // A job that only counts keys reports at slot boundaries, so that no key is counted twice.
        // The exception is a job whose reports are cumulative, so that each replaces the one
        // before.
        guard report == nil, walk.hasProgress, isReportDue || !isWalking,
            changesKeys || part.request.isCumulative || !walk.isWithinSlot
        else { return false }
        report = Report(content: takeReport(), offset: changesKeys ? offset() : 0)
        reportDue = now.advanced(by: reportInterval)
        return changesKeys
    }

    /// Returns the Raft entry to propose now, which reports the job's progress or failure; nil if
    /// there is none.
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

    /// The replication offset that the disk and the replicas must reach before the pending progress
    /// report is proposed; nil if no report waits.
    var awaitedOffset: UInt64? { report.flatMap { $0.isProposed ? nil : $0.offset } }

    /// When the next batch of keys is due; nil while the worker waits for an event.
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
