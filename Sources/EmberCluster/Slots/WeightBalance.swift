extension ClusterState {
    /// A plan with few moves, after which each shard has about its share of the total weight of all
    /// slots.
    ///
    /// An empty slot weighs a little, so that slots without keys are spread by their number. A slot
    /// that is heavier than any share gets a shard for itself. The other parameters are those of
    /// ``balancingPlan(weights:excluding:leaving:tolerance:)``.
    public func balancingPlan(
        by load: SlotWeights, weights: [ShardID: Int] = [:], excluding excluded: Set<ShardID> = [],
        leaving untouched: Set<ShardID> = [], tolerance: Int = 0
    ) -> MigrationPlan {
        balancingPlan(
            by: load, weights: weights, excluding: excluded, leaving: untouched,
            tolerance: tolerance, rules: BalanceRules())
    }

    /// Plans a balance by weight under additional constraints.
    package func balancingPlan(
        by load: SlotWeights, weights: [ShardID: Int] = [:], excluding excluded: Set<ShardID> = [],
        leaving untouched: Set<ShardID>, tolerance: Int, rules: BalanceRules
    ) -> MigrationPlan {
        let isStaying = { (id: ShardID) in !excluded.contains(id) && weights[id] != 0 }
        let holdings = futureHoldings(leaving: untouched, isStaying)
        var staying = holdings.filter { isStaying($0.shard) }
        guard !staying.isEmpty else { return MigrationPlan([]) }
        let load = PositiveWeights(load)
        func weight(_ holding: SlotHolding) -> Double { Double(weights[holding.shard] ?? 1) }
        let sums = Dictionary(uniqueKeysWithValues: holdings.map { ($0.shard, load[$0.slots]) })
        var total = holdings.reduce(0) { $0 + sums[$1.shard, default: 0] }
        var rules = rules

        // 1) A slot that is heavier than any shard's share gets a shard to itself. Choose among the
        //    shards with the largest share, and prefer the slot's current owner.
        let largest = staying.map(weight).max() ?? 1
        let share = total * largest / staying.map(weight).reduce(0, +)
        var moves: [SlotMove] = []
        var alone = SlotSet()
        for (slot, owner) in load.slots(above: share * (1 + Double(tolerance) / 100), of: holdings)
        {
            // Higher is better. The owner needs no move, and a light shard has less to give away.
            func rank(_ holding: SlotHolding) -> (weight: Double, isOwner: Int, negatedLoad: Double)
            {
                (weight(holding), holding.shard == owner ? 1 : 0, -sums[holding.shard, default: 0])
            }
            let candidates = staying.filter { $0.shard == owner || rules.admits(slot, $0.shard) }
            guard staying.count > 1, let target = candidates.max(by: { rank($0) < rank($1) })?.shard
            else { continue }
            if target != owner {
                moves.append(SlotMove(SlotSet(slot), from: owner, to: target))
                let byteCount = rules.byteCount(of: slot)
                rules.rooms[target]? -= byteCount
            }
            staying.removeAll { $0.shard == target }
            alone.insert(slot)
            total -= load[slot]
        }

        // 2) The other shards share the rest.
        let sum = staying.map(weight).reduce(0, +)
        var spread = WeightSpread(load, tolerance: tolerance, rules)
        for holding in staying {
            spread.add(
                holding.without(alone, pinning: rules.pinned), share: total * weight(holding) / sum)
        }
        let takers = Set(staying.map(\.shard))
        let leaving = holdings.filter { !takers.contains($0.shard) }
            .map { $0.without(alone, pinning: rules.pinned) }
        if leaving.allSatisfy(\.movable.isEmpty), spread.isEven(within: Double(tolerance)) {
            return MigrationPlan(moves)
        }
        for holding in leaving { spread.giveAll(of: holding) }
        spread.even()
        if rules.mayDisplace { spread.displace() }
        return MigrationPlan(moves + spread.moves)
    }

    /// The shards that weigh more than their shares allow. The parameters are those of
    /// ``balancingPlan(by:weights:excluding:leaving:tolerance:)``.
    package func overloads(
        by load: SlotWeights, weights: [ShardID: Int], leaving untouched: Set<ShardID>,
        tolerance: Int
    ) -> [Overload] {
        let ids = shards.map(\.id).filter { !untouched.contains($0) && weights[$0] != 0 }
        let sums = ids.map { slots.slots(of: $0).slots.reduce(0) { $0 + Double(load[$1]) } }
        let total = sums.reduce(0, +)
        let unit = total / Double(ids.reduce(0) { $0 + (weights[$1] ?? 1) })
        // A plan only gets within about 1 % of the shares, whatever its tolerance. So an excess of
        // up to 2 % is never reported.
        let factor = 1 + Double(max(tolerance, 2)) / 100
        return zip(ids, sums).compactMap { id, sum in
            let share = unit * Double(weights[id] ?? 1)
            guard sum > share * factor else { return nil }
            let heaviest = slots.slots(of: id).slots.first { Double(load[$0]) > share }
            return Overload(
                shard: id, percentOfShare: Int(sum * 100 / share),
                slot: heaviest.map { ($0, Int(Double(load[$0]) * 100 / total)) })
        }
    }
}

/// The constraints and the extent of a balance by weight.
package struct BalanceRules: Sendable {
    /// These slots stay where they are.
    package var pinned = SlotSet()
    /// The memory of each slot; nil if it is not known.
    package var bytes: SlotWeights?
    /// The bytes that each shard may receive. Slots that a shard gives away do not add to this,
    /// because those moves may run last. A shard that is not listed has no limit.
    package var rooms: [ShardID: Int] = [:]
    /// Whether a heavy slot may go to a shard that must give away light slots to make room for it.
    /// This moves more slots.
    package var mayDisplace = false

    package init() {}

    fileprivate func byteCount(of slot: HashSlot) -> Int { Int(bytes?[slot] ?? 0) }

    fileprivate func admits(_ slot: HashSlot, _ shard: ShardID) -> Bool {
        !pinned.contains(slot) && byteCount(of: slot) <= rooms[shard] ?? .max
    }
}

/// A shard that weighs more than its share.
package struct Overload: Sendable {
    package let shard: ShardID
    package let percentOfShare: Int
    /// A slot that alone is heavier than the share, with its part of the weight of all shards.
    package let slot: (id: HashSlot, percentOfAll: Int)?
}

extension SlotHolding {
    fileprivate func without(_ others: SlotSet, pinning pinned: SlotSet) -> SlotHolding {
        SlotHolding(
            shard: shard, slots: slots.subtracting(others),
            movable: movable.subtracting(others).subtracting(pinned))
    }
}

/// Chooses the slots that go from heavy shards to light ones.
private struct WeightSpread {
    private struct Shard {
        let id: ShardID
        let share: Double
        /// The shard's weight minus its share; negative if it is below its share.
        var surplus: Double
        /// The slots that it may give.
        var slots: SlotSet
        /// The bytes that it may still get.
        var room: Int
    }

    private let load: PositiveWeights
    private let rules: BalanceRules
    /// Heavy slots that were moved to a shard which must give away light slots in return. They are
    /// not moved again.
    private var placed = SlotSet()
    /// How far a shard may remain from its share, in percent. It is less than the tolerance, so
    /// that the next small change does not make slots move again.
    private let rest: Double
    private var shards: [Shard] = []
    /// Position of the shard that gets slots. It stays the same as long as they fit, so that the
    /// slot map has few ranges.
    private var taker = 0
    /// The shards that the moved slots come from.
    private var sources: [HashSlot: ShardID] = [:]

    /// The maximum number of balancing rounds. One may not be enough, because a shard that has
    /// given slots away can later receive more than its share.
    private static let roundLimit = 5

    init(_ load: PositiveWeights, tolerance: Int, _ rules: BalanceRules) {
        self.load = load
        self.rules = rules
        rest = max(1, Double(tolerance) / 2)
    }

    /// The resulting moves. A slot that was reassigned several times moves once, from its original
    /// shard to its final one.
    var moves: [SlotMove] {
        shards.flatMap { shard in
            let moved = shard.slots.slots.filter { sources[$0] ?? shard.id != shard.id }
            return Dictionary(grouping: moved) { sources[$0] ?? shard.id }.map { source, slots in
                var set = SlotSet()
                for slot in slots { set.insert(slot) }
                return SlotMove(set, from: source, to: shard.id)
            }
        }.sorted { ($0.source, $0.target) < ($1.source, $1.target) }
    }

    mutating func add(_ holding: SlotHolding, share: Double) {
        shards.append(
            Shard(
                id: holding.shard, share: share, surplus: load[holding.slots] - share,
                slots: holding.movable, room: rules.rooms[holding.shard] ?? .max))
    }

    func isEven(within percent: Double) -> Bool {
        shards.allSatisfy { abs($0.surplus) * 100 <= $0.share * percent }
    }

    /// Gives all movable slots of a leaving shard to the shards that are furthest below their
    /// shares.
    mutating func giveAll(of holding: SlotHolding) {
        for slot in holding.movable.slots {
            findTaker(for: slot)
            if fits(slot, into: taker) { move(slot, from: holding.shard) }
        }
    }

    /// Shards give slots until all are near enough to their shares.
    mutating func even() {
        for _ in 0..<Self.roundLimit {
            let before = shards.map(\.slots)
            for giver in shards.indices where shards[giver].surplus > 0 {
                giveHeavySlots(of: giver)
                giveLightSlots(of: giver)
            }
            if shards.map(\.slots) == before { return }
        }
    }

    /// Handles a shard that is left with several heavy slots, none of which fits into what other
    /// shards lack. One of those slots goes to the shard that can best make room by giving away
    /// light slots.
    mutating func displace() {
        for _ in 0..<Self.roundLimit {
            // The load that each shard would still have after giving away all its light slots.
            var heavyLoads = shards.map { shard in
                shard.slots.slots.reduce(shard.share + shard.surplus) {
                    load[$1] < shard.share / 10 ? $0 - load[$1] : $0
                }
            }
            let before = placed.count
            for giver in shards.indices
            where heavyLoads[giver] > shards[giver].share + slack(of: giver) {
                displaceSlot(of: giver, &heavyLoads)
            }
            if placed.count == before { return }
            even()
        }
    }

    private mutating func displaceSlot(of giver: Int, _ heavyLoads: inout [Double]) {
        var best: (slot: HashSlot, taker: Int, peak: Double)?
        for slot in shards[giver].slots.slots where load[slot] >= shards[giver].share / 10 {
            let takers = shards.indices.filter { fits(slot, into: $0) }
            guard let taker = takers.min(by: { heavyLoads[$0] < heavyLoads[$1] }) else { continue }
            let peak = max(heavyLoads[giver] - load[slot], heavyLoads[taker] + load[slot])
            if peak < best?.peak ?? heavyLoads[giver] - slack(of: giver) {
                best = (slot, taker, peak)
            }
        }
        guard let best else { return }
        taker = best.taker
        heavyLoads[giver] -= load[best.slot]
        heavyLoads[taker] += load[best.slot]
        placed.insert(best.slot)
        give(best.slot, of: giver)
    }

    private func fits(_ slot: HashSlot, into shard: Int) -> Bool {
        rules.byteCount(of: slot) <= shards[shard].room
    }

    private func mustGive(_ giver: Int) -> Bool {
        shards[giver].surplus > 0
            && (shards[giver].surplus > slack(of: giver)
                || shards.indices.contains { -shards[$0].surplus > slack(of: $0) })
    }

    private func slack(of shard: Int) -> Double { shards[shard].share * rest / 100 }

    /// The weight from which a slot of this shard counts as heavy, and is chosen individually.
    private func heaviness(at giver: Int) -> Double { shards[giver].surplus / 10 }

    /// Gives away heavy slots, because a few of them may be enough. Each step takes the slot that
    /// fits best, and never one that would merely swap the giver's surplus and the taker's deficit.
    private mutating func giveHeavySlots(of giver: Int) {
        let limit = heaviness(at: giver)
        var heavy = shards[giver].slots.slots.filter { load[$0] >= limit && !placed.contains($0) }
        while mustGive(giver), let least = heavy.map(rules.byteCount).min() {
            chooseTaker(withRoomFor: least)
            let surplus = shards[giver].surplus
            let lack = -shards[taker].surplus
            let most = min(
                surplus + max(slack(of: giver), surplus * 0.9),
                lack + max(slack(of: taker), surplus * 0.9), (surplus + lack) * 0.95)
            let ideal = min(surplus, lack)
            let best = heavy.indices.filter {
                load[heavy[$0]] <= most && fits(heavy[$0], into: taker)
            }.min {
                abs(load[heavy[$0]] - ideal) < abs(load[heavy[$1]] - ideal)
            }
            guard let best else { return }
            give(heavy.remove(at: best), of: giver)
        }
    }

    /// Gives away light slots from the highest down, so that the moved slots form few ranges. Empty
    /// slots move along with their neighbours, but the loop stops when too little weight is left to
    /// make a difference.
    private mutating func giveLightSlots(of giver: Int) {
        let limit = heaviness(at: giver)
        let slots = shards[giver].slots.slots.filter { load[$0] < limit }
        var remaining = slots.reduce(0) { $0 + load.known($1) }
        for slot in slots.reversed() {
            guard mustGive(giver), load.isEmpty || remaining * 20 > shards[giver].surplus else {
                return
            }
            remaining -= load.known(slot)
            findTaker(for: slot)
            if lacks(slot) { give(slot, of: giver) }
        }
    }

    /// Whether the receiving shard can take the slot without exceeding its share.
    private func lacks(_ slot: HashSlot) -> Bool {
        load[slot] <= -shards[taker].surplus && fits(slot, into: taker)
    }

    private mutating func findTaker(for slot: HashSlot) {
        if !lacks(slot) { chooseTaker(withRoomFor: rules.byteCount(of: slot)) }
    }

    private mutating func chooseTaker(withRoomFor byteCount: Int) {
        var least = Double.infinity
        for index in shards.indices
        where shards[index].surplus < least && shards[index].room >= byteCount {
            taker = index
            least = shards[index].surplus
        }
    }

    private mutating func give(_ slot: HashSlot, of giver: Int) {
        shards[giver].slots.remove(slot)
        shards[giver].surplus -= load[slot]
        move(slot, from: shards[giver].id)
    }

    private mutating func move(_ slot: HashSlot, from source: ShardID) {
        if sources[slot] == nil { sources[slot] = source }
        shards[taker].slots.insert(slot)
        shards[taker].surplus += load[slot]
        shards[taker].room -= rules.byteCount(of: slot)
    }
}

/// The weights of all slots, none of them 0.
private struct PositiveWeights {
    private let load: SlotWeights
    private let lightest: Double
    /// Whether no slot weighs anything.
    let isEmpty: Bool

    init(_ load: SlotWeights) {
        self.load = load
        let sum = SlotSet.all.slots.reduce(0) { $0 + Double(load[$1]) }
        isEmpty = sum == 0
        lightest = max(1, sum) / Double(HashSlot.count) / 100
    }

    /// The measured weight of the slot, without the small amount that is added to every slot.
    func known(_ slot: HashSlot) -> Double { Double(load[slot]) }

    /// The movable slots that are heavier than the limit, the heaviest first.
    func slots(
        above limit: Double, of holdings: [SlotHolding]
    ) -> [(slot: HashSlot, owner: ShardID)] {
        holdings.flatMap { holding in
            holding.movable.slots.filter { known($0) > limit }.map { ($0, holding.shard) }
        }.sorted { (known($1.0), $0.0) < (known($0.0), $1.0) }
    }

    subscript(slot: HashSlot) -> Double { known(slot) + lightest }

    subscript(slots: SlotSet) -> Double { slots.slots.reduce(0) { $0 + self[$1] } }
}
