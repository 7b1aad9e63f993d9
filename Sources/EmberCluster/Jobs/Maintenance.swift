/// The state of a maintenance window that its ``Job`` does not hold: the grant and the renewals.
package struct MaintenanceRecord: Identifiable, Hashable, Sendable {
    /// The permission to stop the nodes.
    package struct Grant: Hashable, Sendable {
        /// The nodes, ascending, each with the process that it ran at the grant.
        package let processes: [InSyncMember]
        /// When it was granted, in wall-clock milliseconds since 1970.
        package let time: Int64
        /// The index of the log entry that granted the window.
        package let revision: Revision

        package init(processes: [InSyncMember], time: Int64, revision: Revision) {
            self.processes = processes
            self.time = time
            self.revision = revision
        }
    }

    /// The id of its job.
    package let id: JobID
    /// The index of the log entry that requested the window. It orders the queue; job ids cannot,
    /// because their timestamps come from different clocks.
    package let requestRevision: Revision
    /// The index of the log entry that last restarted the window's time to live.
    package var renewalRevision: Revision
    /// When the time to live last restarted, in wall-clock milliseconds since 1970. It is for
    /// display only.
    package var renewedAt: Int64
    /// The permission to stop the nodes; nil while the maintenance waits for it.
    package var grant: Grant?

    package init(id: JobID, requestRevision: Revision, renewalRevision: Revision, renewedAt: Int64)
    {
        self.id = id
        self.requestRevision = requestRevision
        self.renewalRevision = renewalRevision
        self.renewedAt = renewedAt
    }
}

/// A maintenance window: its job, its request and its record together (see "Maintenances" in
/// ClusterEngine/DESIGN.md).
package struct Maintenance: Identifiable, Hashable, Sendable {
    /// The stage that a maintenance window is in. The raw value is its name in the REST API.
    package enum State: String, Hashable, Sendable, CaseIterable {
        case waiting, granted, ended, expired, cancelled
    }

    package let job: Job
    package let request: MaintenanceRequest
    package let record: MaintenanceRecord
    /// The nodes that may be stopped, in ascending order. Before the grant, these are the nodes
    /// that the request covers now.
    package let nodes: [NodeID]

    package var id: JobID { job.id }
    /// The owner of the request, or else the client that has asked.
    package var owner: String { request.owner.isEmpty ? job.createdBy : request.owner }
    package var isOpen: Bool { job.status == .running }

    package var state: State {
        switch job.status {
        case .running: record.grant == nil ? .waiting : .granted
        case .succeeded: .ended
        case .failed: .expired
        case .cancelled: .cancelled
        }
    }

    /// When the maintenance expires, in wall-clock milliseconds since 1970. The leader measures the
    /// time on its own clock, so this is exact only if the clocks of the nodes are.
    package var expiresAt: Int64 {
        let sum = record.renewedAt.addingReportingOverflow(request.timeToLive.wholeMilliseconds)
        return sum.overflow ? .max : sum.partialValue
    }
}

extension ClusterState {
    /// The maintenance with this id; nil if there is no such job, or it is of another kind.
    package func maintenance(_ id: JobID) -> Maintenance? {
        guard let record = jobRecords.maintenances[id], let job = jobs[id],
            case .maintenance(let request) = job.kind
        else { return nil }
        let ids = record.grant?.processes.map(\.node) ?? members(in: request.scope)
        return Maintenance(job: job, request: request, record: record, nodes: ids)
    }

    /// The members that the scope covers now, in ascending order.
    package func members(in scope: MaintenanceRequest.Scope) -> [NodeID] {
        if case .nodes(let ids) = scope { return ids.filter { nodes[$0] != nil } }
        return nodes.filter(scope.contains).map(\.id)
    }

    /// All maintenances on record, including ended ones, in the order of their ids.
    package var maintenances: [Maintenance] {
        jobRecords.maintenances.compactMap { maintenance($0.id) }
    }

    /// Whether a maintenance waits or is granted.
    package var hasOpenMaintenance: Bool {
        jobRecords.maintenances.contains { jobs[$0.id]?.status == .running }
    }

    /// The maintenances that wait or are granted, in the order of their requests.
    package var openMaintenances: [Maintenance] {
        jobRecords.maintenances.filter { jobs[$0.id]?.status == .running }
            .sorted { $0.requestRevision < $1.requestRevision }.compactMap { maintenance($0.id) }
    }

    /// The open maintenance that this request repeats.
    package func openMaintenance(of request: MaintenanceRequest) -> Maintenance? {
        openMaintenances.first { request.isExcluded(by: $0.job) }
    }

    /// The nodes that may be stopped now, each with its granted maintenance.
    package var nodesUnderMaintenance: [NodeID: JobID] {
        var found: [NodeID: JobID] = [:]
        for record in jobRecords.maintenances where jobs[record.id]?.status == .running {
            for process in record.grant?.processes ?? [] { found[process.node] = record.id }
        }
        return found
    }

    /// For each node in a maintenance window that has not ended, whether the window is granted or
    /// still waiting.
    package var maintenanceStates: [NodeID: Maintenance.State] {
        let pairs = openMaintenances.flatMap { open in open.nodes.map { ($0, open.state) } }
        return Dictionary(pairs) { $0 == .granted ? $0 : $1 }
    }

    /// Returns a conflict error if one of these nodes is in a granted maintenance window; otherwise
    /// nil.
    package func conflict(withMaintenanceOf ids: [NodeID]) -> ClusterError? {
        let granted = nodesUnderMaintenance
        return ids.lazy.compactMap { granted[$0] }.first.map { .conflictingJob($0) }
    }

    /// The import or export that would fail if the node stopped.
    package func runningCopy(on node: NodeID) -> Job? {
        jobs.first { $0.status == .running && $0.copyRequest?.node == node }
    }

    /// The job that is giving the shard another primary.
    package func runningFailover(of shard: ShardID) -> Job? {
        jobs.first { job in
            guard job.status == .running, case .failover(let request) = job.kind else {
                return false
            }
            return request.shard == shard
        }
    }
}
