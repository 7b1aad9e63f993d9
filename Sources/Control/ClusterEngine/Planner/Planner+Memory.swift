// Memory limits constrain load balancing, whether load is measured in CPU time or memory. A shard
// above 90 % of its limit gives slots away until it is at 80 %, and no move for load fills a shard
// beyond 80 %. So neither kind of move triggers the other. Evictable keys do not count, because a
// cache is meant to be full.

import EmberCluster

extension Planner {
    private static let nearlyFullPercent = 90
    private static let fillPercent = 80

    /// The bytes that the shard can still receive, as limited by its fullest member. It is
    /// `Int.max` without a limit, and negative if a member is above ``fillPercent``.
    func room(of group: Layout.Group) -> Int {
        group.members.compactMap { readings.memory[$0.id] }
            .map { min($0.room(upTo: Self.fillPercent), $0.diskRoom ?? .max) }.min() ?? .max
    }

    /// Moves slots from the shards that are nearly full to those with room.
    ///
    /// - Returns: Whether load balancing must wait for these moves.
    mutating func relieveMemory(_ shards: ShardTable) -> Bool {
        let full = shards.indices.filter {
            memory(of: shards[$0]).map { $0.room(upTo: Self.nearlyFullPercent) < 0 } ?? false
        }
        guard !full.isEmpty else { return false }
        for index in full {
            differ(.load, shards[index].subject, "\(shards[index].name) is nearly out of memory")
        }
        // Skip the sources of recent moves. A source frees its keys slowly, and until then its
        // memory use would trigger the same move again.
        let sources = Set(self.moves(endedWithin: spec.loadWindow).flatMap(\.sources))
        let givers = full.filter { !sources.contains(shards[$0].id) }
        guard let bytes = readings.slotBytes, !givers.isEmpty else {
            addBlocker(.waiting, .load, wholeCluster, "measuring the memory usage of the shards")
            return true
        }
        var rooms = shards.groups.map { $0.primary.status == .up ? room(of: $0) : 0 }
        let moves = givers.flatMap { relieve($0, shards, bytes, &rooms) }
        if let added = missingShardCount(shards) {
            addBlocker(
                .needsShards, .load, wholeCluster,
                """
                the shards are nearly out of memory; add \(added.of("shard")), or raise the memory \
                limit
                """)
        }
        guard let first = moves.first else { return false }
        move(
            MigrationPlan(moves), for: .load,
            because: "shard \(first.source.short) is nearly out of memory")
        return true
    }

    private func memory(of group: Layout.Group) -> NodeMemory? {
        readings.memory[group.primary.id].flatMap { $0.limit.byteCount > 0 ? $0 : nil }
    }

    /// Chooses the slots that a nearly full shard gives away. Its highest-numbered slots go, in
    /// contiguous ranges, to the shards with the most room. Its largest slot stays, so that no
    /// shard is emptied.
    private mutating func relieve(
        _ index: Int, _ shards: ShardTable, _ bytes: SlotWeights, _ rooms: inout [Int]
    ) -> [SlotMove] {
        let group = shards[index]
        let own = layout.state.slots.slots(of: group.id).intersection(bytes.loaded)
        guard let memory = memory(of: group),
            let largest = own.slots.max(by: { bytes[$0] < bytes[$1] })
        else {
            addBlocker(
                .waiting, .load, group.subject,
                "measuring the memory usage of the slots of \(group.name)")
            return []
        }
        var excess = -memory.room(upTo: Self.fillPercent)
        var given: [Int: SlotSet] = [:]
        var taker = index
        for slot in own.subtracting(restraints.heldSlots).slots.reversed()
        where excess > 0 && slot != largest {
            let size = Int(bytes[slot])
            if rooms[taker] < size { taker = rooms.indices.max { rooms[$0] < rooms[$1] } ?? index }
            guard rooms[taker] >= size else { continue }
            given[taker, default: SlotSet()].insert(slot)
            rooms[taker] -= size
            excess -= size
        }
        if Int(bytes[largest]) > memory.limit.byteCount / 100 * Self.fillPercent {
            addBlocker(
                .hotSlot, .load, "slot:\(largest)",
                """
                slot \(largest) alone uses nearly all memory of \(group.name) and cannot be split; \
                spread its keys over different hash tags
                """)
        } else if given.isEmpty, missingShardCount(shards) == nil {
            addBlocker(
                .noRoom, .load, group.subject,
                """
                \(group.name) is nearly out of memory, and no other shard has enough memory to \
                take slots from it; add a shard, or raise the memory limit
                """)
        }
        return given.sorted { $0.key < $1.key }.map {
            SlotMove($0.value, from: group.id, to: shards[$0.key].id)
        }
    }

    /// How many more shards of average size are needed to hold all keys; nil if none are, or if a
    /// shard's limit is unknown.
    private func missingShardCount(_ shards: ShardTable) -> Int? {
        let all = shards.groups.compactMap(memory)
        guard all.count == shards.count else { return nil }
        // The sum of the limits may not fit into an integer.
        let excess = all.reduce(0) { $0 - Double($1.room(upTo: Self.fillPercent)) }
        let limit = all.reduce(0) { $0 + Double($1.limit.byteCount) } / Double(all.count)
        return excess > 0 ? Int(excess / (limit * Double(Self.fillPercent) / 100)) + 1 : nil
    }
}

extension NodeMemory {
    /// The bytes left until the keys that cannot be evicted take this percentage of the limit.
    fileprivate func room(upTo percent: Int) -> Int {
        limit.byteCount > 0 ? room - limit.byteCount / 100 * (100 - percent) : .max
    }
}
