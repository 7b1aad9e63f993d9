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
        _ = try request.query("consistency")
        let state = reading.view.state
        let failovers =
            state.failovers.map { FailoverDocument($0, state.failoverEstimates[$0.id]) }
            + state.skippedFailovers.map { FailoverDocument($0) }
        return try reply(
            FailoverListDocument(failovers: failovers.sorted { $0.id > $1.id }), from: reading)
    }

    func getFailover(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        return try failover(try failoverID(request), reading)
    }

    func acknowledgeFailover(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        _ = try request.query()
        let id = try failoverID(request)
        guard try await result(of: await service.acknowledgeFailover(id)) else {
            throw noFailover(id)
        }
        return try failover(id, localReading)
    }

    private func failoverID(_ request: HTTPRequest) throws(Problem) -> Revision {
        guard let id = UInt64(request.parameter("id")) else {
            throw Problem(parameter: "id", "must be a number")
        }
        return id
    }

    private func failover(_ id: Revision, _ reading: Reading) throws(Problem) -> HTTPResponse {
        let state = reading.view.state
        let document =
            state.failovers[id].map { FailoverDocument($0, state.failoverEstimates[id]) }
            ?? state.skippedFailovers[id].map { FailoverDocument($0) }
        guard let document else { throw noFailover(id) }
        return try reply(document, from: reading)
    }

    private func noFailover(_ id: Revision) -> Problem {
        missing("There is no failover \(id); the latest ones are kept.")
    }

    func getSuccessors(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        let id = try identifier(ShardID.self, in: request)
        let state = reading.view.state
        guard let shard = state.shards[id] else { throw problem(.unknownShard(id)) }
        let preview = FailoverPreview(shard, in: reading.view)
        let reason = preview.skipReason(in: reading.view, at: service.wallMilliseconds())
        return try reply(
            FailoverPreviewDocument(
                shard_id: id.description, primary_id: shard.primary.description,
                successor_id: preview.successor?.description, skip_reason: reason?.name,
                candidates: preview.candidates.map { candidate in
                    let node = state.nodes[candidate.node]
                    return PreviewedCandidateDocument(
                        node_id: candidate.node.description, verdict: candidate.verdict.name,
                        promotion_rule: (node?.promotion ?? .neutral).name, zone: node?.zone ?? "")
                }), from: reading)
    }

    func startFailover(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let shard = try identifier(ShardID.self, in: request)
        let order = try request.json(FailoverRequestDocument.self).order(of: shard)
        return try await submit(.failover(order), by: request)
    }
}

extension FailoverRequestDocument {
    fileprivate func order(of shard: ShardID) throws(Problem) -> FailoverOrder {
        let mode = try mode?.choice(\FailoverAccount.Mode.name, at: "/mode") ?? .graceful
        let successor: NodeID? = try successor_id?.identifier(at: "/successor_id")
        return FailoverOrder(shard: shard, successor: successor, mode: mode)
    }
}

extension FailoverDocument {
    fileprivate init(_ record: FailoverRecord, _ estimate: FailoverEstimate?) {
        let account = record.account
        self.init(
            id: record.id, shard_id: record.shard.description, outcome: "succeeded",
            skip_reason: nil,
            former_primary_id: record.formerPrimary.description,
            primary_id: record.primary.description, mode: account.mode.name,
            cause: record.cause.name, fence: account.fence.name,
            operation_id: account.job?.description,
            candidates: account.candidates.map { FailoverCandidateDocument($0) },
            began_at: RFC3339.string(milliseconds: account.beganAt),
            detection_ms: estimate?.silenceMilliseconds, fencing_ms: account.fencingMilliseconds,
            collecting_ms: account.collectingMilliseconds, lost_bytes: account.lostBytes,
            known_lost_bytes: record.knownLostBytes,
            estimated_lost_bytes: record.estimatedLostBytes(by: estimate),
            writes_kept_until: account.lostBytes == 0
                ? nil : estimate?.keptUntil.map { RFC3339.string(milliseconds: $0) },
            is_acknowledged: record.isAcknowledged)
    }

    fileprivate init(_ skipped: SkippedFailover) {
        self.init(
            id: skipped.id, shard_id: skipped.shard.description, outcome: "skipped",
            skip_reason: skipped.reason.name, former_primary_id: skipped.primary.description,
            primary_id: nil, mode: FailoverAccount.Mode.forced.name,
            cause: skipped.cause.name, fence: nil, operation_id: nil,
            candidates: skipped.candidates.map { FailoverCandidateDocument($0) },
            began_at: RFC3339.string(milliseconds: skipped.at), fencing_ms: 0, collecting_ms: 0,
            lost_bytes: nil, known_lost_bytes: 0, is_acknowledged: skipped.isAcknowledged)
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
