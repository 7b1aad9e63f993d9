// The rules about slots that have no owner, are not served, or take no writes.

import ClusterEngine
import EmberCluster
import GossipProtocol
import RaftConsensus

extension FindingRules {
    var slotsUnassigned: [Finding] {
        let free = state.slots.unassigned
        guard !free.isEmpty else { return [] }
        if let fenced = fencedSlots(free) { return [fenced] }
        let evidence = "\(free.count) slots have no owner"
        if !foundersAwaited.isEmpty {
            let remedy = """
                start all founding nodes; the slots are assigned automatically when all of them \
                have joined
                """
            return [
                Finding(
                    .slotsUnassigned, of: cluster, evidence, remedy: remedy,
                    .only(.listUnformed(seenBy: view.selfID))
                )
                .part(
                    of: foundersAwaited,
                    adding: "no slot is served until the cluster has formed")
            ]
        }
        if view.membership == .removed {
            let evidence =
                "this node was removed from its cluster or was reset, and is now standalone"
            let remedy = """
                send your requests to a current member of the cluster; stop this node, or add it \
                to a cluster again
                """
            return [
                Finding(
                    .slotsUnassigned, of: cluster, evidence, remedy: remedy,
                    .only(.showChecks(of: view.selfID)))
            ]
        }
        let sizes = servingShards.map { (id: $0.id, count: state.slots.count(of: $0.id)) }
        guard let smallest = sizes.min(by: { $0.count < $1.count }) else {
            let remedy = "bootstrap the cluster with a list of all its nodes"
            return [
                Finding(
                    .slotsUnassigned, of: cluster, evidence, remedy: remedy,
                    .only(.bootstrap(addresses: state.nodes.map(\.address.respAuthority))))
            ]
        }
        // Prefer a former owner that still has the keys of these slots. Assigning them to another
        // shard would lose the keys, and is refused.
        let held = state.generations.formerOwners(besides: state.slots).filter { run in
            state.shards[run.shard].map { view.health(of: $0.primary).isPresent } ?? false
        }
        let target = held.first?.shard ?? smallest.id
        let slots = held.isEmpty ? free : SlotSet(held.filter { $0.shard == target }.map(\.range))
        let remedy = """
            assign the unassigned slots to the shard that still holds their keys; if no shard \
            does, choose the shard with the fewest slots
            """
        return [
            Finding(
                .slotsUnassigned, of: cluster, evidence, remedy: remedy,
                .only(.assignSlots(slots, to: target)))
        ]
    }

    func slotsUnserved(_ shard: Shard) -> Finding? {
        let service = view.service(of: shard)
        guard service != .alive else { return nil }
        let owned =
            state.hasDatabases ? "the databases" : "\(state.slots.count(of: shard.id)) slots"
        let slots = "\(owned) of shard \(shard.id.short)"
        let subject = "shard:\(shard.id)"
        let primary = name(shard.primary)
        let preview = Remedy.showCandidates(shard.id)
        let members = Remedy.listNodes
        let hasSuccessor = FailoverPreview(shard, in: view).successor != nil
        let canFailOver = hasSuccessor && acceptsChanges
        if service == .suspect {
            return Finding(
                .slotsUnserved, of: subject,
                "\(slots) may not be served: "
                    + (view.raft.leader == nil
                        ? "there is no leader to renew the lease of \(primary)"
                        : "\(primary) is suspected to be down"),
                remedy: "check the network between the shard's primary and the Raft voters",
                .only(canFailOver ? preview : members)
            ).lowered(to: .warning, if: true)
                .part(of: view.health(of: shard.primary) == .alive ? [(.noLeader, cluster)] : [])
        }
        let isAlive = view.health(of: shard.primary).isPresent
        let lost = view.isLost(shard.id) && acceptsChanges ? recovery(ofLost: shard.id) : nil
        let isDamaged = isAlive && state.awaitsDamagedPrimary(of: shard)
        let needsUnsafe =
            (!isAlive || isDamaged) && !hasSuccessor && acceptsChanges
            && shard.replicas.contains { view.health(of: $0).isPresent }
        let absentRemedy = shard.absentReplicas.first { !view.health(of: $0).isPresent }
            .map { "; or start \(name($0)), which has every acknowledged write" }
        let unsafeRemedy = """
            if the primary\(isDamaged ? "'s append-only log" : "") is permanently lost, accept the \
            loss of the writes that the replicas lack with 'emberctl failover \(shard.id.short) \
            --mode unsafe'
            """
        let failover = Remedy.failOver(shard.id, .forced)
        return Finding(
            .slotsUnserved, of: subject,
            since: isAlive ? state.outage(of: shard)?.noticedAt : healthChange(of: shard.primary),
            isAlive
                ? "\(slots) are not served: \(primary) is alive but not serving requests"
                : "\(slots) are not served: \(primary) is down",
            remedy: (isAlive ? "check /readyz?verbose on that node" : "start that node")
                + (hasSuccessor ? ", or fail over to a replica" : "; no replica can take over")
                + (absentRemedy ?? "")
                + (needsUnsafe ? "; \(unsafeRemedy)" : "")
                + (lost.map { "; \($0.remedy)" } ?? ""),
            lost?.commands ?? .only(canFailOver ? failover : members))
    }

    func writesRefused(_ id: ShardID) -> Finding? {
        guard let shard = state.shards[id], let refusal = state.writeRefusal(of: shard) else {
            return nil
        }
        let evidence = "shard \(id.short) refuses writes, because \(refusal.reason)"
        let members: [NodeID] = [shard.primary] + shard.replicas
        guard members.contains(where: { view.health(of: $0).isPresent }) else {
            // While all nodes are down, changing a setting would not help. Still create the
            // finding, merged into the one about the outage, so that the check `writes_accepted`
            // fails.
            return Finding(
                .writesRefused, of: "shard:\(id)",
                "shard \(id.short) cannot accept writes, because all of its nodes are down",
                remedy: "start the nodes of the shard",
                .only(.listNodes)
            ).part(of: [(.slotsUnserved, "shard:\(id)")])
        }
        switch refusal {
        case .noReplica:
            if shard.floor == .unmet { return floorUnmet(in: shard, evidence) }
            if shard.replicas.isEmpty {
                let offer = replicaOffer(to: shard)
                return Finding(
                    .writesRefused, of: "shard:\(id)", evidence,
                    remedy: "\(offer.remedy), or set sync_without_replicas to degrade",
                    offer.commands)
            }
            return Finding(
                .writesRefused, of: "shard:\(id)", evidence,
                remedy: """
                    bring a replica back in sync, or set sync_without_replicas to degrade to \
                    accept writes without a replica
                    """,
                .only(.writeWithoutReplicas))
        case .memoryFull:
            let (remedy, commands) = relief(of: "them")
            return Finding(
                .writesRefused, of: "shard:\(id)", since: state.outage(of: shard)?.noticedAt,
                evidence,
                remedy: "raise maxmemory of \(name(shard.primary)), delete keys, or \(remedy)",
                commands)
        case .diskFull:
            let canDrain = !shard.replicas.isEmpty || servingShards.count > 1
            return Finding(
                .writesRefused, of: "shard:\(id)", since: state.outage(of: shard)?.noticedAt,
                evidence,
                remedy: "free up disk space on \(name(shard.primary))"
                    + (canDrain ? ", or drain it" : ""),
                .only(canDrain ? .drain(shard.primary) : .showChecks(of: shard.primary)))
        }
    }
}
