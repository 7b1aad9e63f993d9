package import ClusterEngine
package import DataPath
import EmberCluster
import GossipProtocol

/// Derives from successive views the other nodes of the cluster, with which this node exchanges
/// Pub/Sub messages. Most views change nothing about them, and cost no lookup of a node.
package struct MessagePeerWatch: Sendable {
    package private(set) var peers: [MessagePeer] = []
    private var nodes = OrderedTable<ClusterNode>()
    private var reports: MemberReports?

    package init() {}

    /// Returns whether ``peers`` has changed.
    package mutating func follow(_ view: ClusterView) -> Bool {
        let changes = view.state.nodes.changes(since: nodes)
        let hasSameHealth = reports?.hasSameHealth(as: view.members) == true
        nodes = view.state.nodes
        reports = view.members
        if hasSameHealth, changes.allSatisfy({ $0.old?.shard == $0.new?.shard }) { return false }
        let former = exchange(&peers, with: Self.peers(in: view))
        return peers != former
    }

    private static func peers(in view: ClusterView) -> [MessagePeer] {
        let shard = view.selfNode?.shard
        var peers: [MessagePeer] = []
        for node in view.state.nodes where node.id != view.selfID {
            let health: MessagePeer.Health =
                switch view.health(of: node.id) {
                case .alive: .alive
                case .suspect: .suspect
                case .dead, .left: .absent
                }
            peers.append(MessagePeer(node.id, health: health, sharesShard: node.shard == shard))
        }
        return peers
    }
}
