/// The request behind an entry of the log. It is committed with the change, so the log has both or
/// neither (see "The HTTP contract" in HTTPAdapter/DESIGN.md).
public struct ChangeOrigin: Hashable, Sendable {
    /// The record that is added to the audit if the entry changes something.
    public let record: AuditRecord
    /// The request's idempotency key. Applying the entry stores a ``Receipt`` for the key, and a
    /// later entry with the same key is refused.
    public let key: IdempotencyKey?
    /// The request's precondition. The entry is refused unless it holds.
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
    /// The key itself, of at most ``byteLimit`` bytes.
    public let text: String
    /// A digest of the request and its user. It distinguishes a repeat from another request.
    public let fingerprint: UInt64

    /// The maximum length of a key in bytes. It is twice what a client may send, to leave room for
    /// keys that a node derives from a client's key.
    public static let byteLimit = 128

    /// Creates a key without checking its length.
    public init(_ text: String, fingerprint: UInt64) {
        self.text = text
        self.fingerprint = fingerprint
    }
}

/// The recorded result of a request that had an idempotency key.
public struct Receipt: Identifiable, Hashable, Sendable {
    /// Index of the request's entry.
    public let id: Revision
    /// The request's key. No other receipt has a key with the same text.
    public let key: IdempotencyKey
    /// The outcome of the request. It is never a refusal, because a refused request does not use up
    /// its key.
    public let outcome: ApplyOutcome
    /// The object that the request has changed, such as `node:<id>`.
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
    /// The maximum number of receipts; the oldest is forgotten first. Receipts do not expire by
    /// time, so a wrong clock cannot remove one early.
    public static let receiptLimit = 2_000

    /// The receipt for the key; nil if no request had it, or if ``receiptLimit`` newer receipts
    /// have replaced it.
    public func receipt(for key: String) -> Receipt? { receipts.last { $0.key.text == key } }

    /// Checks the request's idempotency key and precondition. Returns the error, or nil if the
    /// request may be carried out.
    package func refusal(of origin: ChangeOrigin) -> ClusterError? {
        if let key = origin.key, receipt(for: key.text) != nil {
            return .idempotencyKeyReused(key.text)
        }
        return origin.condition.flatMap { refusal(of: $0) }
    }

    /// Records the outcome of a client's request in the audit, and in a receipt if it has an
    /// idempotency key.
    mutating func note(_ origin: ChangeOrigin, _ outcome: ApplyOutcome, _ index: Revision) {
        switch outcome {
        case .refused: return
        case .unchanged: break
        case .changed: audit.append([origin.record], index)
        // An entry that only returns an existing job changes nothing, so it is not audited.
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
