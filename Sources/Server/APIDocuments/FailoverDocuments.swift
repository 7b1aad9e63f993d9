package import EmberCluster
import HostSystem

/// Request: another primary for a shard.
public struct FailoverRequestDocument: Codable, Hashable, Sendable {
    /// A shard id, or a unique prefix of one.
    public var shard_id: String
    /// `graceful`, `forced` or `unsafe`; `graceful` when it is left out.
    public var mode: String?
    /// The next primary. Without it the best replica is taken.
    public var target_node_id: String?
    /// Fail over only while this node is the shard's primary.
    public var expected_primary_id: String?

    /// The body of `POST /v1/failovers`.
    public init(
        shard_id: String, mode: String? = nil, target_node_id: String? = nil,
        expected_primary_id: String? = nil
    ) {
        self.expected_primary_id = expected_primary_id
        self.shard_id = shard_id
        self.mode = mode
        self.target_node_id = target_node_id
    }
}

/// A failover, or a failover that was needed and skipped.
public struct FailoverDocument: Codable, Hashable, Sendable {
    /// A shard  hexadecimal digits.
    public var shard_id: String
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
    /// Bytes of writes that the new primary lacks; see `lost_bytes_accuracy`.
    public var lost_bytes: UInt64
    /// The new primary has all writes that the former one had reported by this time.
    @Nullable public var writes_kept_until: String?
    /// Whether an operator has acknowledged it. Then it blocks no further ones.
    public var is_acknowledged: Bool
    /// A ``LossAccuracy``.
    public var lost_bytes_accuracy: String
}

/// How well the loss of a failover is known.
public enum LossAccuracy: String, Hashable, Sendable, CaseIterable {
    /// The former primary, or its witness, has reported the end of its data.
    case exact
    /// Assumes that clients wrote at their last rate until the fence.
    case estimate
    /// From the last offset that the former primary reported. More may be lost.
    case lowerBound = "lower_bound"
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
}

/// The expected result of a failover of a shard now.
public struct FailoverPreviewDocument: Codable, Hashable, Sendable {
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
    /// The node that takes the shard's writes.
    public var primary_id: String
    /// The replica that would become the primary; null if none could.
    @Nullable public var target_node_id: String?
    /// Why the leader would skip an automatic failover; null if it would not.
    @Nullable public var skip_reason: String?
    /// Best first.
    public var candidates: [PreviewedCandidateDocument]

    package init(
        shard_id: String, primary_id: String, target_node_id: String?, skip_reason: String?,
        candidates: [PreviewedCandidateDocument]
    ) {
        self.shard_id = shard_id
        self.primary_id = primary_id
        self.target_node_id = target_node_id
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

extension FailoverDocument: OperationDetails {}

extension FailoverDocument {
    /// Nil if the operation has decided nothing, or the log no longer has the record.
    package init?(of operation: JobID, in state: ClusterState) {
        guard let revision = state.failoverRevision(of: operation) else { return nil }
        if let record = state.failovers[revision] {
            self.init(record, state.failoverEstimates[revision])
        } else if let skipped = state.skippedFailovers[revision] {
            self.init(skipped)
        } else {
            return nil
        }
    }

    private init(_ record: FailoverRecord, _ estimate: FailoverEstimate?) {
        let account = record.account
        let estimated = record.estimatedLostBytes(by: estimate)
        let accuracy: LossAccuracy =
            account.lostBytes != nil ? .exact : estimated != nil ? .estimate : .lowerBound
        self.init(
            shard_id: record.shard.description, skip_reason: nil,
            former_primary_id: record.formerPrimary.description,
            primary_id: record.primary.description, mode: account.mode.name,
            cause: record.cause.name, fence: account.fence.name,
            candidates: account.candidates.map { FailoverCandidateDocument($0) },
            began_at: RFC3339.string(milliseconds: account.beganAt),
            detection_ms: estimate?.silenceMilliseconds, fencing_ms: account.fencingMilliseconds,
            collecting_ms: account.collectingMilliseconds,
            lost_bytes: estimated ?? record.knownLostBytes,
            writes_kept_until: account.lostBytes == 0
                ? nil : estimate?.keptUntil.map { RFC3339.string(milliseconds: $0) },
            is_acknowledged: record.isAcknowledged, lost_bytes_accuracy: accuracy.rawValue)
    }

    private init(_ skipped: SkippedFailover) {
        self.init(
            shard_id: skipped.shard.description, skip_reason: skipped.reason.name,
            former_primary_id: skipped.primary.description, primary_id: nil,
            mode: FailoverAccount.Mode.forced.name, cause: skipped.cause.name, fence: nil,
            candidates: skipped.candidates.map { FailoverCandidateDocument($0) },
            began_at: RFC3339.string(milliseconds: skipped.at), fencing_ms: 0, collecting_ms: 0,
            lost_bytes: 0, is_acknowledged: skipped.isAcknowledged,
            lost_bytes_accuracy: LossAccuracy.lowerBound.rawValue)
    }
}

extension FailoverCandidateDocument {
    fileprivate init(_ candidate: FailoverCandidate) {
        self.init(
            node_id: candidate.node.description, verdict: candidate.verdict.name,
            history: candidate.position?.history, offset: candidate.position?.offset)
    }
}

extension SkippedFailover.Reason {
    /// Its name in JSON.
    package var name: String {
        switch self {
        case .turnedOff: "turned_off"
        case .paused: "paused"
        case .blocked: "blocked"
        case .noCandidate: "no_candidate"
        }
    }
}

extension FailoverAccount.Mode {
    /// Its name in JSON.
    package var name: String {
        switch self {
        case .graceful: "graceful"
        case .forced: "forced"
        case .unsafe: "unsafe"
        }
    }
}

extension FailoverAccount.Cause {
    /// Its name in JSON.
    package var name: String {
        switch self {
        case .requested: "requested"
        case .leaseExpired: "lease_expired"
        case .processEnded: "process_ended"
        case .restarted: "restarted"
        }
    }
}

extension FailoverAccount.Fence {
    fileprivate var name: String {
        switch self {
        case .expired: "lease_expired"
        case .released: "lease_released"
        case .ended: "process_ended"
        }
    }
}

extension FailoverCandidate.Verdict {
    /// Its name in JSON.
    package var name: String {
        switch self {
        case .fit: "fit"
        case .silent: "silent"
        case .incomplete: "incomplete"
        case .otherHistory: "other_history"
        case .notInSync: "not_in_sync"
        case .notNamed: "not_named"
        case .forbidden: "forbidden"
        case .restarted: "restarted"
        case .lagging: "lagging"
        }
    }
}
