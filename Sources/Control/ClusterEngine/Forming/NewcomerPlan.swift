@_spi(Mutants) import EmberCluster

/// The next steps for nodes that have joined by themselves. It is a pure function of the state.
///
/// A newcomer never gets slots here, so it cannot serve a shard without that shard's keys.
/// - One that has taken over an address becomes a replica in its predecessor's shard, once another
///   node is the primary there. The predecessor is removed when the newcomer is in sync. If the
///   predecessor is the primary of a shard without slots, its replicas come to the newcomer.
/// - Another one becomes a replica of a shard that lacks one. If none does, it stays the primary of
///   its empty shard, which the next newcomers complete. With databases it stays a spare.
///
/// With a spec, only the planner chooses a shard for a node. A newcomer takes the place of its
/// predecessor if that place is still free, and is a spare otherwise.
struct NewcomerPlan {
    let state: ClusterState
    let alive: Set<NodeID>
    /// The shards that have slots, plus the lost shards whose recovery from the archive has not yet
    /// reassigned their slots. Such a shard gets its slots back if the recovery ends early, so its
    /// members must stay: one of their disks may be attached again.
    private let serving: Set<ShardID>

    init(state: ClusterState, alive: Set<NodeID>) {
        self.state = state
        self.alive = alive
        let fenced = state.shardRecoveries.filter { $0.phase == .fencing }
            .flatMap { $0.recoveryRequest?.parts ?? [] }
        serving = Set(state.slots.runs.map(\.shard)).union(fenced.map(\.shard))
    }

    /// The entries that could be proposed now, the most urgent first. Propose only one and plan
    /// again, because each affects the others.
    var commands: [ClusterCommand] {
        var commands = displaced.map { ClusterCommand.removeNode($0.id) }
        var spares: [(node: ClusterNode, replicasPerShard: Int)] = []
        for newcomer in state.formation.newcomers where state.arrivals[newcomer.id] == nil {
            guard let node = state.nodes[newcomer.id] else { continue }
            var predecessors = state.predecessors(of: newcomer)
            if Mutant.predecessorForgotten.isPlanted { predecessors = [] }
            for former in predecessors
            where isDispensable(former, isFirst: former.id == predecessors.first?.id) {
                commands.append(.removeNode(former.id))
            }
            guard !state.awaitsFounders, alive.contains(node.id) else { continue }
            // With a spec, a new node is a spare until the planner gives it a role.
            if predecessors.isEmpty, isSpare(node), state.shapingSpec == nil {
                spares.append((node, newcomer.replicasPerShard))
            } else if let command = step(of: node, replacing: predecessors) {
                commands.append(command)
            }
        }
        return commands + (placement(of: spares).map { [$0] } ?? [])
    }

    /// Why the newcomer does not have its role yet, as a clause.
    func text(of newcomer: Newcomer) -> String {
        guard let former = state.predecessors(of: newcomer).first,
            let shard = state.shards[former.shard]
        else { return "this node has joined and is waiting to be assigned a role" }
        let text = "this node replaces member \(former.id.short), which has lost its disk"
        guard isReplaced(shard.primary) else {
            guard !alive.contains(shard.primary) else { return text }
            let advice = serving.contains(shard.id) ? "" : ", or remove member \(former.id.short)"
            return """
                \(text); the primary of shard \(shard.id) (node \(shard.primary.short)) is down; \
                start that node, even with an empty disk\(advice)
                """
        }
        let hasCopy = shard.inSync.contains { state.nodes[$0.node]?.address != NodeAddress.none }
        return hasCopy
            ? "\(text); waiting for a replica to become the primary of shard \(shard.id)"
            : "\(text); no other node is known to have all keys of shard \(shard.id), so "
                + "reattach the disk, force a failover, or run 'emberctl recover shard'"
    }

    // MARK: Replacing

    /// The replacement nodes that are obsolete, because the node that they replaced has returned
    /// and taken its address back. Nothing else would remove them.
    private var displaced: [ClusterNode] {
        state.formation.newcomers.compactMap { state.nodes[$0.id] }.filter { node in
            isReplaced(node.id) && !alive.contains(node.id) && isDispensable(node, isFirst: false)
        }
    }

    /// Whether the dead member can be removed, because its disk cannot hold keys that a shard
    /// needs.
    private func isDispensable(_ node: ClusterNode, isFirst: Bool) -> Bool {
        guard let shard = state.shards[node.shard], state.removalBlockers(of: node).isEmpty else {
            return false
        }
        if !serving.contains(shard.id), isReplaced(shard.primary) { return true }
        // A predecessor other than the first was itself a replacement. It is dispensable if it lost
        // its disk before it was in sync.
        return !isFirst && !shard.isInSync(anyOf: [node.id])
    }

    private func step(
        of node: ClusterNode, replacing predecessors: [ClusterNode]
    ) -> ClusterCommand? {
        guard let former = predecessors.first else { return .formation(.finish(node.id)) }
        if let command = reunion(of: node, replacing: former) { return command }
        if isSpare(node) {
            guard let shard = state.shards[former.shard], isOpen(shard) else { return nil }
            if isRepaired(shard) { return .formation(.finish(node.id)) }
            return .replicate(node.id, shard.id, expecting: shard.epoch)
        }
        // The node has another role, so it holds none of the predecessor's keys. A predecessor in a
        // shard without slots goes first, because nobody would remove it afterwards.
        guard node.shard == former.shard else {
            let isIdle =
                !serving.contains(former.shard) && state.removalBlockers(of: former).isEmpty
            return isIdle ? .removeNode(former.id) : .formation(.finish(node.id))
        }
        // Keep the predecessor until the newcomer is in sync, because its disk may come back and be
        // the only other copy.
        guard state.shards[node.shard]?.isInSync(anyOf: [node.id]) == true else { return nil }
        let removable = predecessors.first { state.removalBlockers(of: $0).isEmpty }
        return removable.map { .removeNode($0.id) } ?? .formation(.finish(node.id))
    }

    /// Whether the shard already has as many live members as the spec asks for. The autopilot would
    /// then remove an added replica again, and it removes the replaced node by itself.
    private func isRepaired(_ shard: Shard) -> Bool {
        guard let spec = state.shapingSpec, serving.contains(shard.id) else { return false }
        let staying = ([shard.primary] + shard.replicas).count {
            alive.contains($0) && !isReplaced($0) && state.nodes[$0]?.isLeaving == false
        }
        return staying >= state.copyCount(by: spec)
    }

    /// Returns a command that moves one replica, so that the replacement node and the other members
    /// of its predecessor's slotless shard end up in one shard again.
    private func reunion(of node: ClusterNode, replacing former: ClusterNode) -> ClusterCommand? {
        // Move nothing while slots are unassigned, because the replicas may have their keys and the
        // shard may get them back. Otherwise the replicas have no keys to serve.
        guard state.slots.isComplete, let old = state.shards[former.shard], isEmpty(old),
            let own = state.shards[node.shard], own.id != old.id
        else { return nil }
        // The replaced node is still the old shard's primary, and a failover may be impossible. So
        // move its replicas to the newcomer's shard.
        if old.primary == former.id {
            guard own.primary == node.id || isEmpty(own), isOpen(own) else { return nil }
            return old.replicas.first.map { .replicate($0, own.id, expecting: own.epoch) }
        }
        // A replica has become the old shard's primary after all, so the replicas that have moved
        // to the newcomer go back.
        guard emptyShard(of: node) != nil, isOpen(old) else { return nil }
        return own.replicas.first.map { .replicate($0, old.id, expecting: old.epoch) }
    }

    // MARK: Growing

    /// The entry that gives one spare its role. Shards with slots are preferred, and then those to
    /// which the node adds a failure domain.
    private func placement(
        of spares: [(node: ClusterNode, replicasPerShard: Int)]
    ) -> ClusterCommand? {
        let shards = state.shards.filter { shard in
            let mayGetSlots = !state.hasDatabases && state.formation.newcomers[shard.primary] == nil
            return isOpen(shard) && (serving.contains(shard.id) || mayGetSlots)
        }
        let pairs = spares.flatMap { spare in
            shards.filter { $0.replicas.count < spare.replicasPerShard }
                .map { (node: spare.node, shard: $0, rank: rank(of: $0, for: spare.node)) }
        }
        guard let best = pairs.min(by: { $0.rank < $1.rank }) else {
            return spares.first.map { .formation(.finish($0.node.id)) }
        }
        return .replicate(best.node.id, best.shard.id, expecting: best.shard.epoch)
    }

    /// The sort key of a shard for a new replica; lower is better. Shards with slots have data to
    /// protect. A member that shares less with the others is less likely to fail with them.
    private func rank(
        of shard: Shard, for node: ClusterNode
    ) -> (lacksSlots: Int, domainOverlap: Int, zoneAndHostOverlap: Int, memberCount: Int) {
        var table = SiteTable()
        let members = ([shard.primary] + shard.replicas).compactMap { state.nodes[$0] }
            .map { table.site(of: $0) }
        let overlap = table.site(of: node).overlap(with: members)
        return (serving.contains(shard.id) ? 0 : 1, overlap.domain, overlap.rest, members.count)
    }

    // MARK: Queries

    /// The shard of which the node is the primary, if it has no slots and is not getting any.
    private func emptyShard(of node: ClusterNode) -> Shard? {
        state.shards[node.shard].flatMap { $0.primary == node.id && isEmpty($0) ? $0 : nil }
    }

    private func isEmpty(_ shard: Shard) -> Bool {
        !serving.contains(shard.id) && state.migration(to: [shard.id]) == nil
    }

    private func isSpare(_ node: ClusterNode) -> Bool {
        emptyShard(of: node)?.replicas.isEmpty == true
    }

    /// Whether a new replica can copy the shard's keys now.
    private func isOpen(_ shard: Shard) -> Bool {
        alive.contains(shard.primary) && !isReplaced(shard.primary)
            && state.arrivals[shard.primary] == nil && shard.replicas.count < Shard.replicaLimit
    }

    private func isReplaced(_ node: NodeID) -> Bool {
        state.nodes[node]?.address == NodeAddress.none
    }
}
