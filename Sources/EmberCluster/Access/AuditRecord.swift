/// One line of the audit: a change that a client has made, or an access that was refused.
///
/// It holds no secrets. Each text has at most ``textByteLimit`` bytes.
public struct AuditRecord: Identifiable, Hashable, Sendable {
    /// What has happened.
    public enum Kind: UInt8, Hashable, Sendable, CaseIterable {
        /// A client has changed the cluster, or one of its nodes.
        case change = 0
        /// A client's credentials were wrong, or its rights did not suffice.
        case refusal = 1
    }

    /// The record's sequence number in the cluster, from 1; 0 until the log has the record.
    public package(set) var id: UInt64 = 0
    /// The index of the Raft log entry that added the record; 0 until then.
    public package(set) var revision: Revision = 0
    /// Whether this is a change or a refusal. ``AuditLog`` keeps the two in separate tables.
    public let kind: Kind
    /// When it happened, in milliseconds since 1970 on the wall clock of ``node``.
    public let time: Int64
    /// The node that took the request.
    public let node: NodeID
    /// Who asked. In a refusal it may be a name that the client has only claimed.
    public let user: String
    /// The client's `host:port`.
    public let address: String
    /// The request without its arguments: `POST /v1/nodes`, `CLUSTER MEET`.
    public let action: String
    /// The reason that the client gave for its request; empty if it gave none.
    public let reason: String
    /// The changed object, such as `node:<id>`; empty in a refusal.
    public let subject: String
    /// What was done to the subject, or why access was refused.
    public let detail: String
    /// The number of similar refusals that the record stands for; 1 for a change.
    public package(set) var count: UInt64 = 1
    /// Set if the change is a `FLUSHALL` or `FLUSHDB`.
    package var flush: KeyFlush?

    /// The maximum length of each text field, in bytes of UTF-8. It bounds the audit to some
    /// megabytes.
    public static let textByteLimit = 256
    /// The most records in one ``ClusterCommand/audit(_:)``.
    public static let batchLimit = 256

    /// Creates a record for the log. Longer texts than ``textByteLimit`` are cut.
    public init(
        _ kind: Kind, at time: Int64, on node: NodeID, user: String, address: String,
        action: String, reason: String, subject: String, detail: String
    ) {
        self.kind = kind
        self.time = time
        self.node = node
        self.user = Self.truncated(user)
        self.address = Self.truncated(address)
        self.action = Self.truncated(action)
        self.reason = Self.truncated(reason)
        self.subject = Self.truncated(subject)
        self.detail = Self.truncated(detail)
    }

    /// The client's address without the port, because the port differs for each connection.
    package var host: Substring { address[..<(address.lastIndex(of: ":") ?? address.endIndex)] }

    /// Cuts the text to at most ``textByteLimit`` bytes, without splitting a Unicode scalar.
    static func truncated(_ text: String) -> String {
        guard text.utf8.count > textByteLimit else { return text }
        var room = textByteLimit
        let scalars = text.unicodeScalars.prefix { scalar in
            room -= scalar.utf8.count
            return room >= 0
        }
        return String(scalars)
    }
}

/// The latest records of the audit. Changes and refusals share one sequence of ids.
public struct AuditLog: Hashable, Sendable {
    /// The latest changes that clients have made; see ``changeLimit``.
    public package(set) var changes = OrderedTable<AuditRecord>()
    /// The latest refusals of access; see ``refusalLimit``.
    public package(set) var refusals = OrderedTable<AuditRecord>()

    /// The maximum number of changes in the audit. Every snapshot carries them.
    public static let changeLimit = 2_000
    /// The maximum number of refusals in the audit. They have a limit of their own, because anybody
    /// can cause them.
    public static let refusalLimit = 500

    /// Creates an empty audit log.
    package init() {}

    /// Whether there is no record of either kind.
    package var isEmpty: Bool { changes.isEmpty && refusals.isEmpty }

    /// Adds a batch of records that a node has collected. A batch that the audit already has is
    /// ignored, because a node sends a batch again when it has not learned the outcome.
    mutating func apply(_ batch: [AuditRecord], _ index: Revision) -> ApplyOutcome {
        guard var last = batch.last else { return .unchanged }
        for known in last.kind == .change ? changes : refusals {
            last.id = known.id
            last.revision = known.revision
            if known == last { return .unchanged }
        }
        append(batch, index)
        return .changed
    }

    /// The id that the next record gets.
    var nextID: UInt64 { max(changes.last?.id ?? 0, refusals.last?.id ?? 0) + 1 }

    mutating func append(_ records: [AuditRecord], _ index: Revision) {
        for var record in records {
            record.id = nextID
            record.revision = index
            switch record.kind {
            case .change: changes[record.id] = record
            case .refusal: refusals[record.id] = record
            }
        }
        changes.trim(to: Self.changeLimit)
        refusals.trim(to: Self.refusalLimit)
    }
}

extension OrderedTable<AuditRecord> {
    fileprivate mutating func trim(to limit: Int) {
        guard count > limit else { return }
        let dropped = Set(elements.surplus(over: limit).map { elements[$0].id })
        removeAll { dropped.contains($0.id) }
    }
}
