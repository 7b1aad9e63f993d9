// `/v1/audit`: who has changed what, and who was refused.

import APIDocuments
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func listAuditRecords(_ request: HTTPRequest, _ reading: Reading) throws(Problem)
        -> HTTPResponse
    {
        let query = try request.listQuery(
            "consistency", "kind", "user", "action", "subject", "after_id")
        let kind = try query.choice("kind", of: AuditRecordDocument.Kind.self)
        let user = try query.text("user")
        let subject = try query.text("subject")
        let action = try query.text("action")?.uppercased() ?? ""
        let last = try query.integer("after_id", in: 0...UInt64(Int64.max)) ?? 0
        let records = service.auditRecords(in: reading.view).filter { record in
            record.id > last && kind.admits(record.kind.name) && user.admits(name: record.user)
                && record.subject.hasPrefix(subject ?? "")
                && (action.isEmpty || record.action.uppercased().hasPrefix(action))
        }
        let page = try request.page(of: records, descending: true) { PageKey($0.id) }
        return try reply(
            AuditRecordListDocument(
                records: page.items.map { AuditRecordDocument($0) },
                next_page_token: page.nextToken), from: reading)
    }
}
