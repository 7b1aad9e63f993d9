// What imports and exports have in common. Each runs in one process, which records its steps here.

/// The phases of an import or an export. The raw value is that of ``Job/phase``.
///
///     queued ─▶ closingSlots ─▶ copying ─▶ following ─▶ cuttingOver ─▶ finishing
///
/// A cutover that is abandoned returns to `following`, and a copy that restarts to `copying`.
public enum CopyPhase: String, Hashable, Sendable, CaseIterable {
    /// The node checks the other side, and has changed nothing yet.
    case queued
    /// An import into an empty cluster waits until no client can write there.
    case closingSlots = "closing slots"
    /// All keys are copied for the first time.
    case copying
    /// Changes are copied as they happen, until an operator asks for the cutover.
    case following
    /// An operator has asked for the cutover.
    case cuttingOver = "cutting over"
    /// The writers of the source are stopped for good, and the last changes are copied.
    case finishing
    /// An operator has cancelled the job. It ends when its last key has been written.
    case cancelling
}

/// How an import learns which keys change on its source. The raw value is in the log.
public enum ChangeFeedKind: UInt8, Hashable, Sendable, CaseIterable {
    /// The source's replication stream, by `PSYNC`.
    case replication
    /// `CLIENT TRACKING` in broadcast mode.
    case tracking
    /// The source allows neither. The keys are copied once, and the cutover compares them.
    case none
}

/// What the source of an import allows.
public struct SourceAbilities: Hashable, Sendable {
    /// How the import follows changes. All primaries of the source allow it.
    public let feed: ChangeFeedKind
    /// Whether all its primaries allow `CLIENT PAUSE`.
    public let allowsPause: Bool

    /// Creates a description of what a source allows.
    public init(feed: ChangeFeedKind, allowsPause: Bool) {
        self.feed = feed
        self.allowsPause = allowsPause
    }

    /// Whether the operator must stop the source's writers before a cutover. That is so if the
    /// source cannot be paused, or if it reports no changes, because a write that slipped past the
    /// pause would then go unnoticed.
    public var needsStoppedWriters: Bool { !allowsPause || feed == .none }
}

/// What an operator has asked of a cutover.
public struct CutoverOptions: Hashable, Sendable {
    /// The operator has stopped the writers of an import's source, which is then not paused.
    public var areWritersStopped: Bool
    /// Whether to compare all values of both sides while the writers wait.
    public var verifies: Bool

    /// By default the cutover stops the writers itself, and compares nothing.
    public init(areWritersStopped: Bool = false, verifies: Bool = false) {
        self.areWritersStopped = areWritersStopped
        self.verifies = verifies
    }
}

/// The result of comparing the values of both sides.
public struct ValueComparison: Hashable, Sendable {
    /// The keys that were compared. One that `SCAN` names twice counts twice.
    public var keyCount: Int
    /// The keys that differ, or that only one side has.
    public var differenceCount: Int

    /// Creates a result with these counts.
    public init(keyCount: Int = 0, differenceCount: Int = 0) {
        self.keyCount = keyCount
        self.differenceCount = differenceCount
    }
}

/// The progress and the cutover state of an import or an export.
package struct CopyRecord: Identifiable, Hashable, Sendable {
    package let id: JobID
    /// The keys that were written so far, each as often as it has changed.
    package var keyCount = 0
    /// Whether this import, or a failed one that it continues, may already have written keys to the
    /// cluster.
    package var mayHaveKeys = false
    /// Whether a cutover may have paused the source for ``ImportRequest/finalPause``.
    package var mayHavePaused = false
    /// The options of the latest cutover.
    package var cutover = CutoverOptions()
    /// What the source allows; nil unless the job is an import from a server, and has reached that
    /// server.
    package var abilities: SourceAbilities?
    /// The result of the latest cutover's comparison; nil unless it has compared all values.
    package var comparison: ValueComparison?

    package init(id: JobID) { self.id = id }
}

/// The rules that imports and exports share.
package protocol CopyRequest: JobRequest {
    /// The node that runs the job.
    var node: NodeID { get }
    /// Identifies the process of ``node`` that runs the job. The job fails if that process stops.
    var boot: Boot { get }

    /// Called when the job has entered the phase.
    func didEnter(_ phase: CopyPhase, _ id: JobID, in state: inout ClusterState)
}

extension CopyRequest {
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .admin }

    /// One import or export runs at a time.
    package func isExcluded(by other: Job) -> Bool {
        other.status == .running && other.copyRequest != nil
    }
}

extension Job {
    /// The job's request if it is an import or an export; otherwise nil.
    package var copyRequest: (any CopyRequest)? {
        switch kind {
        case .keyImport(let request): request
        case .keyExport(let request): request
        default: nil
        }
    }

    /// The phase of an import or an export; nil once it has succeeded. It means nothing for other
    /// jobs.
    package var copyPhase: CopyPhase? { CopyPhase(rawValue: phase.rawValue) }
}

/// A change of a running import or export. No update can undo a cancellation.
public enum CopyUpdate: Hashable, Sendable {
    /// Sets the number of keys that were written so far.
    case count(Int)
    /// Records what the source of an import allows.
    case describeSource(SourceAbilities)
    /// Moves the job to this phase, if it may follow the current one. `blocker` replaces the job's
    /// blockers.
    case advance(to: CopyPhase, blocker: JobBlocker? = nil)
    /// An operator asks for the cutover.
    case cutOver(CutoverOptions)
    /// The cutover has compared all values.
    case compared(ValueComparison)
    /// The job succeeds, as of this time in milliseconds since 1970.
    case succeed(at: Int64)
}

extension CopyUpdate: JobUpdate {
    package var name: String {
        switch self {
        case .count: "count_keys"
        case .cutOver: "cut_over"
        case .describeSource, .advance, .compared, .succeed: "advance_copy"
        }
    }

    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .admin }

    package var auditFields: AuditFields? {
        guard case .cutOver(let options) = self else { return nil }
        return [
            ("writers_stopped", options.areWritersStopped ? true : nil),
            ("verify", options.verifies ? true : nil),
        ]
    }

    package func apply(
        to id: JobID, in state: inout ClusterState, at index: Revision
    ) -> ApplyOutcome {
        guard let job = state.jobs[id] else { return .refused(.unknownJob(id.description)) }
        guard job.copyRequest != nil, !job.status.isEnded else { return .unchanged }
        switch self {
        case .count(let count): return state.updateCopy(id) { $0.keyCount = count }
        case .describeSource(let abilities):
            return state.updateCopy(id) { $0.abilities = abilities }
        case .compared(let result): return state.updateCopy(id) { $0.comparison = result }
        case .advance(let phase, let blocker):
            guard phase != .cuttingOver else { return .unchanged }
            return state.advance(job, to: phase, blocker, index)
        case .cutOver(let options): return state.cutOver(job, options, index)
        case .succeed(let time):
            let isOfFiles = job.importRequest?.source.isServer == false
            guard job.copyPhase == (isOfFiles ? .copying : .finishing) else { return .unchanged }
            return state.end(id, .succeeded, time, index)
        }
    }
}

extension ClusterCommand {
    /// Changes a running import or export.
    public static func updateCopy(_ id: JobID, _ update: CopyUpdate) -> Self {
        .updateJob(id, .copy(update))
    }
}

extension ClusterState {
    /// The record of an import or an export; an empty one if the log has none.
    package func copyRecord(of id: JobID) -> CopyRecord {
        jobRecords.copies[id] ?? CopyRecord(id: id)
    }

    @discardableResult
    package mutating func updateCopy(
        _ id: JobID, _ change: (inout CopyRecord) -> Void
    ) -> ApplyOutcome {
        var record = copyRecord(of: id)
        change(&record)
        guard record != copyRecord(of: id) else { return .unchanged }
        jobRecords.copies[id] = record
        return .changed
    }

    fileprivate mutating func advance(
        _ job: Job, to phase: CopyPhase, _ blocker: JobBlocker?, _ index: Revision
    ) -> ApplyOutcome {
        guard let present = job.copyPhase, phase.canFollow(present) else { return .unchanged }
        var changed = job
        changed.phase = Job.Phase(phase)
        changed.blockers = blocker.map { [$0] } ?? []
        guard changed != job else { return .unchanged }
        changed.revision = index
        jobs[job.id] = changed
        job.copyRequest?.didEnter(phase, job.id, in: &self)
        return .changed
    }

    fileprivate mutating func cutOver(
        _ job: Job, _ options: CutoverOptions, _ index: Revision
    ) -> ApplyOutcome {
        let record = copyRecord(of: job.id)
        if let reason = job.objection(toCutover: options, record) {
            return .refused(.unsupported(reason))
        }
        guard job.copyPhase == .following else { return .unchanged }
        updateCopy(job.id) {
            $0.cutover = options
            $0.comparison = nil
        }
        return advance(job, to: .cuttingOver, nil, index)
    }
}

extension CopyPhase {
    fileprivate func canFollow(_ present: CopyPhase) -> Bool {
        switch self {
        case .queued, .cancelling: false
        case .closingSlots: present == .queued
        case .copying: present != .cancelling
        case .following: [.copying, .cuttingOver, .finishing].contains(present)
        case .cuttingOver: present == .following
        case .finishing: present == .cuttingOver
        }
    }
}

extension Job {
    /// Why an operator cannot ask for this cutover now; nil if they can, or have done so already.
    fileprivate func objection(toCutover options: CutoverOptions, _ record: CopyRecord) -> String? {
        if importRequest?.source.isServer == false {
            return "an import of files ends by itself, and has no cutover"
        }
        if exportRequest != nil, options.areWritersStopped {
            return
                """
                writers_stopped (--writers-stopped) applies only to imports; an export closes \
                the slots itself
                """
        }
        switch copyPhase {
        case .following:
            guard record.abilities?.needsStoppedWriters == true, !options.areWritersStopped else {
                return nil
            }
            return """
                the import cannot pause this source; stop all clients that write to it, and then \
                cut over with writers_stopped (--writers-stopped)
                """
        case .cuttingOver, .finishing:
            return options == record.cutover
                ? nil : "a cutover with other options is in progress; wait until it has ended"
        case .cancelling: return "the operation is being cancelled"
        case .queued, .closingSlots, .copying, nil:
            return """
                the operation is still copying keys; wait for the phase "following" before you cut \
                over
                """
        }
    }
}
