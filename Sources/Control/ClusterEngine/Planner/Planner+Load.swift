// The last goal: the shards have about the same load. Memory is a limit, and comes first; see
// `Planner+Memory.swift`.
//
// Slots move when a shard is above the threshold in every report of a window. The moves aim for an
// imbalance of a quarter of the threshold, so that the next small change in load moves nothing.

@_spi(Mutants) package import EmberCluster

extension Planner {
    mutating func balanceLoad() {
        guard !isBusyWithOtherMoves() else { return }
        let shards = ShardTable(layout)
        guard !relieveMemory(shards), shards.count > 1 else { return }
        guard let load = readings.load else {
            return addBlocker(
                .waiting, .load, wholeCluster,
                """
                the autopilot measures the load for \(spec.loadWindow.wholeMilliseconds / 1_000) s \
                before it moves slots to balance the load
                """)
        }
        let typical = ShardLoads(load, shards, held: restraints.heldSlots)
        // Also check the latest report, because the median stays high for half a window after the
        // load has ended.
        let latest = ShardLoads(
            readings.loadReports.last ?? load, or: load, shards, held: restraints.heldSlots)
        guard !typical.isIdle(by: spec.measure), !latest.isIdle(by: spec.measure) else { return }
        var overloaded = shards.indices.filter { typical.isOverloaded($0, beyond: threshold) }
        var hot = shards.indices.filter { typical.hasHotSlot($0, beyond: threshold) }
        for report in readings.loadReports where !overloaded.isEmpty || !hot.isEmpty {
            let loads = ShardLoads(report, or: load, shards, held: restraints.heldSlots)
            overloaded.removeAll { !loads.isOverloaded($0, beyond: threshold) }
            hot.removeAll { !loads.hasHotSlot($0, beyond: threshold) }
        }
        for index in Set(overloaded + hot).sorted() {
            // A hot slot alone is reported as advice, because moving slots cannot fix it. Only the
            // application can.
            differ(
                .load, shards[index].subject, typical.clause(on: index, shards, spec.measure),
                isAdvice: !overloaded.contains(index))
        }
        if !overloaded.isEmpty { spread(load, typical, from: overloaded, shards) }
        for index in hot { reportHotSlot(of: index, typical) }
    }

    private var threshold: Double {
        if Mutant.loadLacksThreshold.isPlanted { return 0 }
        return Double(spec.thresholdPercent) / 100
    }

    /// Whether running migrations or earlier steps are about to change the loads of the shards.
    /// Steps that the autopilot only advises do not delay automatic balancing, because they may
    /// never be taken.
    private mutating func isBusyWithOtherMoves() -> Bool {
        if view.state.jobs.contains(where: { $0.status == .running && $0.isForLoad }) {
            differ(.load, wholeCluster, "slots are being migrated to balance the load")
        }
        let state = view.state
        return layout.isMoving
            || plan.steps.contains {
                state.isAutomatic($0.goal, by: spec) || !state.isAutomatic(.load, by: spec)
            }
    }

    /// The migrations that have ended a short while ago.
    func moves(endedWithin span: Duration) -> [PlannerMemory.Move] {
        view.state.automation.memory.moves.filter { $0.end.age(at: view.wallMilliseconds) < span }
    }

    // MARK: Moves

    private mutating func spread(
        _ load: SlotWeights, _ loads: ShardLoads, from overloaded: [Int], _ shards: ShardTable
    ) {
        let rooms = shards.groups.map(room)
        var rules = BalanceRules()
        rules.pinned = restraints.heldSlots.union(coolingSlots)
        rules.bytes = spec.measure == .memory ? readings.slotBytes ?? load : readings.slotBytes
        rules.mayDisplace = true
        // Leave out lightly loaded shards that have no room. Counting them would make the target
        // loads of the other shards too small.
        let usual = rules.bytes?.meanOfLoaded ?? 0
        let full = shards.indices.filter { rooms[$0] <= usual && loads.sums[$0] < loads.mean }
        var untouched = Set(layout.state.shards.map(\.id))
        for index in shards.indices where !full.contains(index) {
            untouched.remove(shards[index].id)
            rules.rooms[shards[index].id] = rooms[index] > 0 ? rooms[index] : -1
        }
        let migration = layout.state.balancingPlan(
            by: load, leaving: untouched, tolerance: spec.thresholdPercent / 2, rules: rules)
        guard isWorthwhile(migration, load, loads, overloaded, shards) else {
            let largest = rules.bytes?.heaviest ?? 0
            let lacksRoom = zip(loads.sums, rooms).contains { $0 < loads.mean && $1 <= largest }
            for index in overloaded { explainOverload(of: index, loads, shards, lacksRoom) }
            return
        }
        let worst = overloaded.max { loads.sums[$0] < loads.sums[$1] } ?? 0
        move(migration, for: .load, because: loads.clause(on: worst, shards, spec.measure))
    }

    /// The slots that were recently moved to balance the load. They are not moved again until the
    /// cooldown is over.
    private var coolingSlots: SlotSet {
        moves(endedWithin: spec.cooldown).filter { $0.origin == .load }
            .reduce(SlotSet()) { $0.union($1.slots) }
    }

    /// Whether the migration helps enough: an overloaded shard must lose at least half of the
    /// threshold, and no shard may end up above the present peak.
    private func isWorthwhile(
        _ migration: MigrationPlan, _ load: SlotWeights, _ loads: ShardLoads, _ overloaded: [Int],
        _ shards: ShardTable
    ) -> Bool {
        var after = loads.sums
        for move in migration.moves {
            guard let target = shards.positions[move.target] else { continue }
            for slot in move.slots.slots {
                after[shards.owner(of: slot)] -= Double(load[slot])
                after[target] += Double(load[slot])
            }
        }
        return overloaded.contains { loads.sums[$0] - after[$0] >= loads.mean * threshold / 2 }
            && after.max() ?? 0 <= loads.sums.max() ?? 0
    }

    // MARK: Blockers

    private mutating func explainOverload(
        of index: Int, _ loads: ShardLoads, _ shards: ShardTable, _ lacksRoom: Bool
    ) {
        let group = shards[index]
        if !coolingSlots.intersection(layout.state.slots.slots(of: group.id)).isEmpty {
            addBlocker(
                .waiting, .load, group.subject,
                "slots of \(group.name) were moved recently; waiting before moving more")
        } else if lacksRoom {
            addBlocker(
                .noRoom, .load, group.subject,
                """
                cannot move slots away from \(group.name), because the less loaded shards do not \
                have enough memory; add a shard, or raise the memory limit
                """)
        } else if !loads.hasHotSlot(index, beyond: threshold) {
            reportHotSlot(of: index, loads)
        }
    }

    private mutating func reportHotSlot(of index: Int, _ loads: ShardLoads) {
        guard let (slot, weight) = loads.heaviest[index] else { return }
        let percent = Int(weight * 100 / (loads.mean * Double(loads.sums.count)))
        addBlocker(
            .hotSlot, .load, "slot:\(slot)",
            """
            slot \(slot) accounts for \(percent) % of the cluster's \(spec.measure.noun) and \
            cannot be split; spread its keys over different hash tags
            """)
    }
}

/// The shards that have slots, and the owner of each slot as a position among them.
struct ShardTable {
    let groups: [Layout.Group]
    let positions: [ShardID: Int]
    private var owners = [Int](repeating: 0, count: HashSlot.count)

    init(_ layout: Layout) {
        groups = layout.groups.filter { $0.slotCount > 0 }
        positions = Dictionary(uniqueKeysWithValues: zip(groups.map(\.id), 0...))
        for (range, shard) in layout.state.slots.runs {
            let indexes = range.start.index..<range.end.index + 1
            let position = positions[shard] ?? 0
            owners.withUnsafeMutableBufferPointer { $0[indexes].update(repeating: position) }
        }
    }

    var count: Int { groups.count }
    var indices: Range<Int> { groups.indices }

    subscript(index: Int) -> Layout.Group { groups[index] }

    func owner(of slot: HashSlot) -> Int { owners[slot.index] }
}

/// The load of each shard in one report, summed over the slots that it has now.
private struct ShardLoads {
    private(set) var sums: [Double]
    private(set) var heaviest: [(slot: HashSlot, weight: Double)?]
    /// The load of the slots that an operator has moved to each shard.
    private var held: [Double]
    private(set) var mean = 0.0

    /// Sums the report up by shard.
    ///
    /// - Parameter typical: The loads to use for slots that are missing from the report.
    init(
        _ report: SlotWeights, or typical: SlotWeights? = nil, _ shards: ShardTable,
        held heldSlots: SlotSet
    ) {
        sums = Array(repeating: 0, count: shards.count)
        held = sums
        heaviest = Array(repeating: nil, count: shards.count)
        for slot in (typical?.loaded.union(report.loaded) ?? report.loaded).slots {
            let weight = Double(report.slots.contains(slot) ? report[slot] : typical?[slot] ?? 0)
            let owner = shards.owner(of: slot)
            sums[owner] += weight
            if heldSlots.contains(slot) { held[owner] += weight }
            if weight > heaviest[owner]?.weight ?? 0 { heaviest[owner] = (slot, weight) }
        }
        mean = sums.reduce(0, +) / Double(shards.count)
    }

    func isIdle(by measure: ClusterSpec.Measure) -> Bool {
        sums.allSatisfy { $0 < measure.idleLimit }
    }

    /// Whether the shard's load exceeds, by more than the threshold, the lowest load that moving
    /// slots could achieve. That is the largest of the mean load, the load of its heaviest slot,
    /// and the load of the slots that an operator has moved there and that must stay.
    func isOverloaded(_ index: Int, beyond threshold: Double) -> Bool {
        sums[index] > max(mean, heaviest[index]?.weight ?? 0, held[index]) * (1 + threshold)
    }

    func hasHotSlot(_ index: Int, beyond threshold: Double) -> Bool {
        heaviest[index]?.weight ?? 0 > mean * (1 + threshold)
    }

    func clause(on index: Int, _ shards: ShardTable, _ measure: ClusterSpec.Measure) -> String {
        """
        \(shards[index].name) is at \(Int(sums[index] * 100 / mean)) % of the average \
        \(measure.noun) per shard
        """
    }
}

extension ClusterSpec.Measure {
    /// The measure that the leader requests from the primaries.
    package var slotMeasure: SlotMeasure { self == .cpu ? .cpu : .memory }

    /// The load below which a shard counts as idle: 5 ms of commands per second (a few thousand
    /// short commands), or 4 MiB. No slots move while all shards are idle.
    fileprivate var idleLimit: Double { self == .cpu ? 5_000_000 : 4 * 1_024 * 1_024 }

    fileprivate var noun: String { self == .cpu ? "CPU time" : "memory" }
}

extension Job {
    fileprivate var isForLoad: Bool {
        if case .step(.load, _)? = purpose { true } else { false }
    }
}

extension SlotWeights {
    fileprivate var heaviest: Int { loaded.slots.reduce(0) { max($0, Int(self[$1])) } }

    fileprivate var meanOfLoaded: Int {
        loaded.slots.reduce(0) { $0 + Int(self[$1]) } / max(1, loaded.count)
    }
}

extension ClusterPlan {
    /// The slots that are named by `hot_slot` blockers.
    package var hotSlots: [HashSlot] { blockers.compactMap(\.hotSlot) }

    /// Adds the names of its hottest keys to the blocker of the slot.
    package mutating func name(_ keys: [String], of slot: HashSlot) {
        guard !keys.isEmpty, let index = blockers.firstIndex(where: { $0.hotSlot == slot }) else {
            return
        }
        let old = blockers[index]
        blockers[index] = Blocker(
            code: old.code, goal: old.goal, subject: old.subject,
            message: "\(old.message); hottest keys: \(keys.joined(separator: ", "))")
    }
}

extension ClusterPlan.Blocker {
    fileprivate var hotSlot: HashSlot? {
        code == .hotSlot ? Int(subject.dropFirst("slot:".count)).flatMap { HashSlot($0) } : nil
    }
}
