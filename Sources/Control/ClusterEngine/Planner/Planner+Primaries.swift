// The fourth goal: primaries stand in the preferred zones, and are spread over zones and hosts.
// Only handovers serve it.

@_spi(Mutants) import EmberCluster

extension Planner {
    /// One handover of a chain.
    private struct Hop {
        let group: Int
        let successor: Layout.Member
    }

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
        spread(over: "zones", by: \.zone) { _, _ in true }
        spread(over: "hosts", by: \.host) { $0.zone == $1.zone }
    }

    private mutating func preferZones() {
        guard !spec.preferredZones.isEmpty else { return }
        for index in layout.serving {
            let group = layout.groups[index]
            guard !isPreferred(group.primary), isMovable(group) else { continue }
            let reason = "the primary of \(group.name) is in no preferred zone"
            differ(.primaries, group.subject, reason)
            var counts = [Int](repeating: 0, count: layout.nameCount)
            for other in layout.groups where other.isServing { counts[other.primary.zone] += 1 }
            let successor = successors(in: group).filter(isPreferred)
                .min { counts[$0.zone] < counts[$1.zone] }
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

    /// Hands shards over until no zone or host has two primaries more than one that could take one.
    private mutating func spread(
        over name: String, by key: (Layout.Member) -> Int,
        allowing isAllowed: (_ primary: Layout.Member, _ successor: Layout.Member) -> Bool
    ) {
        var counts = [Int](repeating: 0, count: layout.nameCount)
        var hops = [[Hop]](repeating: [], count: layout.nameCount)
        for index in layout.serving {
            let group = layout.groups[index]
            counts[key(group.primary)] += 1
            guard isMovable(group) else { continue }
            hops[key(group.primary)] += successors(in: group)
                .filter { isAllowed(group.primary, $0) }.map { Hop(group: index, successor: $0) }
        }
        let reason = "the primaries are not spread over the \(name)"
        var isEven = true
        while let chain = shortestChain(of: hops, counts: counts, by: key) {
            if isEven { differ(.primaries, wholeCluster, reason) }
            isEven = false
            for hop in chain {
                let source = key(layout.groups[hop.group].primary)
                counts[source] -= 1
                counts[key(hop.successor)] += 1
                // A shard is handed over once in a plan.
                hops[source].removeAll { $0.group == hop.group }
                handOver(hop.group, to: hop.successor, for: .primaries, because: reason)
            }
        }
    }

    /// A breadth-first search for handovers that take a primary from a crowded zone or host, and
    /// leave one where there are at least two fewer. No single handover may do that.
    ///
    /// - Returns: The last handover first, so that what is left of the chain is a shorter chain.
    private func shortestChain(
        of hops: [[Hop]], counts: [Int], by key: (Layout.Member) -> Int
    ) -> [Hop]? {
        var gap = 2
        if Mutant.primariesNeverRest.isPlanted { gap = 1 }
        let sources = counts.indices.filter { counts[$0] >= gap && !hops[$0].isEmpty }
        // The search skips zones and hosts that did not help a more crowded source.
        var isReached = [Bool](repeating: false, count: counts.count)
        for source in sources.sorted(by: { (counts[$1], $0) < (counts[$0], $1) })
        where !isReached[source] {
            isReached[source] = true
            var queue: [(end: Int, chain: [Hop])] = [(source, [])]
            var position = 0
            while position < queue.count {
                let (end, chain) = queue[position]
                position += 1
                for hop in hops[end] where !isReached[key(hop.successor)] {
                    let next = key(hop.successor)
                    if counts[next] + gap <= counts[source] { return [hop] + chain }
                    isReached[next] = true
                    queue.append((next, [hop] + chain))
                }
            }
        }
        return nil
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
