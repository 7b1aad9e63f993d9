extension ClusterState {
    /// Whether another shard is known to have the keys that `shard` still stores for a slot that it
    /// does not serve. That is so if a recorded migration has moved them away, or if they are only
    /// a copy from a migration that did not finish.
    ///
    /// - Parameter generation: The log index at which `shard` got the slot or its keys.
    package func isHeldElsewhere(
        _ slot: HashSlot, keysOf generation: Revision, in shard: ShardID
    ) -> Bool {
        var isHeld = false
        var movedAt = max(generation, generations[slot])
        // A job that has ended before the keys came is about other keys.
        for job in jobs where !job.status.isEnded || job.revision > generation {
            // Nodes that were lost with the quorum may have committed the migration that brought
            // these keys. The source would then have deleted its copy, although this log does not
            // show it.
            if case .quorumRecovery = job.kind, generation > generations[slot] { return false }
            guard case .migration(let plan) = job.kind else { continue }
            for move in plan.moves where move.slots.contains(slot) {
                // The keys were given up as lost during a key-by-key migration. A migration that
                // was meant to finish the slot may still be recorded as succeeded, so it proves
                // nothing.
                if case .failed(let error) = job.status, error == .loss(of: slot, at: shard) {
                    return false
                }
                if move.source == shard, hasMoved(slot, to: move.target, by: job) {
                    isHeld = true
                    // The slot has moved again since, so the time of this move is unknown. Assume
                    // the earliest possible one.
                    if !isLatestMove(slot, to: move.target, by: job) { movedAt = generation }
                }
                if move.target == shard, generation > generations[slot] { isHeld = true }
            }
        }
        return isHeld && !hasChangedHistory(shard, after: movedAt)
    }

    /// Whether the shard has promoted a member whose data may not come from its last primary.
    ///
    /// Suppose that a primary loses its keys and then migrates the empty slots. The job succeeds,
    /// but a replica still has the only copy of the keys, and must not drop it when it is promoted.
    private func hasChangedHistory(_ shard: ShardID, after index: Revision) -> Bool {
        failovers.contains { failover in
            guard failover.id > index, failover.shard == shard else { return false }
            switch failover.account.candidates.first?.verdict {
            case .otherHistory?: return true
            // For a member with incomplete data, the leader has not checked which primary the data
            // came from. So an unsafe promotion of it counts as a change.
            case .incomplete?: return failover.account.mode == .unsafe
            default: return false
            }
        }
    }

    private func hasMoved(_ slot: HashSlot, to target: ShardID, by job: Job) -> Bool {
        job.status == .succeeded || isLatestMove(slot, to: target, by: job)
    }

    private func isLatestMove(_ slot: HashSlot, to target: ShardID, by job: Job) -> Bool {
        generations.holder(of: slot) == target
            && (!job.status.isEnded || generations[slot] <= job.revision)
    }
}
