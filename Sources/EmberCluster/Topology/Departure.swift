/// Decides which of a node's keys other nodes are known to hold when the node leaves its shard (see
/// "What is on disk" in KeyStorage/DESIGN.md). The node deletes the keys of its former shard only
/// as far as this proves that others have them.
///
/// The proof does not depend on why the node has left, or on how many steps it has missed.
package struct Departure: Hashable, Sendable {
    private let state: ClusterState
    private let downShards: Set<ShardID>

    /// Creates the check for this state of the cluster.
    ///
    /// - Parameter downShards: The shards whose primary does not serve. Their disks may be lost, so
    ///   they do not count as holding keys.
    package init(in state: ClusterState, downShards: Set<ShardID> = []) {
        self.state = state
        self.downShards = downShards
    }

    /// Whether the keys that the shard had for this slot since log index `generation` still exist:
    /// in the shard itself, or in a shard that they were migrated to.
    package func isHeld(_ slot: HashSlot, keysOf generation: Revision, of shard: ShardID) -> Bool {
        if state.generations.holder(of: slot) == shard, state.generations[slot] == generation {
            return !downShards.contains(shard)
        }
        return state.isHeldElsewhere(slot, keysOf: generation, in: shard)
    }

    /// The replication offset up to which the shard's latest primary has the writes of the earlier
    /// primary that `history` identifies.
    ///
    /// Each failover records where its successor went on, so the records lead from the last primary
    /// back to earlier ones. A primary that restarts without a failover leaves no record of what it
    /// found on its disk, and ends that chain.
    ///
    /// - Returns: Nil if the records do not lead to this history.
    package func commonEnd(with history: History) -> UInt64? {
        guard var since = lastPrimarySince(after: history) else { return nil }
        var end = UInt64.max
        while since > history.since {
            guard let fork = state.failovers[since]?.fork, fork.history < since else { return nil }
            since = fork.history
            end = min(end, fork.offset)
        }
        return since == history.since ? end : nil
    }

    /// See ``ClusterState/acknowledgedEnds(in:)``.
    package func acknowledgedEnds(in shard: ShardID) -> [StreamPosition] {
        state.acknowledgedEnds(in: shard)
    }

    /// The ``Shard/primarySince`` of the shard's last primary; nil if it is unknown. A shard that
    /// has given all its slots away may be gone, and then only its failover records are left.
    private func lastPrimarySince(after history: History) -> Revision? {
        if let shard = state.shards[history.shard] { return shard.primarySince }
        if let last = state.failovers.last(where: { $0.shard == history.shard }) {
            return max(last.id, history.since)
        }
        let isOnRecord =
            state.failovers.count < ClusterState.failoverLimit
            || state.failovers.contains { $0.id < history.since }
        return isOnRecord ? history.since : nil
    }

    /// Whether the node serves slots that it has brought into the cluster, with their keys.
    package func hasBroughtSlots(_ id: NodeID) -> Bool {
        guard let node = state.nodes[id] else { return false }
        return state.slots.slots(of: node.shard).slots.contains {
            state.generations[$0] <= node.raftID
        }
    }
}
