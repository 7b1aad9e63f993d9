package import EmberCluster
import HostSystem

extension AuditRecordDocument {
    /// The kinds of record that this version knows.
    public enum Kind: String, Sendable, CaseIterable {
        case change
        case refusal
    }

    package init(_ record: AuditRecord) {
        self.init(
            id: record.id, kind: record.kind.name.rawValue,
            occurred_at: RFC3339.string(milliseconds: record.time), revision: record.revision,
            node_id: record.node.description, user: record.user, client_address: record.address,
            action: record.action, reason: record.reason, subject: record.subject,
            detail: record.detail, count: record.count)
    }
}

extension AuditRecord.Kind {
    /// Its name in JSON.
    package var name: AuditRecordDocument.Kind {
        switch self {
        case .change: .change
        case .refusal: .refusal
        }
    }
}
