extension ClusterState {
    /// The fewest moves after which each shard has its share of the slots, give or take one.
    /// Running migrations count as done, and their slots stay out of the plan.
    ///
    /// - Parameters:
    ///   - weights: The relative share of each shard; 1 for a shard that is not listed. A shard
    ///     with weight 2 gets twice as many slots as a shard with weight 1.
    ///   - excluded: These shards give all their slots away.
    ///   - untouched: These shards keep what they have, and get nothing.
    ///   - tolerance: In percent of a shard's share. Nothing moves if every shard is this close to
    ///     its share.
    public func balancingPlan(
        weights: [ShardID: Int] = [:], excluding excluded: Set<ShardID> = [],
        leaving untouched: Set<ShardID> = [], tolerance: Int = 0
    ) -> MigrationPlan {
        let isStaying = { (id: ShardID) in !excluded.contains(id) && weights[id] != 0 }
        let held = futureHoldings(leaving: untouched, isStaying).map {
            (id: $0.shard, count: $0.slots.count, slots: $0.movable)
        }
        // Sort the shards with the most slots first. If the slots do not divide evenly, these
        // shards keep the extra ones, so that fewer slots move.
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

    /// The slots that each shard will have when the running migrations have finished.
    func futureHoldings(
        leaving untouched: Set<ShardID>, _ isStaying: (ShardID) -> Bool
    ) -> [SlotHolding] {
        var future = slots
        var moving = SlotSet()
        // Ignore running moves from a shard that must give all its slots away. The plan cannot rely
        // on them, because their jobs may be cancelled.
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

    /// The state as it will be when the running migrations and the plan have finished.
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

    /// Divides `count` in proportion to the weights, by the largest remainder method. In a tie, the
    /// earlier share gets more.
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
    /// The slots that a plan may move: those that no running migration is moving.
    let movable: SlotSet
}

extension SlotSet {
    /// The `count` highest slots, or all of them if there are fewer.
    fileprivate func last(_ count: Int) -> SlotSet {
        var result = SlotSet()
        for slot in Array(slots).suffix(count) { result.insert(slot) }
        return result
    }
}
