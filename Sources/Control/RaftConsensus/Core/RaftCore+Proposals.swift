/// Where a proposal stands in the log. It is committed if, and only if, an entry with this index
/// *and* this term is applied; another term at the index means that it was lost.
public struct LogPosition: Hashable, Sendable {
    /// The log index at which the entry was appended.
    public let index: LogIndex
    /// The term of the leader that appended the entry.
    public let term: Term

    /// Names an entry. Index and term together identify it in every log (Raft, section 5.3).
    public init(index: LogIndex, term: Term) {
        self.index = index
        self.term = term
    }
}

/// Why the core did not take a request. Nothing was changed.
public enum RaftRefusal: Error, Hashable, Sendable {
    /// This member is not the leader. Ask `leader`, which is nil if this member knows none.
    case notLeader(leader: RaftID?)

    /// Leadership is being transferred to the given member; ask again within an election timeout.
    case transferring(to: RaftID)

    /// ``RaftSettings/uncommittedByteLimit`` is reached; ask again when something has committed.
    case tooManyUncommittedBytes

    /// The disk has no room; leadership is being handed over, so ask the next leader.
    case storageIsFull

    /// The leader has not committed an entry of its own term yet; ask again soon.
    case noCommitInTerm

    /// The previous membership change has not finished: its entry is not committed, or joint
    /// consensus is still in effect.
    case changeInFlight

    /// The proposed voter is not a member yet. It must be added as a learner first.
    case notAMember(RaftID)

    /// The proposed configuration has no voters, so it could never commit anything again.
    case noVoters

    /// The target of a transfer has no vote.
    case notAVoter(RaftID)
}

extension RaftCore {
    /// Appends a command to the leader's log. It leaves with the next ``takeActions()``.
    ///
    /// - Parameters:
    ///   - command: Comes back in ``RaftActions/committed`` on every member, if it is committed.
    ///   - byteCount: The size of its encoding, for flow control.
    /// - Returns: Its position. Compare it with the entries that are applied, to learn the outcome.
    /// - Throws: ``RaftRefusal/notLeader(leader:)``, ``RaftRefusal/transferring(to:)``,
    ///   ``RaftRefusal/storageIsFull`` or ``RaftRefusal/tooManyUncommittedBytes``.
    public mutating func propose(
        _ command: Command, byteCount: Int
    ) throws(RaftRefusal) -> LogPosition {
        let leadership = try requireProposing()
        mayHaveActions = true
        let total = leadership.uncommittedByteCount + byteCount
        // One command larger than the limit must get through when nothing else waits.
        if leadership.uncommittedByteCount > 0, total > settings.uncommittedByteLimit {
            throw .tooManyUncommittedBytes
        }
        return appendAsLeader(.command(command), byteCount: byteCount)
    }

    /// Appends an entry without a command. When it is committed, the disks of a quorum have worked
    /// since this call.
    ///
    /// - Throws: ``RaftRefusal/notLeader(leader:)``, ``RaftRefusal/transferring(to:)`` or
    ///   ``RaftRefusal/storageIsFull``.
    public mutating func proposeBarrier() throws(RaftRefusal) -> LogPosition {
        _ = try requireProposing()
        mayHaveActions = true
        return appendAsLeader(.noOp, byteCount: 0)
    }

    func requireLeadership() throws(RaftRefusal) -> Leadership {
        guard case .leader(let leadership) = role else { throw .notLeader(leader: leader) }
        return leadership
    }

    func requireProposing() throws(RaftRefusal) -> Leadership {
        let leadership = try requireLeadership()
        if isStorageFull { throw .storageIsFull }
        if let transfer = leadership.transfer { throw .transferring(to: transfer.target) }
        return leadership
    }
}
