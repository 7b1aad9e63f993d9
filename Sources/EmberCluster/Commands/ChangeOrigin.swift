/// The request behind an entry of the log. It is committed with the change, so the log has both or
/// neither (see "The HTTP contract" in HTTPAdapter/DESIGN.md).
public struct ChangeOrigin: Hashable, Sendable {
    /// Enters the audit if the entry changes something.
    public let record: AuditRecord
    /// The entry is refused if the log has a ``Receipt`` for the key. Otherwise it leaves one.
    public let key: IdempotencyKey?
    /// The entry is refused unless the condition holds.
    public let condition: Precondition?

    /// Creates the origin for ``ClusterCommand/requested(_:_:)``.
    public init(_ record: AuditRecord, key: IdempotencyKey? = nil, condition: Precondition? = nil) {
        self.record = record
        self.key = key
        self.condition = condition
    }
}

/// A client's name for one request, so that it can repeat the request safely.
public struct IdempotencyKey: Hashable, Sendable {
    /// At most ``byteLimit`` bytes.
    public let text: String
    /// A digest of the request and its user. It distinguishes a repeat from another request.
    public let fingerprint: UInt64

    /// Twice what a client may send. The rest is for keys that a node derives from a client's.
    public static let byteLimit = 128

    /// Checks nothing.
    public init(_ text: String, fingerprint: UInt64) {
        self.text = text
        self.fingerprint = fingerprint
    }
}

/// What the request with an idempotency key has made.
public struct Receipt: Identifiable, Hashable, Sendable {
    /// Index of the request's entry.
    public let id: Revision
    /// No other receipt has its text.
    public let key: IdempotencyKey
    /// Never a refusal: a refused request does not use its key up.
    public let outcome: ApplyOutcome
    /// ``AuditRecord/subject`` of the request.
    public let subject: String

    /// Restores a receipt. ``ClusterCommand/requested(_:_:)`` makes new ones.
    public init(id: Revision, key: IdempotencyKey, outcome: ApplyOutcome, subject: String) {
        self.id = id
        self.key = key
        self.outcome = outcome
        self.subject = subject
    }
}

extension ClusterState {
    /// Receipts kept, oldest forgotten first. They do not expire, so no clock can end one early.
    public static let receiptLimit = 2_000

    /// Nil if no request had this key, or ``receiptLimit`` others have come since.
    public func receipt(for key: String) -> Receipt? { receipts.last { $0.key.text == key } }

    /// Why the request must not be carried out; nil when it may.
    package func refusal(of origin: ChangeOrigin) -> ClusterError? {
        if let key = origin.key, receipt(for: key.text) != nil {
            return .idempotencyKeyReused(key.text)
        }
        return origin.condition.flatMap { refusal(of: $0) }
    }

    /// Records what the entry of a request has done.
    mutating func note(_ origin: ChangeOrigin, _ outcome: ApplyOutcome, _ index: Revision) {
        switch outcome {
        case .refused: return
        case .unchanged: break
        case .changed: audit.append([origin.record], index)
        // An entry that finds an older job changes nothing.
        case .job(let id):
            if jobs[id]?.revision == index {
                audit.append([origin.record], index)
            }
        }
        guard let key = origin.key else { return }
        let receipt = Receipt(id: index, key: key, outcome: outcome, subject: origin.record.subject)
        receipts.insert(receipt, keepingLast: Self.receiptLimit)
    }
}
