// A shard is lost for good, and an operator follows "All nodes of a shard are gone" in
// `disasters.md`.

import ClusterEngine
import ClusterService
import EmberCluster

/// A shard whose nodes never come back.
struct LostShard {
    let id: ShardID
    /// The slots that the log has given to another shard, where they start empty.
    var slots = SlotSet()
    /// When it first did that, in Unix milliseconds.
    var assignedAt = Int64.max

    mutating func note(_ assignments: [SlotAssignment], at time: Int64) {
        for assignment in assignments where assignment.shard != id {
            slots = slots.union(assignment.slots)
            assignedAt = min(assignedAt, time)
        }
    }
}

extension World {
    /// Destroys all nodes of the node's shard. A run loses at most one shard, and never its quorum.
    ///
    /// - Parameter pause: Before each of the operator's steps, in nanoseconds.
    func loseShard(of node: SimNode, pausing pause: Int64) {
        guard let run = storage.archive, run.lostShard == nil, let state = reference?.state,
            let id = node.identity?.node, let shard = state.nodes[id]?.shard
        else { return }
        let victims = nodes.filter { $0.identity.flatMap { state.nodes[$0.node] }?.shard == shard }
        let survivors = nodes.indices.filter { index in !victims.contains { $0.index == index } }
        guard isQuorum(survivors, of: halvesInForce) else { return }
        run.lostShard = LostShard(id: shard)
        counters.lostShards += 1
        victims.forEach(destroy)
        spawn { [self] in
            while !isOver, !hasRemoved(shard) {
                await sleep(max(pause, 10_000_000))
                guard let api = drawContact().flatMap(api(of:)) else { continue }
                try? await takeNextStep(toRemove: shard, through: api.service)
            }
        }
    }

    /// B6: the recipe comes to an end once the other faults are over.
    func finishLostShard() {
        guard let shard = storage.archive?.lostShard?.id, violation == nil else { return }
        let isDone = run(for: 60_000_000_000) { [self] in hasRemoved(shard) }
        if !isDone { fail("B6", "the lost shard \(shard) cannot be removed: \(differences)") }
    }

    /// A node that has just started has applied nothing, so it has no slots either.
    private func hasRemoved(_ shard: ShardID) -> Bool {
        guard let state = reference?.state else { return false }
        return state.slots.isComplete && state.shards[shard] == nil
    }

    /// Unassigns the slots, assigns them to a living shard, or removes the dead nodes. Some
    /// operators remove the nodes before they assign the slots.
    private func takeNextStep(
        toRemove id: ShardID, through service: ClusterService
    ) async throws(ClusterError) {
        let state = try await service.linearizableView().state
        let owned = state.slots.slots(of: id)
        if !owned.isEmpty {
            try await service.unassign(owned)
        } else if let shard = state.shards[id], state.slots.isComplete || faultRandom.chance(200) {
            for node in shard.replicas + [shard.primary] { try await service.removeNode(node) }
        } else if !state.slots.isComplete {
            let slots = state.slots.unassigned
            let target = faultRandom.pick(state.shards.map(\.id).filter { $0 != id })
            try await service.assign([SlotAssignment(shard: target, slots: slots)])
        }
    }
}
