// Failovers over REST: order one, preview one, and read or acknowledge those on record. The names
// of their modes, causes and verdicts in JSON are here too.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem

extension ControlHandlers {
    func listFailovers(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        try list(.failover, request, reading)
    }

    func getFailover(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> Route.Answer {
        try read(.failover, request, reading)
    }

    func acknowledgeFailover(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let id = try jobID(in: request)
        return try await service.acknowledgeFailover(id).replying { isKnown in
            guard isKnown else {
                throw missing(
                    "There is no record of failover \(id); the latest decisions are kept.")
            }
            return try operation(job(nil, in: request, localReading))
        }
    }

    func getFailoverPreview(_ request: HTTPRequest, _ reading: Reading) throws(Problem)
        -> HTTPResponse
    {
        _ = try request.query("consistency")
        let id = try shardID(in: request, from: reading)
        let state = reading.view.state
        guard let shard = state.shards[id] else { throw problem(.unknownShard(id)) }
        let preview = FailoverPreview(shard, in: reading.view)
        let reason = preview.skipReason(in: reading.view, at: service.wallMilliseconds())
        return try reply(
            FailoverPreviewDocument(
                shard_id: id.description, primary_id: shard.primary.description,
                target_node_id: preview.successor?.description, skip_reason: reason?.name,
                candidates: preview.candidates.map { candidate in
                    let node = state.nodes[candidate.node]
                    return PreviewedCandidateDocument(
                        node_id: candidate.node.description, verdict: candidate.verdict.name,
                        promotion_rule: (node?.promotion ?? .neutral).name, zone: node?.zone ?? "")
                }), from: reading, taggedBy: shard.revision)
    }

    func startFailover(_ request: HTTPRequest) async throws -> Change {
        try await submit(failoverJob(in: request), by: request)
    }

    func shardToFailOver(_ request: HTTPRequest) throws(Problem) -> Precondition.Subject {
        .shard(try shardID(request.json(FailoverRequestDocument.self).shard_id, at: "/shard_id"))
    }

    private func failoverJob(in request: HTTPRequest) throws(Problem) -> JobRequest {
        let body = try request.json(FailoverRequestDocument.self)
        var order = FailoverOrder(
            shard: try shardID(body.shard_id, at: "/shard_id"),
            successor: try nodeID(ifGiven: body.target_node_id, at: "/target_node_id"),
            mode: try body.mode?.choice(\FailoverAccount.Mode.name, at: "/mode") ?? .graceful)
        order.expectedPrimary = try nodeID(
            ifGiven: body.expected_primary_id, at: "/expected_primary_id")
        return .failover(order)
    }
}

extension FailoverRequestDocument {
    init(_ order: FailoverOrder) {
        self.init(
            shard_id: order.shard.description, mode: order.mode.name,
            target_node_id: order.successor?.description,
            expected_primary_id: order.expectedPrimary?.description)
    }
}

extension FailoverDocument {
    /// Nil if the operation has decided nothing, or the log no longer has the record.
    init?(of operation: JobID, in state: ClusterState) {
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
    var name: String {
        switch self {
        case .turnedOff: "turned_off"
        case .paused: "paused"
        case .blocked: "blocked"
        case .noCandidate: "no_candidate"
        }
    }
}

extension FailoverAccount.Mode {
    fileprivate var name: String {
        switch self {
        case .graceful: "graceful"
        case .forced: "forced"
        case .unsafe: "unsafe"
        }
    }
}

extension FailoverAccount.Cause {
    var name: String {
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
    fileprivate var name: String {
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

extension FailoverOrder: DocumentedJob {
    func kindName(of job: Job) -> OperationKind { .failover }

    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader) {
        document.subject = "shard:\(shard)"
        document.request?.failover = FailoverRequestDocument(self)
        document.failover = FailoverDocument(of: job.id, in: reader.view.state)
    }
}
