public import EmberCluster

/// One message of a push/pull, sent over a stream.
///
/// Rumors can miss a node when datagrams are lost; a periodic exchange repairs that and merges the
/// halves of a healed partition. It begins with digests, and goes on only where they differ:
///
///     asker   ── digest ──▶  peer
///             ◀─ reply ────        nothing, since both agree; or
///             ◀─ request ──        the peer's records of the buckets that differ
///             ── reply ───▶        and the asker's
public struct GossipSync: Hashable, Sendable {
    public enum Body: Hashable, Sendable {
        /// Of everything the sender believes, itself included.
        case digest(MembershipDigest)
        /// The sender's beliefs in these buckets, and its request for the receiver's.
        case request(MembershipDigest.Buckets, [Record])
        case reply([Record])
    }

    /// The sender's belief about one listed member, or about itself.
    public struct Record: Hashable, Sendable {
        public var id: NodeID
        public var address: NodeAddress
        public var standing: MemberStanding

        public init(id: NodeID, address: NodeAddress, standing: MemberStanding) {
            self.id = id
            self.address = address
            self.standing = standing
        }
    }

    public var sender: NodeID
    public var boot: Boot
    public var topologyHint: TopologyHint
    public var body: Body

    public init(
        sender: NodeID, boot: Boot, topologyHint: TopologyHint, body: Body
    ) {
        self.sender = sender
        self.boot = boot
        self.topologyHint = topologyHint
        self.body = body
    }

    /// The records of single members.
    public var records: [Record] {
        switch body {
        case .digest: []
        case .request(_, let records), .reply(let records): records
        }
    }
}
