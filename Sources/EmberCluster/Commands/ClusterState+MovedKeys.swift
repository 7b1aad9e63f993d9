extension ClusterState {
    /// Whether the jobs on record show that another shard has the keys which `shard` holds of a
    /// slot that it does not serve: they have moved away, or are a copy for a move that did not
    /// happen.
    ///
    /// - Parameter generation: Of the keys.
    package func isHeldElsewhere(
        _ slot: HashSlot, keysOf generation: Revision, in shard: ShardID
    ) -> Bool {
        var isHeld = false
        // A job that has ended before the keys came is about other keys.
        for job in jobs where !job.status.isEnded || job.revision > generation {
            guard case .migration(let plan) = job.kind else { continue }
            for move in plan.moves where move.slots.contains(slot) {
                // A migration that was to finish the open slot may have succeeded all the same.
                if case .failed(let error) = job.status, error == .loss(of: slot, at: shard) {
                    return false
                }
                if move.source == shard, hasMoved(slot, to: move.target, by: job) { isHeld = true }
                if move.target == shard, generation > generations[slot] { isHeld = true }
            }
        }
        return isHeld
    }

    private func hasMoved(_ slot: HashSlot, to target: ShardID, by job: Job) -> Bool {
        if job.status == .succeeded { return true }
        return generations.holder(of: slot) == target
            && (!job.status.isEnded || generations[slot] <= job.revision)
    }
}
