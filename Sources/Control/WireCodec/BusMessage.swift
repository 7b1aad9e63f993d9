package import EmberCluster
package import GossipProtocol
package import RaftConsensus

/// A message from one node to another: the payload of a frame on a bus stream.
///
/// A stream carries messages in one direction only. Replies come over the other node's own stream,
/// to the address that the sender announced. So every message is fire and forget, and all losses
/// are handled alike.
package enum BusMessage: Equatable, Sendable {
    /// The first message on every stream. It identifies the sender.
    case hello(PeerIdentity)
    case raft(from: RaftID, to: RaftID, RaftMessage<ClusterCommand>)
    case gossipSync(GossipSync)
    case request(id: UInt64, BusRequest)
    case reply(id: UInt64, BusReply)
    /// Checks over TCP whether the receiver is alive, after datagrams went unanswered.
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
    /// The address on which the node listens. Replies are sent there.
    package let address: NodeAddress
    /// Number of the highest ``FeatureLevel`` that its binary knows.
    package var level: Int
    /// How long its shard waits for members that may have more data.
    package var restartWait = Duration.zero
    /// The history of the cluster's log that its state belongs to.
    package var timeline = Timeline.original

    /// The upper limit of ``restartWait`` in milliseconds: one day.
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

/// A request to another node. Unless its case says otherwise, it is repeated until a reply arrives.
package enum BusRequest: Equatable, Sendable {
    /// "Who are you?", between nodes of different clusters, as the first step of a join.
    case introduce(Introduction)
    /// Requests admission to this cluster. The sender is sealed for it.
    case join(NodeAdmission, into: ClusterID)
    /// A change handed on to the leader.
    case propose(ClusterCommand)
    /// Asks the leader which index the sender must have applied before a read is linearizable.
    case readIndex
    case lease(LeaseRequest)
    /// Asks which leader the receiver follows, and how much of the log it has applied.
    case standing
    /// Asks for the committed entries that the sender lacks, because no leader sends them to it.
    case topology(TopologyRequest)
    /// Asks the leader to transfer leadership to this node, or to the best candidate if nil.
    case transfer(to: NodeID?)
    /// Asks whether another process of this node is alive, besides this boot. It is repeated until
    /// the answer is certain.
    case findClone(of: NodeID, Boot)
    /// The leader of this term chooses a shard's next primary, and asks its members to quiesce.
    case quiesce(QuiesceRequest, Term)
    /// Ends the pause of a shard's members. If this is lost, they resume after 2 s.
    case resume(ShardID, Term)
    /// A question to the primary of a shard.
    case query(PrimaryQuestion)
    /// "Apply the log up to here, and say when your clients see it." It is sent once; without an
    /// answer the receiver counts as lagging.
    case catchUp(Revision)
    /// A request that only the receiver's service can answer. It is sent once: if it is lost, the
    /// caller gets an error that it may retry.
    case forward(ServiceRequest)
    /// Asks any node for its ``NodeReport``. It is sent once; if it is lost, the node counts as
    /// silent.
    case report
    /// Reports the sender's health to the leader, about once a second while the sender has a
    /// symptom or is listed as impaired. It gets no reply.
    case health(HealthReport)
    /// Impairments that the leader cannot commit yet. It sends them about once a second, and gets
    /// no reply.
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
    /// Grants a lease of this length, counted from when it was requested.
    case leased(NodeStanding, for: Duration)
    case refused(ClusterError)
    case standing(NodeStanding)
    case topology(TopologyReply)
    /// The leader of this term has begun a transfer to the member. The caller must check whether
    /// that member becomes the leader.
    case handingOver(to: RaftID, from: Term)
    /// The replying node has seen this later boot of the requesting node.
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

/// Describes a cluster to another one, so that they can decide whether one may join the other, and
/// which.
package struct Introduction: Hashable, Sendable {
    package var identity: PeerIdentity
    package let intent: JoinIntent
    package let nodeCount: UInt32
    /// Every slot that the cluster has assigned.
    package let slots: SlotSet
    /// The cluster that the sender is about to join; nil if there is none.
    package var sealedFor: ClusterID?
    /// Whether the cluster has a leader that can admit a node now.
    package let canAdmit: Bool
    /// Whether the cluster is admitting other nodes. Its log then holds unfinished jobs, which
    /// would be lost if it joined another cluster.
    package let isInviting: Bool
    /// Some other members, in case the sender stops.
    package let others: [NodeAddress]
    /// A hash of the cluster's users and tokens (``AccessState/credentialDigest``); 0 without
    /// users.
    package var credentials: UInt64 = 0
    /// Whether the sender has a bootstrap token file, and so lets no anonymous client start a join.
    package var isClosedByFile = false
    /// A hash of the cluster's function libraries (``FunctionTable/digest``); 0 without libraries.
    package var functions: UInt64 = 0
    package var keyspace = KeyspaceKind.slots

    /// The most addresses in ``others``: the number of members that may fail at the same time, plus
    /// one.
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
    /// The node that was admitted. It is named because another node may have its address by now.
    package let node: NodeID
    package let cluster: ClusterID
    package let raftID: RaftID
    package let revision: Revision
    /// The nonce of the join attempt that this answers.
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
    /// The revision that all its I/O threads have seen. None of them serves slots that the shard
    /// lost up to this revision. Never higher than ``applied``.
    package let seen: Revision
    /// The end of the shard's stream, which shows how far the replicas are behind; 0 without
    /// replicas.
    package let offset: UInt64
    /// An outage of the primary that a new lease would not end, such as a full disk; nil if there
    /// is none.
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
    /// The kind of frame that carries the message. Only reports, and the steps of forming and
    /// joining, may pass between clusters.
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
