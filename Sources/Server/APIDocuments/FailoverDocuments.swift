package import EmberCluster
import HostSystem

/// How well the loss of a failover is known.
public enum LossAccuracy: String, Hashable, Sendable, CaseIterable {
    /// The former primary, or its witness, has reported the end of its data.
    case exact
    /// Assumes that clients wrote at their last rate until the fence.
    case estimate
    /// From the last offset that the former primary reported. More may be lost.
    case lowerBound = "lower_bound"
}

extension FailoverDocument: OperationDetails {}

extension FailoverDocument {
    /// Nil if the operation has decided nothing, or the log no longer has the record.
    package init?(of operation: JobID, in state: ClusterState) {
        guard let revision = state.failoverRevision(of: operation) else { return nil }
        if let record = state.failovers[revision] {
            self.init(record, in: state)
        } else if let skipped = state.skippedFailovers[revision] {
            self.init(skipped)
        } else {
            return nil
        }
    }

    private init(_ record: FailoverRecord, in state: ClusterState) {
        let account = record.account
        let estimate = state.failoverEstimates[record.id]
        let hadNoData = record.fork == nil && !account.candidates.isEmpty
        let estimated = record.estimatedLostBytes(by: estimate)
        let accuracy: LossAccuracy =
            account.lostBytes != nil ? .exact : estimated != nil ? .estimate : .lowerBound
        let isEmpty = hadNoData || state.emptyRestarts[record.id] != nil
        self.init(
            shard_id: record.shard.description, skip_reason: nil,
            former_primary_id: record.formerPrimary.description,
            primary_id: record.primary.description, mode: account.mode.name,
            cause: record.cause.name, fence: account.fence.name,
            candidates: account.candidates.map { FailoverCandidateDocument($0) },
            started_at: RFC3339.string(milliseconds: account.beganAt),
            detection_ms: estimate?.silenceMilliseconds, fencing_ms: account.fencingMilliseconds,
            collecting_ms: account.collectingMilliseconds,
            lost_bytes: estimated ?? record.knownLostBytes,
            writes_kept_until: account.lostBytes == 0
                ? nil : estimate?.keptUntil.map { RFC3339.string(milliseconds: $0) },
            is_acknowledged: record.isAcknowledged, lost_bytes_accuracy: accuracy.rawValue,
            is_restarted_empty: isEmpty, write_loss: record.writeLoss.rawValue)
    }

    private init(_ skipped: SkippedFailover) {
        self.init(
            shard_id: skipped.shard.description, skip_reason: skipped.reason.name,
            former_primary_id: skipped.primary.description, primary_id: nil,
            mode: FailoverAccount.Mode.forced.name, cause: skipped.cause.name, fence: nil,
            candidates: skipped.candidates.map { FailoverCandidateDocument($0) },
            started_at: RFC3339.string(milliseconds: skipped.at), fencing_ms: 0, collecting_ms: 0,
            lost_bytes: 0, is_acknowledged: skipped.isAcknowledged,
            lost_bytes_accuracy: LossAccuracy.lowerBound.rawValue, is_restarted_empty: false)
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
