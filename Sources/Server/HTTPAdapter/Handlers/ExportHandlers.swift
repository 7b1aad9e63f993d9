// Exports: the cluster copies its keys to another server, and keeps that copy current until the
// cutover.

import APIDocuments
import ClusterService
import EmberCluster
import HTTPServer
import KeyImport

extension ControlHandlers {
    func startExport(_ request: HTTPRequest) async throws -> Change {
        try await submit(.keyExport(request.json(ExportRequestDocument.self).checked), by: request)
    }
}

extension ExportRequestDocument {
    fileprivate var checked: ExportSubmission {
        get throws(Problem) {
            let address = try ImportSentinels.Address(target, at: "/target")
            return ExportSubmission(
                toHost: address.host, port: address.port,
                try SourceCredentials(username, password, at: ""), usesTLS: tls ?? false)
        }
    }
}

extension ExportPreviewDocument {
    init(_ survey: ExportSurvey) {
        self.init(
            keys_deleted: survey.deletedKeyCount, keys_replaced: survey.replacedKeyCount,
            keys_kept: survey.keptKeyCount, libraries_replaced: survey.targetLibraryCount,
            is_estimate: survey.isEstimate)
    }
}

extension ExportRequest: DocumentedCopy {
    var stallCode: BlockerCode { .exportStalled }
    var subject: String { "address:\(target)" }

    func kindName(of job: Job) -> OperationKind { .keyExport }

    func show(
        _ status: ImportStatus, of id: JobID, in document: inout OperationDocument,
        _ state: ClusterState
    ) {
        document.export = ExportDocument(
            node_id: node.description, node_url: state.nodes[node]?.baseURL,
            keys_copied: status.keysCopied,
            keys_total: status.keysTotal, percent: status.percent,
            keys_per_second: status.keysPerSecond, eta_ms: status.millisecondsLeft,
            keys_behind: status.keysBehind,
            is_closed_to_writes: state.closures[id] == nil ? nil : true,
            comparison: state.copyRecord(of: id).comparison.map(ValueComparisonDocument.init))
        document.request?.export = ExportRequestDocument(target: target, tls: usesTLS ? true : nil)
    }
}
