// Only the node that runs an import knows its progress. Other nodes fetch it over the bus.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem
import JSONCoding

private struct ImportReport: Codable {
    let progress: ImportDocument?
    let blockers: [BlockerDocument]
}

extension ControlHandlers {
    /// The name under which nodes offer ``reportImport(_:)`` to each other.
    static let importReport = "reportImport"

    func reportImport(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let reading = localReading
        let document = document(of: try job(.keyImport, in: request, reading), in: reading.view)
        let stalls = document.blockers.filter { $0.code == BlockerCode.importStalled.rawValue }
        return try reply(ImportReport(progress: document.`import`, blockers: stalls), from: reading)
    }

    /// Without an answer in time, the document stays as the log has it.
    func addImportReport(
        of job: Job, from node: NodeID, to document: inout OperationDocument
    ) async {
        guard let id = RequestID(Self.importReport), let logged = document.`import` else { return }
        let request = HTTPRequest(
            method: .get, path: "", parameters: ["id": job.id.description], requestID: id)
        let response = try? await forwarder.forward(
            request, as: Self.importReport, to: node, within: .milliseconds(500))
        guard response?.status == 200, let body = response?.body?.array,
            let report = try? JSONReader.read(
                ImportReport.self, from: body, unknownFields: .ignored)
        else { return }
        document.`import` = report.progress ?? logged
        // The other node may not have applied the end yet.
        if job.status.isEnded {
            document.`import`?.keys_copied = logged.keys_copied
        } else {
            document.blockers += report.blockers
        }
    }
}

extension Job {
    /// The node that runs the import, or has run it last; nil for other jobs.
    ///
    /// The optimizer of Swift 6.3.1 crashes when it inlines this.
    @inline(never) var importer: NodeID? { importOrder?.node }
}
