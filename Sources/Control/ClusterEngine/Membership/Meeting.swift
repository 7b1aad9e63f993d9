import EmberCluster
import WireCodec

/// A request to bring this cluster and another one together. `ClusterEngine+Joining` describes the
/// protocol.
struct Meeting: Identifiable, Sendable {
    enum Origin: Equatable, Sendable {
        case service(CallID)
        /// An operation has requested the join, with the node at this index of its targets.
        case job(JobID, target: Int)
    }

    let id: UInt64
    let origin: Origin
    let target: JoinTarget
    let intent: JoinIntent
    let deadline: Instant
    /// The introduction of the other side; nil before its first answer.
    var peer: Introduction?
    /// When this node last introduced itself.
    var askedAt = Instant.zero
    /// The applied log index when this join attempt began. A node's Raft id is the index of its
    /// admission, so nodes with a higher id were admitted since then.
    var begunAt: Revision
    /// The bus address that cannot be reached, and the time of the first failure.
    var failing: (bus: String, since: Instant)?
    /// Why the last attempt failed. The caller gets this error if the meeting times out.
    var lastRefusal: ClusterError?

    /// The operation that has requested this join; nil if a client has requested it directly.
    var job: JobID? {
        if case .job(let id, _) = origin { id } else { nil }
    }

    /// Records that a connection to the address could not be opened or has broken.
    ///
    /// - Returns: The error with which to give up, if this join needs the address and has been
    ///   failing for long enough; otherwise nil.
    mutating func unreachable(
        _ address: NodeAddress, _ failure: ReachFailure, timeout: Duration, at now: Instant
    ) -> ClusterError? {
        guard address.bus == target.bus || address == peer?.identity.address else { return nil }
        let error = ClusterError.notReached(bus: address.bus, failure)
        let since = failing?.bus == address.bus ? failing?.since ?? now : now
        failing = (address.bus, since)
        lastRefusal = error
        return since.advanced(by: timeout * (failure.isDefinite ? 1 : 3)) <= now ? error : nil
    }

    /// Stores the other side's description of itself. A failure to reach the address that it
    /// announces is not cleared, because its answer does not prove that this address works.
    mutating func introduced(_ introduction: Introduction) {
        peer = introduction
        if failing?.bus == target.bus { failing = nil }
    }

    /// The result of the meeting, as this node sees it; nil while it goes on. A meeting succeeds
    /// when both nodes are members of one cluster.
    ///
    /// - Parameter isOnDisk: Whether the log on disk names the other node as a member.
    func outcome(
        in state: ClusterState, of own: PeerIdentity, isOnDisk: (NodeID) -> Bool
    ) -> Result<NodeID, ClusterError>? {
        guard let other = peer?.identity else { return nil }
        if let refusal = busConflict(with: other, in: state) { return .failure(refusal) }
        if other.node == own.node {
            let refusal = JoinRefusal.memberElsewhere(own.node, address: own.address.resp)
            return other.address == own.address
                ? .success(other.node) : .failure(.joinRefused(refusal))
        }
        if let node = state.nodes[other.node], state.nodes[own.node] != nil {
            // The node was admitted after the meeting began, or says itself that it is a member.
            guard other.cluster == own.cluster || node.raftID > begunAt,
                state.arrivals[node.id] == nil
            else { return nil }
            return .success(node.id)
        }
        // Without a leader, the members are known only from the disk. Both nodes know each other's
        // address now, so the meeting has succeeded.
        return other.cluster == own.cluster && isOnDisk(other.node) ? .success(other.node) : nil
    }

    /// Refuses a join that has reached an existing member instead of the new node, because the
    /// request names that member's bus port. A host can have several names, so only the Redis port
    /// shows that the request means another node.
    private func busConflict(with other: PeerIdentity, in state: ClusterState) -> ClusterError? {
        guard let job, case .join? = state.jobs[job]?.kind, !target.takesOverAddress,
            let member = state.nodes[other.node], member.raftID <= begunAt,
            state.arrivals[member.id] == nil, member.address.busPort == target.busPort,
            other.address.respPort != target.respPort, member.tls?.resp != target.respPort
        else { return nil }
        return .joinRefused(.addressTaken(by: member.id, address: target.bus))
    }
}

/// The pending attempts to join with other nodes, ordered by id.
struct MeetingBook: Sendable {
    private var meetings = OrderedTable<Meeting>()
    /// The applied index at which all meetings were last checked for their end.
    var checkedAt: Revision?

    subscript(id: UInt64) -> Meeting? { meetings[id] }

    var isInviting: Bool { meetings.contains { $0.intent == .invite } }

    /// The number of join attempts that a client is waiting for, as opposed to an operation.
    var servicedCount: Int { meetings.count { $0.job == nil } }

    mutating func add(_ meeting: Meeting) {
        precondition(meetings[meeting.id] == nil, "meeting \(meeting.id) began twice")
        meetings[meeting.id] = meeting
    }

    mutating func take(_ id: UInt64) -> Meeting? {
        defer { meetings[id] = nil }
        return meetings[id]
    }

    @discardableResult
    mutating func update<Result>(_ id: UInt64, _ body: (inout Meeting) -> Result) -> Result? {
        meetings.update(id, body)
    }

    /// Resets `begunAt` after this node has changed its cluster, because indices of the old log
    /// have no meaning in the new one.
    mutating func clusterChanged() {
        meetings.updateAll { $0.begunAt = .max }
        checkedAt = nil
    }

    mutating func removeAll(of job: JobID) { meetings.removeAll { $0.job == job } }
}

extension MeetingBook: RandomAccessCollection {
    var startIndex: Int { meetings.startIndex }
    var endIndex: Int { meetings.endIndex }
    subscript(position: Int) -> Meeting { meetings[position] }
}
