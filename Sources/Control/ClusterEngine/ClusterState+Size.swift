import EmberCluster

extension ClusterState {
    /// Up to this number of nodes, work that each node does for each other node is cheap.
    package static let smallClusterLimit = 32

    /// Whether the nodes must spare each other (see "A quiet node does a fixed amount of work" in
    /// ClusterEngine/DESIGN.md).
    package var isLarge: Bool { nodes.count > Self.smallClusterLimit }
}
