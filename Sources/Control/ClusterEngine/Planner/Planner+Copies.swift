// The first two goals: each shard has its copies, and these are in different failure domains.
// Both add a member first, and drop the one that is too many when the new one is in sync.

import EmberCluster

extension Planner {
    // MARK: Differences

    mutating func noteShapeDifferences() {
        for group in layout.groups where group.isServing {
            let count = group.copies.count
            if let member = group.members.first(where: { $0.maintenance == .granted }) {
                let message = "node \(member.id.short) of \(group.name) is under maintenance"
                differ(.copies, group.subject, message)
            } else if count != copyCount || group.members.count > copyCount {
                let members = count < copyCount ? "" : " and \(group.members.count.of("member"))"
                differ(
                    .copies, group.subject,
                    "\(group.name) has \(count.of("copy", "copies")) in sync\(members), and "
                        + "should have \(copyCount)")
            }
            for member in group.members where member.node.isLeaving || member.defect != nil {
                differ(.copies, "node:\(member.id)", departure(of: member))
                if member.defect == .tooSmall { plan.goalsShortOfMemory.insert(.copies) }
            }
        }
        for member in layout.spares + layout.idle.flatMap({ layout.groups[$0].members })
        where member.status == .lost && (isRemovable(member) || !view.state.isSpare(member.id)) {
            differ(
                .copies, "node:\(member.id)", "node \(member.id.short) has been down for too long")
        }
        // A cluster on one machine can match its spec. Its shards still have their blockers.
        let nodes = (layout.spares + layout.groups.flatMap(\.members)).filter(\.isStaying)
        let domainCount = Set(nodes.map(\.domain)).count
        for group in layout.groups where group.isServing && isCrowded(group, within: domainCount) {
            differ(.failureDomains, group.subject, crowding(of: group))
        }
        noteShardCount()
    }

    /// Says which differences may pass without a step, and what the steps wait for.
    mutating func noteWaits(in present: Layout) {
        for group in present.groups where group.isServing || spec.shardCount != nil {
            for member in group.members
            where member.status != .lost && member.inSync == nil && member.defect == nil {
                let subject = "node:\(member.id)"
                let name = "node \(member.id.short)"
                if view.state.holdsLostKeys(member.id) {
                    let message =
                        """
                        \(name) has keys that its primary has lost, so the autopilot does not \
                        replace it; promote it with an unsafe failover, or discard its keys
                        """
                    addBlocker(.primaryLostKeys, .copies, subject, message)
                } else if present.overdueCopies.contains(member.id) {
                    let message =
                        """
                        \(name) is still not in sync with its primary; check its log, or replace \
                        it with 'emberctl node set \(member.id.short) --leaving'
                        """
                    addBlocker(.stepFailed, .copies, subject, message)
                } else {
                    let absence =
                        member.maintenance == .granted
                        ? "is under maintenance" : "is down but may come back"
                    let state = member.aliveFor == nil ? absence : "is not in sync yet"
                    addBlocker(.waiting, .copies, subject, "\(name) \(state)")
                }
            }
        }
        guard plan.differences.contains(where: { $0.goal == .shards }) else { return }
        for job in view.state.jobs where job.status == .running {
            guard case .migration(let moves) = job.kind else { continue }
            let goesOn =
                view.state.options(of: job.id, moves).allowsCutOver
                && view.state.openSlot(of: job.id) == nil
            addBlocker(
                goesOn ? .waiting : .paused, .shards, wholeCluster,
                "migration \(job.id) \(goesOn ? "is in progress" : "is waiting for an operator")")
        }
    }

    // MARK: Copies

    mutating func keepCopies() {
        for index in layout.serving {
            relievePrimary(of: index)
            trim(index)
        }
        // The shards with the fewest copies get the spares.
        var lacking = layout.serving.filter { layout.groups[$0].stayingCount < copyCount }
        for count in 0..<copyCount where !lacking.isEmpty {
            for index in lacking where layout.groups[index].stayingCount == count {
                repair(index, among: lacking)
            }
            lacking.removeAll { layout.groups[$0].stayingCount == copyCount }
        }
        for index in layout.serving {
            relievePrimary(of: index)
            trim(index)
            explainLack(of: layout.groups[index])
        }
        reinforceForMaintenances()
        removeLostSpares()
    }

    /// Adds the replicas without which a waiting maintenance could not be granted (DESIGN D27).
    private mutating func reinforceForMaintenances() {
        var ahead = Set(view.state.nodesUnderMaintenance.keys)
        for maintenance in view.state.openMaintenances where maintenance.state == .waiting {
            let stopping = Set(maintenance.nodes)
            ahead.formUnion(stopping)
            func isNeedy(_ group: Layout.Group) -> Bool {
                let others = group.staying.filter { !stopping.contains($0.id) }
                    .map { $0.id == group.primary.id || $0.node.promotion != .mustNot }
                return group.members.contains { stopping.contains($0.id) }
                    && maintenance.request.risk(leaving: others, in: view.state) != nil
            }
            let useless = layout.spares.filter { $0.node.promotion == .mustNot }.map(\.id)
            let excluded = stopping.union(useless)
            let reason = "maintenance window \(maintenance.id) requires an extra replica"
            for index in layout.serving where layout.groups[index].primary.status == .up {
                while isNeedy(layout.groups[index]) {
                    if let spare = bestSpare(for: layout.groups[index], except: excluded) {
                        add(spare: spare, to: index, for: .copies, because: reason)
                    } else if let (donor, id) = surplus(for: layout.groups[index], except: ahead) {
                        drop(id, from: donor, for: .copies, because: reason)
                    } else {
                        break
                    }
                }
            }
        }
    }

    /// A replica that another shard keeps for a later maintenance, which may wait for this one.
    ///
    /// - Parameter nodes: The shards of these keep their surplus.
    private func surplus(
        for group: Layout.Group, except nodes: Set<NodeID>
    ) -> (donor: Int, replica: NodeID)? {
        for index in layout.serving {
            let donor = layout.groups[index]
            guard donor.members.count(where: \.isUsable) > copyCount,
                !donor.members.contains(where: { nodes.contains($0.id) }),
                let replica = surplus(of: donor), replica.node.promotion != .mustNot,
                canJoin(replica, group)
            else { continue }
            return (index, replica.id)
        }
        return nil
    }

    /// Gives the group one more member: a spare, or else one of a shard that waits for slots.
    private mutating func repair(_ index: Int, among lacking: [Int]) {
        let group = layout.groups[index]
        guard group.primary.status == .up, !hasFailedReplacement(group) else { return }
        let gone = group.members.first { !$0.isStaying }
        let reason =
            gone.map(departure)
            ?? "\(group.name) has \(group.members.count) of \(copyCount.of("copy", "copies"))"
        if bestSpare(for: group) == nil, spec.shardCount != nil {
            let donor = layout.idle.last { donor in
                layout.groups[donor].members.contains { $0.isUsable && canJoin($0, group) }
            }
            if let donor { dissolve(donor, for: .copies, because: reason) }
        }
        guard let spare = bestSpare(for: group, among: lacking) else { return }
        // Two slow nodes would replace each other for ever.
        if gone?.defect != nil, group.copies.count >= copyCount,
            hasRecentDefect(layout.spares[spare])
        {
            return
        }
        add(spare: spare, to: index, for: .copies, because: reason)
    }

    /// Such a shard must not use up all spares, as one would whose keys crash every new replica.
    private func hasFailedReplacement(_ group: Layout.Group) -> Bool {
        group.replicas.count { $0.defect != nil } > copyCount
    }

    private mutating func relievePrimary(of index: Int) {
        let group = layout.groups[index]
        guard group.primary.node.isLeaving, group.primary.status == .up, !group.isChanging,
            let successor = bestSuccessor(among: group.replicas.filter { mayLead($0, group) })
        else { return }
        handOver(index, to: successor, for: .copies, because: departure(of: group.primary))
    }

    /// Drops the replicas that the group can do without. It waits for one that is away, and keeps a
    /// surplus until its maintenances are over.
    mutating func trim(_ index: Int) {
        while true {
            let group = layout.groups[index]
            let usableCount = group.members.count(where: \.isUsable)
            guard usableCount >= copyCount || !group.isServing else { return }
            let gone = group.replicas.first { !$0.isStaying && $0.status != .away }
            if let gone {
                drop(gone.id, from: index, for: .copies, because: departure(of: gone))
            } else if usableCount > copyCount, !group.hasMaintenance,
                let surplus = surplus(of: group)
            {
                let reason = "\(group.name) has more than \(copyCount.of("copy", "copies"))"
                drop(surplus.id, from: index, for: .copies, because: reason)
            } else {
                return
            }
        }
    }

    private mutating func explainLack(of group: Layout.Group) {
        let lack = copyCount - group.stayingCount
        if group.primary.status == .lost {
            addBlocker(
                .noPrimary, .copies, group.subject,
                "\(group.name) has lost its primary, and no replica has taken over")
        } else if lack > 0, hasFailedReplacement(group) {
            addBlocker(
                .impairmentPersists, .copies, group.subject,
                """
                the replicas of \(group.name) keep failing, even after being replaced; check their \
                logs and hosts
                """)
        } else if lack > 0, group.primary.status == .up {
            if let link = cutLink(againstAdding: layout.spares, to: group) {
                return addBlocker(
                    by: link, .copies, group.subject, "no spare can join \(group.name)")
            }
            let lacksRoom =
                layout.spares.contains { $0.isUsable && !fits($0, group) }
                || group.members.contains { $0.defect == .tooSmall }
            let room = lacksRoom ? " with enough memory and disk space for its keys" : ""
            addBlocker(
                lacksRoom ? .noRoom : .needsNodes, .copies, group.subject,
                "\(group.name) needs \(more(lack))\(room)\(whereabouts(beside: group))")
        } else if group.primary.node.isLeaving, !group.isChanging, lack <= 0 {
            explainNoSuccessor(
                among: Array(group.replicas), of: group, .copies,
                """
                the primary of \(group.name) is marked as leaving, but no replica is eligible for \
                failover; check the replicas' health and promotion rules
                """)
        }
    }

    private func departure(of member: Layout.Member) -> String {
        let state =
            member.defect?.predicate
            ?? (member.status == .lost ? "has been down for too long" : "is leaving")
        return "node \(member.id.short) \(state)"
    }

    /// "one more node", "3 more nodes".
    func more(_ count: Int) -> String { count == 1 ? "one more node" : "\(count) more nodes" }

    /// Where a new member should stand, as the end of a clause.
    private func whereabouts(beside group: Layout.Group) -> String {
        guard hasZones(group) else { return " on another host" }
        let taken = group.staying.map(\.node.zone)
        let free = layout.zones.filter { !taken.contains($0) }.prefix(4)
        return free.isEmpty ? " in another zone" : " in zone \(free.joined(separator: " or "))"
    }

    // MARK: Failure domains

    /// A rotation copies two nodes, so it waits until no spare helps any group directly.
    mutating func separateMembers() {
        for index in layout.serving {
            while canSeparate(layout.groups[index]), exchange(in: index) {}
        }
        for index in layout.serving where canSeparate(layout.groups[index]) {
            let group = layout.groups[index]
            guard let donor = donor(for: group) else {
                explainCrowding(of: group)
                continue
            }
            // A later plan must see why the donor has a member too many.
            guard !group.isTouched, let spare = bestSpare(for: layout.groups[donor]) else {
                continue
            }
            add(spare: spare, to: donor, for: .failureDomains, because: crowding(of: group))
            trim(donor)
            _ = exchange(in: index)
        }
    }

    private mutating func explainCrowding(of group: Layout.Group) {
        let taken = group.staying.map(\.domain)
        let elsewhere = layout.spares.filter { !taken.contains($0.domain) }
        if let link = cutLink(againstAdding: elsewhere, to: group) {
            return addBlocker(by: link, .failureDomains, group.subject, crowding(of: group))
        }
        addBlocker(
            .tooFewDomains, .failureDomains, group.subject,
            "\(group.name) needs \(more(1))\(whereabouts(beside: group))")
    }

    /// Gives the group a spare in a failure domain that it lacks, and drops a replica for it.
    private mutating func exchange(in index: Int) -> Bool {
        let group = layout.groups[index]
        guard let spare = bestSpare(for: group), separates(layout.spares[spare], group),
            !hasRecentDefect(layout.spares[spare])
        else { return false }
        add(spare: spare, to: index, for: .failureDomains, because: crowding(of: group))
        trim(index)
        return true
    }

    /// A group that can take a spare in exchange for a replica which the crowded one needs.
    private func donor(for crowded: Layout.Group) -> Int? {
        let domains = Set(layout.spares.lazy.filter(\.isUsable).map(\.domain))
        guard !domains.isEmpty else { return nil }
        return layout.groups.firstIndex { group in
            guard group.isServing,
                group.members.count(where: { domains.contains($0.domain) }) < domains.count,
                group.replicas.contains(where: { separates($0, crowded) && !hasRecentDefect($0) }),
                isWhole(group),
                !isCrowded(group), let spare = bestSpare(for: group)
            else { return false }
            return separates(layout.spares[spare], group) && !hasRecentDefect(layout.spares[spare])
        }
    }

    func canSeparate(_ group: Layout.Group) -> Bool { isWhole(group) && isCrowded(group) }

    private func isWhole(_ group: Layout.Group) -> Bool {
        group.members.count == copyCount && group.members.allSatisfy(\.isUsable)
            && !group.hasMaintenance
    }

    /// Whether the group has fewer failure domains than it has members, or should have.
    ///
    /// - Parameter limit: It need have no more than so many.
    private func isCrowded(_ group: Layout.Group, within limit: Int = .max) -> Bool {
        let members = group.members
        let domainCount = members.indices.count { index in
            members[index].isStaying
                && !members[..<index].contains {
                    $0.isStaying && $0.domain == members[index].domain
                }
        }
        return domainCount < min(group.stayingCount, copyCount, limit)
    }

    /// Whether the node would give the group another failure domain.
    func separates(_ member: Layout.Member, _ group: Layout.Group) -> Bool {
        !group.members.contains { $0.isStaying && $0.domain == member.domain }
            && canJoin(member, group)
    }

    private func crowding(of group: Layout.Group) -> String {
        "members of \(group.name) share a \(hasZones(group) ? "zone" : "host")"
    }

    /// Whether zones are the failure domains of the group's members.
    private func hasZones(_ group: Layout.Group) -> Bool {
        spec.failureDomain == .zone && group.members.contains { !$0.node.zone.isEmpty }
    }
}
