/// The planner has taken a node out of a shard, whose keys the node may still have (DESIGN D26).
package struct Departure: Hashable, Sendable {
    package let shard: ShardID
    /// Revision of the step.
    package let revision: Revision
    /// The shard has all writes of a copy that follows its primary of this revision
    /// (``Shard/primarySince``). An older copy may have more. Nil: no copy is known to be surplus.
    package let heldSince: Revision?

    package init(from shard: ShardID, at revision: Revision, heldSince: Revision?) {
        self.shard = shard
        self.revision = revision
        self.heldSince = heldSince
    }
}

extension ClusterState {
    /// The last step on record that has released or removed the node. A release counts only for the
    /// role that follows it, because the node may have had newer keys of that shard since.
    package func lastDeparture(of id: NodeID) -> Departure? {
        let steps = jobs.compactMap { job -> (change: MemberChange, revision: Revision)? in
            guard case .membership(let change) = job.kind, change.node == id else { return nil }
            return (change, job.revision)
        }.sorted { $0.revision < $1.revision }
        guard let (change, revision) = steps.last(where: { $0.change.action != .add }) else {
            return nil
        }
        let added = steps.last.flatMap { $0.change.action == .add ? $0.change.shard : nil }
        let next = added ?? ShardID(madeAt: revision, in: self.id)
        guard change.action == .remove || nodes[id]?.shard == next && next != change.shard else {
            return nil
        }
        // A shard without slots may have had the last keys of slots without an owner.
        let isHeld = change.action == .release && (!change.remaining.isEmpty || slots.isComplete)
        return Departure(
            from: change.shard, at: revision,
            heldSince: isHeld ? primarySince(of: change.shard, at: revision) : nil)
    }

    /// 0 if the shard had had no failover; nil if the records do not go back so far.
    private func primarySince(of shard: ShardID, at revision: Revision) -> Revision? {
        if let since = shards[shard]?.primarySince, since < revision { return since }
        if let failover = failovers.last(where: { $0.shard == shard && $0.id < revision }) {
            return failover.id
        }
        return failovers.count < Self.failoverLimit ? 0 : nil
    }
}
