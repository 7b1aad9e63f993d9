// The third goal: the number of shards with slots is what the spec says. A new shard is formed from
// spares, and gets slots when it has all its members. A surplus shard is emptied and then
// dissolved.

import EmberCluster

extension Planner {
    mutating func noteShardCount() {
        guard let wanted = spec.shardCount else { return }
        let count = layout.serving.count
        let isGrowing = view.state.jobs.contains { job in
            guard job.status == .running, case .migration = job.kind else { return false }
            if case .step(.shards, _)? = job.purpose { return true } else { return false }
        }
        if count != wanted {
            differ(
                .shards, wholeCluster,
                "the cluster has \(count.of("shard")), but the spec requires \(wanted)")
        } else if isGrowing {
            differ(.shards, wholeCluster, "slots are being migrated to new shards")
        } else {
            for group in layout.groups where !group.isServing {
                differ(.shards, group.subject, "\(group.name) has replicas but no slots")
            }
        }
    }

    mutating func keepShardCount() {
        layout.finishMoves()
        let count = layout.serving.count
        let wanted = spec.shardCount ?? count
        let reason = "the spec requires \(wanted.of("shard"))"
        if count > wanted { empty(count - wanted, because: reason) }
        let kept = keepIdleGroups(upTo: wanted - count, because: reason)
        if count < wanted { form(wanted - count, from: kept, because: reason) }
        removeLostSpares()
        layout.groups.removeEmptyGroups()
    }

    // MARK: Fewer

    /// Plans a migration that empties `count` shards. Shards that lack copies are chosen first, so
    /// that no key ends up with fewer copies. Then come shards with leaving members, and shards
    /// with few slots.
    private mutating func empty(_ count: Int, because reason: String) {
        func rank(
            _ group: Layout.Group
        ) -> (presentCount: Int, stayingCount: Int, slotCount: Int, id: ShardID) {
            let presentCount = min(copyCount, group.members.count { $0.status != .lost })
            return (presentCount, group.stayingCount, group.slotCount, group.id)
        }
        let groups = layout.groups.filter(\.isServing).sorted { rank($0) < rank($1) }
        let emptied = Set(groups.prefix(count).map(\.id))
        let moves = balancingMoves(among: groups, excluding: emptied)
        var migration = MigrationPlan(moves.filter { emptied.contains($0.source) })
        migration.drained = emptied.sorted()
        move(migration, for: .shards, because: reason)
    }

    /// Turns the members of a shard without slots into spares. The empty group stays in the layout,
    /// so that the indices of the other groups remain valid.
    mutating func dissolve(_ index: Int, for goal: Goal, because reason: String) {
        for replica in layout.groups[index].replicas {
            drop(replica.id, from: index, for: goal, because: reason)
        }
        var primary = layout.groups[index].members.removeFirst()
        primary.isTouched = true
        layout.spares.append(primary)
    }

    // MARK: More

    /// Dissolves the shards without slots that cannot get all their members, or are not needed. If
    /// the spec has no shard count, such shards belong to the operator, and only lose members that
    /// are gone.
    ///
    /// - Returns: The indices of the groups that are kept.
    private mutating func keepIdleGroups(upTo missing: Int, because reason: String) -> [Int] {
        let idle = layout.idle.filter { !layout.groups[$0].members.isEmpty }.sorted {
            (layout.groups[$1].stayingCount, $0) < (layout.groups[$0].stayingCount, $1)
        }
        let limit = spec.shardCount == nil ? idle.count : min(missing, freeCount / copyCount)
        var kept: [Int] = []
        for index in idle {
            let primary = layout.groups[index].primary
            if primary.isUsable, kept.count < limit {
                kept.append(index)
                trim(index)
            } else if primary.status != .away {
                dissolve(index, for: spec.shardCount == nil ? .copies : .shards, because: reason)
            }
        }
        return kept
    }

    /// The number of nodes available for new shards. One spare is held back for each shard member
    /// that is temporarily down, in case it does not return.
    private var freeCount: Int {
        let idle = layout.idle.flatMap { layout.groups[$0].members }
        return max(0, (layout.spares + idle).count(where: \.isUsable) - layout.awayCount)
    }

    private mutating func form(_ missing: Int, from kept: [Int], because reason: String) {
        let freeCount = freeCount
        var forming = kept
        while forming.count < min(missing, freeCount / copyCount), let index = beginGroup() {
            forming.append(index)
        }
        for count in 1..<copyCount {
            for index in forming where layout.groups[index].stayingCount == count {
                let demand = memberCounts(ofPartial: forming)
                guard let spare = bestSpare(for: layout.groups[index], demand: demand) else {
                    break
                }
                add(spare: spare, to: index, for: .shards, because: reason)
            }
        }
        let whole = forming.map { layout.groups[$0] }.filter { $0.stayingCount >= copyCount }
        if whole.count < missing {
            explainMissingShards(forming, lack: missing * copyCount - freeCount)
        }
        guard !whole.isEmpty else { return }
        let new = Set(whole.map(\.id))
        let moves = balancingMoves(among: layout.groups.filter(\.isServing) + whole)
        move(MigrationPlan(moves.filter { new.contains($0.target) }), for: .shards, because: reason)
        // A spare is already a shard of one node, so a new group that got neither replicas nor
        // slots becomes a spare again without a step.
        for index in forming where !layout.groups[index].isServing {
            guard layout.groups[index].replicas.isEmpty else { continue }
            layout.spares.append(layout.groups[index].members.removeFirst())
        }
    }

    /// For each failure domain, its staying members in those of these groups that still lack some.
    private func memberCounts(ofPartial indices: [Int]) -> [Int] {
        var counts = [Int](repeating: 0, count: layout.nameCount)
        for index in indices where layout.groups[index].stayingCount < copyCount {
            for member in layout.groups[index].members where member.isStaying {
                counts[member.domain] += 1
            }
        }
        return counts
    }

    /// Adds the blocker that says why not all new shards can be formed.
    ///
    /// - Parameter lack: How many nodes the new shards need beyond the free ones.
    private mutating func explainMissingShards(_ forming: [Int], lack: Int) {
        let spares = layout.spares.filter(\.isUsable)
        let partial = forming.map { layout.groups[$0] }.filter { $0.stayingCount < copyCount }
        var links = partial.compactMap { cutLink(againstAdding: spares, to: $0) }
        links += spares.compactMap { view.cutLink(againstPromoting: $0.id) }
        if lack <= 0, let link = links.first {
            return addBlocker(
                by: link, .shards, wholeCluster, "the spare nodes cannot form a new shard")
        }
        addBlocker(.needsNodes, .shards, wholeCluster, "the cluster needs \(more(max(1, lack)))")
    }

    /// Starts a new shard in the model, with the best spare as its primary. Returns its index; nil
    /// if no spare is suitable.
    private mutating func beginGroup() -> Int? {
        guard let best = bestSpare(for: nil),
            let shard = layout.state.nodes[layout.spares[best].id]?.shard
        else { return nil }
        let primary = layout.spares.remove(at: best)
        layout.groups.append(
            Layout.Group(
                id: shard, members: [primary], slotCount: 0, isServing: false,
                isChanging: primary.isTouched))
        return layout.groups.count - 1
    }

    /// The moves that give these groups equal numbers of slots.
    private func balancingMoves(
        among groups: [Layout.Group], excluding excluded: Set<ShardID> = []
    ) -> [SlotMove] {
        let others = Set(layout.state.shards.map(\.id)).subtracting(groups.map(\.id))
        return layout.state.balancingPlan(excluding: excluded, leaving: others).moves
    }
}
