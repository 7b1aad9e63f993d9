// Failovers over REST: request one, preview one, and read or acknowledge those on record.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func acknowledgeFailover(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let id = try jobID(in: request)
        return try await service.acknowledgeFailover(id).replying { isKnown in
            guard isKnown else {
                throw missing(
                    "Failover \(id) was not found. Only recent failovers are kept.")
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

    private func failoverJob(in request: HTTPRequest) throws(Problem) -> JobSubmission {
        let body = try request.json(FailoverRequestDocument.self)
        var failover = FailoverRequest(
            shard: try shardID(body.shard_id, at: "/shard_id"),
            successor: try nodeID(ifGiven: body.target_node_id, at: "/target_node_id"),
            mode: try body.mode?.choice(\FailoverAccount.Mode.name, at: "/mode") ?? .graceful)
        failover.expectedPrimary = try nodeID(
            ifGiven: body.expected_primary_id, at: "/expected_primary_id")
        return .failover(failover)
    }
}

extension FailoverRequestDocument {
    init(_ request: FailoverRequest) {
        self.init(
            shard_id: request.shard.description, mode: request.mode.name,
            target_node_id: request.successor?.description,
            expected_primary_id: request.expectedPrimary?.description)
    }
}

extension FailoverRequest: DocumentedJob {
    func kindName(of job: Job) -> OperationKind { .failover }

    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader) {
        document.subject = "shard:\(shard)"
        document.request?.failover = FailoverRequestDocument(self)
        document.failover = FailoverDocument(of: job.id, in: reader.view.state)
    }
}
