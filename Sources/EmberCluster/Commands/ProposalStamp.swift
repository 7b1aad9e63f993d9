/// Identifies a process that proposes changes to the Raft log. A node gets a new identity each time
/// it starts.
///
/// Neither field is ever reused: a member's Raft identity is a log index, and a process draws its
/// number at random. The node's count of starts would not be unique, because a node that starts
/// from a copy of an old disk repeats a count.
public struct ProposalClient: Hashable, Comparable, Sendable {
    /// The Raft identity of the proposing node; see ``ClusterNode/raftID``.
    public let member: UInt64
    /// A number that the process draws at random when it starts.
    public let process: UInt64

    /// Names a process. The pair must never be used again after a restart.
    public init(member: UInt64, process: UInt64) {
        self.member = member
        self.process = process
    }

    public static func < (left: ProposalClient, right: ProposalClient) -> Bool {
        (left.member, left.process) < (right.member, right.process)
    }
}

/// Identifies a proposed change, so that it is applied only once even if it is proposed twice (Raft
/// thesis, section 6.3). The stamp stays with the change through forwarding, the log and snapshots.
public struct ProposalStamp: Hashable, Sendable {
    /// The process that proposes the change, which need not be the leader.
    public let client: ProposalClient

    /// The number of the change among those of the same process. Several changes may be under way,
    /// and may be committed in any order.
    public let sequence: UInt64

    /// All changes of this client with a lower sequence number have been answered. Their outcomes
    /// may be forgotten, and none of them may be applied any more.
    public let answeredBelow: UInt64

    /// The client's applied index when it first proposed the change. A copy that is applied more
    /// than 65,536 entries later is refused with ``ClusterError/outcomeUnknown``, because it may be
    /// a repetition.
    public let since: Revision

    /// When the leader has appended the entry, in milliseconds since 1970. Only events use it. Nil
    /// in a proposal.
    package var time: Int64?

    /// Creates the stamp for ``ClusterCommand/once(_:_:)``. Send the same stamp with every
    /// repetition.
    public init(
        client: ProposalClient, sequence: UInt64, answeredBelow: UInt64, since: Revision
    ) {
        self.client = client
        self.sequence = sequence
        self.answeredBelow = answeredBelow
        self.since = since
    }
}

extension ClusterCommand {
    /// The command without its ``once(_:_:)`` wrapper, if it has one.
    public var change: ClusterCommand {
        if case .once(_, let change) = self { change } else { self }
    }

    /// The innermost command, without the `once`, `requested` and `guarded` wrappers.
    public var action: ClusterCommand {
        switch self {
        case .once(_, let change), .guarded(_, let change), .requested(_, let change): change.action
        default: self
        }
    }

    /// Returns a copy whose ``ProposalStamp/time`` is set to `time`.
    package func dated(_ time: Int64?) -> ClusterCommand {
        guard case .once(var stamp, let change) = self else { return self }
        stamp.time = time
        return .once(stamp, change)
    }

    /// The stamp of the change; nil unless this is ``once(_:_:)``.
    public var stamp: ProposalStamp? {
        if case .once(let stamp, _) = self { stamp } else { nil }
    }
}
