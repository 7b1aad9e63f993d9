// The rules about members that are down, alone or with their whole host.

import ClusterEngine
import EmberCluster
import GossipProtocol

extension FindingRules {
    func nodeDown(_ node: ClusterNode) -> Finding? {
        absence(of: node).map { attributed($0, toMaintenanceOf: node.id) }
    }

    private func absence(of node: ClusterNode) -> Finding? {
        let health = view.health(of: node.id)
        guard health != .alive else { return nil }
        let word = health == .suspect ? "suspect" : health == .dead ? "dead" : "stopped"
        let maintenance = grants[node.id]
        let evidence =
            "\(name(node.id)) is \(word)"
            + (maintenance == nil ? "" : " during a maintenance window")
        let (ifLost, commands) = remedy(forLoss: node, under: maintenance)
        let finding = Finding(
            .nodeDown, of: "node:\(node.id)", since: healthChange(of: node.id), evidence,
            remedy: "restart the node, or fix its network; \(ifLost)",
            health.isPresent ? .empty : commands
        ).lowered(to: .info, if: maintenance != nil)
        let domains = [domain("host", node.host)]
        if state.role(of: node.id) == .primary {
            return finding.part(of: [(.slotsUnserved, "shard:\(node.shard)")] + domains)
        }
        let blockers =
            health.isPresent ? [] : repairBlockers(ofAbsent: node)
        return finding.part(
            of: refusal(.noReplica, in: node.shard) + domains + blockers, adding: evidence)
    }

    private func remedy(
        forLoss node: ClusterNode, under maintenance: JobID?
    ) -> (String, Finding.Commands) {
        if let maintenance {
            return (
                "the node is not treated as failed until its maintenance window ends",
                .only(.showMaintenance(maintenance))
            )
        }
        guard let shard = state.shards[node.shard] else {
            return ("the node does not belong to a shard", .empty)
        }
        let hasSlots = state.slots.hasSlots(shard.id)
        if hasSlots, shard.replicas.isEmpty {
            return (
                "the node holds the only copy of its keys, so the cluster cannot replace it", .empty
            )
        }
        if hasSlots, !view.health(of: shard.primary).isPresent {
            return (
                "the node cannot be replaced or removed until its shard has a primary again", .empty
            )
        }
        if hasSlots || state.shapingSpec == nil, state.holdsLostKeys(node.id) {
            let remedy = """
                the node has keys that its primary has lost, so it is not replaced automatically; \
                only if it is permanently lost, remove it with the override loses_keys
                """
            return (remedy, .empty)
        }
        if state.shapingSpec == nil, view.mayHoldUnreportedKeys(node.id) {
            let remedy = """
                the node may have keys that its shard has lost; only if the node is permanently \
                lost, remove it with the override loses_keys
                """
            return (remedy, .empty)
        }
        guard let spec = state.shapingSpec else {
            let isRemovable = state.removalBlockers(of: node).isEmpty
            return (
                "remove the node only if it is permanently lost",
                isRemovable ? .only(.removeNode(node.id)) : .empty
            )
        }
        if state.isSpare(node.id), state.isNeededAsVoter(node.id) {
            let remedy = """
                if the node is permanently lost, add a new node; the lost node remains a member \
                until then, because removing it would reduce the number of voters
                """
            return (remedy, .only(.addNode))
        }
        if let since = healthChange(of: node.id),
            wallTime - since > spec.repairWait.wholeMilliseconds
        {
            return ("the autopilot's plan shows which repairs are possible", .only(.showPlan))
        }
        // If the shard needs this node, the autopilot does not simply remove it, but first waits
        // until a replacement is in sync.
        let isNeeded = hasSlots && shard.replicas.count <= summary.wantedReplicaCount
        let fate = state.isNeededAsVoter(node.id) ? "makes the node a spare" : "removes the node"
        let wait = spec.repairWait.wholeMilliseconds / 1_000
        let clause = """
            the autopilot's plan \(isNeeded ? "replaces the node" : fate) once it has been down \
            for \(wait) s\(isNeeded ? ", if a spare is available" : "")
            """
        return (clause, .only(.showPlan))
    }

    func nodeMissing(_ record: FailureRecord) -> Finding {
        let loss =
            state.isLost(zone: record.zone)
            ? "zone \(record.zone) has no node left" : "the cluster has fewer nodes than before"
        let zone = record.zone.isEmpty ? "" : " in zone \(record.zone)"
        return Finding(
            .nodeMissing, of: "node:\(record.id)", since: max(0, min(record.beganAt, wallTime)),
            "the cluster has removed the lost node \(record.id.short), so \(loss)",
            remedy: """
                restart the node, or add a new node\(zone); to accept the smaller cluster, \
                remove the lost node permanently
                """,
            .only(.removeNode(record.id)))
    }

    var hostsDown: [Finding] {
        let hosts = Dictionary(grouping: state.nodes, by: \.host).filter { name, nodes in
            !name.isEmpty && nodes.count > 1
                && nodes.allSatisfy { view.health(of: $0.id) != .alive }
        }
        return hosts.sorted { $0.key < $1.key }.map { name, nodes in
            let parts = nodes.compactMap(nodeDown)
            let evidence = "all \(nodes.count) nodes of host \(name) are down"
            var finding = Finding(
                .domainDown, of: cluster, since: parts.compactMap(\.since).min(), evidence,
                remedy: "check the power and the network of that host, and start its nodes",
                state.shapingSpec == nil ? .empty : .only(.showPlan))
            finding.id = Finding.id(of: .domainDown, domain("host", name).subject)
            if parts.allSatisfy({ $0.severity == .info }) {
                return attributed(finding, toMaintenanceOf: nodes[0].id)
            }
            if let node = nodes.first(where: { isInLostZone($0.id) }) {
                return finding.part(of: [domain("zone", node.zone)])
            }
            let absent = nodes.filter { !view.health(of: $0.id).isPresent }
            return finding.part(
                of: absent.flatMap { repairBlockers(ofAbsent: $0) }, adding: evidence)
        }
    }

    func domain(_ kind: String, _ name: String) -> Finding.Whole {
        (.domainDown, "\(cluster):\(kind):\(name)")
    }
}
