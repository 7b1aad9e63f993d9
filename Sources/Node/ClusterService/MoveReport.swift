package import ClusterEngine
package import EmberCluster

/// One move of a migration job, as the nodes of one of its shards see it.
package struct MoveReport: Hashable, Sendable {
    package let job: Job
    /// Position in the job's plan.
    package let number: Int
    package let move: SlotMove
    /// Whether the slots leave the shard, or come to it.
    package let isLeaving: Bool
    /// The status of this move, which may have ended before its job.
    package let status: Job.Status
    /// Why the move is stalled or has failed; empty if it is neither.
    package let message: String
}

extension ClusterView {
    /// The moves from and to the shard, the oldest first.
    package func moveReports(of shard: ShardID) -> [MoveReport] {
        state.jobs.flatMap { job in
            guard case .migration(let plan) = job.kind else { return [MoveReport]() }
            return plan.moves.enumerated().compactMap { number, move in
                guard move.source == shard || move.target == shard else { return nil }
                // The move is done once the target owns its slots, even if the rest of the job
                // still runs or was cancelled.
                let isDone = move.slots.subtracting(state.slots.slots(of: move.target)).isEmpty
                return MoveReport(
                    job: job, number: number, move: move, isLeaving: move.source == shard,
                    status: isDone ? .succeeded : job.status,
                    message: isDone ? "" : trouble(of: job) ?? "")
            }
        }
    }
}

extension ClusterService {
    /// Cancels those of the jobs that still run. Slots that have moved stay where they are.
    ///
    /// - Returns: The number of jobs that this call has cancelled.
    package func cancelMigrations(_ jobs: Set<JobID>) async throws(ClusterError) -> Int {
        var count = 0
        for job in jobs.sorted() {
            do throws(ClusterError) {
                try await cancelJob(job.description).commit()
                count += 1
            } catch {
                guard case .jobEnded = error else { throw error }
            }
        }
        return count
    }
}
