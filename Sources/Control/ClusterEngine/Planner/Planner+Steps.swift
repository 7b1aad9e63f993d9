// The five kinds of steps: adding, releasing and removing a member, a handover, and a migration.
// Each changes the model, and decides whether it is safe in the cluster as it is. So the goals only
// choose steps, and the safety rules are in this file.

@_spi(Mutants) import EmberCluster
import RaftConsensus

extension Planner {
    /// The most full syncs that one primary sends at a time.
    private static let copiesPerPrimary = 2
    /// The most handovers at a time. Each pauses the clients of one shard for some milliseconds.
    private static let handoverLimit = 4
    /// A node becomes a primary only after it has been alive for this long, or for the repair wait
    /// if that is shorter.
    private static let stabilizationTime = Duration.seconds(10)
    /// After this many failed handovers the failover is forced, because an impaired primary may be
    /// too slow to take part.
    private static let gracefulAttemptLimit = 2

    /// The most full syncs at a time in the whole cluster.
    private var copyLimit: Int { max(4, view.state.nodes.count / 20) }

    // MARK: Risk

    /// The risks of a change of members. Only the removal of a voter can cost the quorum, so all
    /// other changes are judged on their shard alone, which takes constant time.
    private func risks(of change: MemberChange) -> [Risk] {
        let step = Impact.Step.changeMembers([change])
        let node = view.state.nodes[change.node]
        let isVoter = view.raft.members.contains { $0.isVoter && $0.id.rawValue == node?.raftID }
        if change.action == .remove, isVoter {
            return Impact.risks(of: step, on: [change.shard], in: view, memory: readings.memory)
        }
        return Impact.risks(
            of: step, within: [change.shard, node?.shard ?? change.shard], in: view,
            memory: readings.memory)
    }

    /// The risks of a handover. If the primary is impaired and only its own clock is wrong, the
    /// risk of key loss is ignored. Otherwise a primary whose clock is behind would keep its shard,
    /// because keys would expire earlier on any successor.
    private func risks(
        ofHandingOver group: Layout.Group, to successor: NodeID, isUrgent: Bool
    ) -> [Risk] {
        let skews = view.state.clockSkews
        let isExcused = isUrgent && skews[group.primary.id] != nil && skews[successor] == nil
        let step = Impact.Step.handOver(group.id, to: successor)
        return Impact.risks(of: step, within: [group.id], in: view, memory: readings.memory)
            .filter { !($0.isKeyLoss && isExcused) }
    }

    /// Decides whether a step's risks are acceptable. They are judged as for an operator's request
    /// without overrides, except that the spec may accept a loss of keys.
    ///
    /// - Returns: Whether the step may be taken. Otherwise the plan has a blocker.
    private mutating func accept(_ risks: [Risk], _ goal: Goal) -> Bool {
        let refused = risks.filter { $0.code != nil || $0.isKeyLoss && !spec.acceptsKeyLoss }
        for risk in refused {
            plan.blockers.append(
                .init(
                    code: .risky, goal: goal, subject: risk.subject, message: risk.message,
                    risk: risk))
        }
        if refused.isEmpty { plan.acceptedRisks += risks.filter(\.isKeyLoss) }
        return refused.isEmpty
    }

    // MARK: Members

    /// Makes a spare a replica of the group.
    mutating func add(spare position: Int, to index: Int, for goal: Goal, because reason: String) {
        var member = layout.spares.remove(at: position)
        var group = layout.groups[index]
        let hasBudget =
            group.fullSyncCount < Self.copiesPerPrimary && layout.fullSyncCount < copyLimit
        let isReady =
            !member.isTouched && member.aliveFor != nil && !group.isChanging
            && group.primary.aliveFor != nil && hasReading(member) && hasReading(group.primary)
            && (!group.isServing || hasBudget)
        member.inSync = nil
        member.isTouched = true
        group.members.append(member)
        group.isTouched = true
        if isReady, group.isServing { group.fullSyncCount += 1 }
        layout.groups[index] = group
        take(MemberChange(.add, member.id, shard: group.id), goal, isReady: isReady, reason)
    }

    /// Makes a replica a spare, or removes it from the cluster if ``isRemovable(_:)``. A shard with
    /// slots must keep as many copies in sync as the spec says.
    ///
    /// - Parameters:
    ///   - count: The number of copies that the shard must keep, instead of the number in the spec.
    ///   - isDeferred: Whether the step must wait in any case.
    mutating func drop(
        _ id: NodeID, from index: Int, keeping count: Int? = nil, for goal: Goal,
        because reason: String, isDeferred: Bool = false
    ) {
        var group = layout.groups[index]
        guard let position = group.replicas.firstIndex(where: { $0.id == id }) else {
            preconditionFailure("\(id) is no replica of \(group.id)")
        }
        var member = group.members.remove(at: position)
        let remaining = group.isServing ? group.copies : []
        // Gossip notices a death late, so only the copies that have answered count.
        var answering = group.members.count { $0.inSync != nil && hasReading($0) }
        if Mutant.deadCopyCounted.isPlanted { answering = group.copies.count }
        var isSafe = !group.isServing || answering >= count ?? copyCount
        if Mutant.removedBeforeSuccessor.isPlanted { isSafe = true }
        let isReady = isSafe && !group.isChanging && !member.isTouched && !isDeferred
        group.isTouched = true
        layout.groups[index] = group
        let action: MemberChange.Action = isRemovable(member) ? .remove : .release
        let change = MemberChange(action, id, shard: group.id, remaining: remaining)
        take(change, goal, isReady: isReady, reason)
        member.isTouched = true
        if action == .release { layout.spares.append(member) }
    }

    /// Removes the lost spares from the cluster.
    mutating func removeLostSpares() {
        for spare in layout.spares where isRemovable(spare) {
            guard let shard = layout.state.nodes[spare.id]?.shard else { continue }
            let change = MemberChange(.remove, spare.id, shard: shard)
            take(
                change, .copies, isReady: !spare.isTouched,
                "node \(spare.id.short) has been down for too long")
        }
        layout.spares.removeAll { $0.status == .lost }
    }

    /// Whether the node should be removed from the cluster: it has been down for too long, no zone
    /// has an outage, and removing it would not lower the number of voters.
    func isRemovable(_ member: Layout.Member) -> Bool {
        guard member.status == .lost, !layout.hasZoneOutage else { return false }
        if Mutant.voterRemoved.isPlanted { return true }
        return !layout.state.isNeededAsVoter(member.id)
    }

    private mutating func take(
        _ change: MemberChange, _ goal: Goal, isReady: Bool, _ reason: String
    ) {
        let isReady = isReady && accept(risks(of: change), goal)
        layout.make(change)
        step(goal, .membership(change), isReady: isReady, because: reason)
    }

    // MARK: Primaries

    /// Whether the member may be asked to lead its shard, as soon as it is in sync.
    func mayLead(_ member: Layout.Member, _ group: Layout.Group) -> Bool {
        isFitToLead(member, group) && cutLink(againstPromoting: member, in: group) == nil
    }

    /// Whether the member could lead its shard if all its links worked.
    func isFitToLead(_ member: Layout.Member, _ group: Layout.Group) -> Bool {
        member.isUsable && member.maintenance == nil && member.node.promotion != .mustNot
            && fits(member, group) && view.state.ownImpairment(of: member.id) == nil
    }

    /// Hands the group over to one of its replicas.
    ///
    /// - Parameter isDeferred: Whether the step must wait for earlier ones.
    mutating func handOver(
        _ index: Int, to successor: Layout.Member, for goal: Goal, because reason: String,
        isDeferred: Bool = false
    ) {
        let group = layout.groups[index]
        let setback = view.state.shards[group.id].flatMap(view.state.handoverSetback)
        let isUrgent = view.state.ownImpairment(of: group.primary.id) != nil
        let attemptLimit = Self.gracefulAttemptLimit
        let delay = restraints.delay(after: setback, retryCount: isUrgent ? attemptLimit : 0)
        if let delay { addBlocker(delay.code, goal, group.subject, delay.message) }
        let isStable = successor.aliveFor ?? .zero >= min(Self.stabilizationTime, spec.repairWait)
        let isReady =
            successor.inSync != nil && (isUrgent || isStable && group.primary.aliveFor != nil)
            && !group.isChanging && layout.handoverCount < Self.handoverLimit && delay == nil
            && !isDeferred && (isUrgent || !hasLostKeys(group))
            && accept(risks(ofHandingOver: group, to: successor.id, isUrgent: isUrgent), goal)
        // A forced failover may lose writes, so it needs the same permission as an automatic one.
        // It is not worth that loss if an earlier primary of the shard had the same impairment.
        let isForced =
            isUrgent && setback?.failureCount ?? 0 >= attemptLimit
            && view.state.restraint(on: group.id, at: view.wallMilliseconds) == nil
            && predecessors(withFaultOf: group.primary, in: group).isEmpty
        var mode: FailoverAccount.Mode = isForced ? .forced : .graceful
        if Mutant.handoverForced.isPlanted { mode = .unsafe }
        var request = FailoverRequest(shard: group.id, successor: successor.id, mode: mode)
        request.expectedPrimary = group.primary.id
        step(goal, .failover(request), isReady: isReady, because: reason)
        layout.handOver(index, to: successor.id)
        if !isReady { layout.handoverCount -= 1 }
    }

    // MARK: Slots

    /// Moves slots, unless their keys do not fit. One migration runs at a time.
    mutating func move(_ migration: MigrationPlan, for goal: Goal, because reason: String) {
        guard !migration.moves.isEmpty else { return }
        if let delay = restraints.delay(after: view.state.automation.memory.migrationSetback) {
            return addBlocker(delay.code, goal, wholeCluster, delay.message)
        }
        let groups = Dictionary(layout.groups.filter { !$0.members.isEmpty }.map { ($0.id, $0) }) {
            $1
        }
        let involved = migration.moves.flatMap { [$0.source, $0.target] }
        if let stuck = involved.first(where: { groups[$0]?.primary.status == .lost }) {
            let message = "slots cannot be moved while shard \(stuck.short) has no primary"
            return addBlocker(.noPrimary, goal, "shard:\(stuck)", message)
        }
        // Do not move slots while a replica has keys that its primary has lost. If an operator
        // later promotes that replica to recover the keys, it would not get back the slots that
        // have left, and would lack the keys of slots that have arrived.
        if let stuck = involved.first(where: { groups[$0].map(hasLostKeys) == true }) {
            let message = """
                slots cannot be moved while a replica of shard \(stuck.short) has keys that its \
                primary has lost
                """
            return addBlocker(.primaryLostKeys, goal, "shard:\(stuck)", message)
        }
        for move in migration.moves {
            guard let source = groups[move.source], let target = groups[move.target],
                let link = view.state.cutLink(from: source.primary.id, toAnyOf: [target.primary.id])
            else { continue }
            let effect = "slots cannot move from \(source.name) to \(target.name)"
            return addBlocker(by: link, goal, source.subject, effect)
        }
        if !isWeighed(migration) {
            addBlocker(.waiting, goal, wholeCluster, "measuring the memory usage of the slots")
        }
        let isReady =
            !layout.isMoving
            && migration.moves.allSatisfy { isSafe(from: groups[$0.source], to: groups[$0.target]) }
            && isWeighed(migration)
        if isReady, let full = firstFullTarget(of: migration) {
            return addBlocker(
                .noRoom, goal, "shard:\(full)",
                """
                shard \(full.short) does not have enough memory or disk space for the keys it \
                would receive
                """)
        }
        // If the step is not ready, only key loss counts as a risk. Earlier steps may still give a
        // target its replicas, but they cannot give it more memory or a correct clock.
        let risks = Impact.risks(
            of: .move(migration, weights: readings.slotBytes), in: view, memory: readings.memory)
        guard accept(isReady ? risks : risks.filter(\.isKeyLoss), goal) else { return }
        step(goal, .migration(migration), isReady: isReady, because: reason)
        layout.finishMoves(migration)
    }

    /// Whether the sizes of the moved slots are known, or not needed. They are needed if a node is
    /// a cache, because a cache evicts keys instead of refusing those for which it has no room.
    private func isWeighed(_ migration: MigrationPlan) -> Bool {
        let hasCache = readings.memory.values.contains { $0.isCache && $0.limit.byteCount > 0 }
        return !hasCache
            || migration.slots.subtracting(readings.slotBytes?.slots ?? SlotSet()).isEmpty
    }

    /// Whether slots may move between the groups now. Both must be stable, and the target must have
    /// as many copies as the source has now, or as the spec says.
    private func isSafe(from source: Layout.Group?, to target: Layout.Group?) -> Bool {
        guard let source, let target else { return false }
        if Mutant.slotsGoToThinShard.isPlanted { return !target.isChanging }
        // Count the source's copies in the real state, because the model already omits those that
        // earlier steps will drop.
        let sourceCount = view.state.shards[source.id]?.inSync.count ?? 0
        return !source.isChanging && !target.isChanging && !target.hasMaintenance
            && source.primary.aliveFor != nil && target.primary.aliveFor != nil
            && view.state.ownImpairment(of: target.primary.id) == nil
            && target.copies.count >= min(copyCount, sourceCount)
            && view.state.refusal(ofMovingFrom: source.id, to: target.id) == nil
            && target.members.allSatisfy { !$0.isTouched && ($0.inSync == nil || hasReading($0)) }
    }

    private func firstFullTarget(of migration: MigrationPlan) -> ShardID? {
        guard let bytes = readings.slotBytes else { return nil }
        let shortOfDisk = migration.targetsShortOfDisk(
            weights: bytes, memory: readings.memory, in: view.state)
        if let first = shortOfDisk.first { return first }
        let targets = Set(migration.moves.map(\.target))
        let impact = Impact(of: .move(migration, weights: bytes), in: view, memory: readings.memory)
        return impact.shards.first { shard in
            guard targets.contains(shard.id), let memory = shard.memory else { return false }
            // A migration must leave a tenth of the limit free for the target's own clients.
            return memory.room < memory.limit.byteCount / 10
                || shard.members.contains { replica in
                    let limit = readings.memory[replica]?.limit.byteCount ?? 0
                    return limit > 0 && limit < memory.byteCount - memory.excess
                }
        }?.id
    }

    /// Whether the node has reported its memory. A node that has not is assumed to have no room,
    /// unless there are no readings at all.
    func hasReading(_ member: Layout.Member) -> Bool {
        readings.memory.isEmpty || readings.memory[member.id] != nil
    }

    /// Whether the shard's keys fit into the node's memory and, unless it is a member of the shard
    /// already, onto its disk.
    func fits(_ member: Layout.Member, _ group: Layout.Group) -> Bool {
        guard group.isServing, let own = member.sizes, let primary = group.primary.sizes else {
            return true
        }
        return primary.neededMemory <= own.capacity
            && (primary.neededDisk <= own.diskRoom || group.members.contains { $0.id == member.id })
    }
}
