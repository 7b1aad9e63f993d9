// The phases of a run that are about maintenances.

import ClusterEngine
import ClusterService
import EmberCluster
import RaftConsensus

extension World {
    /// The queue may stand still for a node's longest absence, its copy and a time to live. In
    /// nanoseconds.
    private static let queueTimeout: Int64 = 30_000_000_000

    /// The task ends when the process closes its published state.
    func startMaintenances(at node: SimNode) {
        guard plan.maintenances != nil else { return }
        spawn(on: node) { api in await MaintenanceGranter(api.service).run() }
    }

    /// Where maintenances are all that goes wrong, they begin in a cluster that is converged.
    func prepareMaintenances() {
        guard plan.hasOnlyMaintenances, violation == nil else { return }
        enter("take shape")
        let end = time + 60_000_000_000
        while violation == nil, case let open = reviewPlan(), !open.isEmpty {
            guard time < end else {
                return fail(.setupTimedOut, "not converged within 60 s: \(open)")
            }
            run(for: 300_000_000)
        }
        if plan.maintenances == .aloneWithoutSpec {
            propose(.automate(.specify(nil)), at: nodes[0])
        }
        autopilotRun.hasOnlyMaintenances = true
    }

    func startScript(
        at node: SimNode, _ scope: ScriptScope, _ ending: ScriptEnding, absence: Int64, number: Int
    ) {
        guard let autopilot = plan.autopilot else { return }
        let named = scope == .pair ? [node, nodes[(node.index + 1) % nodes.count]] : [node]
        let wanted: MaintenanceRequest.Scope =
            switch scope {
            case .node, .pair: .nodes(named.compactMap(\.identity?.node))
            case .host: .host(autopilot.hosts[node.index])
            case .zone: .zone(autopilot.zones[node.index])
            }
        let script = MaintenanceScript(wanted, ending, absence: absence, number: number, in: self)
        spawn { await script.run() }
    }

    /// Where nothing else goes wrong, each maintenance that can be granted has its turn, and ends.
    /// Among faults, the scripts stop, and their maintenances expire.
    func finishMaintenances() {
        defer {
            autopilotRun.hasOnlyMaintenances = false
            autopilotRun.areScriptsStopped = true
        }
        guard plan.hasOnlyMaintenances, violation == nil else { return }
        enter("finish the maintenances")
        var queue: [Maintenance] = []
        var changedAt = time
        while violation == nil {
            run(for: 500_000_000)
            let view = leader?.process?.published.view
            let open = view?.state.openMaintenances ?? queue
            if view != nil, open.isEmpty, nodes.allSatisfy(\.isUp) { return }
            if !open.elementsEqual(queue, by: { $0.id == $1.id && $0.state == $1.state }) {
                changedAt = time
            }
            queue = open
            if time - changedAt > Self.queueTimeout {
                let all = open.map { "\($0.state) \($0.nodes.map { describe($0) })" }
                fail(
                    .maintenanceQueueStuck,
                    "for 30 s the queue has been \(all): \(open.first?.job.blockers ?? [])")
            } else if time - changedAt > 3_000_000_000, let first = open.first, let leader,
                first.state == .waiting, view?.couldGrant(first) == false
            {
                spawn(on: leader) { api in
                    _ = try? await api.service.endMaintenance(first.id.description).commit()
                }
            }
        }
    }
}

extension ClusterView {
    /// Whether the cluster has the nodes for it, if no other maintenance took any. Votes and spares
    /// may have moved since the request was accepted.
    fileprivate func couldGrant(_ maintenance: Maintenance) -> Bool {
        let others = state.nodes.filter { !maintenance.nodes.contains($0.id) }
        let voters = raft.members.filter(\.isVoter).map(\.id.rawValue)
        guard others.count(where: { voters.contains($0.raftID) }) > voters.count / 2 else {
            return false
        }
        let spec = state.automation.spec
        var lack = 0
        var surplus = others.count { state.isSpare($0.id) }
        for shard in state.shards where state.holdsKeys(shard.id) {
            let needed = state.requiresReplica(shard) ? 2 : 1
            let left = others.count { $0.shard == shard.id }
            if left <= shard.replicas.count {
                lack += max(0, needed - left)
            } else if let spec {
                surplus += max(0, shard.replicas.count - spec.replicasPerShard)
            }
        }
        return lack <= (spec == nil ? 0 : surplus)
    }
}
