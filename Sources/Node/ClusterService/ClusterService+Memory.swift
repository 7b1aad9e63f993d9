// A dry run compares the keys that a migration moves with the memory of their targets. The targets
// check again as the keys arrive; see `SlotMover+Target.swift`.

import ClusterEngine
import EmberCluster

extension ClusterService {
    /// Adds a blocker for each target that has no room for its keys, and a warning for each one of
    /// which that is not known. Running migrations count as done.
    func compareMemory(
        for migration: MigrationPlan, in view: ClusterView, into plan: inout ChangePlan
    ) async {
        let targets = Set(migration.moves.map(\.target)).subtracting(view.absentShards)
        guard !targets.isEmpty else { return }
        var rooms: [MemoryRoom] = []
        if case .primaries(.rooms(let all))? = try? await control.call(.query(.room, of: targets)) {
            rooms = all.sorted { $0.shard < $1.shard }
        }
        plan.warnings += targets.subtracting(rooms.map(\.shard)).sorted().map { .roomUnknown($0) }
        let limited = Set(rooms.filter { $0.byteCount != nil }.map(\.shard))
        guard !limited.isEmpty else { return }

        let planned = migration.slots
        let running = view.state.movesUnderWay.map {
            SlotMove($0.slots.subtracting(planned), from: $0.source, to: $0.target)
        }
        let moves = (migration.moves + running).filter {
            limited.contains($0.source) || limited.contains($0.target)
        }
        let weights =
            (try? await weighSlots(.memory, of: Set(moves.map(\.source)))) ?? SlotWeights()
        for room in rooms { plan.compare(room, with: moves, weights, in: view.state) }
    }
}

extension ChangePlan {
    fileprivate mutating func compare(
        _ room: MemoryRoom, with moves: [SlotMove], _ weights: SlotWeights, in state: ClusterState
    ) {
        guard let free = room.byteCount else { return }
        let incoming = MigrationPlan(moves.filter { $0.target == room.shard }).slots
        let outgoing = MigrationPlan(moves.filter { $0.source == room.shard }).slots
        let needed = incoming.slots.reduce(0) { $0 + weights[$1] }
        let available = outgoing.slots.reduce(free) { $0 + weights[$1] }
        guard needed > available else {
            if !incoming.subtracting(weights.slots).isEmpty {
                warnings.append(.roomUnknown(room.shard))
            }
            return
        }
        let address = state.shards[room.shard].flatMap { state.nodes[$0.primary] }?.address.resp
        let blocker = Blocker(
            code: .noMemory, subject: "shard:\(room.shard)",
            message: "shard \(room.shard.short) would get \(needed) bytes of keys and has memory "
                + "for \(available); raise --max-memory of \(address ?? "its primary"), of which a "
                + "tenth stays free for its own clients, or move fewer slots")
        blockers.append(.blocked([blocker]))
        warnings.append(.movesInPart(room.shard))
    }
}
