// The use cases of maintenances (see "Maintenances" in ClusterEngine/DESIGN.md): ask for one, renew
// it, and end it.

import ClusterEngine
package import EmberCluster
import GossipProtocol

extension ClusterService {
    /// Prepares the operation that requests a maintenance window. Risks that the client has
    /// overridden are added to those that the request tolerates.
    ///
    /// A dry run says whether the nodes could stop now. The real request is refused only for a risk
    /// that waiting cannot remove.
    func requestMaintenance(
        _ request: MaintenanceRequest, createdBy author: String, idempotencyKey key: String?
    ) throws(ClusterError) -> PlannedChange<Job> {
        if let flaw = request.flaw { throw flaw }
        var request = request
        request.tolerance = max(request.tolerance, .init(overriding: context?.overrides ?? []))
        request.isOfAdmin = caller.principal.role == .admin
        return PlannedChange { [request] view throws(ClusterError) in
            let request = view.addingProcesses(to: request, idempotencyKey: key)
            return try await planMaintenance(request, idempotencyKey: key, in: view)
        } commit: { [request] () throws(ClusterError) in
            let view = try await planningView()
            let request = view.addingProcesses(to: request, idempotencyKey: key)
            let blockers = MaintenanceProspect(of: request, in: view).blockers
            guard blockers.isEmpty || view.state.openMaintenance(of: request) != nil else {
                throw .blocked(blockers)
            }
            return try await start(.maintenance(request), createdBy: author, idempotencyKey: key)
        }
    }

    private func planMaintenance(
        _ request: MaintenanceRequest, idempotencyKey key: String?, in view: ClusterView
    ) async throws(ClusterError) -> ChangePlan {
        var change = try Self.plan(.maintenance(request), key, in: view)
        let same = view.state.openMaintenance(of: request)
        guard change.blockers.isEmpty, same?.state != .granted else { return change }
        let prospect = MaintenanceProspect(of: request, in: view)
        guard prospect.blockers.isEmpty else {
            change.blockers = prospect.blockers.map { .blocked([$0]) }
            return change
        }
        let draft = MaintenancePlan(for: request, in: view)
        let readings = await readings(for: [draft], in: view)
        let plan = MaintenancePlan(for: request, in: view, readings: readings)
        change.steps = prospect.reinforced.map {
            .change(ChangeSummary("add_replica", of: "shard:\($0)"))
        }
        // If there are enough spares for the `add_replica` steps above, omit the blockers that only
        // wait for a spare.
        let hasSpares =
            !prospect.reinforced.isEmpty && prospect.reinforced.count <= plan.freeSpareCount
        let blockers = plan.blockers.filter { !(hasSpares && $0.awaitsSpare) }
        let steps = blockers.isEmpty ? plan.steps + plan.deferredSteps : []
        change.steps += steps.map { step in
            switch step {
            case .handOver(let failover): .failOver(failover.shard)
            case .transferLeadership(let node): .change(.transfer(to: node))
            }
        }
        change.blockers = blockers.map(\.error)
        change.warnings = plan.acceptedRisks.map { .risk($0) }
        return change
    }

    /// Queries the nodes that the maintenance plans involve. Each reports its boot (the identity of
    /// its current process), and before a handover also its memory use. With synchronous
    /// durability, the primaries also report which replicas are connected.
    func readings(for plans: [MaintenancePlan], in view: ClusterView) async -> MaintenanceReadings {
        let nodes = Set(plans.flatMap(\.participants)).sorted()
        var readings = MaintenanceReadings()
        if plans.contains(where: { !$0.steps.isEmpty }) {
            readings.memory = await memory(of: nodes, in: view)
        }
        if view.state.settings.durability == .sync {
            let primaries = nodes.filter { view.state.role(of: $0) == .primary }
            let links = await usage(of: primaries, in: view).values.flatMap(\.replicas)
            readings.linkedReplicas = Set(
                links.filter { $0.status?.link == .connected }.map(\.node))
        }
        readings.boots = [:]
        for case (let node, .boot(let boot, let risk)) in await survey(.boot, of: nodes, in: view) {
            readings.boots?[node] = boot
            readings.restartRisks[node] = risk
        }
        // Use the latest state: a handover may have ended during the queries, and a replica that is
        // connected to the former primary does not count as connected.
        let latest = self.view.state
        for shard in view.state.shards
        where latest.shards[shard.id]?.primarySince != shard.primarySince {
            readings.linkedReplicas?.subtract(shard.replicas)
        }
        return readings
    }

    /// Returns the maintenance whose id is `text`.
    ///
    /// - Throws: ``ClusterError/unknownJob(_:)``, also if the id belongs to another kind of
    ///   operation.
    package func maintenance(_ text: String) async throws(ClusterError) -> Maintenance {
        guard let id = JobID(text) else { throw .unknownJob(text) }
        if let known = view.state.maintenance(id) { return known }
        // Catch up with the leader, because the maintenance may have been requested through another
        // node a moment ago.
        guard let found = try await planningView().state.maintenance(id) else {
            throw .unknownJob(text)
        }
        return found
    }

    /// Waits until the maintenance is granted or has ended, and returns it. After the timeout, it
    /// returns the maintenance as it is then.
    ///
    /// - Throws: ``ClusterError/unknownJob(_:)``.
    package func waitForGrant(
        of id: JobID, within timeout: Duration
    ) async throws(ClusterError) -> Maintenance {
        _ = try await maintenance(id.description)
        if timeout > .zero {
            _ = await published.view(by: deadline(timeout)) {
                $0.state.maintenance(id)?.state != .waiting
            }
        }
        return try await maintenance(id.description)
    }

    /// Renews a maintenance, which restarts its time to live.
    ///
    /// - Throws: ``ClusterError/jobEnded(_:)``; the client must not stop its nodes then.
    package func renewMaintenance(
        _ text: String
    ) async throws(ClusterError) -> PlannedChange<Maintenance> {
        let id = try await maintenance(text).id
        return entry(.updateJob(id, .maintenance(.renew(at: wallMilliseconds()))))
            .then { _ throws(ClusterError) in try await maintenance(text) }
    }

    /// Ends a granted maintenance, and cancels one that waits. One that has ended stays as it is.
    package func endMaintenance(
        _ text: String
    ) async throws(ClusterError) -> PlannedChange<Maintenance> {
        var found = try await maintenance(text)
        // Check the latest state, because another node may already have reported the window to the
        // client as granted.
        if found.state == .waiting {
            found = try await planningView().state.maintenance(found.id) ?? found
        }
        guard found.isOpen else { return .unchanged(found) }
        let status: Job.Status = found.state == .granted ? .succeeded : .cancelled
        let summary = ChangeSummary("end_maintenance_window", of: "operation:\(found.id)")
        return entry(.endJob(found.id, status, at: wallMilliseconds()), as: summary)
            .then { _ throws(ClusterError) in try await maintenance(text) }
    }
}

extension ClusterView {
    /// Records in the request which process (boot) each node is running, so that a restart can be
    /// detected. A retried request gets the values of its first attempt instead, because the Raft
    /// log only recognizes a retry that is equal in every field.
    fileprivate func addingProcesses(
        to request: MaintenanceRequest, idempotencyKey key: String?
    ) -> MaintenanceRequest {
        var request = request
        let withKey = key.flatMap { key in state.jobs.first { $0.idempotencyKey == key } }
        let earlier = withKey ?? state.openMaintenance(of: request)?.job
        if case .maintenance(let first)? = earlier?.kind {
            request.processes = first.processes
        } else {
            request.processes = state.members(in: request.scope)
                .filter { health(of: $0) == .alive && boot(of: $0) != .none }
                .map { InSyncMember(node: $0, boot: boot(of: $0)) }
        }
        return request
    }
}
