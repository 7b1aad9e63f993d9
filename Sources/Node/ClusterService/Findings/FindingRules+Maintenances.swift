// The rules about nodes under maintenance (see "Maintenances" in ClusterEngine/DESIGN.md). While a
// maintenance is granted, its nodes are expected to be down. After it has expired, a node that is
// still down has failed.

package import ClusterEngine
package import EmberCluster
import GossipProtocol

extension FindingRules {
    /// One finding for each granted maintenance that has a node down, or catching up.
    var underMaintenance: [Finding] {
        state.openMaintenances.filter { $0.state == .granted }.compactMap { maintenance in
            let absent = maintenance.nodes.filter {
                state.nodes[$0] != nil
                    && (view.health(of: $0) != .alive || summary.replicasBehind.contains($0))
            }
            guard !absent.isEmpty else { return nil }
            return Finding(
                .underMaintenance, of: "operation:\(maintenance.id)",
                since: maintenance.record.grant?.time,
                "\(maintenance.owner) has a maintenance window open for \(names(absent))",
                remedy: "wait until the maintenance is finished and the nodes are back in sync",
                .only(.showMaintenance(maintenance.id)))
        }
    }

    var maintenancesExpired: [Finding] {
        downtimes.filter { $0.maintenance.state == .expired }.map { maintenance, nodes in
            Finding(
                .maintenanceExpired, of: "operation:\(maintenance.id)",
                since: maintenance.job.endedAt,
                """
                the maintenance window of \(maintenance.owner) has expired, and \
                \(names(nodes.map(\.id))) did not come back
                """,
                remedy: """
                    contact the owner of the maintenance window and start the nodes; they are \
                    now treated as failed
                    """,
                .only(.showMaintenance(maintenance.id)))
        }
    }

    /// Marks a finding about a node to be merged into the finding about the node's maintenance, if
    /// there is one.
    func attributed(_ finding: Finding, toMaintenanceOf node: NodeID) -> Finding {
        if let id = grants[node] {
            return finding.lowered(to: .info, if: true)
                .part(of: [(.underMaintenance, "operation:\(id)")], adding: finding.evidence)
        }
        let late = downtimes.first { $0.nodes.contains { $0.id == node } }
        guard let id = late?.maintenance.id else { return finding }
        return finding.part(of: [(.maintenanceExpired, "operation:\(id)")])
    }
}

extension ClusterView {
    /// A maintenance with those of its nodes that are not alive.
    package typealias Downtime = (maintenance: Maintenance, nodes: [ClusterNode])

    /// For how many milliseconds after its expiry a maintenance is blamed for a node that is still
    /// down. Later, that is an ordinary failure.
    private static let expiryMemory: Int64 = 86_400_000

    /// The granted maintenances that have nodes down, and the expired ones whose nodes have not
    /// come back. A node counts for its latest grant only.
    ///
    /// - Parameter now: Wall-clock milliseconds since 1970.
    package func downtimes(at now: Int64) -> [Downtime] {
        var absent = Set(state.nodes.map(\.id).filter { health(of: $0) != .alive })
        guard !absent.isEmpty else { return [] }
        let grants = state.jobRecords.maintenances.compactMap { record in
            record.grant.map { (id: record.id, grant: $0) }
        }
        return grants.sorted { $0.grant.revision > $1.grant.revision }.compactMap { id, grant in
            var processes = grant.processes.filter { absent.remove($0.node) != nil }
            guard !processes.isEmpty, let maintenance = state.maintenance(id) else { return nil }
            if maintenance.state != .granted {
                let isRecent = maintenance.job.endedAt ?? 0 > now - Self.expiryMemory
                guard maintenance.state == .expired, isRecent else { return nil }
                processes.removeAll { boot(of: $0.node) > $0.boot }
            }
            let nodes = processes.compactMap { state.nodes[$0.node] }
            return nodes.isEmpty ? nil : (maintenance, nodes)
        }
    }
}
