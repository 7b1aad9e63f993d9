/// How much the operator of a node wants it to become the primary of its shard.
///
/// Among the replicas that may be promoted, one with more data wins over a preferred one.
public enum PromotionRule: UInt8, Hashable, Sendable, CaseIterable {
    /// The default.
    case neutral = 0
    /// Wins among replicas with equal data.
    case prefer = 1
    /// The node is promoted only if no other replica has as much data.
    case preferNot = 2
    /// The node is promoted only by a failover that an operator requests as unsafe.
    case mustNot = 3

    /// The name of the rule in the API's documents.
    public var name: String {
        switch self {
        case .neutral: "neutral"
        case .prefer: "prefer"
        case .preferNot: "prefer_not"
        case .mustNot: "must_not"
        }
    }

    /// The order of preference: the lowest rank is promoted first.
    package var rank: Int {
        switch self {
        case .prefer: 0
        case .neutral: 1
        case .preferNot: 2
        case .mustNot: 3
        }
    }
}

/// An operator's changes to a node. A nil field stays as it is.
public struct NodeDescription: Hashable, Sendable {
    /// The new ``ClusterNode/promotion``.
    public var promotion: PromotionRule?
    /// The new zone, of at most ``ClusterNode/zoneByteLimit`` bytes. An empty string lets the node
    /// report its zone itself from now on.
    public var zone: String?
    /// The new ``ClusterNode/hostLabel``.
    public var host: String?
    /// The new ``ClusterNode/isLeaving``.
    public var isLeaving: Bool?
    /// The new ``ClusterNode/sentinelPorts``.
    public var sentinelPorts: SentinelPorts?
    /// The new ``ClusterNode/clientAddress``.
    public var clientAddress: ClientAddress?

    /// Whether any field is set that belongs to the optional last part of the wire format.
    package var hasExtraFields: Bool {
        host != nil || isLeaving != nil || sentinelPorts != nil || clientAddress != nil
    }

    /// Creates the change for ``ClusterCommand/describeNode(_:_:)``.
    public init(promotion: PromotionRule? = nil, zone: String? = nil) {
        self.promotion = promotion
        self.zone = zone
    }
}
