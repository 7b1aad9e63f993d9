package import ClusterEngine
package import DataPath
import EmberCluster
import GossipProtocol

extension ClusterView {
    /// The other nodes of the cluster, with which this node exchanges Pub/Sub messages.
    package var messagePeers: [MessagePeer] {
        let shard = selfNode?.shard
        return state.nodes.filter { $0.id != selfID }.map { node in
            let health: MessagePeer.Health =
                switch self.health(of: node.id) {
                case .alive: .alive
                case .suspect: .suspect
                case .dead, .left: .absent
                }
            return MessagePeer(node.id, health: health, sharesShard: node.shard == shard)
        }
    }
}
