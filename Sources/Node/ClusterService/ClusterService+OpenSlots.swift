// Key-by-key slot migration with `CLUSTER SETSLOT`, as in the Redis Cluster specification (see
// "Migration" in SlotMigration/DESIGN.md). Scripts send a step to several nodes in a row, so each
// step is checked against a linearizable read, which includes all earlier steps.

import ClusterEngine
package import EmberCluster
import GossipProtocol

/// The four forms of `CLUSTER SETSLOT`. Nodes are named as the client has written them.
package enum SlotAction: Hashable, Sendable {
    case importing(from: String)
    case migrating(to: String)
    case node(String)
    case stable
}

extension ClusterService {
    /// How long a cancellation waits for the keys to move back to the source. That is enough for
    /// most slots.
    private static let returnGrace = Duration.milliseconds(500)
    /// How long a change of a slot waits for the keys of a cancelled `CLUSTER SETSLOT` migration to
    /// move back to the source.
    private static let returnTimeout = Duration.seconds(30)

    /// Executes `CLUSTER SETSLOT` on this node. Repeating a step that is already done succeeds.
    ///
    /// - Parameter author: The name of the requester, which is stored in the job.
    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` with the text of Redis, where
    ///   Redis refuses, too. ``ClusterError/conflictingJob(_:)`` when the slot is on its way to
    ///   another shard.
    package func setSlot(
        _ slot: HashSlot, _ action: SlotAction, createdBy author: String
    ) async throws(ClusterError) {
        _ = try await stableState()
        var view = try await linearizableView()
        if action != .stable, view.state.openSlots[slot]?.isReturning == true {
            await waitForReturn(of: SlotSet(slot))
            view = try await linearizableView()
        }
        guard let own = view.selfNode?.shard else {
            throw .notReady("the node is not a member of a cluster")
        }
        let state = view.state
        let owner = view.state.slots.owner(of: slot)
        switch action {
        case .importing(let name):
            guard owner != own else { throw .refusal("I'm already the owner of hash slot \(slot)") }
            let source = try state.shard(ledBy: name, else: "I don't know about node")
            guard source == owner else {
                throw .refusal("Node \(name) is not the owner of hash slot \(slot)")
            }
            try await open(slot, from: source, to: own, in: state, createdBy: author)
        case .migrating(let name):
            guard owner == own else { throw .refusal("I'm not the owner of hash slot \(slot)") }
            let target = try state.shard(ledBy: name, else: "I don't know about node")
            try await open(slot, from: own, to: target, in: state, createdBy: author)
        case .node(let name):
            let shard = try state.shard(ledBy: name, else: "Unknown node")
            if shard != owner {
                return try await give(slot, to: shard, in: state, createdBy: author)
            }
            // As in Redis, sending this to the source cancels the migration if the source has no
            // keys in the slot.
            guard own == owner, keys.keyCount(in: slot) == 0 else { return }
            try await stabilize(state.openSlots[slot])
        case .stable:
            try await stabilize(state.openSlots[slot].flatMap { $0.involves(own) ? $0 : nil })
        }
    }

    /// Ends the migration of an open slot whose source or target is permanently lost. The surviving
    /// shard gets the slot with the keys that it has, and the job fails and reports the loss. This
    /// can take two log entries, so a retry completes a request that stopped between them.
    ///
    /// - Throws: ``ClusterError/unsupported(_:)`` for another job, or unless all nodes of exactly
    ///   one side are gone.
    package func abandonSlot(of text: String) async throws(ClusterError) -> PlannedChange<Job> {
        let view = try await linearizableView()
        let job = try job(text)
        guard !job.status.isEnded else {
            guard let rest = view.state.pendingAssignment(of: job) else {
                guard receipt != nil else { throw .jobEnded(job.id) }
                return .unchanged(job)
            }
            return PlannedChange(plan: entry(.assignSlots([rest])).plan) {
                () throws(ClusterError) in
                try await (receipt == nil ? self : unconditional).assign([rest])
                return job
            }
        }
        guard let open = view.state.openSlot(of: job.id) else {
            throw .unsupported(
                """
                unsafe cancellation applies only to a manual slot migration started with CLUSTER \
                SETSLOT
                """)
        }
        let isSourceGone = view.absentShards.contains(open.source)
        guard isSourceGone != view.absentShards.contains(open.target) else {
            throw .unsupported(
                isSourceGone
                    ? "cannot cancel the migration, because its source and target primaries are "
                        + "both down; start one of them"
                    : "the migration's source and target primaries are both alive; cancel "
                        + "without the unsafe option")
        }
        let replicas = view.state.shards[isSourceGone ? open.source : open.target]?.replicas ?? []
        if let replica = replicas.first(where: { view.health(of: $0).isPresent }) {
            throw .unsupported(
                """
                replica \(replica) may still have the keys of the failed primary; promote the \
                replica (with an unsafe failover if necessary), or stop it
                """)
        }
        let closing = closing(open, isSourceGone ? .sourceLost : .targetLost)
        return entry(closing).then { _ throws(ClusterError) in
            if isSourceGone {
                try await assign([SlotAssignment(shard: open.target, slots: SlotSet(open.slot))])
            }
            return try self.job(text)
        }
    }

    // MARK: Steps

    private func open(
        _ slot: HashSlot, from source: ShardID, to target: ShardID, in state: ClusterState,
        createdBy author: String
    ) async throws(ClusterError) {
        if let open = state.openSlots[slot], open.target == target, !open.isReturning { return }
        await waitForEnd(ofMovesOf: SlotSet(slot))
        let plan = MigrationPlan([SlotMove(SlotSet(slot), from: source, to: target)])
        try checkUnplanned(.move(plan))
        try await commit(.openSlot(makeJob(.migration(plan), createdBy: author)))
    }

    private func stabilize(_ open: OpenSlot?) async throws(ClusterError) {
        guard let open else { return }
        do throws(ClusterError) {
            try await cancelJob(open.job.description).commit()
        } catch {
            // Another request has ended the slot's migration in the meantime.
            guard case .jobEnded = error else { throw error }
        }
    }

    /// `SETSLOT NODE` for a shard that does not own the slot.
    private func give(
        _ slot: HashSlot, to shard: ShardID, in state: ClusterState, createdBy author: String
    ) async throws(ClusterError) {
        guard let owner = state.slots.owner(of: slot) else {
            return try await assign([SlotAssignment(shard: shard, slots: SlotSet(slot))])
        }
        let open = state.openSlots[slot]
        do throws(ClusterError) {
            let since = try await drain(slot, opening: open?.opening ?? 0, at: owner)
            guard let open else {
                // Clients may still create keys in the slot, so use a migration, which moves those
                // too.
                let primary = state.shards[shard]?.primary ?? view.selfID
                return try await bring(SlotSet(slot), to: primary, createdBy: author)
            }
            guard open.target == shard else { throw open.conflict }
            try await commit(closing(open, .moved(sourceSince: since)))
        } catch {
            // Scripts may send the step to several nodes at the same time.
            let latest = try? await linearizableView()
            guard latest?.state.slots.owner(of: slot) == shard else { throw error }
        }
    }

    /// Asks the primary of `owner` to confirm that it has no keys left in the slot, and throws
    /// otherwise. Returns that primary's ``Shard/primarySince``.
    private func drain(
        _ slot: HashSlot, opening: Revision, at owner: ShardID
    ) async throws(ClusterError) -> Revision {
        switch try await control.call(.query(.drain(slot, opening: opening), of: [owner])) {
        case .primaries(.drain(.drained(let since))): return since
        case .primaries(.drain(.hasKeys)):
            throw .refusal(
                "Can't assign hashslot \(slot) to a different node while I still hold keys for "
                    + "this hash slot.")
        default:
            throw .notReady(
                """
                the current owner of slot \(slot) has not confirmed that the slot is empty; \
                retry shortly
                """)
        }
    }

    private func closing(_ open: OpenSlot, _ outcome: SlotClosing.Outcome) -> ClusterCommand {
        .closeSlot(SlotClosing(open.slot, opening: open.opening, outcome, at: wallMilliseconds()))
    }

    /// Waits briefly for a cancelled job to move the keys of its open slot back.
    func waitForReturn(by job: JobID) async {
        _ = await published.view(by: deadline(Self.returnGrace)) {
            $0.state.openSlot(of: job) == nil
        }
    }

    /// Waits until cancelled `CLUSTER SETSLOT` migrations of these slots have moved their keys back
    /// to the source, or until the timeout.
    func waitForReturn(of slots: SlotSet) async {
        _ = await published.view(by: deadline(Self.returnTimeout)) { view in
            !view.state.openSlots.contains { open in
                open.isReturning && slots.contains(open.slot)
                    && view.absentShards.isDisjoint(with: [open.source, open.target])
            }
        }
    }
}

extension ClusterState {
    /// Returns the assignment that gives the slot of a failed single-slot migration to its target.
    /// Nil unless the slot has no owner, and the target holds its valid keys.
    fileprivate func pendingAssignment(of job: Job) -> SlotAssignment? {
        guard case .failed = job.status, case .migration(let plan) = job.kind,
            plan.slots.count == 1, let move = plan.moves.first,
            let slot = move.slots.ranges.first?.start, slots.owner(of: slot) == nil,
            generations.holder(of: slot) == move.target
        else { return nil }
        return SlotAssignment(shard: move.target, slots: move.slots)
    }

    /// - Parameter unknown: The error text for a name that no member has.
    fileprivate func shard(ledBy name: String, else unknown: String) throws(ClusterError) -> ShardID
    {
        guard let node = NodeID(name).flatMap({ nodes[$0] }) else {
            throw .refusal("\(unknown) \(name)")
        }
        guard role(of: node.id) == .primary else { throw .refusal("Target node is not a master") }
        return node.shard
    }
}

extension ClusterError {
    fileprivate static func refusal(_ message: String) -> ClusterError {
        .invalidArgument(pointer: "SETSLOT", message: message)
    }
}
