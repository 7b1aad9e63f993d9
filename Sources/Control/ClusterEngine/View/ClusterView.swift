package import EmberCluster
package import GossipProtocol
package import RaftConsensus

/// An immutable snapshot of what one node knows about the cluster: the applied Raft state, and its
/// own observations of the other nodes. The engine publishes a new one on every change, and each
/// read request is answered from a single snapshot.
package struct ClusterView: Sendable {
    package let selfID: NodeID
    package let selfAddress: NodeAddress
    package let boot: Boot
    /// The decisions of the log, as far as they are applied here.
    package private(set) var state: ClusterState {
        // The getter of a property wrapper would copy the whole state for each access.
        _read { yield stateBox.wrappedValue }
        set { stateBox.wrappedValue = newValue }
    }
    private var stateBox: Indirect<ClusterState>
    /// Hash of the topology in `state`, as gossip carries it.
    package let topologyHash: UInt64
    /// Observed health of every other member.
    package let members: MemberReports
    package let raft: RaftView
    package let gossip: GossipCounters
    /// How much this node doubts its own responsiveness (the local health score of Lifeguard, an
    /// extension of SWIM gossip); 0 means healthy.
    package let localHealthScore: Int
    /// Problems that this node has found in itself.
    package var condition = OwnCondition()
    /// The wall-clock time in milliseconds since 1970. It was read at most a few hundred
    /// milliseconds before the view was made.
    package var wallMilliseconds: Int64 = 0
    /// Until when this node counts as in contact with its cluster, on the lease clock. A replica
    /// refuses reads afterwards.
    package var contactDeadline = Instant.distantFuture
    /// The latest events of the log, up to ``state``. Nil on a node that keeps none.
    @Indirect package var history: EventHistory? = nil
    /// After a restart: the last state on this node's disk, until the log is applied again. See
    /// ``lastKnown``.
    @Indirect package private(set) var remembered: ClusterState?
    /// A later state that this node cannot apply, because its disk hangs. See ``lastKnown``.
    @Indirect package var preview: ClusterState? = nil
    /// Whether ``state`` comes from this node's disk and is not confirmed since the start.
    package private(set) var isStale = false

    package init(
        selfID: NodeID, selfAddress: NodeAddress, boot: Boot, state: ClusterState,
        topologyHash: UInt64 = 0, members: MemberReports, raft: RaftView,
        gossip: GossipCounters, localHealthScore: Int, remembered: ClusterState? = nil
    ) {
        self.selfID = selfID
        self.selfAddress = selfAddress
        self.boot = boot
        stateBox = Indirect(wrappedValue: state)
        self.topologyHash = topologyHash
        self.members = members
        self.raft = raft
        self.gossip = gossip
        self.localHealthScore = localHealthScore
        self.remembered = remembered
    }

    /// Creates a view with reports that come from no failure detector.
    package init(
        selfID: NodeID, selfAddress: NodeAddress, boot: Boot, state: ClusterState,
        topologyHash: UInt64 = 0, members: OrderedTable<MemberReport>, raft: RaftView,
        gossip: GossipCounters, localHealthScore: Int, remembered: ClusterState? = nil
    ) {
        self.init(
            selfID: selfID, selfAddress: selfAddress, boot: boot, state: state,
            topologyHash: topologyHash, members: MemberReports(members), raft: raft, gossip: gossip,
            localHealthScore: localHealthScore, remembered: remembered)
    }

    /// The view to show to operators. After a restart, a node without a leader shows the state on
    /// its disk, marked as stale, instead of an empty cluster. A node whose disk hangs shows the
    /// state that the others have. No decision may be based on this view.
    package var lastKnown: ClusterView {
        guard preview == nil, let remembered else { return withPreview }
        var view = ClusterView(
            selfID: selfID, selfAddress: selfAddress, boot: boot, state: remembered,
            members: members, raft: raft, gossip: gossip, localHealthScore: localHealthScore)
        view.condition = condition
        view.isStale = true
        return view
    }

    /// This view with the newer state that a node with a hanging disk has fetched from a peer
    /// (``preview``), if there is one. It is for display only, and no decision may be based on it.
    package var withPreview: ClusterView {
        guard let preview else { return self }
        var view = self
        view.state = preview
        return view
    }

    /// The log index up to which this node reports the topology: the applied index, or that of
    /// ``preview`` if it is later.
    package var reportedIndex: Revision { max(raft.applied.rawValue, preview?.revision ?? 0) }

    /// The view after the command, for a dry run. Nil unless the command changes the state.
    package func applying(_ command: ClusterCommand) -> ClusterView? {
        var view = self
        let outcome = view.state.apply(command, at: reportedIndex + 1)
        return outcome == .changed ? view : nil
    }

    /// The view with only these shards and their members in its state.
    func excerpt(of shards: [ShardID]) -> ClusterView {
        var view = self
        view.state = state.excerpt(of: shards)
        return view
    }

    /// This node's entry in the state; nil until the node has applied its own admission.
    package var selfNode: ClusterNode? { state.nodes[selfID] }

    /// The zone of this node, as the log has it. Empty if it has none.
    package var selfZone: String { selfNode?.zone ?? "" }

    package var topologyVersion: TopologyVersion {
        TopologyVersion(cluster: state.id, revision: state.revision, hash: topologyHash)
    }

    /// The Raft leader; nil while this node knows none.
    package var leader: ClusterNode? {
        guard let id = raft.leader else { return nil }
        return state.nodes.first { $0.raftID == id.rawValue }
    }

    /// The health of a node according to gossip. This node itself is always alive. A node without a
    /// report counts as alive, or as suspect if the view is stale.
    package func health(of node: NodeID) -> MemberHealth {
        if node == selfID { return .alive }
        // No health report has arrived since the restart.
        return members.health(of: node) ?? (isStale ? .suspect : .alive)
    }

    /// Identifies the node's latest known process; ``Boot/none`` if this node has not heard of any.
    package func boot(of node: NodeID) -> Boot {
        node == selfID ? boot : members[node]?.boot ?? .none
    }

    /// Identifies the replica's latest known process. If gossip has not reported one yet, this is
    /// the process that the shard's in-sync set lists.
    package func boot(of replica: NodeID, in shard: Shard) -> Boot {
        let heard = boot(of: replica)
        return heard == .none ? shard.inSync.first { $0.node == replica }?.boot ?? heard : heard
    }

    /// Whether the replica has all data of its primary: the log lists this very process of it as in
    /// sync, and not as absent.
    package func isInSync(_ replica: NodeID, in shard: Shard) -> Bool {
        shard.activeInSync.contains(InSyncMember(node: replica, boot: boot(of: replica, in: shard)))
    }

    /// Returns why the member, although alive, cannot do its work; nil if it is healthy or down.
    /// Two findings count before they are committed, because hanging disks may prevent the commit:
    /// this node's own overdue fsync, and the impairments that the leader has detected.
    package func impairment(of node: NodeID) -> Impairment? {
        if let listed = state.impairments[node] ?? condition.pendingImpairments[node] {
            return health(of: node).isPresent ? listed : nil
        }
        guard node == selfID, let age = condition.overdueFsync else { return nil }
        var own = Impairment(of: node, .fsyncOverdue, noticedAt: 0)
        own.measured = Int(age.wholeMilliseconds)
        return own
    }

    /// The impairments of all members, ascending by node id.
    package var impairments: [Impairment] { state.nodes.compactMap { impairment(of: $0.id) } }

    /// Members that are known to be gone. Other nodes may use their addresses now.
    package var absentMembers: Set<NodeID> { Set(members.absent) }

    /// Compares ``absentMembers`` without building the sets.
    package func hasSameAbsentMembers(as other: ClusterView) -> Bool {
        members.absent == other.members.absent
    }

    /// Whether the views differ at most in times, counters and the progress of Raft's peers.
    /// Unchanged tables share their storage, so they compare in constant time.
    package func hasSameContent(as other: ClusterView) -> Bool {
        raft.withoutProgress == other.raft.withoutProgress && condition == other.condition
            && isStale == other.isStale && boot == other.boot && selfAddress == other.selfAddress
            && topologyHash == other.topologyHash && history?.restarts == other.history?.restarts
            && state == other.state && members.hasSameHealth(as: other.members)
            && remembered == other.remembered && preview?.revision == other.preview?.revision
    }

    /// The Redis function libraries that clients can call. While a restarted node replays its log,
    /// these come from the last state on its disk, so that a deleted library does not briefly
    /// reappear.
    package var functions: FunctionTable { remembered?.functions ?? state.functions }

    /// Whether ``functions`` is known. It is false in the first moments of a process or a
    /// membership, when that table is still empty.
    package var knowsFunctions: Bool { (remembered ?? state).nodes[selfID] != nil }

    /// How well the slots of a shard are served. This equals the health of its primary, except:
    ///
    /// - A primary that is alive and serves nothing counts as dead.
    /// - A primary that is alive counts as suspect while this node knows no leader: without one, no
    ///   primary gets a new lease.
    package func service(of shard: Shard) -> MemberHealth {
        let health = health(of: shard.primary)
        guard health.isPresent else { return health }
        if state.outage(of: shard)?.kind == .unserved { return .dead }
        return raft.leader == nil ? .suspect : health
    }

    /// Whether a quorum is reachable and some slot has an owner: `cluster_state:ok`, unless full
    /// coverage is required (see "Shards, epochs, slots" in EmberCluster/DESIGN.md). Redis too says
    /// `fail` while nobody owns a slot.
    package var isServing: Bool {
        raft.leader != nil && state.seal == nil && state.slots.assignedCount > 0
    }

    /// Whether the cluster has a leader and every slot has a reachable primary.
    package var isServingEverything: Bool { isServing && hasFullCoverage }

    /// Whether every slot has a reachable primary. This stays true while the leader is briefly
    /// missing, because the primaries' leases outlast an election, and the primaries stop serving
    /// by themselves if it takes longer.
    package var hasFullCoverage: Bool {
        state.slots.isComplete && !condition.isIsolated
            && state.shards.allSatisfy { shard in
                service(of: shard).isPresent || !state.slots.hasSlots(shard.id)
            }
    }
}

extension RaftView {
    fileprivate var withoutProgress: RaftView {
        var view = self
        view.members = members.map {
            Member(id: $0.id, isVoter: $0.isVoter, match: nil, lastContact: nil)
        }
        view.quorumDeadline = nil
        view.voterStatus.waits = []
        return view
    }
}

/// Identifies a topology. The revision alone is not enough: a node with a wrong topology receives
/// the right one at the same revision.
package struct TopologyVersion: Hashable, Sendable {
    package let cluster: ClusterID
    package let revision: Revision
    package let hash: UInt64

    package init(cluster: ClusterID, revision: Revision, hash: UInt64) {
        self.cluster = cluster
        self.revision = revision
        self.hash = hash
    }
}

/// The Raft group as this member sees it.
package struct RaftView: Hashable, Sendable {
    package enum Role: String, Hashable, Sendable, CaseIterable {
        case leader
        case candidate
        case follower
        /// Receives the log and has no vote: a standby.
        case learner
        /// Not a member of the group; it learns the topology from other nodes.
        case observer
    }

    package struct Member: Hashable, Sendable {
        package let id: RaftID
        package let isVoter: Bool
        /// The last index that is known to be in the member's log; nil except on the leader.
        package let match: LogIndex?
        /// When the last message from the member arrived; nil except on the leader.
        package let lastContact: Instant?

        package init(id: RaftID, isVoter: Bool, match: LogIndex?, lastContact: Instant?) {
            self.id = id
            self.isVoter = isVoter
            self.match = match
            self.lastContact = lastContact
        }
    }

    package var selfID: RaftID
    package var role: Role
    package var term: Term
    /// The leader; nil if none has been heard of for a lease length.
    package var leader: RaftID?
    package var commit: LogIndex
    package var applied: LogIndex
    package var lastIndex: LogIndex
    /// The last entry that the snapshot replaces; zero without a snapshot.
    package var snapshotIndex: LogIndex
    /// Whether a change of the voters is under way (Raft paper, section 6).
    package var isJoint: Bool
    package var members: [Member]
    /// On the leader, the instant by which it steps down unless a quorum answers again. Nil before
    /// the first answers of a quorum.
    package var quorumDeadline: Instant?
    package var voterStatus: VoterStatus

    package init(
        selfID: RaftID, role: Role, term: Term, leader: RaftID?, commit: LogIndex,
        applied: LogIndex, lastIndex: LogIndex, snapshotIndex: LogIndex, isJoint: Bool,
        members: [Member], quorumDeadline: Instant? = nil,
        voterStatus: VoterStatus = VoterStatus()
    ) {
        self.selfID = selfID
        self.role = role
        self.term = term
        self.leader = leader
        self.commit = commit
        self.applied = applied
        self.lastIndex = lastIndex
        self.snapshotIndex = snapshotIndex
        self.isJoint = isJoint
        self.members = members
        self.quorumDeadline = quorumDeadline
        self.voterStatus = voterStatus
    }
}
