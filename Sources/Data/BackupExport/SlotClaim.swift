// The rule by which a node confirms that it has sent all keys of a slot (see "Backups" in
// KeyBackup/DESIGN.md).
//
// 1) A linearizable read shows that the node's shard owns the slot, and that it is not open.
// 2) After that read, the node has all writes of the shard: it is the primary and holds the lease,
//    or it has reached the offset that such a primary has reported.
// 3) For each piece, the store still has the slot's generation and has not been loaded anew
//    (`RDBSlotReader`). So a slot that moves as a whole is either read completely, or lost.
// 4) A later linearizable read shows that the slot has not been open meanwhile. The keys of an open
//    slot leave as ordinary deletions, so the store cannot notice that.
//
// A slot that stays open is read in two halves, first at the source and then at the target. Keys
// move only in that direction while `ClusterState.revision(ofOpen:)` stays the same.

package import EmberCluster

/// The slots that a node has undertaken to send, and what the log said about them then.
package struct SlotClaim: Sendable {
    package let slots: SlotSet
    /// The generation that the keys of each slot must have.
    let generations: SlotGenerations
    let keyspace: KeyspaceKind
    private let cluster: ClusterID
    /// The last entry that the state of step 1 had.
    private let index: Revision
    /// Nil unless the claim is one half of an open slot.
    private let openRevision: Revision?

    /// Step 1.
    ///
    /// - Parameters:
    ///   - slots: Nil for all slots of the shard.
    ///   - openRevision: Claims the shard's half of one open slot, which must have this revision.
    ///   - index: The last entry that `state` has.
    /// - Throws: ``ClusterError/notReady(_:)`` for a slot that is open, or not as open as claimed;
    ///   ``ClusterError/slotBusy(_:owner:)`` or ``ClusterError/slotUnassigned(_:)`` for one that
    ///   the shard does not own.
    package init(
        _ slots: SlotSet?, of shard: ShardID, openRevision: Revision? = nil,
        in state: ClusterState, at index: Revision
    ) throws(ClusterError) {
        let slots = slots ?? state.slots.slots(of: shard)
        for slot in slots.slots {
            if let openRevision {
                try Self.check(open: slot, of: shard, revision: openRevision, in: state)
            } else {
                try Self.check(slot, of: shard, in: state)
            }
        }
        let imported = state.openSlots.filter { $0.target == shard }
        generations = state.generations.importing(imported)
        keyspace = state.settings.keyspace
        cluster = state.id
        self.slots = slots
        self.index = index
        self.openRevision = openRevision
    }

    private static func check(
        _ slot: HashSlot, of shard: ShardID, in state: ClusterState
    ) throws(ClusterError) {
        guard let owner = state.slots.owner(of: slot) else { throw .slotUnassigned(slot) }
        guard owner == shard else { throw .slotBusy(slot, owner: owner) }
        guard let open = state.openSlots[slot] else { return }
        throw .notReady(
            "slot \(slot) is being migrated, so shard \(open.target) may have some of its keys")
    }

    private static func check(
        open slot: HashSlot, of shard: ShardID, revision: Revision, in state: ClusterState
    ) throws(ClusterError) {
        guard state.openSlots[slot]?.involves(shard) == true,
            state.revision(ofOpen: slot) == revision
        else {
            throw .notReady(
                """
                the migration of slot \(slot) (revision \(revision)) has ended or changed, or has \
                not reached this shard yet
                """)
        }
    }

    /// Step 4.
    ///
    /// - Parameter state: A linearizable read that began after the slots were read.
    /// - Returns: The slots of the claim whose keys may have left meanwhile.
    package func doubted(in state: ClusterState) -> SlotSet {
        guard state.id == cluster else { return slots }
        if let openRevision {
            let isSame = slots.slots.allSatisfy { state.revision(ofOpen: $0) == openRevision }
            return isSame ? SlotSet() : slots
        }
        // Each open slot has a job of its own, which ends when the slot closes.
        let recent = state.jobs.filter { $0.revision > index }
        // With so many, the log may have dropped that job.
        guard recent.count < ClusterState.endedJobLimit else { return slots }
        var opened = SlotSet(state.openSlots.map { SlotRange($0.slot) })
        for job in recent {
            guard case .migration(let plan) = job.kind, plan.slots.count == 1 else { continue }
            opened = opened.union(plan.slots)
        }
        return slots.intersection(opened)
    }
}

extension ClusterState {
    /// The last entry after which keys of an open slot may have gone back to its source: its
    /// opening, or a new primary on either side.
    ///
    /// - Returns: Nil if the slot is not open, or its keys are on their way back.
    package func revision(ofOpen slot: HashSlot) -> Revision? {
        guard let open = openSlots[slot], !open.isReturning else { return nil }
        return [open.source, open.target].reduce(open.opening) {
            max($0, shards[$1]?.primarySince ?? 0)
        }
    }
}
