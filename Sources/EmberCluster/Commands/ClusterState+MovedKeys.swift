extension ClusterState {
    /// Whether the jobs on record show that another shard has the keys which `shard` holds of a
    /// slot that it does not serve: they have moved away, or are a copy for a move that did not
    /// happen.
    ///
    /// - Parameter generation: The generation of the keys that `shard` holds.
    package func isHeldElsewhere(
        _ slot: HashSlot, keysOf generation: Revision, in shard: ShardID
    ) -> Bool {
        var isHeld = false
        var movedAt = max(generation, generations[slot])
        // A job that has ended before the keys came is about other keys.
        for job in jobs where !job.status.isEnded || job.revision > generation {
            // The lost nodes may have finished the move for which these keys came. Then its source
            // has dropped them, although this log has no such entry.
            if case .quorumRecovery = job.kind, generation > generations[slot] { return false }
            guard case .migration(let plan) = job.kind else { continue }
            for move in plan.moves where move.slots.contains(slot) {
                // The keys of this open slot were given up as lost. A migration that was meant to
                // finish the slot may still be recorded as succeeded, so it proves nothing.
                if case .failed(let error) = job.status, error == .loss(of: slot, at: shard) {
                    return false
                }
                if move.source == shard, hasMoved(slot, to: move.target, by: job) {
                    isHeld = true
                    // A later move has overwritten the revision of this one, so assume the worst.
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
            // The leader does not compare the history of incomplete data.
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
