package import EmberCluster

/// One primary's share of the running key jobs, which count, analyze, delete or expire the keys
/// that match a pattern.
package struct KeyJobAssignment: Hashable, Sendable {
    /// The shard's part of one running job.
    struct Part: Hashable, Sendable {
        let job: JobID
        let request: KeyJobRequest
        /// The slots of the shard that the job has not finished.
        let slots: SlotSet
        let rateLimit: UInt64
        let isPaused: Bool
    }

    let shard: ShardID
    /// Revision at which this node became the primary of the shard.
    let since: Revision
    let parts: [Part]
    /// The time between two progress reports of this primary. Each report is a Raft entry, so the
    /// interval is chosen to limit a job to about ten a second in a large cluster.
    let reportInterval: Duration

    /// Computes a node's share of the key jobs from the cluster state. Returns nil while no key job
    /// runs, or the state does not name this process of the node as a primary.
    package init?(of node: NodeID, _ boot: Boot, in state: ClusterState) {
        let running = state.jobRecords.keyJobs.filter { state.jobs[$0.id]?.status == .running }
        guard !running.isEmpty, let shard = state.nodes[node].flatMap({ state.shards[$0.shard] }),
            shard.primary == node, state.processes[node]?.boot == boot
        else { return nil }
        self.shard = shard.id
        since = shard.primarySince
        let owned = state.slots.slots(of: shard.id)
        parts = running.compactMap { record in
            state.jobs[record.id]?.kind.keyJobRequest.map { request in
                Part(
                    job: record.id, request: request, slots: record.pending.intersection(owned),
                    rateLimit: record.rateLimit, isPaused: record.isPaused)
            }
        }
        reportInterval = .milliseconds(100 * max(state.shards.count, 10))
    }
}
