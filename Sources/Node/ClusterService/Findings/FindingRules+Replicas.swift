// The rules about the redundancy of shards. Their remedies name nodes that the cluster can spare.

import ClusterEngine
import EmberCluster
import GossipProtocol

extension FindingRules {
    var replicasMissing: [Finding] {
        guard !summary.shardsLackingReplicas.isEmpty else { return [] }
        let standard = state.shapingSpec == nil ? "other shards have" : "the spec requires"
        return summary.shardsLackingReplicas.compactMap { state.shards[$0] }.map { shard in
            let offer = replicaOffer(to: shard)
            let count = shard.replicas.count
            let own = count == 0 ? "no replica" : count == 1 ? "1 replica" : "\(count) replicas"
            return Finding(
                .replicasMissing, of: "shard:\(shard.id)",
                "shard \(shard.id.short) has \(own), but \(standard) \(summary.wantedReplicaCount)",
                remedy: offer.remedy, offer.commands
            ).part(
                of: (count == 0 ? refusal(.noReplica, in: shard.id) : [])
                    + repairBlockers(of: shard.id))
        }
    }

    var noPromotableReplica: [Finding] {
        if wantsNoReplicas {
            let finding = Finding(
                .noPromotableReplica, of: cluster,
                """
                the spec requests no replicas, so a shard becomes unavailable when its primary \
                fails
                """,
                remedy: "raise replicas_per_shard in the spec", .only(.showSpec))
            return [finding.lowered(to: .info, if: true)]
        }
        return servingShards.compactMap { shard -> Finding? in
            let preview = FailoverPreview(shard, in: view)
            guard preview.successor == nil else { return nil }
            let subject = "shard:\(shard.id)"
            let claim = "no replica could take over shard \(shard.id.short)"
            let reasons = preview.candidates.map { "\(name($0.node)) \($0.verdict.explanation)" }
            let evidence =
                "\(claim): "
                + (reasons.isEmpty ? "the shard has no replicas" : reasons.joined(separator: ", "))
            if let barred = preview.candidates.first(where: { $0.verdict == .forbidden }) {
                return Finding(
                    .noPromotableReplica, of: subject, evidence,
                    remedy: """
                        change the promotion rule of \(name(barred.node)) so that it can become \
                        the primary
                        """,
                    .only(.allowPromotion(barred.node)))
            }
            let offer = replicaOffer(to: shard)
            let finding = Finding(
                .noPromotableReplica, of: subject, evidence,
                remedy: reasons.isEmpty
                    ? offer.remedy : "bring a replica back in sync, or \(offer.remedy)",
                offer.commands)
            guard !shard.replicas.isEmpty else {
                let causes: [Finding.Whole] = [
                    (.replicasMissing, subject), (.slotsUnserved, subject),
                ]
                return finding.part(of: refusal(.noReplica, in: shard.id) + causes)
            }
            let causes = shard.replicas.flatMap { replica -> [Finding.Whole] in
                [(.nodeDown, "node:\(replica)"), (.replicaBehind, "node:\(replica)")]
            }
            return finding.part(
                of: causes,
                adding: """
                    shard \(shard.id.short) has no other replica that could take over in a \
                    failover
                    """)
        }
    }

    func replicaBehind(_ id: NodeID) -> Finding? {
        guard let node = state.nodes[id] else { return nil }
        let subject = "node:\(id)"
        let link = Remedy.showReplication(node.shard)
        if let down = nodeDown(node) {
            return Finding(
                .replicaBehind, of: subject, down.evidence, remedy: down.remedy, .only(link)
            )
            .lowered(to: .info, if: down.severity == .info)
            .part(of: [(.nodeDown, subject)])
        }
        let evidence = "\(name(id)) is not in sync with its primary"
        if let cause = view.impairment(of: id).map(nodeImpaired) {
            return Finding(
                .replicaBehind, of: subject, evidence, remedy: cause.remedy, cause.commands
            ).part(
                of: [(.nodeImpaired, subject)],
                adding: "the replica is not in sync with its primary")
        }
        // No replica can sync with a primary whose keys are damaged.
        let isStuck = state.shards[node.shard].map(state.awaitsDamagedPrimary) == true
        let outage: [Finding.Whole] = isStuck ? [(.slotsUnserved, "shard:\(node.shard)")] : []
        let finding = Finding(
            .replicaBehind, of: subject, evidence,
            remedy: """
                wait for the replica to finish syncing; if it makes no progress, check its \
                connection to the primary
                """,
            .only(link)
        ).part(of: outage + refusal(.noReplica, in: node.shard), adding: evidence)
        return attributed(finding, toMaintenanceOf: id)
    }

    /// Computes ``spareOffers``.
    func offerSpares() -> [ShardID: NodeID] {
        var table = SiteTable()
        var spares = spareNodes.map { (id: $0.id, site: table.site(of: $0)) }
        var offers: [ShardID: NodeID] = [:]
        let lacking = Set(summary.shardsLackingReplicas)
        for shard in servingShards where !spares.isEmpty {
            guard
                lacking.contains(shard.id)
                    || shard.replicas.contains(where: { state.impairments[$0] != nil })
                    || FailoverPreview(shard, in: view).successor == nil
            else { continue }
            let primary = state.nodes[shard.primary].map { [table.site(of: $0)] } ?? []
            let apart = spares.firstIndex { $0.site.overlap(with: primary).domain == 0 }
            offers[shard.id] = spares.remove(at: apart ?? 0).id
        }
        return offers
    }

    /// The advice on how to give the shard another replica.
    func replicaOffer(to shard: Shard) -> (remedy: String, commands: Finding.Commands) {
        let spare = spareOffers[shard.id]
        if let spec = state.shapingSpec { return replicaOffer(by: spec, hasSpare: spare != nil) }
        let remedy =
            spare.map { "make \(name($0)) a replica of the shard" }
            ?? "add a node as a replica of the shard"
        return (remedy, attach(spare, to: shard))
    }

    /// The refusal of writes in a shard whose last replicas are absent. It does not advise a change
    /// of the settings, because that would take the floor from all shards for good.
    func floorUnmet(in shard: Shard, _ evidence: String) -> Finding {
        let absent = shard.absentReplicas
        let offer = replicaOffer(to: shard)
        let removals = absent.map { "'emberctl node remove \($0.short)'" }.joined(
            separator: " and ")
        return Finding(
            .writesRefused, of: "shard:\(shard.id)",
            "\(evidence); reads of unconfirmed keys fail too",
            remedy: """
                bring \(absent.map { name($0) }.joined(separator: " or ")) back in sync, or \
                \(offer.remedy); as a last resort, run \(removals), so that this shard accepts \
                writes on one node until it has a replica
                """,
            offer.commands)
    }

    func copiesOnOneHost(_ id: ShardID) -> Finding? {
        guard let shard = state.shards[id], let host = state.nodes[shard.primary]?.host,
            let replica = shard.replicas.first
        else { return nil }
        let offer = separationOffer(for: shard, moving: replica)
        return Finding(
            .copiesOnOneHost, of: "shard:\(id)",
            "all copies of shard \(id.short) are on host \(host), so they would fail together",
            remedy: offer.remedy, offer.commands)
    }

    private func separationOffer(for shard: Shard, moving replica: NodeID) -> Offer {
        let move = """
            move \(name(replica)) to another host (on Kubernetes, cordon its machine and delete \
            its pod)
            """
        guard let spec = state.shapingSpec else {
            return (
                "add a node on another host as a replica of the shard, or \(move)",
                attach(nil, to: shard)
            )
        }
        let isPlanned = plan?.steps.contains { step in
            guard case .membership(let change) = step.job else { return false }
            return change.action == .add && change.shard == shard.id
        }
        if isPlanned == true {
            return state.isAutomatic(.failureDomains, by: spec)
                ? ("wait for the autopilot to separate the copies", .only(.showPlan))
                : ("apply the autopilot's plan to separate the copies", .only(.applyPlan))
        }
        let limit =
            state.requiresReplica(shard) && spec.replicasPerShard < 2
            ? "; writes need the only replica, so the autopilot cannot move it without a spare" : ""
        return ("add a spare on another host, or \(move)\(limit)", .only(.addNode))
    }

    var replicasInPrimaryZones: [Finding] {
        // Report nothing if there is a spec, because the autopilot then spreads each shard over the
        // zones or hosts that the spec asks for.
        guard state.shapingSpec == nil else { return [] }
        var partners: [String: Partner?] = [:]
        return state.shards.flatMap { shard in
            replicasInPrimaryZone(shard) { zone in
                if let known = partners[zone] { return known }
                let partner = exchangePartner(outside: zone)
                partners[zone] = .some(partner)
                return partner
            }
        }
    }

    /// A replica that could trade shards with another, and its present shard.
    private typealias Partner = (replica: NodeID, shard: Shard)

    private func replicasInPrimaryZone(
        _ shard: Shard, partnerOutside: (_ zone: String) -> Partner?
    ) -> [Finding] {
        guard let zone = state.nodes[shard.primary]?.zone, !zone.isEmpty else { return [] }
        let near = shard.replicas.filter { state.nodes[$0]?.zone == zone }
        guard !near.isEmpty else { return [] }
        let partner = state.requiresReplica(shard) ? nil : partnerOutside(zone)
        return near.map { replica in
            var remedy = "add a node in another zone as a replica of the shard"
            var commands = attach(nil, to: shard)
            if let partner {
                remedy = """
                    swap the shards of this replica and \(name(partner.replica)); both nodes \
                    will need a full sync
                    """
                commands = .steps([
                    .replicate(partner.replica, primary: shard.primary),
                    .replicate(replica, primary: partner.shard.primary),
                ])
            }
            return Finding(
                .replicaInPrimaryZone, of: "node:\(replica)",
                "\(name(replica)) and its primary \(shard.primary.short) are both in zone \(zone)",
                remedy: remedy, commands
            ).lowered(to: .info, if: near.count < shard.replicas.count)
        }
    }

    /// Finds a replica of another shard that could trade shards with a replica in `zone`. That
    /// other shard must have no member in `zone`, so that the swap does not put two of its members
    /// there.
    private func exchangePartner(outside zone: String) -> Partner? {
        // Offer no swap with a shard whose writes need a replica, because it might refuse them, or
        // lose its floor, until its new replica is in sync.
        for shard in state.shards where !state.requiresReplica(shard) {
            guard let replica = shard.replicas.first(where: { view.health(of: $0) == .alive }),
                (shard.replicas + [shard.primary]).allSatisfy({ state.nodes[$0]?.zone != zone })
            else { continue }
            return (replica, shard)
        }
        return nil
    }

    /// The nodes that could become a replica of another shard: primaries without slots or replicas,
    /// and replicas whose shard has enough others in sync.
    private var spareNodes: [ClusterNode] {
        // A shard that used to own slots which are now unassigned cannot spare its node, because it
        // has the only copy of their keys.
        let formerOwners = state.generations.formerOwners(besides: state.slots).map(\.shard)
        let owners = Set(servingShards.map(\.id) + formerOwners)
        let idle = state.spares
        return state.shards.flatMap { shard -> [NodeID] in
            guard owners.contains(shard.id) else {
                return idle.contains(shard.primary) ? [shard.primary] : []
            }
            let ready = shard.replicas.filter {
                view.isInSync($0, in: shard) && view.health(of: $0) == .alive
                    && state.nodes[$0]?.promotion != .mustNot
            }
            return Array(ready.dropFirst(max(1, summary.wantedReplicaCount)))
        }.filter { view.health(of: $0) == .alive }.compactMap { state.nodes[$0] }
            .filter { !$0.isLeaving && state.impairments[$0.id] == nil }
    }

    /// Returns the commands that make a node a replica of the shard.
    ///
    /// - Parameter node: Nil if a new node must first be added to the cluster.
    private func attach(_ node: NodeID?, to shard: Shard) -> Finding.Commands {
        let replication = Remedy.replicate(node, primary: shard.primary)
        return node == nil ? .steps([.addNode, replication]) : .only(replication)
    }

}

extension ClusterState {
    /// Whether the shard's primary has come back with a damaged or missing append-only log, and the
    /// leader has found no successor.
    func awaitsDamagedPrimary(of shard: Shard) -> Bool {
        let skipped = skippedFailovers.last {
            $0.shard == shard.id && $0.primarySince == shard.primarySince
        }
        // A member that is incomplete for another reason has no position.
        return skipped?.candidates.contains {
            $0.node == shard.primary && $0.verdict == .incomplete && $0.position != nil
        } == true
    }
}
