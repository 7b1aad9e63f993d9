// The planner's first goal: each shard has as many copies of its data as the spec says. To replace
// a replica, the planner first adds the new one, and drops the old one when the new one is in sync.

import EmberCluster

extension Planner {
    // MARK: Differences

    mutating func noteShapeDifferences() {
        noteLostZones()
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
        noteCrowding()
        noteShardCount()
    }

    /// Adds blockers for the differences that may resolve without a step, and for running
    /// migrations that steps wait for.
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
                    let delay =
                        view.state.isLeftOutOfSync(member.id)
                        ? "stays out of sync while it is impaired" : "is not in sync yet"
                    let state = member.aliveFor == nil ? absence : delay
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
        var lacking = layout.serving.filter { expectedCopyCount(of: layout.groups[$0]) < copyCount }
        for count in 0..<copyCount where !lacking.isEmpty {
            for index in byBenefit(lacking)
            where expectedCopyCount(of: layout.groups[index]) == count {
                repair(index)
            }
            lacking.removeAll { expectedCopyCount(of: layout.groups[$0]) >= copyCount }
        }
        for index in layout.serving {
            relievePrimary(of: index)
            trim(index)
            explainLack(of: layout.groups[index])
        }
        reinforceForMaintenances()
        removeLostSpares()
    }

    /// The number of members that are copies, or will become copies without another step.
    ///
    /// The planner usually waits for a member that is away, for example under a maintenance. But a
    /// shard that needs a replica to take writes cannot wait, so there such members do not count.
    private func expectedCopyCount(of group: Layout.Group) -> Int {
        lacksFollower(group) ? min(1, group.stayingCount) : group.stayingCount
    }

    /// Whether the shard needs a replica to confirm its writes, and has none that is in sync or
    /// soon will be.
    ///
    /// A primary that has lost its keys gets no new replica. With one it would take writes, and
    /// those would be lost if the operator then promoted the replica that still has the keys.
    private func lacksFollower(_ group: Layout.Group) -> Bool {
        view.state.requiresReplica(in: group.id) && !group.replicas.contains(where: mayFollowSoon)
            && !hasLostKeys(group)
    }

    /// Whether the replica is in sync, is catching up, or has only just failed.
    private func mayFollowSoon(_ replica: Layout.Member) -> Bool {
        guard replica.isStaying else { return false }
        if let downFor = replica.downFor { return downFor < Layout.urgentWait }
        guard let impairment = view.state.ownImpairment(of: replica.id),
            view.state.shards[replica.node.shard]?.isActive(replica.id) != true
        else { return true }
        return Duration(between: impairment.noticedAt, and: view.wallMilliseconds)
            < Layout.urgentWait
    }

    /// Adds the extra replicas that a shard needs before a maintenance window can be granted (see
    /// "Maintenances" in ClusterEngine/DESIGN.md), and replaces those that fail during the window.
    private mutating func reinforceForMaintenances() {
        var ahead = Set(view.state.nodesUnderMaintenance.keys)
        for maintenance in view.state.openMaintenances {
            let stopping = Set(maintenance.nodes)
            ahead.formUnion(stopping)
            func isNeedy(_ group: Layout.Group) -> Bool {
                let others = group.staying.filter { !stopping.contains($0.id) }
                    .map { $0.id == group.primary.id || $0.node.promotion != .mustNot }
                return group.members.contains { stopping.contains($0.id) }
                    && maintenance.request.risk(leaving: others, of: group.id, in: view.state)
                        != nil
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

    /// Finds an extra replica of another shard that this shard can take for its maintenance window.
    /// The other shard may be keeping it for a later window, and if that window waits for this one,
    /// neither would ever be granted.
    ///
    /// - Parameter nodes: The shards of these nodes keep their surplus replicas.
    private func surplus(
        for group: Layout.Group, except nodes: Set<NodeID>
    ) -> (donor: Int, replica: NodeID)? {
        for index in layout.serving {
            let donor = layout.groups[index]
            guard donor.members.count(where: \.isUsable) > copyCount,
                !donor.members.contains(where: { nodes.contains($0.id) }),
                let replica = surplus(of: donor, at: index), replica.node.promotion != .mustNot,
                canJoin(replica, group)
            else { continue }
            return (index, replica.id)
        }
        return nil
    }

    /// Gives the shard one more replica: a spare, or else a member of a new shard that has no slots
    /// yet.
    private mutating func repair(_ index: Int) {
        guard layout.groups[index].primary.status == .up else { return }
        releaseFailedReplacement(in: index)
        guard !hasFailedReplacement(layout.groups[index]) else { return }
        fetchReplicaFromOtherHost(for: index)
        let group = layout.groups[index]
        let gone = group.members.first { !$0.isStaying }
        let lack =
            group.members.count < copyCount
            ? "\(group.members.count) of \(copyCount.of("copy", "copies"))"
            : "no replica that can confirm writes"
        let reason = gone.map(departure) ?? "\(group.name) has \(lack)"
        if !hasSpare(for: group), spec.shardCount != nil {
            let donor = layout.idle.last { donor in
                layout.groups[donor].members.contains { $0.isUsable && canJoin($0, group) }
            }
            if let donor { dissolve(donor, for: .copies, because: reason) }
        }
        guard let spare = bestSpare(for: group, demand: layout.groups.lackingMemberCounts) else {
            return
        }
        // Do not replace a defective replica by a spare with a recent defect while the shard has
        // its copies. Otherwise two slow nodes would replace each other for ever.
        if gone?.defect != nil, group.copies.count >= copyCount,
            hasRecentDefect(layout.spares[spare])
        {
            return
        }
        add(spare: spare, to: index, for: .copies, because: reason)
    }

    /// Whether the group has more defective replicas than it should have copies, so that
    /// replacements have failed too. It then gets no further spare, because a shard whose keys
    /// crash every new replica would otherwise use up all spares.
    private func hasFailedReplacement(_ group: Layout.Group) -> Bool {
        group.replicas.count { $0.defect != nil } > copyCount
    }

    /// If a shard's replacement replicas have failed too, releases the newest of them after a
    /// back-off, so that another spare can be tried.
    private mutating func releaseFailedReplacement(in index: Int) {
        let group = layout.groups[index]
        guard hasFailedReplacement(group), hasSpare(for: group),
            let shard = view.state.shards[group.id]
        else { return }
        let failed = group.replicas.filter { $0.defect != nil }
        let records = view.state.failures.filter { record in
            record.symptom?.shard == group.id || failed.contains { $0.id == record.id }
        }
        guard let newest = failed.max(by: { $0.node.revision < $1.node.revision }),
            newest.status == .up, failedTime(of: newest) >= backoff(after: records)
        else { return }
        // Dropping a replica that is not in sync costs the shard no copy, so one other copy is
        // enough.
        let otherCount = group.copies.count { $0.node != newest.id }
        let needed = shard.isInSync(anyOf: [newest.id]) ? copyCount : 1
        guard otherCount >= needed else { return }
        drop(
            newest.id, from: index, keeping: min(otherCount, copyCount), for: .copies,
            because: departure(of: newest))
    }

    private mutating func relievePrimary(of index: Int) {
        let group = layout.groups[index]
        guard group.primary.node.isLeaving, group.primary.status == .up, !group.isChanging,
            let successor = bestSuccessor(among: group.replicas.filter { mayLead($0, group) })
        else { return }
        handOver(index, to: successor, for: .copies, because: departure(of: group.primary))
    }

    /// Drops the replicas that the shard does not need. A replica that is only temporarily down is
    /// kept, and so are extra replicas until the shard's maintenance windows are over, or until its
    /// zone is back.
    mutating func trim(_ index: Int) {
        while true {
            let group = layout.groups[index]
            let usableCount = group.members.count(where: \.isUsable)
            guard usableCount >= copyCount || !group.isServing else { return }
            let gone = group.replicas.first {
                !$0.isStaying && $0.status != .away && !(group.isServing && isKeptForZone($0))
            }
            if let gone {
                drop(gone.id, from: index, for: .copies, because: departure(of: gone))
            } else if usableCount > copyCount, !group.hasMaintenance, !group.awaitsZone,
                let surplus = surplus(of: group, at: index)
            {
                let reason = "\(group.name) has more than \(copyCount.of("copy", "copies"))"
                drop(surplus.id, from: index, for: .copies, because: reason)
            } else {
                return
            }
        }
    }

    private mutating func explainLack(of group: Layout.Group) {
        let lack = max(copyCount - group.stayingCount, lacksFollower(group) ? 1 : 0)
        if group.primary.status == .lost {
            addBlocker(
                .noPrimary, .copies, group.subject,
                "\(group.name) has lost its primary, and no replica has taken over")
        } else if lack > 0, hasFailedReplacement(group) {
            addBlocker(
                .impairmentPersists, .copies, group.subject,
                """
                the replicas of \(group.name) keep failing, even after being replaced, so the \
                autopilot waits before it tries another spare; check their logs and hosts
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

    /// A number of missing nodes for a message: "one more node", "3 more nodes".
    func more(_ count: Int) -> String { count == 1 ? "one more node" : "\(count) more nodes" }

    /// Where a new member should be located, as the end of a message: " on another host".
    func whereabouts(beside group: Layout.Group) -> String {
        guard hasZones(group) else { return " on another host" }
        let lost = layout.zoneOutages.filter { $0.phase == .down }.map(\.zone)
        let taken = lost + group.staying.compactMap { view.state.nodes[$0.id]?.zone }
        let free = Array(layout.zones.lazy.filter { !taken.contains($0) }.prefix(4))
        guard free.isEmpty else { return " in zone \(free.joined(separator: " or "))" }
        return lost.isEmpty ? " in another zone" : ""
    }
}
