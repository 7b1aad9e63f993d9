// A shard is lost for good, and an operator follows `lost-shard.md`.

import ClusterEngine
import ClusterService
import EmberCluster

/// A shard whose nodes never come back.
struct LostShard {
    let id: ShardID
    /// The slots that have opened empty, or with a backup from before the ``SavedKeys``.
    var emptiedSlots = SlotSet()
    /// When they first did that, in Unix milliseconds.
    var emptiedAt = Int64.max

    mutating func noteEmptying(of slots: SlotSet, at time: Int64) {
        guard !slots.isEmpty else { return }
        emptiedSlots = emptiedSlots.union(slots)
        emptiedAt = min(emptiedAt, time)
    }
}

extension World {
    /// Destroys all nodes of the node's shard. A run loses at most one shard, and never its quorum.
    ///
    /// - Parameter pause: Before the operator's first steps, in nanoseconds.
    func loseShard(of node: SimNode, pausing pause: Int64) {
        guard let run = storage.archive, run.lostShard == nil, let state = reference?.state,
            let id = node.identity?.node, let shard = state.nodes[id]?.shard,
            !state.slots.slots(of: shard).isEmpty
        else { return }
        let victims = nodes.filter { $0.identity.flatMap { state.nodes[$0.node] }?.shard == shard }
        let survivors = nodes.indices.filter { index in !victims.contains { $0.index == index } }
        guard isQuorum(survivors, of: halvesInForce) else { return }
        run.lostShard = LostShard(id: shard)
        counters.lostShards += 1
        victims.forEach(destroy)
        spawn { [self] in await recover(shard, pausing: pause) }
    }

    /// The recovery comes to an end once the other faults are over.
    func finishLostShard() {
        guard let shard = storage.archive?.lostShard?.id, violation == nil else { return }
        let isDone = run(for: 60_000_000_000) { [self] in hasRecovered(shard) }
        guard !isDone else { return }
        let job = reference?.state.lastRecovery(of: shard).map { "\($0.status), \($0.phase)" }
        fail(.archiveStuck, "shard \(shard) is not recovered (\(job ?? "no job")): \(differences)")
    }

    /// A node that has just started has applied nothing, so it has no slots either.
    private func hasRecovered(_ shard: ShardID) -> Bool {
        guard let state = reference?.state else { return false }
        return state.slots.isComplete && state.shards[shard] == nil && state.closures.isEmpty
            && state.shardRecoveries.isEmpty
    }

    /// Repeats the request until the recovery has succeeded. Some operators first unassign the
    /// slots by hand, some cancel their first attempt, and some run a cache.
    private func recover(_ shard: ShardID, pausing pause: Int64) async {
        var submission = ShardRecoverySubmission(of: [shard], timeText: { "\($0)" })
        if faultRandom.chance(100) { submission.source = .empty }
        // The operator accepts the loss of writes that a damaged archive no longer has.
        var terms = ChangeTerms(of: .topology)
        terms.overrides = [.losesKeys]
        var cancels = faultRandom.chance(200)
        await sleep(pause)
        if faultRandom.chance(300), let api = drawContact().flatMap(api(of:)) {
            _ = try? await api.service.unassignSlots(.all, from: shard).commit()
            await sleep(pause)
        }
        while !isOver, !hasRecovered(shard) {
            await sleep(Int64(10 + faultRandom.below(500)) * 1_000_000)
            guard let service = drawContact().flatMap(api(of:))?.service else { continue }
            if cancels, let job = service.view.state.shardRecoveries.first {
                cancels = (try? await service.cancelJob("\(job.id)").commit()) == nil
                continue
            }
            do {
                _ = try await service.perform(on: terms) { service in
                    try await service.submit(
                        .shardRecovery(submission), createdBy: operatorName, waiting: .zero
                    ).then { Result<Job, any Error>.success($0) }
                }
            } catch ClusterError.unsupported(let message) where message.contains("no backup") {
                // Another operator has deleted the backups.
                submission.source = .empty
            } catch {
                continue
            }
        }
    }
}
