/// The caller's tasks after one or more inputs, drained with ``RaftCore/takeActions()``.
///
/// Order: send ``messages`` and queue ``write`` (neither waits for the other), install
/// ``installedSnapshot``, apply ``committed``, then answer the rest.
public struct RaftActions<Command: Sendable & Equatable>: Equatable, Sendable {
    /// Messages that may be sent at once, in this order.
    public var messages: [RaftEnvelope<Command>] = []

    /// The write to make durable. Report its completion with ``RaftCore/persisted(_:at:)``.
    public var write: RaftWrite<Command>?

    /// A received snapshot is durable: the state machine must be replaced by it before `committed`.
    public var installedSnapshot: SnapshotToInstall?

    /// The entries to apply to the state machine, in order. They are committed, and durable on this
    /// member. Each is handed out once between two restarts.
    public var committed: [RaftEntry<Command>] = []

    /// Answers to ``RaftCore/readIndex(_:canWait:)``, one for each accepted call.
    public var reads: [ReadOutcome] = []

    /// The changes of leadership, in order.
    public var roleChanges: [RoleChange] = []

    /// Peers whose next entries are compacted: answer with ``RaftCore/sendSnapshotChunk(_:to:)``.
    public var snapshotRequests: [SnapshotRequest] = []

    /// Peers that have lost entries which they had acknowledged to this leader, for example with
    /// their disk. They must no longer count as members under their old ids.
    public var forgetfulPeers: [RaftID] = []

    /// Creates an empty set of actions.
    public init() {}

    /// Whether the caller has nothing to do.
    public var isEmpty: Bool {
        messages.isEmpty && write == nil && installedSnapshot == nil && committed.isEmpty
            && reads.isEmpty && roleChanges.isEmpty && snapshotRequests.isEmpty
            && forgetfulPeers.isEmpty
    }
}

/// The answer to a ``RaftCore/readIndex(_:canWait:)`` that was accepted.
public enum ReadOutcome: Hashable, Sendable {
    /// A read is linearizable once the state machine that serves it has applied `index`.
    case ready(ReadToken, index: LogIndex)

    /// Leadership was lost before it could be confirmed: ask the next leader.
    case lost(ReadToken)
}

/// A change of leadership, as this member sees it.
public enum RoleChange: Hashable, Sendable {
    /// This member was elected, and is the only one that accepts proposals in this term.
    case becameLeader(Term)

    /// The proposals of `term` that were not yet committed have an unknown outcome.
    case lostLeadership(of: Term)

    /// This member now follows the given leader; nil if it knows none.
    case leaderKnown(RaftID?, Term)
}

/// Asks the caller for a piece of its newest snapshot.
public struct SnapshotRequest: Hashable, Sendable {
    /// The member that needs the piece.
    public let peer: RaftID

    /// The index of the snapshot being sent. With offset 0, it is the lowest index that is useful,
    /// and nil accepts any. If that snapshot is gone, the caller starts over with the first piece
    /// of a later one.
    public let index: LogIndex?
    /// The offset of the first byte that is wanted.
    public let offset: UInt64
    /// The most bytes that the piece may have.
    public let byteLimit: Int

    /// Creates a request, for callers that send a ``SnapshotSource`` in pieces outside of Raft. For
    /// Raft's own transfers, the core creates the requests.
    public init(peer: RaftID, index: LogIndex?, offset: UInt64, byteLimit: Int) {
        self.peer = peer
        self.index = index
        self.offset = offset
        self.byteLimit = byteLimit
    }
}
