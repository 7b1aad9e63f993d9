package import EmberCluster
package import GossipProtocol
package import RaftConsensus

/// A message from one node to another over a bus stream, behind the frame.
///
/// A stream carries one direction only: answers come back over the answerer's own stream to the
/// address that the sender announced, so that a message is fire and forget and every loss looks
/// alike.
package enum BusMessage: Equatable, Sendable {
    /// First on every stream: who speaks.
    case hello(PeerIdentity)
    case raft(from: RaftID, to: RaftID, RaftMessage<ClusterCommand>)
    case gossipSync(GossipSync)
    case request(id: UInt64, BusRequest)
    case reply(id: UInt64, BusReply)
    /// Are you there? Asked when datagrams went unanswered.
    case streamPing(UInt64)
    case streamPong(UInt64)
    /// The receiver was removed from the sender's cluster, if it was admitted before this revision.
    case removed(Revision)
    /// Asks the receiver to pass a message on, because the sender's link to that member is cut.
    indirect case relay(BusMessage, to: NodeAddress)
    /// The sender passes on what it has received in a ``relay(_:to:)`` from this process.
    indirect case relayed(BusMessage, from: PeerIdentity)
}

/// The node at the other end of a stream.
package struct PeerIdentity: Hashable, Sendable {
    package let node: NodeID
    package let cluster: ClusterID
    package let boot: Boot
    /// Where it listens, and so where answers go.
    package let address: NodeAddress
    /// Number of the highest ``FeatureLevel`` that its binary knows.
    package var level: Int
    /// How long its shard waits for members that may have more data.
    package var restartWait = Duration.zero
    /// The history of the cluster's log that its state belongs to.
    package var timeline = Timeline.original

    /// In milliseconds: a day.
    package static let restartWaitLimit = 86_400_000

    package init(
        node: NodeID, cluster: ClusterID, boot: Boot, address: NodeAddress,
        level: Int = FeatureLevel.highest.number
    ) {
        self.node = node
        self.cluster = cluster
        self.boot = boot
        self.address = address
        self.level = level
    }
}

/// A question that wants an answer; repeated until one comes.
package enum BusRequest: Equatable, Sendable {
    /// "Who are you?", between nodes of different clusters, as the first step of a join.
    case introduce(Introduction)
    /// Requests admission to this cluster. The sender is sealed for it.
    case join(NodeAdmission, into: ClusterID)
    /// A change handed on to the leader.
    case propose(ClusterCommand)
    /// "Which index must I have applied for a read that is linearizable now?"
    case readIndex
    case lease(LeaseRequest)
    /// "Whom do you follow, and how far have you come?"
    case standing
    /// "What has been decided since?", from a node that no leader sends entries to.
    case topology(TopologyRequest)
    /// "Hand leadership on", to this node, or to the one best suited.
    case transfer(to: NodeID?)
    /// Asks whether another process of this node is alive, besides this boot. It is repeated until
    /// the answer is certain.
    case findClone(of: NodeID, Boot)
    /// The leader of this term chooses a shard's next primary, and asks its members to quiesce.
    case quiesce(QuiesceRequest, Term)
    /// The members of the shard go on. If this is lost, they do so after 2 s.
    case resume(ShardID, Term)
    /// To the primary of a shard.
    case query(PrimaryQuestion)
    /// "Apply the log up to here, and say when your clients see it." It is sent once; without an
    /// answer the receiver counts as lagging.
    case catchUp(Revision)
    /// A request that only the receiver's service can answer. It is sent once: if it is lost, the
    /// caller gets an error that it may retry.
    case forward(ServiceRequest)
    /// "How are you?", to any node. It is sent once; if it is lost, the node counts as silent.
    case report
    /// To the leader, about once a second while the sender has a symptom or is listed as impaired.
    /// It gets no answer.
    case health(HealthReport)
    /// From the leader, about once a second while it cannot commit these. It gets no answer.
    case pendingImpairments([Impairment])
    /// A node that has founders describes itself to one of them, and may ask to be enrolled in the
    /// receiver's cluster. It repeats this as a poll.
    case formation(FormationStatus, joining: ClusterID?)
}

/// The answer to the ``BusRequest`` with the same id. Any request may get ``refused(_:)``.
package enum BusReply: Equatable, Sendable {
    case introduced(Introduction)
    case joined(JoinAcceptance)
    /// The result of the entry at `revision`.
    case proposed(ApplyOutcome, at: Revision)
    case readIndex(Revision)
    /// The lease lasts so long from its request.
    case leased(NodeStanding, for: Duration)
    case refused(ClusterError)
    case standing(NodeStanding)
    case topology(TopologyReply)
    /// The leader of this term hands over to the member. The caller checks whether it
    /// leads.
    case handingOver(to: RaftID, from: Term)
    /// The answerer has seen this later boot of the asker.
    case superseded(by: Boot)
    case clone(CloneAnswer)
    /// The sender has cancelled the join with this nonce, so it does not become a member.
    case withdrawn(nonce: UInt64)
    case quiesced(QuiescedMember)
    case queried(PrimaryAnswer)
    case caughtUp
    case forwarded(ServiceReply)
    case report(NodeReport)
    /// The enrollment is nil if none was requested, or until the log has decided.
    case formation(FormationStatus, Enrollment?)
}

/// The facts about a cluster that another one needs to see whether, and which way, one joins the
/// other.
package struct Introduction: Hashable, Sendable {
    package var identity: PeerIdentity
    package let intent: JoinIntent
    package let nodeCount: UInt32
    /// Every slot that the cluster has assigned.
    package let slots: SlotSet
    /// The cluster it is on its way into.
    package var sealedFor: ClusterID?
    /// Whether the cluster has a leader that can admit a node now.
    package let canAdmit: Bool
    /// Whether the cluster is admitting other nodes. Its log then holds unfinished jobs, which
    /// would be lost if it joined another cluster.
    package let isInviting: Bool
    /// Some other members, in case the sender stops.
    package let others: [NodeAddress]
    /// ``AccessState/credentialDigest``; 0 without users.
    package var credentials: UInt64 = 0
    /// Whether the sender has a bootstrap token file, and lets no anonymous client begin a meeting.
    package var isClosedByFile = false
    /// ``FunctionTable/digest``; 0 without libraries.
    package var functions: UInt64 = 0
    package var keyspace = KeyspaceKind.slots

    /// The number of members that may fail at the same time, plus one.
    package static let otherLimit = 3

    package init(
        identity: PeerIdentity, intent: JoinIntent, nodeCount: UInt32, slots: SlotSet,
        sealedFor: ClusterID?, canAdmit: Bool = true, isInviting: Bool = false,
        others: [NodeAddress] = []
    ) {
        self.identity = identity
        self.intent = intent
        self.nodeCount = nodeCount
        self.slots = slots
        self.sealedFor = sealedFor
        self.canAdmit = canAdmit
        self.isInviting = isInviting
        self.others = others
    }
}

/// The admission is committed; the joiner becomes this member.
package struct JoinAcceptance: Hashable, Sendable {
    /// The node that is meant. Another node may use its address now.
    package let node: NodeID
    package let cluster: ClusterID
    package let raftID: RaftID
    package let revision: Revision
    /// Answers the attempt with this nonce.
    package let nonce: UInt64

    package init(
        node: NodeID, cluster: ClusterID, raftID: RaftID, revision: Revision, nonce: UInt64
    ) {
        self.node = node
        self.cluster = cluster
        self.raftID = raftID
        self.revision = revision
        self.nonce = nonce
    }
}

/// A primary asks to serve its shard for another lease length (see "Leases" in
/// ClusterEngine/DESIGN.md).
package struct LeaseRequest: Hashable, Sendable {
    package let shard: ShardID
    package let epoch: ShardEpoch
    /// The place of the process that requests the lease.
    package let place: BootPlace
    /// The revision that its engine has applied.
    package let applied: Revision
    /// The revision that each of its I/O threads has seen. What was taken from the shard up to
    /// here, none of them serves. Never higher than ``applied``.
    package let seen: Revision
    /// End of the shard's stream; 0 without replicas. It shows how far these are behind.
    package let offset: UInt64
    /// An outage of the primary that a lease does not end.
    package let outage: Outage.Kind?

    /// - Parameter seen: Nil for `applied`.
    package init(
        shard: ShardID, epoch: ShardEpoch, place: BootPlace, applied: Revision,
        seen: Revision? = nil, offset: UInt64 = 0, outage: Outage.Kind? = nil
    ) {
        self.offset = offset
        self.outage = outage
        self.seen = min(seen ?? applied, applied)
        self.place = place
        self.shard = shard
        self.epoch = epoch
        self.applied = applied
    }
}

extension BusMessage {
    /// The steps of forming and joining, and reports, pass between clusters; nothing else does.
    package var frameKind: FrameKind {
        switch self {
        case .hello, .request(_, .introduce), .request(_, .join), .reply(_, .introduced),
            .reply(_, .joined), .reply(_, .refused), .reply(_, .withdrawn), .request(_, .report),
            .reply(_, .report), .request(_, .formation), .reply(_, .formation):
            .join
        case .raft, .gossipSync, .request, .reply, .removed, .streamPing, .streamPong, .relay,
            .relayed:
            .message
        }
    }

    /// Whether it may go through another member (see "A second route" in ClusterEngine/DESIGN.md).
    /// Raft and gossip cope with a cut link by themselves, and a node that joins or may be a clone
    /// must speak for itself.
    package var isRelayable: Bool {
        switch self {
        case .request(_, .findClone), .reply(_, .clone): false
        case .request(_, .report), .reply(_, .report), .reply(_, .refused): true
        case .request, .reply: frameKind == .message
        case .streamPing, .streamPong: true
        case .hello, .raft, .gossipSync, .removed, .relay, .relayed: false
        }
    }
}
