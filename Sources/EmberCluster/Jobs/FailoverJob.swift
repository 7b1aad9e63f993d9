/// An operator wants another primary for a shard.
public struct FailoverRequest: Hashable, Sendable {
    /// The shard to fail over. It must have a replica, and can have only one such job at a time.
    public let shard: ShardID
    /// The replica to promote; nil to choose the best one.
    public let successor: NodeID?
    /// Whether the primary is asked, and whether data may be lost.
    public let mode: FailoverAccount.Mode
    /// If given, only this primary is replaced. The job is refused, or fails, when the shard has
    /// another one.
    public var expectedPrimary: NodeID?

    /// Creates the request for ``Job/Kind/failover(_:)``. A named successor must be a replica of
    /// the shard.
    public init(shard: ShardID, successor: NodeID? = nil, mode: FailoverAccount.Mode) {
        self.shard = shard
        self.successor = successor
        self.mode = mode
    }

    /// Returns an error if the shard's primary is not ``expectedPrimary``; otherwise nil.
    package func mismatch(with shard: Shard) -> ClusterError? {
        expectedPrimary ?? shard.primary == shard.primary ? nil : .otherPrimary(shard.primary)
    }
}

extension FailoverRequest: JobRequest {
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .operator }

    /// Returns an error if the failover cannot even be attempted; otherwise nil.
    package func refusal(in state: ClusterState) -> ClusterError? {
        guard let shard = state.shards[self.shard] else { return .unknownShard(self.shard) }
        if let mismatch = mismatch(with: shard) { return mismatch }
        guard !shard.replicas.isEmpty else {
            return .invalidArgument(
                pointer: "",
                message:
                    """
                    the shard has no replica; add one with 'emberctl node replicate' (PUT \
                    /v1/nodes/{id}/replication)
                    """
                        + state.clusterAdvice(" or CLUSTER REPLICATE"))
        }
        guard let successor else { return nil }
        if shard.replicas.contains(successor) {
            // Only a graceful handover avoids a node under maintenance. The other modes are for a
            // primary that is down, and then this node may be the only choice.
            return mode == .graceful ? state.conflict(withMaintenanceOf: [successor]) : nil
        }
        return .invalidArgument(
            pointer: "/target_node_id", message: "node \(successor) is not a replica of the shard")
    }

    package func isExcluded(by other: Job) -> Bool {
        guard other.status == .running, case .failover(let request) = other.kind else {
            return false
        }
        return request.shard == shard
    }

    package func involves(_ shard: ShardID) -> Bool { self.shard == shard }
}

extension ClusterState {
    /// Why a graceful handover without a named successor is refused: only replicas under
    /// maintenance could take over. A primary that is shutting down is exempt, because otherwise no
    /// node would serve the shard.
    func conflict(ofHandover job: Job) -> ClusterError? {
        guard case .failover(let request) = job.kind, request.mode == .graceful,
            request.successor == nil, !job.isOfShutdown, let shard = shards[request.shard]
        else { return nil }
        let granted = nodesUnderMaintenance
        let hasOther = shard.replicas.contains { id in
            granted[id] == nil && shard.isInSync(anyOf: [id]) && nodes[id]?.promotion != .mustNot
        }
        return hasOther ? nil : conflict(withMaintenanceOf: shard.replicas)
    }
}
