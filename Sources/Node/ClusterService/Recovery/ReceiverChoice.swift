import ClusterEngine
import EmberCluster
import GossipProtocol

/// Chooses the shards that get the slots of lost shards.
///
/// A spare comes first, because it takes no memory from other shards and restores the cluster's
/// layout. Otherwise the slots are spread over the shards that serve, by their free memory.
struct ReceiverChoice {
    typealias Part = ShardRecoveryRequest.Part
    typealias Receiver = ShardRecoveryRequest.Receiver

    /// The memory that the keys of an average slot need, for the lost shards that were counted.
    var slotByteCounts: [ShardID: Int] = [:]
    private let submission: ShardRecoverySubmission
    private let view: ClusterView
    /// The memory that each node has left for keys, in bytes. Nodes without a limit are missing.
    private var rooms: [NodeID: Int]
    /// The spares that can still be given a role, those with the most memory first.
    private var spares: [ClusterNode] = []
    /// The primaries of shards that have replicas but no slots. Like spares, they can receive all
    /// slots of a lost shard.
    private var idlePrimaries: [ClusterNode] = []
    /// The replicas that each receiver gets. One spare may receive several lost shards.
    private var replicas: [ShardID: [NodeID]] = [:]

    private var state: ClusterState { view.state }

    init(
        for submission: ShardRecoverySubmission, in view: ClusterView, memory: [NodeID: NodeMemory]
    ) {
        self.submission = submission
        self.view = view
        let rooms = memory.filter { $1.limit.byteCount > 0 }
            .mapValues { $0.limit.byteCount - $0.byteCount }
        self.rooms = rooms
        let state = view.state
        // Exclude the spares that another recovery has chosen. They still appear to be free,
        // because they get their slots only once the former owner can no longer be serving them.
        let chosen = state.shardRecoveries.flatMap { $0.recoveryRequest?.receivers ?? [] }
        let free = state.nodes.filter { node in
            state.role(of: node.id) == .primary && !state.holdsKeys(node.shard)
                && state.heldSlots(of: node.shard).isEmpty
                && memory[node.id] != nil && !node.isLeaving
                && state.arrivals[node.id] == nil && state.ownImpairment(of: node.id) == nil
                && state.nodesUnderMaintenance[node.id] == nil
                && !(submission.targets + submission.shards).contains(node.shard)
                && !chosen.contains { $0.shard == node.shard || $0.replicas.contains(node.id) }
        }.sorted { (rooms[$1.id] ?? .max, $0.id) < (rooms[$0.id] ?? .max, $1.id) }
        spares = free.filter { state.isSpare($0.id) }
        idlePrimaries = free.filter { !state.isSpare($0.id) }
    }

    /// Chooses the receivers for each lost shard, and adds the resulting blockers and risks to the
    /// plan.
    mutating func choose(for parts: inout [Part], into plan: inout ChangePlan) throws(ClusterError)
    {
        try checkTargets()
        var taken = SlotSet()
        for index in parts.indices {
            var slots = movingSlots(of: parts[index], among: parts).subtracting(taken)
            taken = taken.union(slots)
            // A slot that was being moved key by key goes to the target of that move, which already
            // has some of its keys.
            for open in state.openSlots where slots.contains(open.slot) {
                guard !submission.shards.contains(open.target) else { continue }
                parts[index].receivers.append(Receiver(open.target, of: SlotSet(open.slot)))
                slots.remove(open.slot)
            }
            guard !slots.isEmpty else { continue }
            let byteCount = slotByteCounts[parts[index].shard] ?? 0
            let shards = targets(ofPart: index, needing: byteCount * slots.count)
            if shards.isEmpty { plan.blockers.append(.noReceiver(for: parts[index].shard)) }
            for var receiver in divide(slots, among: shards) {
                reserve(byteCount * receiver.slots.count, at: receiver.shard, into: &plan)
                if state.newShardsNeedReplica { addReplicas(to: &receiver, upTo: 1) }
                parts[index].receivers.append(receiver)
            }
        }
        // Further replicas get only the spares that no lost shard needs as a primary.
        for index in parts.indices {
            let count = parts[index].nodes.count - 1
            for position in parts[index].receivers.indices {
                addReplicas(to: &parts[index].receivers[position], upTo: count)
            }
        }
        guard submission.source != .empty else { return }
        let all = parts.flatMap(\.receivers)
        for shard in state.shards where state.lacksReplicas(shard) {
            let own = all.filter { $0.shard == shard.id }
            if !own.isEmpty, own.allSatisfy(\.replicas.isEmpty) {
                plan.blockers.append(.lacksReplica(shard.id))
            }
        }
    }

    private func checkTargets() throws(ClusterError) {
        guard submission.targets.count <= 1 || !state.hasDatabases else { throw .oneShard }
        for (position, id) in submission.targets.enumerated() {
            guard let shard = state.shards[id] else { throw .unknownShard(id) }
            guard view.health(of: shard.primary).isPresent, !submission.shards.contains(id) else {
                throw .invalidArgument(
                    pointer: "/target_shard_ids/\(position)",
                    message: "the primary of this shard is down; choose another target")
            }
        }
    }

    /// The slots of a lost shard that need a receiver. Slots that an earlier attempt has assigned
    /// stay where they are, unless their new shard is lost too or the operator names other targets.
    private func movingSlots(of part: Part, among parts: [Part]) -> SlotSet {
        let others = parts.filter { $0.shard != part.shard }
            .reduce(SlotSet()) { $0.union(state.unrecoveredSlots(of: $1.shard)) }
        let staying = state.shards.map(\.id).filter {
            !submission.shards.contains($0)
                && (submission.targets.isEmpty || submission.targets.contains($0))
        }
        let left = staying.reduce(state.unrecoveredSlots(of: part.shard)) {
            $0.subtracting(state.slots.slots(of: $1))
        }
        return state.heldSlots(of: part.shard).subtracting(others).union(left)
    }

    private mutating func targets(ofPart index: Int, needing byteCount: Int) -> [ShardID] {
        let named = submission.targets
        guard named.isEmpty else {
            return named.count == submission.shards.count ? [named[index]] : named
        }
        if let idle = idlePrimaries.first, byteCount <= rooms[idle.id] ?? .max {
            return [idlePrimaries.removeFirst().shard]
        }
        // Collect the candidate shards in the order of their slots.
        var serving: [Shard] = []
        for run in state.slots.runs where !serving.contains(where: { $0.id == run.shard }) {
            guard let shard = state.shards[run.shard] else { continue }
            if view.health(of: shard.primary).isPresent { serving.append(shard) }
        }
        let writable = serving.filter { state.writeRefusal(of: $0) == nil }
        if let best = spares.firstIndex(where: { $0.promotion != .mustNot }) {
            let hasReplica = spares.count > 1 || !state.newShardsNeedReplica
            if hasReplica && byteCount <= rooms[spares[best].id] ?? .max || serving.isEmpty {
                return [spares.remove(at: best).shard]
            }
        }
        let shards = writable.isEmpty ? serving : writable
        let unlimited = shards.filter { rooms[$0.primary] == nil }
        return (unlimited.isEmpty ? shards : unlimited).map(\.id)
    }

    /// Divides the slots among the shards in proportion to their free memory, or equally if any of
    /// them has no memory limit.
    private func divide(_ slots: SlotSet, among shards: [ShardID]) -> [Receiver] {
        let known = shards.compactMap { state.shards[$0].flatMap { rooms[$0.primary] } }
        let weights = (known.count == shards.count ? known : shards.map { _ in 1 })
            .map { Double(max($0, 1)) }
        var rest = slots
        var receivers: [Receiver] = []
        for (position, shard) in shards.enumerated() {
            let fraction = weights[position] / weights[position...].reduce(0, +)
            let share = rest.first(Int((Double(rest.count) * fraction).rounded()))
            rest = rest.subtracting(share)
            if !share.isEmpty { receivers.append(Receiver(shard, of: share)) }
        }
        return receivers
    }

    private mutating func reserve(_ byteCount: Int, at shard: ShardID, into plan: inout ChangePlan)
    {
        guard let primary = state.shards[shard]?.primary, let room = rooms[primary] else { return }
        rooms[primary] = room - byteCount
        guard byteCount > max(room, 0) else { return }
        // The memory estimate can be up to a quarter too high, so the shortage is certain only if
        // four fifths of the estimate do not fit either.
        let isCertain = byteCount / 5 * 4 > room
        let message = """
            shard \(shard.short) would receive about \(byteCount) bytes, but has room for \
            \(max(room, 0)); raise maxmemory, or add a spare node
            """
        plan.add(
            Risk(code: isCertain ? .noMemory : nil, subject: "shard:\(shard)", message: message))
    }

    /// Gives a receiver up to `count` replicas, but only if the receiver is a spare. They come from
    /// other zones and hosts if possible.
    private mutating func addReplicas(to receiver: inout Receiver, upTo count: Int) {
        guard let primary = state.shards[receiver.shard]?.primary, state.isSpare(primary) else {
            return
        }
        while replicas[receiver.shard, default: []].count < count {
            let members = ([primary] + replicas[receiver.shard, default: []])
                .compactMap { state.nodes[$0] }
            func overlap(_ node: ClusterNode) -> (Int, Int) {
                (members.count { $0.zone == node.zone }, members.count { $0.host == node.host })
            }
            guard let best = spares.min(by: { overlap($0) < overlap($1) }) else { return }
            spares.removeAll { $0.id == best.id }
            receiver.replicas.append(best.id)
            replicas[receiver.shard, default: []].append(best.id)
        }
    }
}

extension ClusterError {
    fileprivate static func noReceiver(for shard: ShardID) -> ClusterError {
        .blocked(
            by: .noCandidate, of: "shard:\(shard)",
            message: "no running node can take the slots of shard \(shard.short); add a spare node")
    }
}
