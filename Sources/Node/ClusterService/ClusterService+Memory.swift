// A plan compares the keys that a migration moves with the memory of their targets. The targets
// check again as the keys arrive; see `SlotMover+Target.swift`.

import ClusterEngine
import EmberCluster

extension ClusterService {
    /// Adds a blocker for each target shard that has too little memory for its new keys, and a
    /// warning for each target whose free memory is unknown. Running migrations count as completed.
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

        let moves = (migration.moves + view.state.movesUnderWay).filter {
            limited.contains($0.source) || limited.contains($0.target)
        }
        let weights =
            (try? await weighSlots(.memory, of: Set(moves.map(\.source)))) ?? SlotWeights()
        let impact = Impact(
            of: .move(migration, weights: weights), in: view, memory: rooms.memory(in: view.state))
        for shard in impact.shards where limited.contains(shard.id) {
            let incoming = shard.slots.subtracting(view.state.slots.slots(of: shard.id))
            if let excess = shard.memory?.excess, excess > 0 {
                plan.block(shard.id, lacking: excess, in: view.state)
            } else if !incoming.subtracting(weights.slots).isEmpty {
                plan.warnings.append(.roomUnknown(shard.id))
            }
        }
    }
}

extension ClusterService {
    /// Adds a warning for each target shard that would evict keys, or whose disk may be too small.
    /// A small disk is not a blocker, because the sizes are estimates, and the target checks its
    /// disk before each batch.
    func warnOfShortages(
        for migration: MigrationPlan, in view: ClusterView, into plan: inout ChangePlan
    ) async {
        let targets = Set(migration.moves.map(\.target)).compactMap { view.state.shards[$0] }
        let members = targets.flatMap { shard -> [NodeID] in [shard.primary] + shard.replicas }
        let memory = await self.memory(of: members, in: view)
        guard memory.values.contains(where: { $0.diskRoom != nil || $0.isCache }),
            let weights = try? await weighSlots(.memory)
        else { return }
        let step = Impact.Step.move(migration, weights: weights)
        for risk in Impact.risks(of: step, in: view, memory: memory)
        where risk.isKeyLoss && !plan.warnings.contains(.risk(risk.message)) {
            plan.add(risk)
        }
        let short = migration.targetsShortOfDisk(weights: weights, memory: memory, in: view.state)
        guard !short.isEmpty else { return }
        plan.warnings.append(
            .risk(
                """
                \(short.names) may run out of disk space for the incoming keys; the migration \
                waits while a primary has no room, and a replica with a full disk falls out of sync
                """))
    }
}

extension [MemoryRoom] {
    /// Models each primary as an empty store whose memory limit is its free room. The limit is at
    /// least 1 byte, because 0 would mean unlimited.
    fileprivate func memory(in state: ClusterState) -> [NodeID: NodeMemory] {
        var memory: [NodeID: NodeMemory] = [:]
        for room in self {
            guard let free = room.byteCount, let shard = state.shards[room.shard] else { continue }
            let limit = NodeMemory.Limit(byteCount: Swift.max(1, Int(clamping: free)))
            memory[shard.primary] = NodeMemory(byteCount: 0, limit: limit)
        }
        return memory
    }
}

extension ChangePlan {
    fileprivate mutating func block(
        _ shard: ShardID, lacking byteCount: Int, in state: ClusterState
    ) {
        let address = state.shards[shard].flatMap { state.address(of: $0.primary) }
        let setting =
            state.settings.parameters["maxmemory"] == nil
            ? "--max-memory of \(address ?? "its primary")" : "the cluster's maxmemory"
        let message = """
            shard \(shard.short) needs \(byteCount) more bytes of memory for the keys that it \
            would receive; raise \(setting) (10% is reserved for client writes), or move fewer \
            slots
            """
        add(Risk(code: .noMemory, subject: "shard:\(shard)", message: message))
        warnings.append(.movesInPart(shard))
    }
}
