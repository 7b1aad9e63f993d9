public import EmberCluster

/// One statement about one member, passed from node to node until enough have heard it.
public struct GossipRumor: Hashable, Sendable {
    /// What a rumor says about its member. For the same incarnation, a later case overrides an
    /// earlier one.
    public enum Claim: Hashable, Sendable {
        /// The subject is alive at this address, according to itself or to a node that has just
        /// heard from it.
        case alive(NodeAddress)
        /// The subject did not answer a probe by `accuser`. Each accuser starts a separate rumor,
        /// because receivers count them.
        case suspect(accuser: NodeID)
        /// The suspicion has timed out on the node `accuser`.
        case dead(accuser: NodeID)
        /// The subject has announced that it leaves.
        case left
    }

    /// The member that the rumor is about.
    public var subject: NodeID
    /// The process of the subject that is meant. Rumors about an earlier one are stale.
    public var boot: Boot
    /// The subject's incarnation. The subject refutes an accusation by announcing a higher one.
    public var incarnation: Incarnation
    /// The state that the rumor asserts for its subject.
    public var claim: Claim

    /// Creates a rumor, for the decoder of a transport.
    public init(
        subject: NodeID, boot: Boot, incarnation: Incarnation, claim: Claim
    ) {
        self.subject = subject
        self.boot = boot
        self.incarnation = incarnation
        self.claim = claim
    }

    /// The health that the claim amounts to.
    public var health: MemberHealth {
        switch claim {
        case .alive: .alive
        case .suspect: .suspect
        case .dead: .dead
        case .left: .left
        }
    }

    /// The rumor's version, which decides whether it is newer than another statement about the same
    /// member.
    public var standing: MemberStanding {
        MemberStanding(boot: boot, incarnation: incarnation, health: health)
    }

    /// The accuser; nil when the claim is no accusation.
    public var accuser: NodeID? {
        switch claim {
        case .suspect(let accuser), .dead(let accuser): accuser
        case .alive, .left: nil
        }
    }

    /// An upper bound of the encoded size in bytes: one for the kind, 20 for the subject, eight
    /// each for boot epoch and incarnation, then the accuser, or the host with its length and three
    /// ports.
    public var byteCountMax: Int {
        switch claim {
        case .alive(let address): Self.commonByteCount + 2 + address.host.utf8.count + 3 * 2
        case .suspect, .dead: Self.commonByteCount + 20
        case .left: Self.commonByteCount
        }
    }

    /// Bytes that every rumor needs.
    static let commonByteCount = 1 + 20 + 8 + 8
    /// The largest that ``byteCountMax`` can be, for a host name of full length.
    public static let byteCountLimit = commonByteCount + 2 + NodeAddress.hostByteLimit + 3 * 2
}
