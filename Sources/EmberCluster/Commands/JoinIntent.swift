/// The intention of a node that introduces itself to a node of another cluster.
package enum JoinIntent: UInt8, Hashable, Sendable {
    /// `CLUSTER MEET`: whichever cluster is the smaller joins the larger.
    case meet = 0
    /// The sender adds the receiver to its cluster. The receiver must be a single-node cluster.
    case invite = 1
    /// The sender will join the receiver's cluster. First it checks that both reach each other and
    /// that the receiver's cluster has a leader.
    case confirm = 2
}
