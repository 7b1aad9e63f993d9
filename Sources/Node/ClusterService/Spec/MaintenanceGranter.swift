import ClusterEngine
@_spi(Mutants) import EmberCluster
import RaftConsensus

/// The leader's loop over the open maintenances (see "Maintenances" in ClusterEngine/DESIGN.md). It
/// ends those that are over. For those that wait, it moves primaries and the Raft leadership off
/// their nodes, and then grants them. `MaintenancePlan` has the rules.
package struct MaintenanceGranter: Sendable {
    /// The loop runs at least this often, because a node's health can change, and a maintenance can
    /// expire, without a new Raft log entry to wake the loop.
    private static let grantInterval = Duration.milliseconds(200)
    /// The pause between two rounds in a cluster that keeps changing.
    private static let grantPause = Duration.milliseconds(10)
    /// The maximum number of concurrent handovers. Each pauses the clients of one shard for some
    /// milliseconds.
    private static let handoverLimit = 4
    /// The delay before a failed handover is retried, in milliseconds.
    private static let handoverBackoff: UInt64 = 2_000

    private let service: ClusterService

    package init(_ service: ClusterService) { self.service = service }

    /// Serves the maintenances while this node leads, until the task is cancelled or the node
    /// stops.
    package func run() async {
        var timers = MaintenanceTimers()
        while !Task.isCancelled, !service.published.isClosed {
            let view = await service.published.view(
                by: service.deadline(.seconds(60)), satisfying: \.state.hasOpenMaintenance)
            let expired = timers.expired(among: view.state.openMaintenances, at: service.now())
            guard view.state.hasOpenMaintenance, !service.published.isClosed else { continue }
            var pause = Self.grantPause
            do {
                if view.isLeading, try await serveMaintenances(in: view, expired) { continue }
            } catch {
                // Retry quickly only if a concurrent change has failed the step's precondition.
                // Other errors would recur, and each refused step adds a Raft log entry.
                if case .preconditionFailed = error {} else { pause = Self.grantInterval }
            }
            await service.control.sleep(for: pause)
            let index = view.raft.applied
            _ = await service.published.view(by: service.deadline(Self.grantInterval)) {
                $0.raft.applied != index
            }
        }
    }

    /// The service acting as the autopilot, so that the audit log shows the leader's steps under
    /// that name.
    private var asAutopilot: ClusterService {
        service.acting(
            for: Caller(
                principal: Principal(name: Job.Creator.autopilot.text, role: .operator),
                address: service.view.selfAddress.resp, action: "maintenance"))
    }

    /// Runs one round over the open maintenances, and makes at most one change.
    ///
    /// - Returns: Whether it has made one.
    private func serveMaintenances(
        in view: ClusterView, _ expired: [Maintenance]
    ) async throws(ClusterError) -> Bool {
        let open = view.state.openMaintenances
        if let done = open.first(where: view.isOver) {
            try await end(done, done.state == .granted ? .succeeded : .cancelled, in: view)
            return true
        }
        if let late = expired.first {
            try await end(
                late,
                .failed(
                    .notReady(
                        "the maintenance window expired, because it was not renewed in time")),
                in: view)
            return true
        }
        // A maintenance that is already granted needs work again if one of its nodes has since
        // become a primary or the leader.
        let drafts = open.map { (maintenance: $0, plan: MaintenancePlan(for: $0, in: view)) }
            .filter { $0.maintenance.state == .waiting || !$0.plan.steps.isEmpty }
        var readings = await service.readings(
            for: drafts.map(\.plan).filter(\.blockers.isEmpty), in: view)
        if Mutant.nodesNotProbed.isPlanted { readings.boots = nil }
        // Querying the nodes took time, so choose the steps from the latest cluster state.
        let latest = service.view
        // Start over if a maintenance was granted or has ended during the queries, because one of
        // its nodes may have been stopped after it answered.
        guard latest.isLeading,
            open.allSatisfy({ latest.state.maintenance($0.id)?.state == $0.state })
        else { return false }
        var reports: [(id: JobID, blockers: [JobBlocker])] = []
        for (maintenance, draft) in drafts {
            var plan = draft
            var failure: ClusterError?
            if draft.blockers.isEmpty {
                plan = MaintenancePlan(for: maintenance, in: latest, readings: readings)
                do {
                    if try await advance(maintenance, by: plan, in: latest) { return true }
                } catch {
                    // A step that goes on failing must not hold up the other maintenances.
                    if case .preconditionFailed = error { throw error }
                    failure = error
                }
            }
            let blockers = latest.blockers(of: plan, after: failure)
            if maintenance.state == .waiting, blockers != maintenance.job.blockers {
                reports.append((maintenance.id, blockers))
            }
        }
        guard let report = reports.first else { return false }
        try await service.acting(for: .node).commit(.blockJob(report.id, report.blockers))
        return true
    }

    /// Grants the maintenance, or takes the first of its steps that is due.
    private func advance(
        _ maintenance: Maintenance, by plan: MaintenancePlan, in view: ClusterView
    ) async throws(ClusterError) -> Bool {
        let condition = Precondition(
            cluster: view.state.id, subject: .topology, revisions: [view.state.revision])
        if plan.isGrantable, maintenance.state == .waiting {
            let processes = plan.nodes.map { InSyncMember(node: $0, boot: view.boot(of: $0)) }
            let grant = MaintenanceUpdate.grant(processes, at: service.wallMilliseconds())
            try await asAutopilot.commit(
                .updateJob(maintenance.id, .maintenance(grant)).expecting(condition))
            return true
        }
        for step in plan.steps {
            switch step {
            case .handOver(let request):
                guard view.failedHandover(of: request.shard, within: Self.handoverBackoff) == nil,
                    view.state.runningHandoverCount < Self.handoverLimit
                else { continue }
                _ = try await asAutopilot.start(
                    .failover(request), createdBy: Job.Creator.maintenance(maintenance.id).text,
                    idempotencyKey: nil, expecting: condition)
            case .transferLeadership(let node):
                // Transfer the leadership last, because a new leader would have to begin the
                // handovers again.
                guard plan.steps.count == 1, view.state.runningHandoverCount == 0 else { continue }
                try await asAutopilot.transferLeadership(to: node).commit()
            }
            return true
        }
        return false
    }

    /// Ends the maintenance, unless it has changed meanwhile. So a renewal that reaches the log
    /// first wins.
    private func end(
        _ maintenance: Maintenance, _ status: Job.Status, in view: ClusterView
    ) async throws(ClusterError) {
        let condition = Precondition(
            cluster: view.state.id, subject: .job(maintenance.id),
            revisions: [maintenance.job.revision])
        let name =
            if case .failed = status { "expire_maintenance_window" } else {
                "end_maintenance_window"
            }
        try await asAutopilot.commit(
            .endJob(maintenance.id, status, at: service.wallMilliseconds()).expecting(condition),
            as: ChangeSummary(name, of: "operation:\(maintenance.id)"))
    }
}

extension ClusterView {
    /// Whether the maintenance should end without a request: its nodes have restarted and it was
    /// requested to end on their restart, or it has no nodes any more.
    fileprivate func isOver(_ maintenance: Maintenance) -> Bool {
        let endsOnRestart = maintenance.request.endsOnRestart
        if let grant = maintenance.record.grant { return endsOnRestart && hasRestarted(grant) }
        // A window that is still waiting also ends when its nodes restart, because Kubernetes may
        // stop a pod without waiting for the grant. Granting it afterwards would move primaries in
        // vain, and keep other windows waiting until it expires.
        return maintenance.nodes.allSatisfy { node in
            let former = maintenance.request.processes.first { $0.node == node }
            return endsOnRestart && former.map { boot(of: node) > $0.boot } == true
        }
    }

    /// The last handover of the shard, if it has failed within the last `limit` milliseconds.
    fileprivate func failedHandover(of shard: ShardID, within limit: UInt64) -> Job? {
        let last = state.jobs.reversed().first { job in
            if case .failover(let request) = job.kind { request.shard == shard } else { false }
        }
        guard case .failed? = last?.status, let end = last?.endedAt else { return nil }
        let age = wallMilliseconds.subtractingReportingOverflow(end).partialValue.magnitude
        return age < limit ? last : nil
    }

    /// The reasons why a maintenance is waiting, to be stored in its job.
    ///
    /// - Parameter failure: The error of its last step.
    fileprivate func blockers(of plan: MaintenancePlan, after failure: ClusterError?)
        -> [JobBlocker]
    {
        var found = plan.blockers.map { (node: $0.node, error: $0.error) }
        if let failure, let node = plan.nodes.first { found.append((node, failure)) }
        for case .handOver(let request) in plan.steps {
            guard
                case .failed(let error)? = failedHandover(of: request.shard, within: .max)?.status,
                let primary = request.expectedPrimary
            else { continue }
            found.append((primary, .notReady("the handover has failed: \(error)")))
        }
        // Store a blocker as plain text, because its encoding for the cluster bus would lose
        // whether it can be overridden.
        return found.prefix(JobBlocker.countLimit).map { node, error in
            var reason = error
            if case .blocked(let blockers) = error { reason = .notReady(blockers[0].message) }
            return JobBlocker(address: state.address(of: node) ?? node.short, reason: reason)
        }
    }
}

extension ClusterState {
    fileprivate var runningHandoverCount: Int {
        jobs.count { if case .failover = $0.kind { $0.status == .running } else { false } }
    }
}
