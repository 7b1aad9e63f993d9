package import EmberCluster

/// The body of `POST /v1/key_operations`.
public struct KeyOperationRequestDocument: Codable, Hashable, Sendable {
    /// The effect of the operation on the keys that match.
    public enum Action: String, Sendable, CaseIterable {
        case count, analyze, delete, expire
    }

    /// The keys whose expiry `expire` sets.
    public enum Condition: String, Sendable, CaseIterable {
        case ifSooner = "if_sooner"
        case ifNone = "if_none"
        case always
    }

    /// An ``Action``.
    public var action: String
    /// A glob, as in `SCAN MATCH`. `count` and `analyze` take `*` without one.
    public var pattern: String?
    /// `base64` for a pattern that is no text.
    public var pattern_encoding: String?
    /// Only keys of this type.
    public var type: String?
    /// The only database that it visits; 0 by default. Other numbers need the keyspace `databases`.
    public var database: Int?
    /// Confirms a change by a pattern that has nothing but wildcards.
    public var all_keys: Bool?
    /// For `expire`: the time to live.
    public var ttl_ms: Int64?
    /// For `expire`: a ``Condition``.
    public var condition: String?
    /// For `analyze`.
    public var analysis: AnalysisOptionsDocument?
    /// Keys that each primary visits per second; 0 for no limit.
    public var keys_per_second: UInt64?

    /// Set the other fields afterwards.
    public init(action: String, pattern: String? = nil, type: String? = nil) {
        self.action = action
        self.pattern = pattern
        self.type = type
    }
}

/// The choices of an analysis.
public struct AnalysisOptionsDocument: Codable, Hashable, Sendable {
    /// The length of each list of largest keys.
    public var top_count: Int?
    /// The text between the parts of a key's name.
    public var delimiter: String?
    /// The number of parts that make a prefix.
    public var depth: Int?

    /// Nil stands for the default.
    public init(top_count: Int? = nil, delimiter: String? = nil, depth: Int? = nil) {
        self.top_count = top_count
        self.delimiter = delimiter
        self.depth = depth
    }
}

/// The body of `PATCH /v1/key_operations/{id}`.
public struct KeyOperationChangeDocument: Codable, Hashable, Sendable {
    /// Keys that each primary visits per second; 0 for no limit.
    public var keys_per_second: UInt64

    /// Creates the body.
    public init(keys_per_second: UInt64) { self.keys_per_second = keys_per_second }
}

/// The progress of a key operation. It names no key.
public struct KeyOperationDocument: Codable, Hashable, Sendable {
    /// Whether an operator has paused it.
    public var is_paused: Bool
    /// The present rate limit of each primary; 0 for none.
    public var keys_per_second: UInt64
    /// Slots whose keys have all been visited. It can fall after a failover.
    public var slots_done: Int
    /// ``slots_done`` and the slots that are left, without those that have no owner.
    public var slots_total: Int
    /// Of the slots, or of the database.
    public var percent: Double
    /// Keys that were compared with the pattern.
    public var keys_visited: UInt64
    /// Keys that have matched.
    public var keys_matched: UInt64
    /// Keys that were deleted, or got an expiry.
    public var keys_changed: UInt64
    /// Of the keys that have matched.
    public var memory_bytes: UInt64
}

/// The keys that a key operation or its dry run has found so far.
public struct KeyOperationResultDocument: Codable, Hashable, Sendable {
    /// Whether all slots were visited. Otherwise more keys may match.
    public var is_complete: Bool
    /// Slots whose keys have all been visited.
    public var slots_done: Int
    /// ``slots_done`` and the slots that are left, without those that have no owner.
    public var slots_total: Int
    /// Keys that have matched.
    public var keys_matched: UInt64
    /// Of the keys that have matched.
    public var memory_bytes: UInt64
    /// Some of the keys that have matched.
    public var samples: [KeyNameDocument]
    /// Null unless the operation analyzes keys.
    @Nullable public var analysis: KeyAnalysisDocument?
    /// Absent in the keyspace `slots`.
    public var database: Int?
    /// The visited part of the database. Absent in the keyspace `slots`.
    public var percent: Double?

    package init(
        is_complete: Bool, slots_done: Int, slots_total: Int, keys_matched: UInt64,
        memory_bytes: UInt64, samples: [KeyNameDocument], analysis: KeyAnalysisDocument?
    ) {
        self.is_complete = is_complete
        self.slots_done = slots_done
        self.slots_total = slots_total
        self.keys_matched = keys_matched
        self.memory_bytes = memory_bytes
        self.samples = samples
        self.analysis = analysis
    }
}

extension KeyOperationDocument: OperationDetails {
    package var picture: [String] {
        [
            Self.bar(percent),
            "\(keys_visited) keys visited, \(keys_matched) matched, \(keys_changed) changed",
        ]
    }
}

extension KeyOperationDocument {
    package init(_ record: KeyJobRecord, of job: Job, in state: ClusterState) {
        let done = (job.kind.keyJobOrder?.slots ?? .all).subtracting(record.pending).count
        let total =
            done + (job.status == .succeeded ? 0 : state.remainingSlots(ofKeyJob: job.id).count)
        let result = record.result
        self.init(
            is_paused: record.isPaused, keys_per_second: record.rateLimit, slots_done: done,
            slots_total: total, percent: result.percent(slotsDone: done, of: total),
            keys_visited: result.visitedCount, keys_matched: result.matchedCount,
            keys_changed: result.changedCount, memory_bytes: result.memoryBytes)
    }
}

extension KeyJobResult {
    /// The progress, rounded down to a tenth.
    package func percent(slotsDone done: Int, of total: Int) -> Double {
        guard done < total else { return 100 }
        return Double((done * 1_000 + Int(visitedShare * 1_000)) / total) / 10
    }
}
