// Key jobs (see "Key jobs" in NodeDriver/DESIGN.md). The primaries visit the keys, and the log
// keeps the slots that are left. So the progress belongs to the slots, and follows them from node
// to node.

/// A job that visits all keys of the cluster or of one database, and acts on those that match (see
/// "Key jobs" in NodeDriver/DESIGN.md).
public struct KeyJobRequest: Hashable, Sendable {
    package enum Action: Hashable, Sendable {
        /// Counts the keys, and changes nothing.
        case count
        /// Finds the largest keys and the memory by prefix, and changes nothing.
        case analyze(AnalysisOptions)
        case delete
        /// Gives each key this time to live, from the moment at which the job visits the key.
        case expire(milliseconds: Int64, ExpiryCondition)
    }

    /// The keys whose expiry the job sets. The raw values are in the log.
    package enum ExpiryCondition: UInt8, Hashable, Sendable, CaseIterable {
        /// Keys that would live longer, as with `EXPIRE … LT`.
        case ifSooner
        /// Keys without an expiry, as with `EXPIRE … NX`.
        case ifNone
        case always
    }

    package var action: Action
    /// A glob, as in `SCAN MATCH`.
    package var pattern: [UInt8]
    /// The type of the keys to match, one of ``types``; nil for any type.
    package var type: String?
    /// The initial limit on the keys that each primary visits per second; 0 for no limit.
    /// ``KeyJobRecord/rateLimit`` has the current one.
    package var rateLimit: UInt64
    /// The only database that the job visits; nil in the keyspace `slots`.
    package var database: Database?

    /// The default ``rateLimit``, in keys per second. At this rate a deletion takes about a tenth
    /// of one core.
    package static let defaultRateLimit: UInt64 = 100_000
    /// The highest ``rateLimit``, in keys per second.
    package static let rateLimitMax: UInt64 = 1_000_000_000
    /// The maximum length of the pattern in bytes. It is limited because the log and the audit
    /// store the pattern.
    package static let patternByteLimit = 1_024
    /// The longest time to live: a hundred years, in milliseconds. Adding it to the current time
    /// cannot overflow.
    package static let timeToLiveMax: Int64 = 100 * 365 * 86_400_000
    /// The types of keys, as the `TYPE` command names them.
    package static let types = ["string", "list", "set", "zset", "hash", "stream"]

    package init(
        _ action: Action, matching pattern: [UInt8], type: String? = nil,
        in database: Database? = nil, rateLimit: UInt64 = defaultRateLimit
    ) {
        self.action = action
        self.pattern = pattern
        self.type = type
        self.database = database
        self.rateLimit = rateLimit
    }

    /// The slots that the job visits.
    package var slots: SlotSet { database.map { SlotSet($0.slot) } ?? .all }

    /// Whether each report has the whole result so far, and replaces the one before. This lets a
    /// count of a database show progress, without counting keys twice when a new primary starts
    /// over.
    package var isCumulative: Bool { database != nil && !changesKeys }

    package var changesKeys: Bool {
        switch action {
        case .count, .analyze: false
        case .delete, .expire: true
        }
    }

    /// Whether the pattern has nothing but wildcards, as `*` and `?*` have.
    package var matchesAnyName: Bool {
        var rest = pattern[...]
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "*") || byte == UInt8(ascii: "?") { continue }
            // A negated class such as `[^a]` counts as a wildcard. Find its end in the same way as
            // `GlobMatcher`.
            guard byte == UInt8(ascii: "["), rest.popFirst() == UInt8(ascii: "^") else {
                return false
            }
            while let member = rest.popFirst(), member != UInt8(ascii: "]") {
                if member == UInt8(ascii: "\\") {
                    rest = rest.dropFirst()
                } else if rest.count >= 2, rest.first == UInt8(ascii: "-") {
                    rest = rest.dropFirst(2)
                }
            }
        }
        return true
    }
}

extension KeyJobRequest.Action {
    package var name: String {
        switch self {
        case .count: "count"
        case .analyze: "analyze"
        case .delete: "delete"
        case .expire: "expire"
        }
    }
}

extension Job.Kind {
    /// The request if this is a key job; otherwise nil.
    package var keyJobRequest: KeyJobRequest? {
        if case .keyJob(let request) = self { request } else { nil }
    }
}

extension KeyJobRequest: JobRequest {
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .admin }

    /// The request's fields for the audit. The pattern comes last, because the audit cuts long
    /// texts.
    package var auditFields: AuditFields {
        var timeToLive: Int64?
        if case .expire(let milliseconds, _) = action { timeToLive = milliseconds }
        return [
            ("action", action.name), ("database", database?.index), ("type", type),
            ("ttl_ms", timeToLive),
            ("pattern", String(decoding: pattern, as: UTF8.self).debugDescription),
        ]
    }

    /// Why the job cannot start. An equal running job neither blocks nor replaces it, because that
    /// job may already have passed keys that were written before this request.
    package func refusal(in state: ClusterState) -> ClusterError? {
        // In the keyspace `databases` the request must name a database, or the job would visit them
        // all.
        let found = Result { try state.settings.database(numbered: database?.index) }
        guard case .success(database) = found else {
            return .invalidArgument(
                pointer: "/database",
                message: """
                    the database number is missing, or that database does not exist in this \
                    cluster
                    """)
        }
        let running = state.jobs.filter { !$0.status.isEnded && $0.kind.keyJobRequest != nil }
        return running.count < ClusterState.runningKeyJobLimit
            ? nil : .conflictingJob(running[0].id)
    }

    package func hasWorkLeft(_ id: JobID, in state: ClusterState) -> Bool {
        !state.remainingSlots(ofKeyJob: id).isEmpty
    }

    package func didStart(_ id: JobID, in state: inout ClusterState) {
        var record = KeyJobRecord(of: id, rateLimit: rateLimit)
        record.pending = slots
        state.jobRecords.keyJobs[id] = record
    }

    /// Marks the shard's slots as pending, so that a job that changes keys visits them again.
    package func didLoseWrites(_ id: JobID, of shard: ShardID, in state: inout ClusterState) {
        guard changesKeys else { return }
        let owned = state.slots.slots(of: shard).intersection(slots)
        state.jobRecords.keyJobs.update(id) { $0.pending = $0.pending.union(owned) }
    }

    /// Drops the names of keys from the results of all but the latest ended jobs.
    package func didEnd(_ id: JobID, in state: inout ClusterState) {
        let ended = state.jobRecords.keyJobs.filter(\.keepsNames).compactMap { state.jobs[$0.id] }
            .filter(\.status.isEnded).sorted { $0.revision < $1.revision }
        for job in ended.dropLast(ClusterState.keyJobResultLimit) {
            state.jobRecords.keyJobs.update(job.id) { record in
                record.keepsNames = false
                record.result.samples = []
                record.result.analysis = nil
            }
        }
    }
}

/// What a key job has counted and collected in some slots. Results of different slots add up.
package struct KeyJobResult: Hashable, Sendable {
    package var visitedCount: UInt64 = 0
    package var matchedCount: UInt64 = 0
    /// Keys that the job has deleted, or whose expiry it has set.
    package var changedCount: UInt64 = 0
    /// Memory of the keys that have matched.
    package var memoryBytes: UInt64 = 0
    /// The names of the first keys that have matched.
    package var samples: [[UInt8]] = []
    /// The analysis of the keys; nil unless the job analyzes keys.
    package var analysis: KeyAnalysis?
    /// How far the scan of a numbered database has come, as a ``ScanCursor/position``. It is 0 when
    /// the scan has ended, and in a cluster without numbered databases.
    package var position: UInt32 = 0

    /// The maximum number of ``samples``. It is enough to show whether a pattern matches the
    /// intended keys.
    package static let sampleLimit = 10
    /// The length in bytes up to which a sample is complete, limited because the log stores
    /// samples. A longer name is cut to one byte more, which shows that it was cut.
    package static let sampleByteLimit = 256
    /// Counts stop here, so that no sum overflows.
    package static let countLimit: UInt64 = 1 << 60

    package init() {}

    /// The fraction of the database that has been visited, from 0 to below 1. The cursor position
    /// is a good estimate, because hashing spreads the keys evenly.
    package var visitedShare: Double { Double(position) / Double(UInt64(1) << 32) }

    /// Adds a later result.
    package mutating func merge(_ other: KeyJobResult) {
        position = other.position
        visitedCount = min(visitedCount + other.visitedCount, Self.countLimit)
        matchedCount = min(matchedCount + other.matchedCount, Self.countLimit)
        changedCount = min(changedCount + other.changedCount, Self.countLimit)
        memoryBytes = min(memoryBytes + other.memoryBytes, Self.countLimit)
        for name in other.samples where samples.count < Self.sampleLimit && !samples.contains(name)
        {
            samples.append(name)
        }
        guard let more = other.analysis else { return }
        if analysis == nil { analysis = more } else { analysis?.merge(more) }
    }
}

/// The progress and the result so far of a job that counts, analyzes, deletes or expires keys.
package struct KeyJobRecord: Identifiable, Hashable, Sendable {
    package let id: JobID
    /// The slots that no primary has finished yet, or whose changes may have been lost.
    package var pending = SlotSet.all
    package var rateLimit: UInt64
    package var isPaused = false
    package var result = KeyJobResult()
    /// False when the log has dropped the samples and the analysis. It keeps the counts.
    package var keepsNames = true

    package init(of id: JobID, rateLimit: UInt64) {
        self.id = id
        self.rateLimit = rateLimit
    }
}

/// The progress that a primary has made with a key job since its last report.
public struct KeyJobReport: Hashable, Sendable {
    package let shard: ShardID
    /// The revision at which the reporting node became the primary. It shows whether the report is
    /// outdated.
    package let primarySince: Revision
    /// The finished slots. The primary has visited all keys of these slots. Its disk and its
    /// replicas in sync have the changes.
    package var slots: SlotSet
    package let result: KeyJobResult

    package init(by shard: ShardID, since: Revision, _ slots: SlotSet, _ result: KeyJobResult) {
        self.shard = shard
        primarySince = since
        self.slots = slots
        self.result = result
    }
}

/// A change of a key job.
public enum KeyJobStep: Hashable, Sendable {
    /// A primary has made progress.
    case report(KeyJobReport)
    /// Sets the keys that each primary visits per second; 0 removes the limit.
    case limit(keysPerSecond: UInt64)
    /// True pauses the job, false resumes it.
    case pause(Bool)
}

/// The keys that a dry run has found in the time that it had.
package struct KeyJobPreview: Hashable, Sendable {
    /// All keys of these slots were visited. The result may have some keys of other slots.
    package var slots: SlotSet
    package var result: KeyJobResult

    package init(_ slots: SlotSet = SlotSet(), _ result: KeyJobResult = KeyJobResult()) {
        self.slots = slots
        self.result = result
    }

    /// Adds the preview of another primary. It is ignored if both previews contain the same slot,
    /// which happens when the slot has moved meanwhile.
    package mutating func merge(_ other: KeyJobPreview) {
        guard slots.intersection(other.slots).isEmpty else { return }
        slots = slots.union(other.slots)
        result.merge(other.result)
    }
}

extension KeyJobStep: JobUpdate {
    package var name: String { "steer_key_job" }
    package var level: FeatureLevel { .seventh }
    /// An operator may stop a key job, but only an admin lets it delete keys.
    package var requiredRole: AccessRole { self == .pause(true) ? .operator : .admin }

    package var auditFields: AuditFields? {
        switch self {
        case .report: nil
        case .limit(let rate): [("keys_per_second", rate)]
        case .pause(let isPaused): [("is_paused", isPaused)]
        }
    }

    package func apply(
        to id: JobID, in state: inout ClusterState, at index: Revision
    ) -> ApplyOutcome {
        state.steerKeyJob(id, self, index)
    }
}

extension ClusterCommand {
    /// Records progress of a key job, or changes its pace.
    public static func steerKeyJob(_ id: JobID, _ step: KeyJobStep) -> Self {
        .updateJob(id, .keyJob(step))
    }
}

extension ClusterState {
    /// The maximum number of key jobs that run at a time. They share the data thread of each
    /// primary.
    package static let runningKeyJobLimit = 8
    /// The number of ended key jobs that keep their samples and their analysis. Each snapshot
    /// carries them.
    package static let keyJobResultLimit = 16

    /// The slots that a key job still has to visit. A slot without an owner shows no keys, so the
    /// job does not wait for it.
    package func remainingSlots(ofKeyJob id: JobID) -> SlotSet {
        guard let pending = jobRecords.keyJobs[id]?.pending else { return SlotSet() }
        return slots.isComplete ? pending : pending.subtracting(slots.unassigned)
    }

    fileprivate mutating func steerKeyJob(_ id: JobID, _ step: KeyJobStep, _ index: Revision)
        -> ApplyOutcome
    {
        guard let job = jobs[id], let request = job.kind.keyJobRequest,
            var record = jobRecords.keyJobs[id]
        else {
            return .refused(.unknownJob(id.description))
        }
        switch step {
        case .report(let report): return take(report, for: job, request)
        case .limit(let rate): record.rateLimit = rate
        case .pause(let isPaused): record.isPaused = isPaused
        }
        guard !job.status.isEnded else { return .refused(.jobEnded(id)) }
        guard record != jobRecords.keyJobs[id] else { return .unchanged }
        jobRecords.keyJobs[id] = record
        jobs.update(id) { $0.revision = index }
        return .changed
    }

    private mutating func take(
        _ report: KeyJobReport, for job: Job, _ request: KeyJobRequest
    ) -> ApplyOutcome {
        guard var record = jobRecords.keyJobs[job.id], record.keepsNames else { return .unchanged }
        let isCurrent =
            !job.status.isEnded && shards[report.shard]?.primarySince == report.primarySince
        // A read-only job must count each slot once, so it ignores outdated and repeated reports.
        // Reports of changed keys always count, because those changes did happen.
        let isNew =
            request.isCumulative
            ? !record.pending.isEmpty : report.slots.subtracting(record.pending).isEmpty
        guard request.changesKeys || isCurrent && isNew else { return .unchanged }
        if isCurrent { record.pending = record.pending.subtracting(report.slots) }
        if request.isCumulative { record.result = KeyJobResult() }
        record.result.merge(report.result)
        guard record != jobRecords.keyJobs[job.id] else { return .unchanged }
        jobRecords.keyJobs[job.id] = record
        return .changed
    }
}
