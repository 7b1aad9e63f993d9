/// An entry of the replicated Raft log.
public struct RaftEntry<Command: Sendable & Equatable>: Equatable, Sendable {
    /// What an entry holds. A state machine applies commands, and skips the rest.
    public enum Payload: Equatable, Sendable {
        /// The first entry of a new leader. It needs an entry of its own term to commit.
        case noOp
        /// A change of members. It takes effect as soon as it is appended, before it is committed.
        case configuration(RaftConfiguration)
        /// A command for the state machine, as it was passed to ``RaftCore/propose(_:byteCount:)``.
        case command(Command)
    }

    /// The entry's position in the log. Indexes start at 1 and have no gaps.
    public let index: LogIndex
    /// The term of the leader that appended the entry. Terms never fall along a log.
    public let term: Term
    /// The entry's content. It is equal in all entries with the same index and term (Raft, section
    /// 5.3).
    public let payload: Payload

    /// The size of the encoded payload in bytes, as the proposer stated it. Flow control uses it.
    /// It is sent with the entry, so that every node uses the same size.
    public let byteCount: Int

    /// Creates an entry that was read from the network or from disk. To add a new entry, use
    /// ``RaftCore/propose(_:byteCount:)``.
    public init(index: LogIndex, term: Term, payload: Payload, byteCount: Int) {
        self.index = index
        self.term = term
        self.payload = payload
        self.byteCount = byteCount
    }
}

/// The state that must survive a restart besides the log (Raft, figure 2: persistent state).
public struct HardState: Hashable, Sendable {
    /// The latest term that the member has seen: `currentTerm` in the paper.
    public var term: Term
    /// The candidate that got its vote in ``term``; nil if none did.
    public var votedFor: RaftID?

    /// Creates a term and vote. The defaults are those of a new member.
    public init(term: Term = .zero, votedFor: RaftID? = nil) {
        self.term = term
        self.votedFor = votedFor
    }
}

/// The last entry that a snapshot stands for, and the configuration that was committed there.
public struct SnapshotPoint: Hashable, Sendable {
    /// The snapshot holds the result of all entries up to and including this one.
    public let index: LogIndex
    /// The term of the entry at ``index``.
    public let term: Term
    /// The configuration at ``index``. It is kept here because its entry may be compacted.
    public let configuration: RaftConfiguration

    /// Creates the value from decoded fields. For a new snapshot, use
    /// ``RaftCore/snapshotPoint(at:)``.
    public init(index: LogIndex, term: Term, configuration: RaftConfiguration) {
        self.index = index
        self.term = term
        self.configuration = configuration
    }

    /// The starting point of an empty log: index zero, term zero and no members.
    public static let origin = SnapshotPoint(
        index: .zero, term: .zero, configuration: .empty)
}
