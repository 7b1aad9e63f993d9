/// Why two clusters do not become one (DESIGN D4).
public enum JoinRefusal: Hashable, Sendable {
    /// Both sides own these slots.
    case overlap([SlotRange])
    /// Both clusters have several nodes; they never merge.
    case bothHaveSeveralNodes
    /// The peer is on its way into another cluster.
    case sealed(target: ClusterID)
    /// A node with the same id is a member already, at another address.
    case duplicateNode(NodeID)
    /// The joining node is listed as a member at this `host:port`.
    case memberElsewhere(NodeID, address: String)
    /// Another member is listed at the address of the newcomer.
    case addressTaken(by: NodeID, address: String)
    /// The other node is in a cluster of several nodes, and such a cluster joins no other.
    case apart(here: ClusterOutline, there: ClusterOutline)
    /// The node was removed before it had arrived; only a new join brings it in.
    case removed
    /// The joining node, or its operator, has cancelled the join.
    case withdrawn
    /// The other cluster has no leader, so it cannot admit a node now.
    case leaderless
    /// The cluster has as many nodes as it takes.
    case full(limit: Int)
    /// The cluster has this feature level, and the binary of the joining node does not know it.
    case version(UInt8)
    /// The joining node has users of its own, and the other cluster has not the same ones.
    case discardsUsers
    /// The joining node has function libraries, and the other cluster has not the same ones.
    case discardsFunctions
}

/// Some members of a cluster, by which an operator recognises it.
public struct ClusterOutline: Hashable, Sendable {
    /// All members, also those that ``members`` leaves out.
    public let nodeCount: Int
    /// The most members that are named.
    public static let memberLimit = 4
    /// At most ``memberLimit`` addresses.
    public let members: [NodeAddress]

    /// Keeps the first ``memberLimit`` members.
    public init(nodeCount: Int, members: [NodeAddress]) {
        self.nodeCount = nodeCount
        self.members = Array(members.prefix(Self.memberLimit))
    }
}

extension ClusterOutline: CustomStringConvertible {
    /// Such as `10.0.0.1:7001, 10.0.0.2:7001 and 3 more`.
    public var description: String {
        let names = members.map(\.respAuthority).joined(separator: ", ")
        let others = nodeCount - members.count
        return others > 0 ? "\(names) and \(others) more" : names
    }
}

extension JoinRefusal: CustomStringConvertible {
    /// A clause that says what is wrong, and the remedy if there is one.
    public var description: String {
        switch self {
        case .overlap(let ranges):
            "both sides own slots "
                + ranges.prefix(8).map(\.description).joined(separator: " ")
                + (ranges.count > 8 ? " and more" : "")
        case .bothHaveSeveralNodes:
            "both clusters have several nodes, and such clusters never merge"
        case .apart(let here, let there) where here.nodeCount > 1:
            "there are two clusters now, that of \(here) and that of \(there), and clusters of "
                + "several nodes never merge; send CLUSTER RESET to each node of one of them, then "
                + "join these nodes to the other"
        case .apart(_, let there):
            "the other node is in the cluster of \(there); join this node to that cluster, or "
                + "send CLUSTER RESET to the other node first"
        case .sealed(let target): "the other node is on its way into cluster \(target)"
        case .duplicateNode(let id): "a node with the id \(id) is a member already"
        case .full(let limit): "the cluster has \(limit) nodes, as many as it takes"
        case .version(let version):
            "the cluster has feature level \(version), which the joining node does not know; "
                + "install the cluster's release of ember-node there"
        case .memberElsewhere(let id, let address):
            "the id \(id) is that of the member at \(address)"
        case .addressTaken(let id, let address):
            "\(address) is the address of member \(id); remove that one first, or say "
                + "take_over_address"
        case .discardsUsers:
            "the joining node has users or passwords of its own, which it would lose; delete "
                + "them there, or let the other nodes join this one"
        case .discardsFunctions:
            "the joining node has function libraries of its own, which it would lose; send "
                + "FUNCTION FLUSH to it, or load the same libraries on both sides"
        case .removed: "the node was removed again before the join had ended"
        case .withdrawn: "the joining node, or its operator, has taken the join back"
        case .leaderless: "the cluster that is to take the node in has no leader now"
        }
    }
}
