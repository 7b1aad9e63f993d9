/// Raft index of a change; 0 before the first. The revision of an object is that of its last
/// change.
public typealias Revision = UInt64

/// A member of the cluster, as the log records it.
public struct ClusterNode: Identifiable, Hashable, Sendable {
    /// The node's id. It stays the same across restarts and changes of address.
    public let id: NodeID
    /// Where peers reach it, and clients too unless it has a ``clientAddress``;
    /// ``NodeAddress/none`` after another node has taken its address over.
    public var address: NodeAddress
    /// The node's TLS ports; nil if it does not use TLS. The node reports them at each start.
    public var tls: TLSPorts?
    /// The ports for Redis Sentinel clients. The node reports them at each start, in the keyspace
    /// `databases` only.
    public var sentinelPorts = SentinelPorts.closed
    /// The address for Redis clients, where it differs from ``address``. The node reports it at
    /// each start.
    public var clientAddress = ClientAddress.same
    /// The shard it serves as primary or replica.
    public var shard: ShardID
    /// Its identity in the Raft group: the index of the entry that added it, so never used twice.
    public var raftID: UInt64
    /// The nonce of the join that added the node; a repeated join with the same nonce changes
    /// nothing.
    public var joinNonce: UInt64
    /// Its failure domain: a rack, a room, an availability zone. Voters are spread over zones.
    /// Empty when unknown; at most ``zoneByteLimit`` bytes.
    public var zone: String
    /// Whether an operator has set the zone. Otherwise the node reports it at each start.
    public var hasFixedZone = false
    /// The machine that it runs on, if its address does not say that; else empty. At most
    /// ``zoneByteLimit`` bytes. The node reports it at each start.
    public var hostLabel = ""
    /// Whether the node is being retired: the autopilot moves its data away, and gives it no new
    /// work.
    public var isLeaving = false
    /// Whether its operator wants it to vote.
    public var voting: VotingPreference
    /// Its rank when a failover chooses between replicas with equal data.
    public var promotion = PromotionRule.neutral
    /// Revision of the last change to this record.
    public var revision: Revision

    /// The longest zone label; a DNS label has 63 bytes too.
    public static let zoneByteLimit = 63

    /// The rule of ``isLabel(_:)``, for messages.
    package static let labelRule = "up to \(zoneByteLimit) visible ASCII characters"

    /// Whether the text may be a new zone or host label. The log checks only the length, because it
    /// has to replay labels that earlier releases accepted.
    package static func isLabel(_ text: String) -> Bool {
        text.utf8.count <= zoneByteLimit && text.utf8.allSatisfy { (0x21...0x7E).contains($0) }
    }

    /// Creates a record as it is, for example from a snapshot. For a new node, use
    /// ``primary(_:at:)``.
    public init(
        id: NodeID, address: NodeAddress, shard: ShardID, raftID: UInt64 = 0,
        joinNonce: UInt64 = 0, zone: String = "", voting: VotingPreference = .auto,
        revision: Revision = 0
    ) {
        self.id = id
        self.address = address
        self.shard = shard
        self.raftID = raftID
        self.joinNonce = joinNonce
        self.zone = zone
        self.voting = voting
        self.revision = revision
    }

    /// The machine that it runs on: its ``hostLabel``, or else the host that it announces.
    public var host: String { hostLabel.isEmpty ? address.host : hostLabel }

    /// Whether any field is set that is optional in the wire format: ``hostLabel``,
    /// ``sentinelPorts``, ``clientAddress`` or ``isLeaving``.
    package var hasExtraFields: Bool {
        !hostLabel.isEmpty || isLeaving || sentinelPorts != .closed || clientAddress != .same
    }

    /// The record as Redis clients must see it, with its ``clientAddress`` in place of the address
    /// and the TLS port that its peers use.
    package var forClients: ClusterNode {
        guard clientAddress != .same, address != .none else { return self }
        var port = clientAddress.port ?? address.respPort
        var tlsPort = clientAddress.tlsPort ?? tls?.resp
        // A node that only speaks TLS has its TLS port as `respPort` too.
        if tls?.resp == address.respPort {
            port = clientAddress.tlsPort ?? port
            tlsPort = port
        }
        var node = self
        node.address = NodeAddress(
            host: clientAddress.host ?? address.host, respPort: port, httpPort: address.httpPort,
            busPort: address.busPort)
        node.tls = tls.map { TLSPorts(resp: tlsPort ?? $0.resp, http: $0.http) }
        return node
    }

    /// The node's address for a client with or without TLS. If the node has only the other kind of
    /// port, the address has that port.
    public func address(forTLS isTLS: Bool) -> NodeAddress {
        guard isTLS, let tls, address != .none else { return address }
        return NodeAddress(
            host: address.host, respPort: tls.resp, httpPort: tls.http, busPort: address.busPort)
    }

    /// Whether Redis clients reach it there, with or without TLS.
    package func listens(at host: String, port: UInt16) -> Bool {
        address.host == host && (address.respPort == port || tls?.resp == port)
    }

    /// Creates the record of a new node that is the primary of its own shard. The shard's id is
    /// derived from the node's id.
    public static func primary(_ id: NodeID, at address: NodeAddress) -> ClusterNode {
        ClusterNode(id: id, address: address, shard: ShardID(ofFirstPrimary: id))
    }
}

/// The fields of a ``ClusterNode`` that an operator has set. They are saved when the autopilot
/// removes the node, because the node cannot report them itself when it returns.
package struct NodePreferences: Hashable, Sendable {
    package var isLeaving = false
    package var promotion = PromotionRule.neutral
    package var voting = VotingPreference.auto
    /// The zone that an operator has set; empty if the node reports its own.
    package var fixedZone = ""

    package init() {}

    init(of node: ClusterNode) {
        isLeaving = node.isLeaving
        promotion = node.promotion
        voting = node.voting
        fixedZone = node.hasFixedZone ? node.zone : ""
    }

    /// Copies these preferences to the new record of a returning node.
    func restore(to node: inout ClusterNode) {
        node.isLeaving = isLeaving
        node.promotion = promotion
        node.voting = voting
        node.zone = fixedZone
        node.hasFixedZone = !fixedZone.isEmpty
    }
}

/// Whether a node should be one of the Raft group's voters (see "One Raft group" in
/// ClusterEngine/DESIGN.md).
public enum VotingPreference: UInt8, Hashable, Sendable, CaseIterable {
    /// The leader decides whether the node votes.
    case auto = 0
    /// The node is chosen as a voter before others, as long as it is healthy.
    case prefer = 1
    /// Neither a voter nor a standby.
    case never = 2

    /// The name of the preference in the API's documents and in logs.
    public var name: String {
        switch self {
        case .auto: "auto"
        case .prefer: "prefer"
        case .never: "never"
        }
    }
}

/// The role of a node in its shard.
public enum NodeRole: String, Hashable, Sendable {
    /// Takes the writes for the slots of its shard.
    case primary
    /// Keeps a copy of the primary's keys, and can take over from it.
    case replica
}
