import EmberCluster
import WireCodec

/// The `--restart-wait-ms` setting of each other member, as announced on its cluster bus
/// connection. The table is kept only in memory.
struct RestartWaits: Sendable {
    private var latest: [NodeID: Duration] = [:]

    /// The wait that the node has announced; nil if it has not connected yet.
    subscript(node: NodeID) -> Duration? { latest[node] }

    /// Records the wait that a peer has announced.
    ///
    /// - Parameter nodes: The members. Other peers are ignored, which bounds the table.
    mutating func heard(_ peer: PeerIdentity, among nodes: OrderedTable<ClusterNode>) {
        guard latest[peer.node] != peer.restartWait, nodes[peer.node] != nil else { return }
        latest[peer.node] = peer.restartWait
    }

    /// Forgets the nodes that were removed.
    mutating func keep(_ nodes: OrderedTable<ClusterNode>) {
        latest = latest.filter { nodes[$0.key] != nil }
    }
}
