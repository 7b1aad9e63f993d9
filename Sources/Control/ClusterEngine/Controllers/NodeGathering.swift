import EmberCluster
import WireCodec

/// The nodes that a job adds to the cluster, and how far each has come.
struct NodeGathering: Sendable {
    private struct Target: Sendable {
        let address: JoinTarget
        /// The node at the address; nil until it is a member.
        var node: NodeID?
        var isMeeting = false
        /// When the last meeting began, until ``window`` has taken account of it.
        var begunAt: Instant?
        /// The error of the last attempt to add the node, if it failed.
        var error: ClusterError?
        /// Since when no node answers at the address, or the node is in another cluster that
        /// consists of this job's nodes.
        var missingSince: Instant?
    }

    /// In the order of the job's targets.
    private var targets: [Target]
    /// How many meetings may be in progress. Each quick join adds one, and each slow one takes one
    /// away. So the waves double on separate machines, but do not starve a shared one.
    private(set) var window = 2 * NodeGathering.windowMin

    private static let windowMin = 16
    /// A join is a dozen messages and flushes. If it takes longer than this, they wait in queues.
    private static let quickJoinLimit = Duration.seconds(1)

    /// How long a job continues while nobody listens at one of its addresses, or while the name is
    /// unknown. Both are normal for a container that is starting.
    private static let absenceTimeout = Duration.seconds(20)

    /// Every address is contacted first, even if the state lists a node there: another node may use
    /// it now.
    ///
    /// - Parameter own: This node, which is not contacted.
    init(_ targets: [JoinTarget], own: PeerIdentity) {
        self.targets = targets.map { target in
            let isOwn =
                target.host == own.address.host && target.respPort == own.address.respPort
            return Target(address: target, node: isOwn ? own.node : nil)
        }
    }

    /// The members among the nodes, in the order of the job's targets.
    var nodes: [NodeID] { targets.compactMap(\.node) }

    var isComplete: Bool { targets.allSatisfy { $0.node != nil } }

    // MARK: Meetings

    /// Returns a `meet` step (an invitation to join) for each node that should be contacted now, so
    /// that at most `limit` are in progress.
    mutating func beginMeetings(limit: Int, at now: Instant) -> [JobStep] {
        for position in targets.indices where targets[position].node != nil {
            guard let begunAt = targets[position].begunAt.take() else { continue }
            window += begunAt.duration(to: now) <= Self.quickJoinLimit ? 1 : -1
        }
        window = min(max(window, Self.windowMin), limit)
        let free = max(0, window - targets.count(where: \.isMeeting))
        let idle = targets.indices.filter { position in
            let target = targets[position]
            return target.node == nil && !target.isMeeting && target.error?.isRetryable != false
        }
        return idle.prefix(free).map { position in
            targets[position].isMeeting = true
            targets[position].begunAt = now
            return .meet(targets[position].address, position: position)
        }
    }

    mutating func meetingEnded(at position: Int, _ result: Result<NodeID, ClusterError>) {
        precondition(targets.indices.contains(position), "no target \(position)")
        targets[position].isMeeting = false
        switch result {
        case .success(let node):
            targets[position].node = node
            targets[position].error = nil
        case .failure(let error): targets[position].error = error
        }
    }

    // MARK: Trouble

    mutating func noteAbsences(at now: Instant) {
        for position in targets.indices {
            let isMissing: Bool
            switch targets[position].error {
            case .notReached(_, let failure)?:
                isMissing = failure.isDefinite
            case .joinRefused(.apart(let here, let there))? where here.nodeCount == 1:
                // If the other cluster consists of this job's nodes, it may have got the same
                // request a moment earlier. It is then about to take this node in.
                isMissing = there.members.allSatisfy { member in
                    targets.contains {
                        $0.address.host == member.host && $0.address.respPort == member.respPort
                    }
                }
            default:
                isMissing = false
            }
            if isMissing {
                targets[position].missingSince = targets[position].missingSince ?? now
            } else {
                targets[position].missingSince = nil
            }
        }
    }

    /// The error that ends the job; nil while the job can continue.
    func failure(
        among members: OrderedTable<ClusterNode>, isLate: Bool, at now: Instant
    ) -> ClusterError? {
        for target in targets {
            if let node = target.node, members[node] == nil { return .joinRefused(.removed) }
            guard let error = target.error else { continue }
            let isMissing =
                target.missingSince.map { $0.advanced(by: Self.absenceTimeout) <= now } ?? false
            let isFinal = !error.isRetryable && target.missingSince == nil
            if isFinal || isMissing || isLate { return error }
        }
        return nil
    }

    /// The nodes that the job waits for, with the reasons.
    ///
    /// - Parameter refusals: The latest refusal of each invitation that is still being retried, by
    ///   the index of its target.
    func blockers(with refusals: [Int: ClusterError]) -> [JobBlocker] {
        targets.enumerated().compactMap { position, target in
            (refusals[position] ?? target.error).map {
                JobBlocker(address: target.address.resp, reason: $0)
            }
        }.prefix(JobBlocker.countLimit).map { $0 }
    }

    /// The phase of a job that still lacks nodes.
    var phase: Job.Phase { .joining(targets.count { $0.node == nil }, of: targets.count) }
}
