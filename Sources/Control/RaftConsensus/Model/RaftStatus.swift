public import EmberCluster

/// A summary of one member's Raft state, for operators and for the code that chooses the voters.
public struct RaftStatus: Hashable, Sendable {
    /// A member's role: follower, candidate or leader, as in figure 4 of the Raft paper, or one of
    /// two more. A pre-candidate asks for pre-votes. A learner is a follower without a vote.
    public enum Role: String, Hashable, Sendable {
        case follower, preCandidate, candidate, leader, learner
    }

    /// A leader's knowledge about another member.
    public struct Peer: Hashable, Sendable {
        /// How the leader sends to a peer: one message at a time until it has found where their
        /// logs agree (`probe`), ahead of the answers (`replicate`), or in pieces of a snapshot.
        public enum Phase: String, Hashable, Sendable {
            case probe, replicate, snapshot
        }

        /// The peer's id. It may be a voter or a learner.
        public let id: RaftID

        /// The peer has acknowledged the log as durable up to here: `matchIndex` in the paper.
        public let match: LogIndex
        /// The first entry to send next: `nextIndex` in the paper.
        public let next: LogIndex
        /// How the leader currently sends to the peer. A healthy peer is in `replicate`.
        public let phase: Phase

        /// When the peer last answered the leader in this term; nil if it has not.
        public let lastContact: Instant?
    }

    /// The member that this status describes.
    public let id: RaftID
    /// The member's role. A member that the configuration does not name counts as a learner.
    public let role: Role
    /// The latest term that this member has seen. It may not be durable yet.
    public let term: Term
    /// The current leader; nil while this member knows none.
    public let leader: RaftID?
    /// The highest index that this member knows to be committed.
    public let committed: LogIndex
    /// The last entry that was handed out in ``RaftActions/committed``, or replaced by a snapshot.
    public let applied: LogIndex
    /// The log is on this member's disk up to here.
    public let durable: LogIndex
    /// The end of the log in memory.
    public let lastIndex: LogIndex
    /// The last entry that the newest snapshot covers; zero without one.
    public let snapshotIndex: LogIndex
    /// The configuration in force: the latest in the log, whether committed or not.
    public let configuration: RaftConfiguration
    /// Whether ``configuration`` is committed. No further change of members is accepted until it
    /// is.
    public let isConfigurationCommitted: Bool

    /// The progress of the other members, in ascending order of id; empty unless this member leads.
    public let peers: [Peer]

    /// On a leader: the latest instant since which a whole quorum has answered in this term. Nil
    /// before that, and on other members.
    public let quorumContact: Instant?
}

extension RaftCore {
    /// A summary of this member's state. It allocates, so do not read it after every input.
    public var status: RaftStatus {
        RaftStatus(
            id: id, role: statusRole, term: term, leader: leader, committed: committed,
            applied: applied, durable: durable, lastIndex: lastIndex,
            snapshotIndex: snapshot.index, configuration: configuration,
            isConfigurationCommitted: configurations.latest.index <= committed,
            peers: (leadership?.peers ?? []).map(\.status), quorumContact: quorumContact)
    }

    private var quorumContact: Instant? {
        guard case .leader(let leadership) = role else { return nil }
        let never = Instant(nanoseconds: .min)
        let contact = configuration.quorumValue { voter in
            if voter == id { return Instant.distantFuture }
            return leadership.peers.first { $0.id == voter }?.lastContact ?? never
        }
        return contact == never ? nil : contact
    }

    /// The leader's knowledge about one member, without the rest of ``status``; nil for itself, for
    /// non-members, and on other members.
    public func peerStatus(of peer: RaftID) -> RaftStatus.Peer? {
        guard case .leader(let leadership) = role, let position = leadership.position(of: peer)
        else { return nil }
        return leadership.peers[position].status
    }

    private var statusRole: RaftStatus.Role {
        switch role {
        case .follower: configuration.isVoter(id) ? .follower : .learner
        case .preCandidate: .preCandidate
        case .candidate: .candidate
        case .leader: .leader
        }
    }
}

extension PeerProgress {
    fileprivate var status: RaftStatus.Peer {
        let phase: RaftStatus.Peer.Phase =
            switch self.phase {
            case .probe: .probe
            case .replicate: .replicate
            case .snapshot: .snapshot
            }
        return RaftStatus.Peer(
            id: id, match: match, next: next, phase: phase, lastContact: lastContact)
    }
}
