// The second goal: the members of a shard are in different failure domains. Where there are too few
// of those, as in a cluster in one zone, the members are at least not all on one host.

import EmberCluster

extension Planner {
    /// A shard that takes a spare, and frees one of its replicas for another shard.
    private typealias Donor = (index: Int, spare: Int)

    // MARK: Differences

    /// Reports each shard whose members share a failure domain or a host as differing from the
    /// spec, but only if the cluster has other domains or hosts. So a cluster on one machine can
    /// still count as converged.
    mutating func noteCrowding() {
        let nodes = (layout.spares + layout.groups.flatMap(\.members)).filter(\.isStaying)
        let domainCount = Set(nodes.map(\.domain)).count
        let hasHosts = Set(nodes.map(\.site.host)).count > 1
        for group in layout.groups where group.isServing {
            let sharesHost =
                hasHosts && group.isCrowded(within: copyCount) && group.members.areOnOneHost
            if sharesHost || group.isCrowded(within: min(copyCount, domainCount)) {
                differ(.failureDomains, group.subject, crowding(of: group))
            }
        }
    }

    private mutating func explainCrowding(of group: Layout.Group) {
        let elsewhere = layout.spares.filter { widens(group, $0.site) }
        if let link = cutLink(againstAdding: elsewhere, to: group) {
            return addBlocker(by: link, .failureDomains, group.subject, crowding(of: group))
        }
        addBlocker(
            .tooFewDomains, .failureDomains, group.subject,
            "\(group.name) needs \(more(1))\(whereabouts(beside: group))")
    }

    private func crowding(of group: Layout.Group) -> String {
        guard group.members.areOnOneHost, let member = group.staying.first,
            let host = view.state.nodes[member.id]?.host
        else {
            return "members of \(group.name) share a \(hasZones(group) ? "zone" : "host")"
        }
        return "all copies of \(group.name) are on host \(host)"
    }

    // MARK: Steps

    /// Plans steps that spread each shard over failure domains, trying the cheapest way first.
    /// Adding a spare takes one full sync. Using a spare to free the replica of another group takes
    /// two. An exchange also leaves the shard one copy short for a while.
    mutating func separateMembers() {
        for index in layout.serving {
            while canSeparate(layout.groups[index]), replaceReplica(in: index) {}
        }
        for index in layout.serving where canSeparate(layout.groups[index]) {
            let group = layout.groups[index]
            if let donor = donor(for: group) {
                // Wait if an earlier step changes this shard. Otherwise the next plan could no
                // longer see why the other shard was given an extra replica.
                guard !group.isTouched else { continue }
                freeReplica(of: donor, because: crowding(of: group))
                _ = replaceReplica(in: index)
            } else if !exchangeReplica(of: index) {
                explainCrowding(of: group)
            }
        }
    }

    /// Adds a spare in a failure domain or on a host that the group lacks, and drops a replica in
    /// return.
    private mutating func replaceReplica(in index: Int) -> Bool {
        let group = layout.groups[index]
        guard layout.spares.contains(where: { widens(group, $0.site) }),
            let spare = bestSpare(for: group), separates(layout.spares[spare], group),
            !hasRecentDefect(layout.spares[spare])
        else { return false }
        add(spare: spare, to: index, for: .failureDomains, because: crowding(of: group))
        trim(index)
        return true
    }

    private mutating func freeReplica(of donor: Donor, because reason: String) {
        add(spare: donor.spare, to: donor.index, for: .failureDomains, because: reason)
        trim(donor.index)
    }

    /// Plans a swap of replicas for a shard whose writes depend on one host, when there is no
    /// spare. The shard releases a replica, which joins another shard and frees one of its replicas
    /// in return.
    ///
    /// The group lacks that copy until two full syncs are over. The other group keeps all its
    /// copies, and the loss of the host would have stopped this group's writes anyway.
    private mutating func exchangeReplica(of index: Int) -> Bool {
        let group = layout.groups[index]
        // Every shard must have all its replicas, because a shard that lacks one would take the
        // released replica for itself. No copy is given up while a zone is lost.
        guard dependsOnOneHost(group), mayWaitForReplica(group, giving: 1),
            group.members.allSatisfy({ !hasRecentDefect($0) && !isImpaired($0) }),
            layout.groups.lacking.isEmpty, !layout.hasZoneOutage,
            let replica = surplus(of: group, at: index)
        else { return false }
        var trial = self
        trial.layout.groups[index].members.removeAll { $0.id == replica.id }
        trial.layout.spares.append(replica)
        guard let donor = trial.donor(for: trial.layout.groups[index]) else { return false }
        let reason = crowding(of: group)
        let members = group.members + layout.groups[donor.index].members
        let isDue = isQuiet && members.allSatisfy { $0.inSync != nil && hasReading($0) }
        if !isDue {
            let message = """
                \(group.name) exchanges a replica when all nodes have been up for the repair wait, \
                and no other change is in progress
                """
            addBlocker(.waiting, .failureDomains, group.subject, message)
        }
        drop(
            replica.id, from: index, keeping: copyCount - 1, for: .failureDomains, because: reason,
            isDeferred: !isDue)
        freeReplica(of: donor, because: reason)
        guard let spare = bestSpare(for: layout.groups[index]) else { return true }
        add(spare: spare, to: index, for: .failureDomains, because: reason)
        return true
    }

    /// Frees a replica of another shard if this shard would depend on one host, and even the best
    /// spare would add no location to it. This also continues a swap of replicas, in which this
    /// shard would otherwise take back the replica that it has just released.
    mutating func fetchReplicaFromOtherHost(for index: Int) {
        let group = layout.groups[index]
        guard mayWaitForReplica(group, giving: 0), !group.isTouched,
            let spare = bestSpare(for: group), !widens(group, layout.spares[spare].site),
            dependsOnOneHost(group, with: group.members + [layout.spares[spare]]),
            let donor = donor(for: group)
        else { return }
        freeReplica(of: donor, because: "\(group.name) needs a replica on another host")
    }

    /// Whether the shard can afford to give up so many replicas, and to wait for a better placed
    /// one. It cannot if it would refuse writes meanwhile, nor if one of its members has failed or
    /// is under maintenance.
    private func mayWaitForReplica(_ group: Layout.Group, giving count: Int) -> Bool {
        let keepsReplica = group.replicas.count { $0.inSync != nil } > count
        return (keepsReplica || !view.state.requiresReplica(in: group.id))
            && group.members.allSatisfy(\.isUsable) && !group.hasMaintenance
    }

    /// Whether the cluster is stable enough for two shards to swap replicas, which leaves one of
    /// them a copy short for a while. No members or slots may be changing, so that swaps do not
    /// overlap. No member may have just restarted, because a rolling restart may reach the primary
    /// next, which then needs its replica. No spare may be temporarily down, because its return
    /// would make the swap needless.
    private var isQuiet: Bool {
        layout.fullSyncCount == 0 && !layout.isMoving && !view.state.hasOpenMaintenance
            && !layout.spares.contains { $0.status == .away }
            && layout.groups.filter(\.isServing).allSatisfy { group in
                !group.isTouched
                    && group.staying.allSatisfy {
                        $0.status == .up && $0.aliveFor ?? .zero >= spec.repairWait
                    }
            }
    }

    private func isImpaired(_ member: Layout.Member) -> Bool {
        view.state.impairments[member.id] != nil
    }

    // MARK: Donors

    /// Finds a group that can take a spare and release a replica in a location that `needy` lacks.
    /// The donor loses no failure domain and no second host, and neither group loses a replica that
    /// may take over.
    private func donor(for needy: Layout.Group) -> Donor? {
        // No replica helps a shard that is on several hosts, and in every domain that is in use.
        guard needy.members.areOnOneHost || needy.domainCount < layout.groups.usedDomainCount else {
            return nil
        }
        let sites = Set(layout.spares.lazy.filter(\.isUsable).map(\.site))
        guard !sites.isEmpty else { return nil }
        func helps(_ replica: Layout.Member) -> Bool {
            separates(replica, needy) && !hasRecentDefect(replica)
        }
        // Try the groups on a single host first. They gain from the change too, which saves another
        // change later.
        let onOneHost = layout.serving.filter { layout.groups[$0].members.areOnOneHost }
        let spread = layout.serving.filter { !layout.groups[$0].members.areOnOneHost }
        for index in onOneHost + spread {
            var group = layout.groups[index]
            // This cheap test avoids the costly rankings below for most groups.
            let mayHelp = group.replicas.contains { replica in
                helps(replica) && sites.contains { group.keepsSpread(replacing: replica, by: $0) }
            }
            guard mayHelp, group.isWhole(copyCount: copyCount), let position = bestSpare(for: group)
            else { continue }
            var spare = layout.spares[position]
            spare.inSync = nil
            group.members.append(spare)
            // Check which replica this shard would release after taking the spare. If that were the
            // spare itself, successive plans would add and drop it for ever.
            guard !hasRecentDefect(spare), let freed = surplus(of: group, at: index),
                freed.id != spare.id,
                helps(freed), layout.groups[index].keepsSpread(replacing: freed, by: spare.site),
                (spare.node.promotion == .mustNot) == (freed.node.promotion == .mustNot)
            else { continue }
            // Passing the dependence on to the donor is worth it only to save the shard's keys.
            let remaining = group.members.filter { $0.id != freed.id }
            let risksDonor =
                dependsOnOneHost(group, with: remaining) && !dependsOnOneHost(layout.groups[index])
            if needy.members.areOnOneHost || !risksDonor { return (index, position) }
        }
        return nil
    }

    // MARK: Queries

    private func canSeparate(_ group: Layout.Group) -> Bool {
        group.canSeparate(copyCount: copyCount)
    }

    /// Whether the loss of one host would leave the shard with fewer copies than a write needs.
    ///
    /// - Parameter members: Those that the shard would have; nil for its present ones.
    func dependsOnOneHost(_ group: Layout.Group, with members: [Layout.Member]? = nil) -> Bool {
        let staying = (members ?? group.members).filter(\.isStaying)
        let floor = view.state.requiresReplica(in: group.id) ? 2 : 1
        return staying.contains { lost in
            staying.count { !$0.site.isOnHost(of: lost.site) } < floor
        }
    }

    /// Whether the node can join the group, and would give it another failure domain or a second
    /// host.
    func separates(_ member: Layout.Member, _ group: Layout.Group) -> Bool {
        widens(group, member.site) && canJoin(member, group)
    }

    /// Whether a member at the site would give the group another failure domain, or a second host.
    private func widens(_ group: Layout.Group, _ site: Site) -> Bool {
        !group.members.contains { $0.isStaying && $0.domain == site.domain }
            || group.members.areOnOneHost
                && !group.members.contains { $0.isStaying && $0.site.host == site.host }
    }

    /// Whether zones are the failure domains of the group's members.
    func hasZones(_ group: Layout.Group) -> Bool {
        spec.failureDomain == .zone && group.members.contains(where: \.node.hasZone)
    }
}

extension [Layout.Member] {
    /// Whether all staying members are on the same host.
    var areOnOneHost: Bool {
        guard let site = first(where: \.isStaying)?.site else { return false }
        return allSatisfy { !$0.isStaying || $0.site.isOnHost(of: site) }
    }
}

extension Layout.Group {
    func canSeparate(copyCount: Int) -> Bool {
        isWhole(copyCount: copyCount) && isCrowded(within: copyCount)
    }

    fileprivate func isWhole(copyCount: Int) -> Bool {
        members.count == copyCount && members.allSatisfy(\.isUsable) && !hasMaintenance
            && !awaitsZone
    }

    /// The number of failure domains of the staying members.
    fileprivate var domainCount: Int {
        members.indices.count { index in
            members[index].isStaying
                && !members[..<index].contains {
                    $0.isStaying && $0.domain == members[index].domain
                }
        }
    }

    /// Whether some members of the shard share a failure domain.
    ///
    /// - Parameter limit: The most failure domains that are expected of the group. Members beyond
    ///   the spec's number of copies need no domain of their own.
    fileprivate func isCrowded(within limit: Int) -> Bool { domainCount < min(stayingCount, limit) }

    /// Whether the shard keeps its number of failure domains, and at least two hosts, if `replica`
    /// is replaced by a node at `site`.
    fileprivate func keepsSpread(replacing replica: Layout.Member, by site: Site) -> Bool {
        let others = members.lazy.filter { $0.id != replica.id }
        let keepsDomains =
            others.contains { $0.domain == replica.domain }
            || !others.contains { $0.domain == site.domain }
        return keepsDomains && others.contains { !$0.site.isOnHost(of: site) }
    }
}
