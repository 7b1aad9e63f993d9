import EmberCluster
import WireCodec

/// What the other members have said about their own settings, on their streams. It is only in
/// memory.
struct PeerTimings: Sendable {
    private let ownLease: Duration
    /// Of each member's latest process.
    private var latest: [NodeID: PeerTiming] = [:]
    /// The shortest lease that a member has as its own now, this one included.
    private(set) var shortestLease: Duration
    /// The longest lease that any process has had as its own, this one included. It never falls: a
    /// lease may outlive the process that has granted it.
    private(set) var longestLease: Duration

    init(settings: EngineSettings) {
        ownLease = settings.leaseLength
        shortestLease = ownLease
        longestLease = ownLease
    }

    /// Nil until the node has spoken, and for a binary that says nothing.
    subscript(node: NodeID) -> PeerTiming? { latest[node] }

    /// - Parameter nodes: Only these have a row, which bounds the table.
    mutating func heard(_ peer: PeerIdentity, among nodes: OrderedTable<ClusterNode>) {
        guard latest[peer.node] != peer.timing else { return }
        longestLease = max(longestLease, peer.timing?.leaseLength ?? .zero)
        guard nodes[peer.node] != nil else { return }
        latest[peer.node] = peer.timing
        keep(nodes)
    }

    /// Forgets the nodes that were removed.
    mutating func keep(_ nodes: OrderedTable<ClusterNode>) {
        latest = latest.filter { nodes[$0.key] != nil }
        shortestLease = nodes.compactMap { latest[$0.id]?.leaseLength }.reduce(ownLease, min)
    }
}
