// The rules about the redundancy of shards. Their remedies name nodes that the cluster can spare.

import ClusterEngine
import EmberCluster
import GossipProtocol

extension FindingRules {
    var noPromotableReplica: [Finding] {
        let serving = servingShards
        var spares = spareNodes(besides: serving)
        return serving.compactMap { shard -> Finding? in
            let preview = FailoverPreview(shard, in: view)
            guard preview.successor == nil else { return nil }
            let subject = "shard:\(shard.id)"
            let reasons = preview.candidates.map { "\(name($0.node)) \($0.verdict.explanation)" }
            let evidence =
                "no replica could take over shard \(shard.id.short): "
                + (reasons.isEmpty ? "it has none" : reasons.joined(separator: ", "))
            if let barred = preview.candidates.first(where: { $0.verdict == .forbidden }) {
                let body = #"{"promotion_rule": "neutral"}"#
                return Finding(
                    .noPromotableReplica, of: subject, evidence,
                    remedy: "allow \(name(barred.node)) to become the primary",
                    [.request(method: "PATCH", path: "/v1/nodes/\(barred.node)", body: body)])
            }
            // Each spare node is offered to one shard.
            let zone = state.nodes[shard.primary]?.zone
            let best = spares.firstIndex { $0.zone != zone } ?? spares.indices.first
            let spare = best.map { spares.remove(at: $0).id }
            return Finding(
                .noPromotableReplica, of: subject, evidence,
                remedy: (reasons.isEmpty ? "" : "bring a replica back in sync, or ")
                    + (spare.map { "make \(name($0)) its replica" } ?? "add a node as its replica"),
                attach(spare, to: shard))
        }
    }

    func replicaBehind(_ id: NodeID) -> Finding? {
        guard let shard = state.nodes[id]?.shard else { return nil }
        return Finding(
            .replicaBehind, of: "node:\(id)",
            "\(name(id)) lacks data of its primary, and could not take over",
            remedy: view.health(of: id).isPresent
                ? "wait while it copies the keys; if it does not, check its link to the primary"
                : "start it again",
            [.request(method: "GET", path: "/v1/shards/\(shard)/replication")])
    }

    func replicasInPrimaryZone(_ shard: Shard) -> [Finding] {
        guard let zone = state.nodes[shard.primary]?.zone, !zone.isEmpty else { return [] }
        let near = shard.replicas.filter { state.nodes[$0]?.zone == zone }
        guard !near.isEmpty else { return [] }
        let partner = exchangePartner(outside: zone)
        return near.map { replica in
            var remedy = "add a node of another zone as a replica of the shard"
            var commands = attach(nil, to: shard)
            if let partner {
                remedy = "exchange it with \(name(partner.replica)); both copy their new keys"
                commands = attach(partner.replica, to: shard) + attach(replica, to: partner.shard)
            }
            return Finding(
                .replicaInPrimaryZone, of: "node:\(replica)",
                "\(name(replica)) and its primary \(shard.primary.short) are both in zone \(zone)",
                remedy: remedy, commands
            ).lowered(to: .info, if: near.count < shard.replicas.count)
        }
    }

    /// A replica of a shard that has no member in the zone, so that both shards gain or lose
    /// nothing by an exchange.
    private func exchangePartner(outside zone: String) -> (replica: NodeID, shard: Shard)? {
        for shard in state.shards {
            guard let replica = shard.replicas.first(where: { view.health(of: $0) == .alive }),
                (shard.replicas + [shard.primary]).allSatisfy({ state.nodes[$0]?.zone != zone })
            else { continue }
            return (replica, shard)
        }
        return nil
    }

    /// Primaries without slots or replicas, and replicas whose shard keeps one that is in sync.
    private func spareNodes(besides serving: [Shard]) -> [ClusterNode] {
        let owners = Set(serving.map(\.id))
        return state.shards.flatMap { shard -> [NodeID] in
            guard owners.contains(shard.id) else {
                let isIdle = shard.replicas.isEmpty && state.migration(to: [shard.id]) == nil
                return isIdle ? [shard.primary] : []
            }
            let ready = shard.replicas.filter {
                view.isInSync($0, in: shard) && view.health(of: $0) == .alive
                    && state.nodes[$0]?.promotion != .mustNot
            }
            return Array(ready.dropFirst())
        }.filter { view.health(of: $0) == .alive }.compactMap { state.nodes[$0] }
    }

    /// - Parameter node: Nil for a node that must be added first.
    private func attach(_ node: NodeID?, to shard: Shard) -> [Finding.Command] {
        let replicate = Finding.Command.request(
            method: "PUT", path: "/v1/nodes/\(node?.description ?? "HOST:PORT")/replication",
            body: #"{"primary_id": "\#(shard.primary)"}"#)
        return node == nil ? [Self.addNode, replicate] : [replicate]
    }
}
