package import ClusterEngine
package import DataPath
import EmberCluster
import GossipProtocol

extension ClusterView {
    /// The other members, for Pub/Sub. None while some member may not know message links.
    package var messagePeers: [MessagePeer] {
        guard state.featureLevel >= .sixth else { return [] }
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
