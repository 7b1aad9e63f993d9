// `/v1/quorum_recoveries`: go on without the voters that are lost (see
// "Recovering a lost quorum is a request" in ClusterEngine/DESIGN.md).

import APIDocuments
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func startQuorumRecovery(_ request: HTTPRequest) async throws -> Change {
        try await submit(.quorumRecovery(quorumRecovery(in: request)), by: request)
    }

    private func quorumRecovery(in request: HTTPRequest) throws -> QuorumRecoveryRequest {
        let names = try request.json(QuorumRecoveryRequestDocument.self).lost_node_ids
        let reading = localReading
        return QuorumRecoveryRequest(
            lostNodes: try names.enumerated().map {
                try nodeID($1, at: "/lost_node_ids/\($0)", from: reading)
            })
    }
}

extension QuorumRecoveryRequest: DocumentedJob {
    func kindName(of job: Job) -> OperationKind { .quorumRecovery }

    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader) {
        document.request?.quorum_recovery = QuorumRecoveryRequestDocument(
            lost_node_ids: lostNodes.map(\.description))
    }
}
