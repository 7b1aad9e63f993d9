public import EmberCluster

/// One message of a push/pull, in which two nodes compare their full member states over TCP.
///
/// Rumors can miss a node when datagrams are lost; a periodic exchange repairs that and merges the
/// halves of a healed partition. It begins with digests, and goes on only where they differ:
///
///     asker   ── digest ──▶  peer
///             ◀─ reply ────        nothing, since both agree; or
///             ◀─ request ──        the peer's records of the buckets that differ
///             ── reply ───▶        and the asker's
public struct GossipSync: Hashable, Sendable {
    /// The steps of an exchange.
    public enum Body: Hashable, Sendable {
        /// Begins the exchange with a digest of the sender's beliefs about all members, including
        /// itself.
        case digest(MembershipDigest)
        /// Carries the sender's member records for the hash buckets whose digests differ, and asks
        /// for the receiver's records of the same buckets.
        case request(MembershipDigest.Buckets, [Record])
        /// Ends the exchange. Empty if the digests were equal.
        case reply([Record])
    }

    /// The sender's belief about one listed member, or about itself.
    public struct Record: Hashable, Sendable {
        /// The member that the record is about.
        public var id: NodeID
        /// The address that the member announced, or else the listed one.
        public var address: NodeAddress
        /// The member's process, incarnation number and health. The receiver treats *dead* only as
        /// *suspect*, so that the member can refute it.
        public var standing: MemberStanding

        /// Creates a record, for the decoder of a transport.
        public init(id: NodeID, address: NodeAddress, standing: MemberStanding) {
            self.id = id
            self.address = address
            self.standing = standing
        }
    }

    /// The node that sent this message. The answer, if one is due, goes to that node.
    public var sender: NodeID
    /// Identifies the sender's process. It increases with each restart.
    public var boot: Boot
    /// The revision and hash of the sender's topology, from which the receiver sees whether it is
    /// behind; see ``GossipCore/setTopologyHint(_:at:)``.
    public var topologyHint: TopologyHint
    /// The step of the exchange, with its data. Its size grows with the number of members that
    /// differ, so it may not fit into a datagram.
    public var body: Body

    /// Creates a message, for the decoder of a transport.
    public init(
        sender: NodeID, boot: Boot, topologyHint: TopologyHint, body: Body
    ) {
        self.sender = sender
        self.boot = boot
        self.topologyHint = topologyHint
        self.body = body
    }

    /// The member records in the body; empty for a digest.
    public var records: [Record] {
        switch body {
        case .digest: []
        case .request(_, let records), .reply(let records): records
        }
    }
}
