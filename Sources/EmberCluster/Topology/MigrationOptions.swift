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
    /// Of the jobs that wait for a source, the one with the highest goes first, and the oldest of
    /// equals.
    public var priority = 5
    /// A paused job copies nothing, and lets other jobs go first.
    public var isPaused = false
    /// Only a plan with one move may have another value than ``CutOver/automatic``.
    public var cutOver = CutOver.automatic

    /// The highest rate, in bytes per second. Whoever wants more wants no limit.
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
    /// Bytes per second, up to ``MigrationOptions/rateLimitMax``; 0 removes the limit.
    public var rateLimit: UInt64?
    /// From 0 to ``MigrationOptions/priorityLimit``.
    public var priority: Int?
    /// True pauses the job, false resumes it.
    public var isPaused: Bool?
    /// ``MigrationOptions/CutOver/automatic`` releases a cut-over that waits.
    public var cutOver: MigrationOptions.CutOver?
    /// If given, nothing changes unless the slots are to change hands at this time; see
    /// ``MigrationOptions/CutOver/at(_:)``. An operator may have decided otherwise meanwhile.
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

/// The present state of a migration, beside the plan that was ordered.
public struct MigrationRecord: Identifiable, Hashable, Sendable {
    /// The job of the migration, or of an import.
    public let id: JobID
    /// In force now. They replace ``MigrationPlan/options``.
    public var options: MigrationOptions
    /// Number of keys that have moved.
    public var movedKeyCount: Int

    /// Restores a record. The log makes one when options change or keys move.
    public init(of id: JobID, _ options: MigrationOptions, movedKeyCount: Int = 0) {
        self.id = id
        self.options = options
        self.movedKeyCount = movedKeyCount
    }
}
