/// The result that a client wants from a migration. The actual moves are computed from it and the
/// latest state.
package enum MigrationGoal: Hashable, Sendable {
    /// Move the slots to the shard `to`. If `from` is given, each slot must belong to that shard or
    /// to the target already.
    case move(SlotSet, from: ShardID?, to: ShardID)
    /// Each shard gets its share, within `tolerance` percent. Without a measure the number of
    /// slots counts.
    case balance(
        weights: [ShardID: Int], measure: SlotMeasure?, excluded: Set<ShardID>, tolerance: Int)
    /// Make exactly the moves that a dry run has shown, listed by target shard. The topology must
    /// still have the revision `basedOn`.
    case reviewed([ShardID: SlotSet], basedOn: Revision)
}

/// The moves of one job, as they were requested. Each source shard carries out its own moves in
/// this order.
public struct MigrationPlan: Hashable, Sendable {
    /// The moves. No slot may be in two of them. Empty if there is nothing to do.
    public let moves: [SlotMove]
    /// The options at the start of the job. ``ClusterState/options(of:_:)`` has the current ones.
    public var options = MigrationOptions()
    /// The goal of a drain: the job succeeds only if these shards have no slots at its end.
    /// Ascending.
    public var drained: [ShardID] = []

    /// The maximum number of moves, because each move needs at least one slot of its own.
    package static let moveLimit = HashSlot.count

    /// Creates a plan with the default ``options``.
    /// ``ClusterState/balancingPlan(weights:excluding:leaving:tolerance:)`` computes one.
    public init(_ moves: [SlotMove]) { self.moves = moves }

    /// The slots of all moves, whether they have moved yet or not.
    public var slots: SlotSet { moves.reduce(SlotSet()) { $0.union($1.slots) } }
}

/// Options of a migration. Operators may change them while the job runs.
public struct MigrationOptions: Hashable, Sendable {
    /// When slots whose keys are at the target may change hands.
    public enum CutOver: Hashable, Sendable {
        /// At once.
        case automatic
        /// When an operator says so.
        case manual
        /// At this time, in milliseconds since 1970.
        case at(Int64)
    }

    /// Bytes of keys that each source copies per second; 0: as many as the target takes. What
    /// clients write meanwhile is not limited.
    public var rateLimit: UInt64 = 100_000_000
    /// The job's priority. Among the jobs that wait for a source, the highest priority goes first,
    /// and the oldest job wins a tie.
    public var priority = 5
    /// A paused job copies nothing, and lets other jobs go first.
    public var isPaused = false
    /// When the slots change owners. Only a plan with one move may have another value than
    /// ``CutOver/automatic``.
    public var cutOver = CutOver.automatic

    /// The highest rate, in bytes per second. For a higher rate, remove the limit.
    public static let rateLimitMax: UInt64 = 1_000_000_000_000

    /// The highest priority; 0 is the lowest.
    public static let priorityLimit = 9

    /// The defaults: 100 MB/s, priority 5, automatic cut-over.
    public init() {}

    /// Whether slots may change hands now.
    public var allowsCutOver: Bool { !isPaused && cutOver == .automatic }
}

/// The options that an operator changes. All others stay as they are.
public struct MigrationOptionsChange: Hashable, Sendable {
    /// The new rate limit in bytes per second, up to ``MigrationOptions/rateLimitMax``; 0 removes
    /// the limit.
    public var rateLimit: UInt64?
    /// The new priority, from 0 to ``MigrationOptions/priorityLimit``.
    public var priority: Int?
    /// True pauses the job, false resumes it.
    public var isPaused: Bool?
    /// The new cut-over mode. ``MigrationOptions/CutOver/automatic`` releases a cut-over that
    /// waits.
    public var cutOver: MigrationOptions.CutOver?
    /// If set, the change applies only if the cutover is still scheduled for this time. This keeps
    /// the timer of a scheduled cutover from overriding an operator who has rescheduled it.
    public var dueTime: Int64?

    /// Creates the change for ``ClusterCommand/steerMigration(_:_:)``.
    public init(
        rateLimit: UInt64? = nil, priority: Int? = nil, isPaused: Bool? = nil,
        cutOver: MigrationOptions.CutOver? = nil, dueTime: Int64? = nil
    ) {
        self.rateLimit = rateLimit
        self.priority = priority
        self.isPaused = isPaused
        self.cutOver = cutOver
        self.dueTime = dueTime
    }

    /// The options after the change; the same options if ``dueTime`` does not match.
    public func changed(_ options: MigrationOptions) -> MigrationOptions {
        if let dueTime, options.cutOver != .at(dueTime) { return options }
        var options = options
        options.rateLimit = rateLimit ?? options.rateLimit
        options.priority = priority ?? options.priority
        options.isPaused = isPaused ?? options.isPaused
        options.cutOver = cutOver ?? options.cutOver
        return options
    }
}

/// The current options and the progress of a migration.
public struct MigrationRecord: Identifiable, Hashable, Sendable {
    /// The job of the migration, or of an import.
    public let id: JobID
    /// The options in force now. They replace ``MigrationPlan/options``.
    public var options: MigrationOptions
    /// Number of keys that have moved.
    public var movedKeyCount: Int
    /// The slots that had not reached their targets when the job failed or was cancelled.
    package var unmovedSlots: SlotSet?

    /// Restores a record of ``JobRecords/migrations``.
    public init(of id: JobID, _ options: MigrationOptions, movedKeyCount: Int = 0) {
        self.id = id
        self.options = options
        self.movedKeyCount = movedKeyCount
    }
}

extension MigrationPlan {
    /// Refuses a manual or scheduled cut-over for a plan with several moves. A source copies one
    /// move at a time, so only the keys of one move can wait at their target.
    fileprivate func refusal(of options: MigrationOptions, at pointer: String) -> ClusterError? {
        guard options.cutOver != .automatic, moves.count > 1 else { return nil }
        return .invalidArgument(
            pointer: pointer + "/cutover",
            message: """
                a manual or scheduled cut-over requires a single source shard and a single \
                target shard; start a separate migration for each pair
                """)
    }
}

extension MigrationPlan: JobRequest {
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .operator }

    package func refusal(in state: ClusterState) -> ClusterError? {
        if let refusal = refusal(of: options, at: "/options") { return refusal }
        var seen = SlotSet()
        for move in moves {
            for shard in [move.source, move.target] where state.shards[shard] == nil {
                return .unknownShard(shard)
            }
            guard move.source != move.target else {
                return .invalidArgument(
                    pointer: "/target_shard_id",
                    message: "the target shard already owns these slots; choose another shard")
            }
            if let twice = seen.intersection(move.slots).ranges.first {
                return .invalidArgument(
                    pointer: "/slots",
                    message: "slot \(twice.start) is listed in more than one move")
            }
            seen = seen.union(move.slots)
            if let foreign = move.slots.subtracting(state.slots.slots(of: move.source)).ranges.first
            {
                return state.slots.owner(of: foreign.start).map {
                    .slotBusy(foreign.start, owner: $0)
                } ?? .slotUnassigned(foreign.start)
            }
            if let conflict = state.conflictWithOpenSlots(of: move) { return conflict }
        }
        let targets = moves.compactMap { state.shards[$0.target] }
        return state.conflict(withMaintenanceOf: targets.flatMap { [$0.primary] + $0.replicas })
            ?? moves.lazy.compactMap { state.refusal(ofMovingFrom: $0.source, to: $0.target) }.first
    }

    package func isExcluded(by other: Job) -> Bool {
        guard other.status == .running, case .migration(let plan) = other.kind else { return false }
        return !plan.slots.intersection(slots).isEmpty
    }

    package func involves(_ shard: ShardID) -> Bool {
        moves.contains { $0.source == shard || $0.target == shard }
    }

    package func didEnd(_ id: JobID, in state: inout ClusterState) {
        guard state.jobs[id]?.status != .succeeded else { return }
        let unmoved = moves.reduce(SlotSet()) {
            $0.union($1.slots.subtracting(state.slots.slots(of: $1.target)))
        }
        state.updateRecord(of: id) { $0.unmovedSlots = unmoved }
    }
}

extension MigrationOptionsChange: JobUpdate {
    package var name: String { "steer_migration" }
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .operator }

    package var auditFields: AuditFields? {
        [
            ("is_paused", isPaused), ("bytes_per_second", rateLimit), ("priority", priority),
            ("cutover", cutOver),
        ]
    }

    package func apply(
        to id: JobID, in state: inout ClusterState, at index: Revision
    ) -> ApplyOutcome {
        guard let job = state.jobs[id], case .migration(let plan) = job.kind else {
            return .refused(.unknownJob(id.description))
        }
        guard !job.status.isEnded else { return .refused(.jobEnded(id)) }
        if let open = state.openSlot(of: id) {
            return .refused(
                .unsupported(
                    """
                    slot \(open.slot) is being migrated by a client (CLUSTER SETSLOT); start a \
                    migration of the slot to finish the move, or cancel this operation
                    """))
        }
        let before = state.options(of: id, plan)
        let after = changed(before)
        if let refusal = plan.refusal(of: after, at: "") { return .refused(refusal) }
        guard after != before else { return .unchanged }
        state.updateRecord(of: id) { $0.options = after }
        state.jobs.update(id) { $0.revision = index }
        return .changed
    }
}

extension ClusterCommand {
    /// The entry by which an operator changes the options of a migration.
    public static func steerMigration(_ id: JobID, _ change: MigrationOptionsChange) -> Self {
        .updateJob(id, .migration(change))
    }
}
