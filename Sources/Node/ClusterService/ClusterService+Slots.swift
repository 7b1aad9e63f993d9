import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// Gives unowned slots to shards, all or none.
    ///
    /// - Throws: ``ClusterError/slotBusy(_:owner:)`` for the first slot that has another owner.
    package func assign(
        _ assignments: [SlotAssignment]
    ) async throws(ClusterError) {
        try await commitAfterQuarantine(.assignSlots(assignments))
    }

    /// `CLUSTER ADDSLOTS`: gives unowned slots to this node's shard.
    ///
    /// - Throws: ``ClusterError/slotBusy(_:owner:)`` also for slots that this node owns already, as
    ///   Redis does.
    package func addSlotsHere(_ slots: SlotSet) async throws(ClusterError) {
        let state = try await stableState()
        let shard = try shardHere()
        for run in state.slots.runs where !slots.intersection(SlotSet([run.range])).isEmpty {
            let busy = slots.intersection(SlotSet([run.range])).ranges[0].start
            throw .slotBusy(busy, owner: run.shard)
        }
        try await assignWithoutKeys([SlotAssignment(shard: shard, slots: slots)], in: view)
    }

    /// `CLUSTER DELSLOTS`: takes slots from whoever owns them.
    ///
    /// - Throws: ``ClusterError/slotUnassigned(_:)`` for the first slot that nobody owns.
    package func unassign(_ slots: SlotSet) async throws(ClusterError) {
        // `redis-cli --cluster fix` sends this right after `SETSLOT STABLE`, when keys may still be
        // moving back.
        await waitForReturn(of: slots)
        let state = try await stableState()
        if let free = state.slots.unassigned.intersection(slots).ranges.first {
            throw .slotUnassigned(free.start)
        }
        try await commit(.unassignSlots(slots, from: nil))
    }

    /// `CLUSTER FLUSHSLOTS`: takes all slots from this node.
    package func flushSlotsHere() async throws(ClusterError) {
        let state = try await stableState()
        let shard = try shardHere()
        let slots = state.slots.slots(of: shard)
        if !slots.isEmpty { try await commit(.unassignSlots(slots, from: shard)) }
    }

    /// `CLUSTER BUMPEPOCH`: makes this node's config epoch the highest.
    ///
    /// - Returns: The epoch, and whether it was raised.
    package func bumpEpochHere() async throws(ClusterError) -> (epoch: Revision, isRaised: Bool) {
        _ = try await stableState()
        let shard = try shardHere()
        let outcome = try await commit(.bumpEpoch(shard))
        let epoch = view.state.shards[shard]?.configEpoch ?? 0
        return (epoch, outcome == .changed)
    }

    /// Runs a transaction of `CLUSTER` commands, and returns one result per command, in order.
    ///
    /// A command that would change nothing costs no entry of the log. So what `redis-cli --cluster
    /// fix` sends for a slot that nobody serves is one entry: `DELSLOTS` finds nothing to take,
    /// `ADDSLOTS` is committed, and the epoch is usually the highest already.
    ///
    /// Other transactions take several entries: a slot that was taken from another shard must stay
    /// free until that shard has stopped to serve it.
    ///
    /// - Parameter author: The name of the requester, which is stored in any job that this starts.
    package func changeSlotsHere(
        _ changes: [SlotChange], createdBy author: String = "resp"
    ) async -> [SlotChange.Result] {
        var results = await takeOver(by: changes, createdBy: author)
        for change in changes.dropFirst(results.count) {
            let result = await result(of: change)
            results.append(result)
            guard case .failure(let error) = result, error.isOfCluster else { continue }
            // The whole cluster cannot accept changes now. Each remaining command would wait just
            // as long and fail too, so give them all this result.
            results += changes.dropFirst(results.count).map { _ in result }
            break
        }
        return results
    }

    /// Runs a `DELSLOTS` followed by an `ADDSLOTS` of the same slot as a migration, if the slot's
    /// owner is alive. When a slot has keys on two nodes, `redis-cli --cluster fix` sends this pair
    /// to make the node with more keys the owner, and it expects the other node's keys to stay
    /// valid.
    ///
    /// - Returns: The results of the two commands; none for other transactions.
    private func takeOver(
        by changes: [SlotChange], createdBy author: String
    ) async -> [SlotChange.Result] {
        guard changes.count >= 2, case .remove(let slots) = changes[0],
            case .add(slots) = changes[1],
            slots.count == 1, let slot = slots.ranges.first?.start,
            let owner = view.state.slots.owner(of: slot), !view.absentShards.contains(owner)
        else { return [] }
        do throws(ClusterError) {
            await waitForReturn(of: slots)
            try await bring(slots, to: view.selfID, createdBy: author)
            return [.success(.done), .success(.done)]
        } catch {
            return [.failure(error), .failure(error)]
        }
    }

    private func result(of change: SlotChange) async -> SlotChange.Result {
        do throws(ClusterError) {
            switch change {
            case .add(let slots): try await addSlotsHere(slots)
            case .remove(let slots): try await unassign(slots)
            case .stabilize(let slot): try await setSlot(slot, .stable, createdBy: "")
            case .bumpEpoch:
                let state = try await stableState()
                let epoch = state.shards[try shardHere()]?.configEpoch ?? 0
                let isHighest = epoch == state.shards.map(\.configEpoch).max()
                return .success(.epoch(isHighest ? (epoch, false) : try await bumpEpochHere()))
            }
            return .success(.done)
        } catch {
            return .failure(error)
        }
    }

    private func shardHere() throws(ClusterError) -> ShardID {
        guard let node = view.selfNode else {
            throw .notReady("the node is starting, or joining a cluster")
        }
        return node.shard
    }
}

/// A change of slots that can be part of a transaction.
package enum SlotChange: Sendable {
    package typealias Result = Swift.Result<Outcome, ClusterError>

    package enum Outcome: Sendable {
        case done
        /// The config epoch of this node's shard, and whether it was raised.
        case epoch((epoch: Revision, isRaised: Bool))
    }

    /// `CLUSTER ADDSLOTS`: gives unowned slots to this node's shard.
    case add(SlotSet)
    /// `CLUSTER DELSLOTS`: takes slots from their owners.
    case remove(SlotSet)
    /// `CLUSTER SETSLOT STABLE`: cancels the key-by-key migration of the slot.
    case stabilize(HashSlot)
    case bumpEpoch
}

extension ClusterError {
    /// Whether this error means that the cluster cannot accept any change at the moment.
    fileprivate var isOfCluster: Bool {
        switch self {
        case .noLeader, .outcomeUnknown, .overloaded: true
        default: false
        }
    }
}
