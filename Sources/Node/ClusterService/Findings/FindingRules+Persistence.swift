// The rule about nodes whose own `--persistence` keeps less than the cluster's durability promises.

import ClusterEngine
import EmberCluster

extension FindingRules {
    /// If all nodes have the same option, the operator has chosen it, as in a cluster that is older
    /// than the rule. That is worth knowing, and is no fault. A node that differs from the others
    /// voids a promise that somebody pays for. Nodes of 0.8.0 do not report their option.
    var fsyncDisabled: [Finding] {
        guard state.settings.durability == .sync else { return [] }
        let known = (answers ?? []).compactMap { answer in
            answer.report.syncPersistence.map { (node: answer.node, mode: $0) }
        }
        let weak = known.filter { $0.mode != .always }
        guard let first = weak.first else { return [] }
        guard known.allSatisfy({ $0.mode == first.mode }) else {
            return weak.compactMap { fsyncDisabled(on: $0.node, by: $0.mode) }
        }
        let finding = Finding(
            .fsyncDisabled, of: cluster,
            """
            durability is sync, but the nodes run with --persistence \(first.mode), so a power \
            failure can lose acknowledged writes
            """,
            remedy: """
                unless that is intended, restart the nodes one at a time without --persistence and \
                EMBER_PERSISTENCE; writes then wait for the disks
                """,
            .only(.showConfig))
        return [finding.lowered(to: .info, if: true)]
    }

    private func fsyncDisabled(on id: NodeID, by mode: PersistenceMode) -> Finding? {
        guard let node = state.nodes[id] else { return nil }
        return Finding(
            .fsyncDisabled, of: "node:\(id)",
            """
            durability is sync, but \(name(id)) runs with --persistence \(mode), so shard \
            \(node.shard.short) can lose acknowledged writes when that node loses power
            """,
            remedy: "restart the node without --persistence and EMBER_PERSISTENCE",
            .only(.showReplication(node.shard)))
    }
}
