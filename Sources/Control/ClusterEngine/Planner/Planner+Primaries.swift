// The fourth goal: primaries stand in the preferred zones, and are spread over zones and hosts.
// Only handovers serve it.

import EmberCluster

extension Planner {
    mutating func spreadPrimaries() {
        // A node that is away would change the best spread when it comes back.
        guard layout.awayCount == 0, !view.state.hasOpenMaintenance else { return }
        let running = view.state.jobs.filter { job in
            if job.status == .running, case .step(.primaries, _)? = job.purpose {
                true
            } else {
                false
            }
        }
        if !running.isEmpty { differ(.primaries, wholeCluster, "primaries are being handed over") }
        preferZones()
        for scope in PrimarySpread.Scope.allCases { spread(over: scope) }
    }

    private mutating func preferZones() {
        guard !spec.preferredZones.isEmpty else { return }
        for index in layout.serving {
            let group = layout.groups[index]
            guard !isPreferred(group.primary), isMovable(group) else { continue }
            let reason = "the primary of \(group.name) is in no preferred zone"
            differ(.primaries, group.subject, reason)
            var counts = [Int](repeating: 0, count: layout.nameCount)
            for other in layout.serving { counts[layout.groups[other].primary.site.zone] += 1 }
            let successor = successors(in: group).filter(isPreferred)
                .min { counts[$0.site.zone] < counts[$1.site.zone] }
            if let successor {
                handOver(index, to: successor, for: .primaries, because: reason)
            } else {
                let zones = spec.preferredZones.joined(separator: " or ")
                obstruct(
                    .noCandidate, .primaries, group.subject,
                    "\(group.name) has no replica in zone \(zones) that may take over")
            }
        }
    }

    private mutating func spread(over scope: PrimarySpread.Scope) {
        var spread = PrimarySpread(over: scope, nameCount: layout.nameCount)
        let candidates = layout.groups.map {
            $0.isServing && isMovable($0) ? successors(in: $0) : []
        }
        for index in layout.serving {
            spread.add(
                shard: index, primary: layout.groups[index].primary.site,
                successors: candidates[index].map(\.site))
        }
        let handovers = spread.handovers()
        let reason = "the primaries are not spread over the \(scope.rawValue)"
        if !handovers.isEmpty { differ(.primaries, wholeCluster, reason) }
        for handover in handovers {
            let successor = candidates[handover.shard][handover.successor]
            handOver(handover.shard, to: successor, for: .primaries, because: reason)
        }
    }

    /// The planner leaves a primary that an operator has chosen, or prefers.
    private func isMovable(_ group: Layout.Group) -> Bool {
        !group.isTouched && group.primary.isUsable && group.primary.node.promotion != .prefer
            && !restraints.heldShards.contains(group.id)
    }

    /// The replicas that could lead, without taking the primary out of a preferred zone.
    private func successors(in group: Layout.Group) -> [Layout.Member] {
        group.replicas.filter { replica in
            mayLead(replica, group) && replica.node.promotion != .preferNot
                && (isPreferred(replica) || !isPreferred(group.primary))
        }
    }

    private func isPreferred(_ member: Layout.Member) -> Bool {
        spec.preferredZones.contains(member.node.zone)
    }
}
