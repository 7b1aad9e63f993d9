/// The process that acts for a node, as the log has decided. Only this process may hold the lease
/// of the node's shard. ``ClusterCommand/admitProcess(_:after:)`` replaces it when the leader knows
/// that it has stopped serving.
public struct NodeProcess: Identifiable, Hashable, Sendable {
    /// The node.
    public let id: NodeID
    /// Which start of the node this is.
    public let boot: Boot
    /// Identifies the kernel and the data directory of the process. A later process that locks the
    /// same directory on the same kernel proves that this one has ended.
    public let place: BootPlace

    /// Names a process for ``ClusterCommand/admitProcess(_:after:)``.
    public init(id: NodeID, boot: Boot, place: BootPlace) {
        self.id = id
        self.boot = boot
        self.place = place
    }
}
