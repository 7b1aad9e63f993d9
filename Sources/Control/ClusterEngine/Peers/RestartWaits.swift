import EmberCluster
import WireCodec

/// The `--restart-wait-ms` that each other member has announced on its stream. The table is kept
/// only in memory.
struct RestartWaits: Sendable {
    private var latest: [NodeID: Duration] = [:]

    /// Nil until the node has spoken.
    subscript(node: NodeID) -> Duration? { latest[node] }

    /// - Parameter nodes: Only these have a row, which bounds the table.
    mutating func heard(_ peer: PeerIdentity, among nodes: OrderedTable<ClusterNode>) {
        guard latest[peer.node] != peer.restartWait, nodes[peer.node] != nil else { return }
        latest[peer.node] = peer.restartWait
    }

    /// Forgets the nodes that were removed.
    mutating func keep(_ nodes: OrderedTable<ClusterNode>) {
        latest = latest.filter { nodes[$0.key] != nil }
    }
}
