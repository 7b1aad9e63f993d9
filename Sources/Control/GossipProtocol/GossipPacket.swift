public import EmberCluster

/// The version of the sender's topology, which is enough to see that one of two nodes is behind.
public struct TopologyHint: Hashable, Sendable {
    /// `ClusterState.revision` at the sender.
    public var revision: Revision
    /// Hash of the topology at that revision; equal revisions with different hashes are a fault.
    public var hash: UInt64

    /// The sender says nothing about its topology.
    public static let none = TopologyHint(revision: 0, hash: 0)

    /// Creates a hint. A user of the gossip protocol that has no topology to replicate uses
    /// ``none`` instead.
    public init(revision: Revision, hash: UInt64) {
        self.revision = revision
        self.hash = hash
    }
}

/// One datagram of the failure detector. Every packet carries rumors as far as they fit.
public struct GossipPacket: Hashable, Sendable {
    /// The messages of a probe (SWIM, 3.1; *nack*: Lifeguard, IV-A).
    public enum Body: Hashable, Sendable {
        /// Asks `target` whether it is alive. A process that is not `target` must not answer.
        case ping(sequence: UInt64, target: NodeID)
        /// Asks a helper to ping `target`, and to pass the answer on as an ack of `sequence`, or
        /// else to send a nack in time.
        case pingRequest(sequence: UInt64, target: NodeID)
        /// Answers the ping, or the ping request, with this number.
        case ack(sequence: UInt64)
        /// Sent by a helper that has pinged the target and has no answer yet. It shows the prober
        /// that the helper itself is reachable.
        case nack(sequence: UInt64)
        /// A packet that only carries rumors, and needs no answer.
        case gossip
    }

    /// The node that sent this datagram; for a relayed ack, the helper.
    public var sender: NodeID
    /// Identifies the sender's process. A higher value than the receiver knows shows that the
    /// sender has restarted.
    public var boot: Boot
    /// The revision and hash of the sender's topology, from which the receiver sees whether it is
    /// behind; see ``GossipCore/setTopologyHint(_:at:)``.
    public var topologyHint: TopologyHint
    /// The probe message. The receiver handles it after the rumors.
    public var body: Body
    /// The piggybacked rumors; at most ``rumorCountLimit``.
    public var rumors: [GossipRumor]
    /// The position at which the replication stream of the sender's shard has ended. It is set only
    /// in the ``GossipCore/deathNotice`` of a primary, and the failure detector does not use it.
    public var streamEnd: StreamPosition?
    /// What the sender knows of the leader. A packet whose body is `gossip` cannot carry it.
    package var sighting: LeaderSighting?

    /// Creates a packet, for the decoder of a transport. Set ``streamEnd`` afterwards, if the
    /// packet has one.
    public init(
        sender: NodeID, boot: Boot, topologyHint: TopologyHint, body: Body,
        rumors: [GossipRumor]
    ) {
        self.sender = sender
        self.boot = boot
        self.topologyHint = topologyHint
        self.body = body
        self.rumors = rumors
    }

    /// An upper bound of everything but the rumors, in bytes: sender 20, boot epoch 8, hint 16,
    /// kind 1, sequence 8, target 20, count 2, and 85 for the envelope (magic, version, cluster id,
    /// checksum or AEAD overhead).
    public static let headerByteCountMax = 160
    /// The most rumors in one packet, so that their count fits in one byte.
    public static let rumorCountLimit = 255

    /// An upper bound of the encoded size in bytes.
    public var byteCountMax: Int {
        rumors.reduce(Self.headerByteCountMax) { $0 + $1.byteCountMax }
    }
}
