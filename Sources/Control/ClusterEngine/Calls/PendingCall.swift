import EmberCluster
import RaftConsensus
import WireCodec

/// A change to the cluster state, or a linearizable read of it, that has not been answered yet.
///
///     waiting ──▶ (queued) ──▶ proposed ─▶ decided ──▶ answered, once applied here
///        ▲ │                                  ▲
///        │ └────▶ forwarded (or reading) ─────┘
///        └──────────────┘  leader lost, refused for now, or no answer
struct PendingCall: Identifiable, Sendable {
    /// The origin of a call. It gets the answer.
    enum Origin: Equatable, Sendable {
        case service(CallID)
        /// Another node asked, with its own number for the request.
        case peer(request: UInt64, PeerIdentity)
        /// This engine itself. Nobody waits; the applied state shows the result.
        case engine
    }

    /// What the call asks of the Raft log.
    enum Request: Equatable, Sendable {
        case change(ClusterCommand)
        /// A node of another cluster, which has stopped serving there, asks to join this cluster.
        case admission(NodeAdmission)
        case read

        /// The command that the log decides; nil for a read.
        var command: ClusterCommand? {
            switch self {
            case .change(let command): command
            case .admission(let admission): .admitNode(admission)
            case .read: nil
            }
        }
    }

    enum Stage: Equatable, Sendable {
        /// Waits for a leader or for a retry, which is due at the given instant.
        case waiting(until: Instant)
        /// Waits in this leader's ``ProposalQueue``.
        case queued
        /// Appended to this node's log, and not yet applied.
        case proposed(LogPosition)
        /// Forwarded to the leader at the given instant.
        case forwarded(to: RaftID, at: Instant)
        /// This leader is confirming its leadership.
        case reading(ReadToken)
        /// Decided; waiting for the local apply to reach the index.
        case decided(EngineAnswer, at: LogIndex)
    }

    let id: UInt64
    let origin: Origin
    let request: Request
    let deadline: Instant
    var stage = Stage.waiting(until: .zero)
    /// The applied index at the first attempt. It goes into the proposal's deduplication stamp, so
    /// that a retry is refused if it is too old to be recognised as a duplicate.
    var firstHandedIn: Revision?
    /// A previous attempt got no answer. Even if a later one is refused, the first may still
    /// commit.
    var hasLostAttempt = false
    /// Why the last attempt failed; what the caller hears when time runs out.
    var lastRefusal: ClusterError?

    /// Whether the engine asked for this change itself. It makes one at a time; its reads do not
    /// count.
    var isEngineChange: Bool { origin == .engine && request != .read }

    var isFromPeer: Bool { origin.isPeer }

    /// Whether this node may forward the request. Two nodes that take each other for the leader
    /// would forward a peer's request for ever. Only a joiner's request may take two steps, because
    /// the joiner asks any member.
    var mayBeForwarded: Bool {
        if endsWithLeadership { return false }
        if case .admission = request { return true }
        return !isFromPeer
    }

    /// Whether the change must be dropped when this node loses leadership. Such a change relies on
    /// an expired lease, and the next leader may have renewed that lease.
    var endsWithLeadership: Bool {
        guard isEngineChange else { return false }
        return switch request.command {
        case .failOver, .admitProcess, .releaseSlots: true
        default: false
        }
    }

    /// Whether giving up now leaves the outcome unknown.
    var mayBeInLog: Bool {
        guard request.command != nil else { return false }
        return switch stage {
        case .proposed, .forwarded: true
        case .waiting, .queued, .reading, .decided: hasLostAttempt
        }
    }

    /// The result for the caller when time has run out.
    var lateResult: Result<EngineAnswer, ClusterError> {
        // The outcome is known, although it is not visible here yet.
        if case .decided(let answer, _) = stage { return .success(answer) }
        return .failure(mayBeInLog ? .outcomeUnknown : lastRefusal ?? .noLeader)
    }
}

extension PendingCall.Origin {
    var isPeer: Bool {
        if case .peer = self { true } else { false }
    }
}
