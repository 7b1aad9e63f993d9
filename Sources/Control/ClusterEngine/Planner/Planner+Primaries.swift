// The fourth goal: primaries are in the preferred zones, and are spread over zones and hosts. Its
// only steps are handovers. They are planned for the cluster as the earlier steps will leave it,
// and wait for those steps. Otherwise other shards would hand over instead, and later hand back.

import EmberCluster

extension Planner {
    mutating func spreadPrimaries() {
        // Do nothing while a node is temporarily down or under maintenance, because the best spread
        // of primaries would change again when it returns.
        guard layout.awayCount == 0, !view.state.hasOpenMaintenance else { return }
        let running = view.state.jobs.filter { job in
            if job.status == .running, case .step(.primaries, _)? = job.purpose {
                true
            } else {
                false
            }
        }
        if !running.isEmpty {
            differ(.primaries, wholeCluster, "planned failovers are in progress")
        }
        preferZones()
        guard !restraints.isOperatorFailingOver else { return }
        // Wait while a replica cannot be promoted because it has failed recently. Afterwards one
        // handover may restore the spread, whereas now it would take a chain of handovers in shards
        // that have had no fault.
        let replicas = layout.serving.flatMap { layout.groups[$0].replicas }
        guard !replicas.contains(where: { $0.isOnProbation && $0.status != .lost }) else { return }
        var isDeferred = false
        for scope in PrimarySpread.Scope.allCases { spread(over: scope, &isDeferred) }
    }

    private mutating func preferZones() {
        guard !spec.preferredZones.isEmpty else { return }
        var counts = [Int](repeating: 0, count: layout.nameCount)
        for index in layout.serving { counts[layout.groups[index].primary.site.zone] += 1 }
        for index in layout.serving {
            let group = layout.groups[index]
            guard !isPreferred(group.primary), isMovable(group) else { continue }
            let reason = "the primary of \(group.name) is not in a preferred zone"
            let preferred = successors(in: group).filter(isPreferred)
            let sound = preferred.filter { isSound($0, group) }
            if sound.isEmpty, group.isTouched { continue }
            if sound.isEmpty, let replica = preferred.first {
                let cause =
                    replica.isOnProbation ? "has failed recently" : "is not eligible for failover"
                let message = "\(reason), because node \(replica.id.short) \(cause)"
                differ(.primaries, group.subject, message, isAdvice: true)
                continue
            }
            if !group.isTouched { differ(.primaries, group.subject, reason) }
            let fewest = sound.map { counts[$0.site.zone] }.min()
            let best = bestSuccessor(among: sound.filter { counts[$0.site.zone] == fewest })
            if let successor = best {
                handOver(
                    index, to: successor, for: .primaries, because: reason,
                    isDeferred: group.isTouched)
                counts[group.primary.site.zone] -= 1
                counts[successor.site.zone] += 1
            } else {
                let zones = spec.preferredZones.joined(separator: " or ")
                explainNoSuccessor(
                    among: group.replicas.filter(isPreferred), of: group, .primaries,
                    "\(group.name) has no replica in zone \(zones) that is eligible for failover")
            }
        }
    }

    /// Plans the handovers that spread the primaries evenly over zones or hosts.
    ///
    /// - Parameter isDeferred: Set if one handover must wait for an earlier step. All others then
    ///   wait too, because a part of a chain of handovers improves nothing.
    private mutating func spread(over scope: PrimarySpread.Scope, _ isDeferred: inout Bool) {
        var spread = PrimarySpread(over: scope, nameCount: layout.nameCount)
        // A shard that waits for its zone keeps its primary, so that a spare that stands in for the
        // zone remains a replica and can be released.
        let candidates = layout.groups.map { group in
            group.isServing && isMovable(group) && !group.lacksZone
                ? successors(in: group).filter { isSound($0, group) } : []
        }
        for index in layout.serving {
            spread.add(
                shard: index, primary: layout.groups[index].primary.site,
                successors: candidates[index].map(\.site))
        }
        let handovers = spread.handovers()
        let reason = "the primaries are not spread evenly across \(scope.rawValue)"
        if handovers.contains(where: { layout.groups[$0.shard].isTouched }) { isDeferred = true }
        if !handovers.isEmpty, !isDeferred { differ(.primaries, wholeCluster, reason) }
        for handover in handovers {
            let successor = candidates[handover.shard][handover.successor]
            handOver(
                handover.shard, to: successor, for: .primaries, because: reason,
                isDeferred: isDeferred)
        }
    }

    /// Whether the planner may hand the shard over for a better spread. It leaves alone a primary
    /// that an operator has chosen or prefers, and a shard whose failovers are paused or blocked.
    /// An impaired primary has its own rules.
    private func isMovable(_ group: Layout.Group) -> Bool {
        let restraint = view.state.restraint(on: group.id, at: view.wallMilliseconds)
        return !group.isChanging && !isStuck(group) && group.primary.isUsable
            && group.primary.node.promotion != .prefer
            && restraints.heldShards[group.id] == nil && restraint != .paused
            && restraint != .blocked && view.state.impairments[group.primary.id] == nil
    }

    /// Whether a planned step for the shard is blocked as risky, or its new replica is overdue.
    /// Other shards must not wait for such a shard.
    private func isStuck(_ group: Layout.Group) -> Bool {
        guard group.isTouched else { return false }
        return group.members.contains { layout.overdueCopies.contains($0.id) }
            || plan.blockers.contains { $0.code == .risky && $0.subject == group.subject }
    }

    /// Whether a handover to the replica is free of risk. The replica must not have failed lately,
    /// must be able to take writes, and neither node may have a wrong clock. Spreading the
    /// primaries is not important enough to take a risk.
    private func isSound(_ replica: Layout.Member, _ group: Layout.Group) -> Bool {
        let state = view.state
        return !replica.isOnProbation && state.impairments[replica.id] == nil
            && readings.memory[replica.id]?.isFull != true
            && [replica.id, group.primary.id].allSatisfy { state.clockSkews[$0] == nil }
    }

    /// The replicas that could become the primary. If the present primary is in a preferred zone,
    /// they must be in one too.
    private func successors(in group: Layout.Group) -> [Layout.Member] {
        group.replicas.filter { replica in
            mayLead(replica, group) && replica.node.promotion != .preferNot
                && (isPreferred(replica) || !isPreferred(group.primary))
        }
    }

    private func isPreferred(_ member: Layout.Member) -> Bool { member.node.isInPreferredZone }
}
