import ClusterEngine
package import EmberCluster
import Synchronization

/// Slots that a script moves one by one, as `redis-cli --cluster reshard` does.
///
/// A move takes several commits of the log. So a script waits for its first slot only. When that
/// has arrived, the next ones are promised, and move together while the script goes on. Whoever
/// reads the topology then waits until all promises are kept.
package final class StepwiseMoves: Sendable {
    private struct State {
        /// Slots that are to be at these nodes' shards soon.
        var promises: [HashSlot: NodeID] = [:]
        var isMoving = false
        /// Where slots have arrived last, and until when more are promised.
        var trusted: (node: NodeID, until: Instant)?
        /// When the last promises were kept, or the first one was made after that.
        var openSince = Instant.zero
        /// Why promises were not kept. The next command of the script tells it.
        var trouble: (error: ClusterError, until: Instant)?
    }

    /// So many small slots arrive within some tens of milliseconds.
    private static let promiseLimit = 64
    /// In bytes. The caller waits for the move of a larger slot.
    private static let sizeLimit = 1 << 20
    private static let trustTime = Duration.seconds(1)
    /// A script comes back within this time, or has ended.
    private static let troubleTime = Duration.seconds(2)
    /// How long a reader waits. After that it sees how things are.
    private static let patience = Duration.seconds(2)

    private let service: ClusterService
    private let state = Mutex(State())

    package init(_ service: ClusterService) { self.service = service }

    /// Whether some slots will soon be where scripts were told that they are.
    package var areOpen: Bool {
        let limit = service.now().advanced(by: .zero - Self.patience)
        return state.withLock { !$0.promises.isEmpty && $0.openSince > limit }
    }

    /// Returns when no promise that was made before is open.
    package func settle() async {
        let promises = state.withLock { $0.promises }
        guard !promises.isEmpty else { return }
        _ = await service.board.view(by: service.deadline(Self.patience)) { view in
            promises.allSatisfy { slot, node in
                view.state.slots.owner(of: slot) == view.state.nodes[node]?.shard
                    || self.state.withLock { $0.promises[slot] == nil }
            }
        }
    }

    /// Brings a slot to the shard of a primary, with its keys.
    ///
    /// - Parameter author: Who asks, for the record.
    /// - Throws: What is in the way of this slot, or of one that was promised.
    package func move(
        _ slot: HashSlot, to node: NodeID, createdBy author: String
    ) async throws(ClusterError) {
        if let trouble = state.withLock({ $0.trouble.take() }), service.now() < trouble.until {
            throw trouble.error
        }
        await settle()
        let slots = SlotSet(slot)
        try await service.bring(slots, to: node, createdBy: author)
        service.keys.endMove(of: slots)
        trust(node)
    }

    /// Promises to move a slot.
    ///
    /// - Returns: False if the script must wait for ``move(_:to:createdBy:)``.
    package func promise(_ slot: HashSlot, to node: NodeID, createdBy author: String) -> Bool {
        let routing = service.board.routing
        let isHere = routing.isOwnedHere(slot) || routing.isPaused(slot)
        guard !isHere || service.keys.load(of: slot).memoryBytes <= Self.sizeLimit else {
            return false
        }
        // Scripts tell the target, too. One that is almost full sees first whether the keys fit.
        let isTarget = service.view.selfID == node
        guard !isTarget || service.keys.hasMemory(for: Self.promiseLimit * Self.sizeLimit) else {
            return false
        }
        let now = service.now()
        let mustBegin: Bool? = state.withLock { state in
            guard state.trouble == nil, state.promises.count < Self.promiseLimit,
                let trusted = state.trusted, trusted.node == node, now < trusted.until,
                state.promises[slot] ?? node == node
            else { return nil }
            if state.promises.isEmpty { state.openSince = now }
            state.promises[slot] = node
            defer { state.isMoving = true }
            return !state.isMoving
        }
        guard let mustBegin else { return false }
        if isHere, !isTarget {
            service.keys.expectMove(of: SlotSet(slot))
            // It may have ended before that.
            if state.withLock({ $0.promises[slot] == nil }) {
                service.keys.endMove(of: SlotSet(slot))
            }
        }
        if mustBegin { Task { await keepPromises(createdBy: author) } }
        return true
    }

    // MARK: Keeping promises

    private func keepPromises(createdBy author: String) async {
        while let (slots, node) = nextPromises() {
            do throws(ClusterError) {
                await leaveToSource(slots, to: node)
                try await service.bring(slots, to: node, createdBy: author)
                end(slots)
                trust(node)
            } catch {
                end(slots, because: error)
            }
        }
    }

    /// All that are open for one node.
    private func nextPromises() -> (SlotSet, NodeID)? {
        state.withLock { state in
            precondition(state.isMoving, "promises are kept by a task that has ended")
            guard let node = state.promises.first?.value else {
                state.isMoving = false
                return nil
            }
            var slots = SlotSet()
            for (slot, other) in state.promises where other == node { slots.insert(slot) }
            return (slots, node)
        }
    }

    /// Scripts tell each step to several nodes. The one that has the slots moves them, and the
    /// others only if it does not.
    private func leaveToSource(_ slots: SlotSet, to node: NodeID) async {
        let routing = service.board.routing
        guard !slots.slots.contains(where: { routing.isOwnedHere($0) || routing.isPaused($0) })
        else { return }
        _ = await service.board.view(by: service.deadline(Self.trustTime)) { view in
            guard let shard = view.state.nodes[node]?.shard else { return true }
            return slots.subtracting(view.state.slots.slots(of: shard)).isEmpty
        }
    }

    private func end(_ slots: SlotSet, because trouble: ClusterError? = nil) {
        let now = service.now()
        state.withLock { state in
            for slot in slots.slots { state.promises[slot] = nil }
            state.openSince = now
            guard let trouble else { return }
            state.trouble = (trouble, now.advanced(by: Self.troubleTime))
            state.trusted = nil
        }
        service.keys.endMove(of: slots)
    }

    private func trust(_ node: NodeID) {
        let end = service.now().advanced(by: Self.trustTime)
        state.withLock { $0.trusted = (node, end) }
    }
}
