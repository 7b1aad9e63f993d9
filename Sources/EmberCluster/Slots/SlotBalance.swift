extension ClusterState {
    /// The fewest moves after which each shard has its share of the slots, give or take one.
    /// Migrations that go on count as done, and their slots stay out of the plan.
    ///
    /// - Parameters:
    ///   - weights: A shard with weight 2 gets twice as many slots as one with 1, which is that of
    ///     all that are not named.
    ///   - excluded: These shards give all their slots away.
    ///   - untouched: These shards keep what they have, and get nothing.
    ///   - tolerance: No moves while no shard is further from its share than so many percent of it.
    public func balancingPlan(
        weights: [ShardID: Int] = [:], excluding excluded: Set<ShardID> = [],
        leaving untouched: Set<ShardID> = [], tolerance: Int = 0
    ) -> MigrationPlan {
        let isStaying = { (id: ShardID) in !excluded.contains(id) && weights[id] != 0 }
        let held = futureHoldings(leaving: untouched, isStaying).map {
            (id: $0.shard, count: $0.slots.count, slots: $0.movable)
        }
        // Shards with many slots may keep one more, so that less moves.
        let staying = held.filter { isStaying($0.id) }.sorted {
            ($1.count, $0.id) < ($0.count, $1.id)
        }
        guard !staying.isEmpty else { return MigrationPlan([]) }
        var givers = held.filter { !isStaying($0.id) }.map { (id: $0.id, slots: $0.slots) }
        let shares = shares(
            of: held.reduce(0) { $0 + $1.count }, by: staying.map { weights[$0.id] ?? 1 })
        let isBalanced = zip(staying, shares).allSatisfy { shard, share in
            abs(shard.count - share) * 100 <= share * tolerance
        }
        if isBalanced, givers.allSatisfy(\.slots.isEmpty) { return MigrationPlan([]) }
        var takers: [(id: ShardID, count: Int)] = []
        for (shard, share) in zip(staying, shares) {
            let surplus = shard.count - share
            if surplus > 0 { givers.append((shard.id, shard.slots.last(surplus))) }
            if surplus < 0 { takers.append((shard.id, -surplus)) }
        }
        var moves: [SlotMove] = []
        for giver in givers {
            var left = giver.slots
            while !left.isEmpty, let taker = takers.last {
                let moved = left.last(taker.count)
                left = left.subtracting(moved)
                moves.append(SlotMove(moved, from: giver.id, to: taker.id))
                takers[takers.count - 1].count -= moved.count
                if takers[takers.count - 1].count == 0 { takers.removeLast() }
            }
        }
        return MigrationPlan(moves)
    }

    /// The slots of each shard when the migrations that go on are through.
    func futureHoldings(
        leaving untouched: Set<ShardID>, _ isStaying: (ShardID) -> Bool
    ) -> [SlotHolding] {
        var future = slots
        var moving = SlotSet()
        // A shard that has to give everything away cannot leave that to jobs that may be cancelled.
        for move in movesUnderWay where isStaying(move.source) {
            future.assign(move.slots, to: move.target)
            moving = moving.union(move.slots)
        }
        return shards.filter { !untouched.contains($0.id) }.map { shard in
            let slots = future.slots(of: shard.id)
            return SlotHolding(
                shard: shard.id, slots: slots, movable: slots.subtracting(moving))
        }
    }

    /// The state when the running migrations and the plan are through.
    package func projected(after plan: MigrationPlan) -> ClusterState {
        var state = self
        for move in movesUnderWay + plan.moves { state.slots.assign(move.slots, to: move.target) }
        state.jobs = OrderedTable()
        return state
    }

    /// The first running migration that brings slots to one of the shards.
    package func migration(to shards: [ShardID]) -> JobID? {
        jobs.first { job in
            guard job.status == .running, case .migration(let plan) = job.kind else { return false }
            return plan.moves.contains { shards.contains($0.target) }
        }?.id
    }

    /// The moves of running migrations, with the slots that have not moved yet.
    public var movesUnderWay: [SlotMove] {
        jobs.flatMap { job -> [SlotMove] in
            guard job.status == .running, case .migration(let plan) = job.kind else { return [] }
            return plan.moves.map {
                SlotMove(remaining(of: $0), from: $0.source, to: $0.target)
            }
        }
    }

    /// Divides a number by the method of the largest remainder. Of equals the first gets more.
    private func shares(of count: Int, by weights: [Int]) -> [Int] {
        let sum = weights.reduce(0, +)
        var shares = weights.map { count * $0 / sum }
        let order = weights.indices.sorted {
            let left = count * weights[$0] % sum
            let right = count * weights[$1] % sum
            return (right, $0) < (left, $1)
        }
        for position in order.prefix(count - shares.reduce(0, +)) { shares[position] += 1 }
        return shares
    }
}

/// The slots of a shard before they are spread anew.
struct SlotHolding {
    let shard: ShardID
    let slots: SlotSet
    /// Without slots on their way.
    let movable: SlotSet
}

extension SlotSet {
    /// The highest slots, at most so many.
    fileprivate func last(_ count: Int) -> SlotSet {
        var result = SlotSet()
        for slot in Array(slots).suffix(count) { result.insert(slot) }
        return result
    }
}
