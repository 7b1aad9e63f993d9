/// Why two clusters do not become one (see "Joining" in ClusterEngine/DESIGN.md).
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
    /// The node was removed before it had finished joining. It must start a new join.
    case removed
    /// The joining node, or its operator, has cancelled the join.
    case withdrawn
    /// The other cluster has no leader, so it cannot admit a node now.
    case leaderless
    /// The cluster has reached its maximum number of nodes.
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
    /// The number of all members, including those that ``members`` leaves out.
    public let nodeCount: Int
    /// The most members that are named.
    public static let memberLimit = 4
    /// The addresses of at most ``memberLimit`` members.
    public let members: [NodeAddress]

    /// Keeps the first ``memberLimit`` members.
    public init(nodeCount: Int, members: [NodeAddress]) {
        self.nodeCount = nodeCount
        self.members = Array(members.prefix(Self.memberLimit))
    }
}

extension ClusterOutline: CustomStringConvertible {
    /// The members as a list, such as `10.0.0.1:7001, 10.0.0.2:7001 and 3 more`.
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
            "both clusters own slots "
                + ranges.prefix(8).map(\.description).joined(separator: " ")
                + (ranges.count > 8 ? " and more" : "")
        case .bothHaveSeveralNodes:
            """
            both clusters have more than one node, so they cannot be merged; reset the nodes of \
            one cluster, and add them one at a time
            """
        case .apart(let here, let there) where here.nodeCount > 1:
            """
            the nodes have formed two clusters, one with \(here) and one with \(there), which \
            cannot be merged; send CLUSTER RESET to each node of one cluster, then add those nodes \
            to the other
            """
        case .apart(_, let there):
            """
            the other node is already in a cluster with \(there); add this node to that cluster, \
            or send CLUSTER RESET to the other node first
            """
        case .sealed(let target): "the other node is already joining cluster \(target)"
        case .duplicateNode(let id): "a node with ID \(id) is already a member"
        case .full(let limit): "the cluster has reached its limit of \(limit) nodes"
        case .version(let version):
            """
            the cluster has feature level \(version), which the joining node does not support; \
            install the cluster's version of ember-node on that node
            """
        case .memberElsewhere(let id, let address):
            "node ID \(id) is already used by the member at \(address)"
        case .addressTaken(let id, let address):
            """
            \(address) is the address of member \(id); remove that member first, or set \
            take_over_address
            """
        case .discardsUsers:
            """
            the joining node would lose its own users or passwords; delete them on that node, or \
            add the other nodes to its cluster instead
            """
        case .discardsFunctions:
            """
            the joining node would lose its own function libraries; send FUNCTION FLUSH to it, or \
            load the same libraries on the node and the cluster
            """
        case .removed: "the node was removed before the join finished"
        case .withdrawn: "the join was cancelled by the joining node or by an operator"
        case .leaderless: "the cluster being joined has no leader"
        }
    }
}
