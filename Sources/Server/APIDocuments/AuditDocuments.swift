package import EmberCluster
import HostSystem

/// A page of the audit: the reply of `GET /v1/audit`.
public struct AuditRecordListDocument: Codable, Hashable, Sendable {
    /// The newest first.
    public var records: [AuditRecordDocument]
    /// The `page_token` of the next page; nil on the last one.
    @Nullable public var next_page_token: String?

    package init(records: [AuditRecordDocument], next_page_token: String?) {
        self.records = records
        self.next_page_token = next_page_token
    }
}

/// A change that a client has made, or an access that was refused.
public struct AuditRecordDocument: Codable, Hashable, Sendable {
    /// The kinds of record that this version knows.
    public enum Kind: String, Sendable, CaseIterable {
        case change
        case refusal
    }

    /// Counts the records of the cluster; the same on every node.
    public var id: UInt64
    /// A ``Kind``.
    public var kind: String
    /// RFC 3339, by the clock of the node that took the request.
    public var occurred_at: String
    /// Index of the entry of the log that has the record.
    public var revision: UInt64
    /// The node that took the request.
    public var node_id: String
    /// In a refusal it may be a name that the client has only claimed, or empty.
    public var user: String
    /// The client's `host:port`.
    public var client_address: String
    /// The request without its arguments: `POST /v1/nodes`, `CLUSTER MEET`.
    public var action: String
    /// The client's `X-Reason`; empty without one.
    public var reason: String
    /// The changed object, as its kind, a colon and its id; empty in a refusal.
    public var subject: String
    /// For people: what was done, or why access was refused.
    public var detail: String
    /// The number of like refusals that the record stands for; 1 for a change.
    public var count: UInt64
}

extension AuditRecordDocument {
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
