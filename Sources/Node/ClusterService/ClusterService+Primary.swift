// Questions that only the primary of a shard can answer. Other nodes forward them to it.

package import ClusterEngine
package import EmberCluster

extension ClusterService {
    private static let noReplicaStatus = ClusterError.notReady(
        "the status of this node's replicas is not available yet")
    private static let primaryChanged = ClusterError.notReady(
        "this node is no longer the shard's primary; retry the request")

    /// The replication progress of the shard's replicas, as its primary sees it.
    ///
    /// - Throws: ``ClusterError/unknownShard(_:)``; ``ClusterError/notReady(_:)`` just after a
    ///   change of roles.
    package func replication(
        of id: ShardID, in view: ClusterView
    ) throws(ClusterError) -> (Shard, ReplicationStatus) {
        let (shard, primary) = try view.state.shardAndPrimary(id)
        guard primary.id == view.selfID else { throw Self.primaryChanged }
        guard let status = replicas.status, status.shard == id else { throw Self.noReplicaStatus }
        return (shard, status)
    }

    /// Compares the keys of the shard's replicas with those of this node, its primary. It throws
    /// the same errors as ``replication(of:in:)``.
    package func compareReplicas(
        of id: ShardID, in view: ClusterView
    ) throws(ClusterError) -> PlannedChange<(Shard, ReplicaComparison)> {
        let (shard, primary) = try view.state.shardAndPrimary(id)
        guard primary.id == view.selfID else { throw Self.primaryChanged }
        // A comparison changes nothing, so its plan is empty.
        let plan = ChangePlan(revision: view.state.revision)
        return PlannedChange(plan: { _ in plan }) { () throws(ClusterError) in
            guard let comparison = await replicas.compare() else { throw Self.noReplicaStatus }
            return (shard, comparison)
        }
    }

    /// The number of keys in the slot, and a page of them; see ``SlotKeys/keys(in:from:limit:)``.
    ///
    /// - Parameter only: The page has this key alone, if the slot has it.
    /// - Throws: ``ClusterError/slotUnassigned(_:)``; ``ClusterError/notReady(_:)`` if another
    ///   node serves the slot, or if it is closed.
    package func listKeys(
        of slot: HashSlot, only: [UInt8]? = nil, cursor: UInt64, limit: Int, in view: ClusterView
    ) async throws(ClusterError) -> (
        count: Int, keys: [(name: [UInt8], value: ValueDescription)], next: UInt64
    ) {
        guard let primary = view.state.primary(of: slot) else { throw .slotUnassigned(slot) }
        guard primary.id == view.selfID else { throw Self.primaryChanged }
        if let refusal = view.state.refusal(ofReading: slot) { throw refusal }
        let database = view.state.settings.keyspace.database(of: slot)
        return try await readKeys {
            let page: (keys: [[UInt8]], next: UInt64) =
                if let only { (keySlot(only, in: database) == slot ? [only] : [], 0) } else {
                    keys.keys(in: slot, from: cursor, limit: limit)
                }
            let described = page.keys.compactMap { name in
                keys.describe(name, in: database).map { (name: name, value: $0) }
            }
            return (keys.keyCount(in: slot), described, page.next)
        }
    }
}

extension ClusterState {
    fileprivate func shardAndPrimary(_ id: ShardID) throws(ClusterError) -> (Shard, ClusterNode) {
        guard let shard = shards[id], let primary = nodes[shard.primary] else {
            throw .unknownShard(id)
        }
        return (shard, primary)
    }
}
