/// A message from one member to another. Sender, receiver and cluster travel in the envelope around
/// it; the transport may lose, repeat and reorder messages.
public struct RaftMessage<Command: Sendable & Equatable>: Equatable, Sendable {
    /// The RPCs of the paper and their results, each as a message of its own.
    public enum Body: Equatable, Sendable {
        /// "Would you vote for me?" Changes no term and is not persisted (thesis, section 9.6).
        case preVote(VoteRequest)
        /// The answer to a pre-vote. A grant does not bind the voter in the real election.
        case preVoteReply(VoteReply)
        /// RequestVote (Raft, section 5.2).
        case vote(VoteRequest)
        /// The answer to a vote request. A grant is sent only after the vote is durable.
        case voteReply(VoteReply)
        /// AppendEntries (Raft, section 5.3). A heartbeat is an append without entries.
        case append(AppendRequest<Command>)
        /// The answer to an append. It also acknowledges a complete snapshot.
        case appendReply(AppendReply)
        /// The leader hands over: start an election now (thesis, section 3.10).
        case timeoutNow
        /// InstallSnapshot (Raft, section 7), one piece at a time.
        case snapshot(SnapshotChunk)
        /// Acknowledges a piece of a snapshot, and asks for the next one.
        case snapshotReply(SnapshotReply)
    }

    /// The sender's term; in a pre-vote the term it would campaign in, and in a granted pre-vote's
    /// reply the term that was asked for.
    public let term: Term
    /// The request or reply. A transport must carry every case, with all its fields.
    public let body: Body

    /// Creates the value from its fields, for code that decodes messages from the network.
    public init(term: Term, body: Body) {
        self.term = term
        self.body = body
    }
}

/// A candidate's request for a vote or a pre-vote. Its term is that of the ``RaftMessage``.
public struct VoteRequest: Hashable, Sendable {
    /// The index of the candidate's last entry. A voter with a more up-to-date log refuses (Raft,
    /// section 5.4.1).
    public let lastIndex: LogIndex
    /// The term of the entry at ``lastIndex``. It is compared before the index.
    public let lastTerm: Term

    /// The leader itself asked for this election, so having heard from it is no reason to refuse.
    public let isTransfer: Bool

    /// Creates the value from its fields, for code that decodes messages from the network.
    public init(lastIndex: LogIndex, lastTerm: Term, isTransfer: Bool) {
        self.lastIndex = lastIndex
        self.lastTerm = lastTerm
        self.isTransfer = isTransfer
    }
}

/// The answer to a ``VoteRequest``.
public struct VoteReply: Hashable, Sendable {
    /// False if the request's term is old, the vote is taken, or the candidate's log is behind.
    public let isGranted: Bool

    /// Creates the value from its fields, for code that decodes messages from the network.
    public init(isGranted: Bool) { self.isGranted = isGranted }
}

/// Entries from the leader, or its heartbeat (Raft, section 5.3).
public struct AppendRequest<Command: Sendable & Equatable>: Equatable, Sendable {
    /// The entry before `entries`; the receiver must have it (Raft, figure 2).
    public let previousIndex: LogIndex
    /// The term of the entry at ``previousIndex``.
    public let previousTerm: Term

    /// The entries to append, from `previousIndex + 1` on; empty in a heartbeat.
    public let entries: [RaftEntry<Command>]

    /// The leader's commit index.
    public let commit: LogIndex

    /// Counts the leader's heartbeat rounds in its term. The reply returns it, which proves that
    /// the receiver still followed after the round began.
    public let round: UInt64

    /// Creates the value from its fields, for code that decodes messages from the network.
    public init(
        previousIndex: LogIndex, previousTerm: Term, entries: [RaftEntry<Command>],
        commit: LogIndex, round: UInt64
    ) {
        self.previousIndex = previousIndex
        self.previousTerm = previousTerm
        self.entries = entries
        self.commit = commit
        self.round = round
    }
}

/// A follower's answer to an ``AppendRequest``, or to the last piece of a snapshot.
public struct AppendReply: Hashable, Sendable {
    /// The result of the follower's consistency check.
    public enum Outcome: Hashable, Sendable {
        /// The follower's log agrees with the leader's, and is durable, up to `match`.
        case accepted(match: LogIndex)

        /// The sender does not have the entry at `previousIndex`. The entry at `hintIndex` is the
        /// last of its log that may agree, and has `hintTerm`: one refusal skips a whole term.
        case rejected(previousIndex: LogIndex, hintIndex: LogIndex, hintTerm: Term)

        /// The request was of an older term: `RaftMessage.term` shows the leader that it is
        /// deposed.
        case stale
    }

    /// Whether the append was accepted. The leader updates its ``RaftStatus/Peer`` from it.
    public let outcome: Outcome

    /// The heartbeat round, copied from the request.
    public let round: UInt64

    /// Creates the value from its fields, for code that decodes messages from the network.
    public init(outcome: Outcome, round: UInt64) {
        self.outcome = outcome
        self.round = round
    }
}

/// A piece of a snapshot. Its bytes are opaque here.
public struct SnapshotChunk: Hashable, Sendable {
    /// Identifies the snapshot. It is the same in all of its pieces.
    public let point: SnapshotPoint

    /// The size of the whole snapshot in bytes.
    public let totalByteCount: UInt64

    /// The offset of this piece in the whole snapshot.
    public let offset: UInt64
    /// The content of this piece, at most ``RaftSettings/snapshotChunkByteLimit`` bytes.
    public let bytes: [UInt8]

    /// The checksum of the snapshot from its start to the end of this piece.
    public let checksum: SnapshotChecksum

    /// Creates a piece from its fields, for code that decodes messages. To cut a snapshot into
    /// pieces, use ``SnapshotSource/chunk(for:)``.
    public init(
        point: SnapshotPoint, totalByteCount: UInt64, offset: UInt64, bytes: [UInt8],
        checksum: SnapshotChecksum
    ) {
        self.point = point
        self.totalByteCount = totalByteCount
        self.offset = offset
        self.bytes = bytes
        self.checksum = checksum
    }
}

/// Progress of a snapshot's receiver. An ``AppendReply`` reports that it is installed.
public struct SnapshotReply: Hashable, Sendable {
    /// The index of the snapshot's ``SnapshotChunk/point``.
    public let index: LogIndex

    /// How many bytes the receiver has, which is the offset to send next.
    public let nextOffset: UInt64

    /// Creates the value from its fields, for code that decodes messages from the network.
    public init(index: LogIndex, nextOffset: UInt64) {
        self.index = index
        self.nextOffset = nextOffset
    }
}

/// A message with its destination.
public struct RaftEnvelope<Command: Sendable & Equatable>: Equatable, Sendable {
    /// The receiving member, which is never the sender itself.
    public let to: RaftID
    /// The message to deliver to ``RaftCore/receive(_:from:at:)`` of the receiving member.
    public let message: RaftMessage<Command>

    /// Creates an envelope from decoded fields. Outgoing envelopes come from ``RaftActions``.
    public init(to: RaftID, message: RaftMessage<Command>) {
        self.to = to
        self.message = message
    }
}
