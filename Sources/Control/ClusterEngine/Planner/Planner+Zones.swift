// What the planner does while a zone is lost, and when it comes back (see "A lost zone is one
// event" in ClusterEngine/DESIGN.md). Spares stand in for the zone's members as in any repair. The
// members themselves stay in their shards, and the shards release the spares afterwards.

import EmberCluster

extension Planner {
    /// Whether a replica that the shard would otherwise drop must stay. That holds for every lost
    /// member during an outage, because the leader may be on one side of a partition. It also holds
    /// for a member that has just come back with its zone, because the outage itself makes it look
    /// as if it kept failing, or could not stay in sync.
    func isKeptForZone(_ member: Layout.Member) -> Bool {
        member.status == .lost
            ? layout.hasZoneOutage : member.defect != nil && member.isJustBack
    }

    mutating func noteLostZones() {
        for outage in layout.zoneOutages where outage.phase == .down {
            differ(.copies, wholeCluster, "zone \(outage.zone) is down")
        }
    }

    mutating func explainZoneOutages(in present: Layout) {
        for outage in present.zoneOutages where outage.phase == .down {
            addBlocker(
                .zoneDown, .copies, wholeCluster,
                """
                zone \(outage.zone) is down, so the autopilot adds spares but removes no node; \
                start the nodes of that zone, or remove them if they are permanently lost
                """)
        }
        let isReturning =
            present.zoneOutages.contains { $0.phase == .returning }
            || present.groups.contains(where: \.awaitsZone)
        guard isReturning, !plan.differences.isEmpty else { return }
        addBlocker(
            .waiting, .copies, wholeCluster,
            """
            a zone is coming back, so the autopilot keeps the extra replicas until the nodes of \
            that zone are in sync and have been up for the repair wait
            """)
    }

    /// The order in which these groups get spares. A lost zone leaves more shards short than there
    /// are spares, so those go first to which a spare can give another failure domain.
    func byBenefit(_ indices: [Int]) -> [Int] {
        guard layout.hasZoneOutage else { return indices }
        let domains = Set(layout.spares.lazy.filter(\.isUsable).map(\.domain))
        func gainsDomain(_ index: Int) -> Bool {
            !domains.isSubset(of: layout.groups[index].staying.map(\.domain))
        }
        return indices.filter(gainsDomain) + indices.filter { !gainsDomain($0) }
    }

    /// Whether so many nodes are down that the planner takes no step. New copies would then only
    /// burden the remaining nodes.
    ///
    /// The nodes of one lost zone do not count, because a cluster is built to survive that. Nor do
    /// long-dead spares that stay only because their removal would lower the number of voters.
    ///
    /// - Returns: The numbers for the blocker, and the zone that they leave out.
    var massFailure: (down: Int, all: Int, zone: String?)? {
        let outage = layout.zoneOutages.filter { $0.phase != .over && !$0.down.isEmpty }
            .max { $0.down.count < $1.down.count }
        let excusedCount = Set((outage?.down ?? []) + layout.keptVoters).count
        let down = layout.downCount - excusedCount
        let all = view.state.nodes.count - excusedCount
        return down * 3 > all ? (down, all, outage?.zone) : nil
    }
}

extension Layout.Group {
    /// Whether a replica has come back with its zone, and cannot be relied on yet. The shard keeps
    /// its extra replicas meanwhile, so that a zone that fails again causes no second full sync.
    var awaitsZone: Bool {
        replicas.contains {
            $0.isJustBack || $0.hasFailedWithZone && $0.isUsable && $0.inSync == nil
        }
    }

    /// Whether a replica is down with its zone.
    var lacksZone: Bool { replicas.contains { $0.hasFailedWithZone && $0.status != .up } }
}
