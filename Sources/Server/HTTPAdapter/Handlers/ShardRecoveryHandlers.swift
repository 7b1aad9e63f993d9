// `/v1/shard_recoveries`: shards whose nodes are all gone.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem

extension ControlHandlers {
    func startShardRecovery(_ request: HTTPRequest) async throws -> Change {
        let body = try request.json(ShardRecoveryRequestDocument.self)
        return try await submit(.shardRecovery(submission(of: body)), by: request)
    }

    private func submission(
        of body: ShardRecoveryRequestDocument
    ) throws(Problem) -> ShardRecoverySubmission {
        guard !body.shard_ids.isEmpty else {
            throw Problem(fault: "must name at least one shard", at: "/shard_ids")
        }
        let source = try body.source?.choice(\ShardRecoveryRequest.Source.name, at: "/source")
        var submission = ShardRecoverySubmission(
            of: try shardIDs(body.shard_ids, at: "/shard_ids"),
            timeText: { RFC3339.string(milliseconds: $0) })
        submission.source = source ?? .archive
        submission.targets = try shardIDs(body.target_shard_ids ?? [], at: "/target_shard_ids")
        guard let text = body.at else { return submission }
        guard submission.source == .archive else {
            throw Problem(fault: "can only be used if the source is the archive", at: "/at")
        }
        submission.time = try text.time(at: "/at")
        return submission
    }

    /// A client may name several nodes of one shard. A repeated request may name a shard that an
    /// earlier recovery has removed.
    private func shardIDs(_ names: [String], at location: String) throws(Problem) -> [ShardID] {
        let parts = service.view.state.jobs.flatMap { $0.recoveryRequest?.parts ?? [] }
        var shards: [ShardID] = []
        for (position, name) in names.enumerated() {
            let shard: ShardID
            do { shard = try shardID(name, at: "\(location)/\(position)") } catch {
                let former = IdentifierPrefix(name)?.matches(among: parts.map(\.shard)) ?? []
                guard error.code == .notFound, !parts.isEmpty else { throw error }
                guard Set(former).count == 1 else {
                    throw missing(
                        """
                        There is no shard \(name). A recovery may already have removed it; see \
                        'emberctl operation list' (GET /v1/operations).
                        """)
                }
                shard = former[0]
            }
            if !shards.contains(shard) { shards.append(shard) }
        }
        return shards
    }
}

extension ShardRecoveryRequest.Source {
    fileprivate var name: String {
        let source: ShardRecoveryRequestDocument.Source =
            switch self {
            case .archive: .archive
            case .upload: .upload
            case .empty: .empty
            }
        return source.rawValue
    }
}

extension ShardRecoveryDocument {
    init(_ preview: ChangePlan.ShardRecoveryPreview) {
        self.init(preview.request, times: preview.times)
        for (index, part) in preview.request.parts.enumerated() {
            shards[index].key_count = preview.keyCounts[part.shard]
        }
    }

    fileprivate init(_ request: ShardRecoveryRequest, times: [ShardID: Int64]) {
        let shards = request.parts.map { part in
            RecoveredShardDocument(
                shard_id: "\(part.shard)", node_ids: part.nodes.map(\.description),
                slots: part.slots.ranges.map(SlotRangeDocument.init),
                targets: part.receivers.map(RecoveryTargetDocument.init),
                at: times[part.shard].map(RFC3339.string(milliseconds:)))
        }
        self.init(source: request.source.name, shards: shards)
    }
}

extension RecoveryTargetDocument {
    fileprivate init(_ receiver: ShardRecoveryRequest.Receiver) {
        self.init(
            shard_id: "\(receiver.shard)", slots: receiver.slots.ranges.map(SlotRangeDocument.init),
            replica_ids: receiver.replicas.map(\.description))
    }
}

extension ShardRecoveryRequest: DocumentedJob {
    func kindName(of job: Job) -> OperationKind { .shardRecovery }

    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader) {
        let state = reader.view.state
        let restores = state.restores(of: job.id).compactMap(\.restoreRequest)
        var times: [ShardID: Int64] = [:]
        for part in parts {
            let own = restores.filter { !$0.slots.intersection(part.slots).isEmpty }
            times[part.shard] = own.map(\.reading.time).min()
        }
        var details = ShardRecoveryDocument(self, times: times)
        details.closed_slots = state.closedSlots(of: job.id).ranges.map(SlotRangeDocument.init)
        document.shard_recovery = details
        document.request?.shard_recovery = ShardRecoveryRequestDocument(
            shard_ids: parts.map(\.shard.description), source: source.name,
            at: parts.first?.time.map(RFC3339.string(milliseconds:)))
        if parts.count == 1 { document.subject = "shard:\(parts[0].shard)" }
    }
}
