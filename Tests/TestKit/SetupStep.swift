package import EmberCluster

/// A step that builds a cluster's state for a test, without the entries of a real join. Each node
/// gets a shard that is named after it, so that a test knows the ids in advance.
package enum SetupStep: Sendable {
    /// Adds the first node.
    case form(founder: NodeID, address: NodeAddress)
    /// Adds a member whose join is complete.
    case addNode(NodeAdmission)
}

extension ClusterState {
    /// Takes the step as if it were the entry at `index`.
    package mutating func apply(_ step: SetupStep, at index: Revision) -> ApplyOutcome {
        switch step {
        case .form(let founder, let address): form(.primary(founder, at: address), index)
        case .addNode(let admission):
            add(admission, as: ShardID(ofFirstPrimary: admission.id), index)
        }
    }
}
