/// 128 bits that order by time of creation (RFC 9562 UUIDv7), written as a UUID.
public struct JobID: Hashable, Comparable, Sendable {
    /// 48 bits of milliseconds since 1970, the version, and 12 random bits.
    public let high: UInt64
    /// The variant, and 62 random bits.
    public let low: UInt64

    /// Takes any bits; the version and the variant are not checked.
    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// Creates an id for a time in milliseconds since 1970, with random bits for the rest.
    public init(at milliseconds: Int64, using generator: inout some RandomNumberGenerator) {
        let time = UInt64(clamping: milliseconds) & 0xFFFF_FFFF_FFFF
        high = time << 16 | 0x7000 | generator.next() & 0x0FFF
        low = 0x8000_0000_0000_0000 | generator.next() >> 2
    }

    /// Older ids come first. Ids of the same millisecond are in random order.
    public static func < (left: JobID, right: JobID) -> Bool {
        (left.high, left.low) < (right.high, right.low)
    }
}

extension JobID: LosslessStringConvertible {
    /// Parses the 36-character form; nil for anything else.
    public init?(_ description: String) {
        let groups = description.split(separator: "-", omittingEmptySubsequences: false)
        guard groups.map(\.utf8.count) == [8, 4, 4, 4, 12],
            let high = UInt64(hexadecimal: groups[0..<3].joined()),
            let low = UInt64(hexadecimal: groups[3..<5].joined())
        else { return nil }
        self.init(high: high, low: low)
    }

    /// The 36-character form in lower case (RFC 9562, section 4).
    public var description: String {
        let digits = Array(high.hexadecimal + low.hexadecimal)
        return [digits[0..<8], digits[8..<12], digits[12..<16], digits[16..<20], digits[20..<32]]
            .map { String($0) }.joined(separator: "-")
    }
}

/// A long-running operation that the log stores and clients can observe (see "The HTTP contract" in
/// HTTPAdapter/DESIGN.md). These fields are the same for every kind.
public struct Job: Identifiable, Hashable, Sendable {
    /// `running → succeeded | failed | cancelled`. Ended states never change.
    public enum Status: Hashable, Sendable {
        /// The job has not ended. It may be working, waiting for its turn, or blocked.
        case running
        /// The job has finished its work, and ``Job/phase`` is `done`.
        case succeeded
        /// The job has failed, and ``Job/phase`` is the step that failed.
        case failed(ClusterError)
        /// An operator has cancelled the job. Its completed steps stay.
        case cancelled

        /// Whether the status is final.
        public var isEnded: Bool { self != .running }
    }

    /// The job's id, chosen by the proposer. A second job with the same id is treated as a repeat.
    public let id: JobID
    /// What the job does. Two requests with one ``idempotencyKey`` must have equal kinds.
    public let kind: Kind
    /// Whether the job runs, or how it has ended. ``ClusterCommand/endJob(_:_:at:)`` changes it.
    public var status: Status
    /// The present step, or the last one.
    public var phase: Phase
    /// When the job was created, in milliseconds since 1970 on the proposing node's wall clock.
    public let createdAt: Int64
    /// When the job ended, in wall-clock milliseconds since 1970; nil while it runs.
    public var endedAt: Int64?
    /// The job's initiator, for example `rest:10.0.0.9` for a client, or `autopilot`.
    public let createdBy: String
    /// The caller's `Idempotency-Key`, committed with the job that it made.
    public let idempotencyKey: String?
    /// The current blockers; empty when the job can continue. A job that has ended has one only if
    /// it has left something for the operator to undo.
    public var blockers: [JobBlocker]
    /// Revision of the last change to this record.
    public var revision: Revision
    /// Why the job was started, if that is on record. It does not affect how the job runs, but the
    /// API shows it, and the autopilot recognises its own steps by it.
    package var purpose: Purpose?

    /// Creates a job. The defaults describe a new job for ``ClusterCommand/createJob(_:)``.
    public init(
        id: JobID, kind: Kind, status: Status = .running, phase: Phase = .queued,
        createdAt: Int64, endedAt: Int64? = nil, createdBy: String,
        idempotencyKey: String? = nil, blockers: [JobBlocker] = [], revision: Revision = 0
    ) {
        self.id = id
        self.kind = kind
        self.status = status
        self.phase = phase
        self.createdAt = createdAt
        self.endedAt = endedAt
        self.createdBy = createdBy
        self.idempotencyKey = idempotencyKey
        self.blockers = blockers
        self.revision = revision
    }
}

/// One node that a job waits for, and why.
public struct JobBlocker: Hashable, Sendable {
    /// `host:port` of the RESP listener, as the job names it.
    public let address: String
    /// The error of the last attempt.
    public let reason: ClusterError

    /// Maximum number of blockers in a job's record. So many are enough to find the cause.
    public static let countLimit = 16

    /// Creates an entry for ``ClusterCommand/blockJob(_:_:)``.
    public init(address: String, reason: ClusterError) {
        self.address = address
        self.reason = reason
    }
}

extension Job {
    /// The reason for a job, where ``Job/kind`` does not show it. For example, a migration may
    /// serve to drain a node.
    package enum Purpose: Hashable, Sendable {
        case migration(MigrationGoal)
        /// A failover or a migration that leaves the node without slots to serve.
        case drain(NodeID)
        /// A step that the autopilot takes towards a goal of the spec. The reason has at most
        /// ``AuditRecord/textByteLimit`` bytes.
        case step(ClusterSpec.Goal, reason: String)

        /// Creates the purpose of an autopilot step, and cuts the reason to the length that the log
        /// accepts.
        package static func step(_ goal: ClusterSpec.Goal, because reason: String) -> Purpose {
            .step(goal, reason: AuditRecord.truncated(reason))
        }
    }
}
