package import EmberCluster

/// The work on key jobs that the log asks of a shard's primary.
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
    /// The time between two reports. Each is an entry of the log, so a job makes about ten a second
    /// in a large cluster.
    let reportInterval: Duration

    /// Derives the assignment of a node from the applied state. Nil while no key job runs, or the
    /// log does not name this process as a primary.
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
