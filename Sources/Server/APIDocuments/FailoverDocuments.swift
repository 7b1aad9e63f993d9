/// Request: another primary for a shard.
public struct FailoverRequestDocument: Codable, Hashable, Sendable {
    /// `graceful`, `forced` or `unsafe`; `graceful` when it is left out.
    public var mode: String?
    /// The next primary. Without it the best replica is taken.
    public var successor_id: String?

    /// The body of `POST /v1/shards/{id}/failovers`.
    public init(mode: String? = nil, successor_id: String? = nil) {
        self.mode = mode
        self.successor_id = successor_id
    }
}

/// A failover, or a failover that was needed and skipped.
public struct FailoverDocument: Codable, Hashable, Sendable {
    /// Index of the entry that decided it.
    public var id: UInt64
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
    /// `succeeded` or `skipped`.
    public var outcome: String
    /// Why it was skipped; null if it succeeded.
    @Nullable public var skip_reason: String?
    /// The node that was to be replaced.
    public var former_primary_id: String
    /// Null if it was skipped.
    @Nullable public var primary_id: String?
    /// `graceful`, `forced` or `unsafe`.
    public var mode: String
    /// `requested`, `lease_expired`, `process_ended` or `restarted`.
    public var cause: String
    /// How the leader knew that the former primary had stopped serving; null if it was skipped.
    @Nullable public var fence: String?
    /// The operation that asked for it; null when nobody did.
    @Nullable public var operation_id: String?
    /// The replicas, best first. If it succeeded, the first one became the primary. A former
    /// primary that did not answer comes last, with the end of its data when it was last heard.
    public var candidates: [FailoverCandidateDocument]
    /// RFC 3339: the start of the leader's first attempt.
    public var began_at: String
    /// From the last report of the former primary until `began_at`. Null if it has handed over, or
    /// the leader had no report.
    @Nullable public var detection_ms: UInt64?
    /// From `began_at` until the former primary had certainly stopped serving.
    public var fencing_ms: UInt64
    /// From then until the successor was chosen.
    public var collecting_ms: UInt64
    /// Null when it is not known.
    @Nullable public var lost_bytes: UInt64?
    /// Lower bound of the lost bytes, from the last offset that the former primary reported.
    public var known_lost_bytes: UInt64
    /// `lost_bytes`, or what is lost if clients wrote at their last rate until the fence.
    @Nullable public var estimated_lost_bytes: UInt64?
    /// The new primary has all writes that the former one had reported by this time.
    @Nullable public var writes_kept_until: String?
    /// Whether an operator has acknowledged it. Then it blocks no further ones.
    public var is_acknowledged: Bool

    package init(
        id: UInt64, shard_id: String, outcome: String, skip_reason: String?,
        former_primary_id: String, primary_id: String?, mode: String, cause: String,
        fence: String?, operation_id: String?, candidates: [FailoverCandidateDocument],
        began_at: String, detection_ms: UInt64? = nil, fencing_ms: UInt64, collecting_ms: UInt64,
        lost_bytes: UInt64?, known_lost_bytes: UInt64, estimated_lost_bytes: UInt64? = nil,
        writes_kept_until: String? = nil, is_acknowledged: Bool
    ) {
        self.id = id
        self.shard_id = shard_id
        self.outcome = outcome
        self.skip_reason = skip_reason
        self.former_primary_id = former_primary_id
        self.primary_id = primary_id
        self.mode = mode
        self.cause = cause
        self.fence = fence
        self.operation_id = operation_id
        self.candidates = candidates
        self.began_at = began_at
        self.detection_ms = detection_ms
        self.fencing_ms = fencing_ms
        self.collecting_ms = collecting_ms
        self.lost_bytes = lost_bytes
        self.known_lost_bytes = known_lost_bytes
        self.estimated_lost_bytes = estimated_lost_bytes
        self.writes_kept_until = writes_kept_until
        self.is_acknowledged = is_acknowledged
    }
}

/// A member of the shard, as the leader judged it.
public struct FailoverCandidateDocument: Codable, Hashable, Sendable {
    /// A node id: 40 hexadecimal digits.
    public var node_id: String
    /// `fit`, or why it could not take over, such as `silent`, `incomplete` or `lagging`.
    public var verdict: String
    /// Offsets compare only within one history. Null when the node has reported no position.
    @Nullable public var history: UInt64?
    /// Bytes of the replication stream that the node has; null without a position.
    @Nullable public var offset: UInt64?

    package init(node_id: String, verdict: String, history: UInt64?, offset: UInt64?) {
        self.node_id = node_id
        self.verdict = verdict
        self.history = history
        self.offset = offset
    }
}

/// The expected result of a failover of a shard now.
public struct FailoverPreviewDocument: Codable, Hashable, Sendable {
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
    /// The node that takes the shard's writes.
    public var primary_id: String
    /// The replica that would become the primary; null if none could.
    @Nullable public var successor_id: String?
    /// Why the leader would skip an automatic failover; null if it would not.
    @Nullable public var skip_reason: String?
    /// Best first.
    public var candidates: [PreviewedCandidateDocument]

    package init(
        shard_id: String, primary_id: String, successor_id: String?, skip_reason: String?,
        candidates: [PreviewedCandidateDocument]
    ) {
        self.shard_id = shard_id
        self.primary_id = primary_id
        self.successor_id = successor_id
        self.skip_reason = skip_reason
        self.candidates = candidates
    }
}

/// A replica, as the answering node judges it.
public struct PreviewedCandidateDocument: Codable, Hashable, Sendable {
    /// A node id: 40 hexadecimal digits.
    public var node_id: String
    /// `fit`, `silent`, `not_in_sync`, `forbidden` or `restarted`.
    public var verdict: String
    /// `neutral`, `prefer`, `prefer_not` or `must_not`. The first three decide only between
    /// replicas with the same data.
    public var promotion_rule: String
    /// Empty when it has none.
    public var zone: String

    package init(node_id: String, verdict: String, promotion_rule: String, zone: String) {
        self.node_id = node_id
        self.verdict = verdict
        self.promotion_rule = promotion_rule
        self.zone = zone
    }
}

/// The latest failovers, newest first.
public struct FailoverListDocument: Codable, Hashable, Sendable {
    /// Skipped ones too. The log keeps only the latest.
    public var failovers: [FailoverDocument]

    package init(failovers: [FailoverDocument]) {
        self.failovers = failovers
    }
}
