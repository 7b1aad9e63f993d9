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
    /// Notifies the receiver that it was removed from the cluster at this revision. It does not
    /// apply if the receiver has joined again since.
    case removed(Revision)
    /// Asks the receiver to pass a message on, because the sender's link to that member is cut.
    indirect case relay(BusMessage, to: NodeAddress)
    /// A message that the sender forwards on behalf of the node `from`, which asked for that with
    /// ``relay(_:to:)``.
    indirect case relayed(BusMessage, from: PeerIdentity)
}

/// Identifies the node at the other end of a bus connection.
package struct PeerIdentity: Hashable, Sendable {
    package let node: NodeID
    package let cluster: ClusterID
    package let boot: Boot
    /// The address on which the node listens. Replies are sent there.
    package let address: NodeAddress
    /// The highest ``FeatureLevel`` (version of the cluster's formats) that the node's binary
    /// supports.
    package var level: Int
    /// The node's setting for how long a shard that has restarted waits for absent members, which
    /// may have newer data.
    package var restartWait = Duration.zero
    /// The history of the Raft log that the node follows. Each recovery of a lost quorum begins a
    /// new one.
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
    /// Requests admission to the given cluster. The sender has already stopped serving in its own
    /// cluster in order to join.
    case join(NodeAdmission, into: ClusterID)
    /// Forwards a change to the leader, which appends it to the Raft log.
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
    /// Asks whether a process other than the given one runs with this node's ID, as happens when a
    /// disk was copied. It is repeated until the answer is certain.
    case findClone(of: NodeID, Boot)
    /// Asks a member of a shard to pause and report its replication offset, so that the leader of
    /// this term can choose the next primary.
    case quiesce(QuiesceRequest, Term)
    /// Ends the pause of a shard's members after a failover. If this is lost, they resume after 2
    /// s.
    case resume(ShardID, Term)
    /// A question to the primary of a shard.
    case query(PrimaryQuestion)
    /// Asks the receiver to reply once it has applied the Raft log up to this revision, and its
    /// clients see the result. It is sent once; without an answer the receiver counts as lagging.
    case catchUp(Revision)
    /// Forwards an API request that only the receiver can answer. It is sent once: if it is lost,
    /// the caller gets an error that it may retry.
    case forward(ServiceRequest)
    /// Asks any node for its ``NodeReport``. It is sent once; if it is lost, the node counts as
    /// silent.
    case report
    /// Reports the sender's health to the leader, about once a second while the sender has a
    /// symptom or is listed as impaired. It gets no reply.
    case health(HealthReport)
    /// Lists the unhealthy nodes that the leader has detected but cannot record in the Raft log
    /// yet. The leader sends it about once a second, and gets no reply.
    case pendingImpairments([Impairment])
    /// Tells the leader how many bytes of its key files the sender has read since it started. It is
    /// repeated while the sender loads them, from feature level 8 on, and gets no reply.
    case loading(byteCount: UInt64)
    /// Sent by a new node to the founders, the nodes that it was configured to form a cluster with.
    /// It describes the sender, and may ask to join the receiver's cluster. The sender repeats it
    /// as a poll.
    case formation(FormationStatus, joining: ClusterID?)
}

/// The answer to the ``BusRequest`` with the same id. Any request may get ``refused(_:)``.
package enum BusReply: Equatable, Sendable {
    case introduced(Introduction)
    case joined(JoinAcceptance)
    /// The result of a proposed change, and the revision at which it was applied.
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
    /// The requesting process is outdated: the replying node has seen this later process of the
    /// same node.
    case superseded(by: Boot)
    case clone(CloneAnswer)
    /// The sender has cancelled the join with this nonce, so it does not become a member.
    case withdrawn(nonce: UInt64)
    case quiesced(QuiescedMember)
    case queried(PrimaryAnswer)
    case caughtUp
    case forwarded(ServiceReply)
    case report(NodeReport)
    /// The replying node's progress in forming a cluster, and its answer to a request to join. That
    /// answer is nil if none was requested, or until the Raft log has decided.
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
    /// The addresses of some other members of the cluster, to contact if the sender stops.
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

/// The answer to a successful join. It says which member the joining node has become.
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
    /// A hash of the requester's running kernel and data directory. Only one process can run with
    /// both at a time, so an equal hash proves that the node's previous process has ended.
    package let place: BootPlace
    /// The revision up to which the requesting primary has applied the Raft log.
    package let applied: Revision
    /// The revision that all client-serving threads of the primary have seen. None of them serves
    /// slots that the shard lost up to this revision. Never higher than ``applied``.
    package let seen: Revision
    /// The primary's replication offset, which shows how far the replicas are behind; 0 without
    /// replicas.
    package let offset: UInt64
    /// An outage of the primary that a new lease would not end, such as a full disk; nil if there
    /// is none.
    package let outage: Outage.Kind?

    /// - Parameter seen: If nil, the value of `applied` is used.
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

    /// Whether another node may forward this message when the direct connection is cut (see
    /// "A second route" in ClusterEngine/DESIGN.md). Raft and gossip cope with that by themselves.
    /// A node that is joining, or may be running on a copied disk, must be reached directly.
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
