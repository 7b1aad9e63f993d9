package import ClusterEngine
@_spi(Mutants) package import EmberCluster
import Synchronization

/// The one place where the control plane leaves what it knows, and everybody else picks it up.
///
/// Writer: the control thread, and who holds or claims slots. Readers: any thread. A reader holds
/// an immutable value; the lock covers the swap of a reference only. The data path compares
/// ``routingGeneration`` (one atomic load) and fetches the snapshot again only when it has moved.
package final class PublishedState: Sendable {
    private struct Waiter {
        let id: UInt64
        let deadline: Instant
        let isSatisfied: @Sendable (ClusterView) -> Bool
        let continuation: CheckedContinuation<ClusterView, Never>
    }

    private struct State {
        var view: ClusterView
        var waiters: [Waiter] = []
        var lastWaiter: UInt64 = 0
        var isClosed = false
    }

    /// Slots whose commands wait although the topology does not say so.
    private struct WaitingSlots {
        var held = SlotSet()
        var claimed = SlotSet()

        var isEmpty: Bool { held.isEmpty && claimed.isEmpty }

        func applied(to routing: RoutingSnapshot) -> RoutingSnapshot {
            routing.holding(held, claiming: claimed)
        }
    }

    private let state: Mutex<State>
    private let routingState: Mutex<RoutingSnapshot>
    /// This lock is held for every change of the routing.
    private let waiting = Mutex(WaitingSlots())
    private let host = Mutex<[HostCondition.Name: HostCondition]>([:])
    private let generation = Atomic<UInt64>(1)
    private let views = Atomic<UInt64>(1)
    /// Positive: the end of the lease. Negative: there is none, and commands wait until then.
    private let lease = Atomic<Int64>(0)
    private let coverageRule = Atomic<Bool>(false)
    private let readsWhenDown = Atomic<Bool>(false)
    /// Whether all slots are served. Changes under the lock of ``state``; up to date only while
    /// full coverage is required.
    private let isCovered = Atomic<Bool>(true)
    /// The changes from view to view.
    package let events = EventJournal()
    /// Which replies may leave.
    package let effects = EffectProgress()

    /// Which topology the threads of the data path use.
    package let readers: TopologyReaders

    package init(view: ClusterView) {
        readers = TopologyReaders(view.topologyVersion, generation: 1)
        state = Mutex(State(view: view))
        routingState = Mutex(RoutingSnapshot(view, number: 1))
    }

    // MARK: Reading

    package var view: ClusterView { state.withLock { $0.view } }

    /// Increases with every published ``view``; never 0. A cache stores the number that it read
    /// before it read the view.
    package var viewGeneration: UInt64 { views.load(ordering: .acquiring) }

    package var routing: RoutingSnapshot { routingState.withLock { $0 } }

    /// Moves whenever ``routing`` is another one; never 0.
    package var routingGeneration: UInt64 { generation.load(ordering: .acquiring) }

    /// Until when this node may serve its slots, on the clock of ``ControlPlane/now()``.
    ///
    /// A lease that grows is published after its routing. Whoever reads the lease and then the same
    /// ``routingGeneration`` as before has a lease and a routing that belong together.
    package var leaseDeadline: Instant { servingTerm.leaseDeadline }

    package var servingTerm: ServingTerm {
        let word = lease.load(ordering: .acquiring)
        return ServingTerm(
            leaseDeadline: Instant(nanoseconds: max(word, 0)),
            waitDeadline: Instant(nanoseconds: max(-word, 0)))
    }

    /// The latest report under this name; nil when there is none.
    package func condition(_ name: HostCondition.Name) -> HostCondition? {
        host.withLock { $0[name] }
    }

    /// The first view that satisfies the claim, or the one at hand when the time is over. Looked at
    /// with every publication, of which there are several a second, and under the lock: the claim
    /// must look at nothing but the view it is given.
    package func view(
        by deadline: Instant, satisfying isSatisfied: @escaping @Sendable (ClusterView) -> Bool
    ) async -> ClusterView {
        await withCheckedContinuation { continuation in
            let ready: ClusterView? = state.withLock { state in
                if state.isClosed || isSatisfied(state.view) { return state.view }
                state.lastWaiter += 1
                state.waiters.append(
                    Waiter(
                        id: state.lastWaiter, deadline: deadline, isSatisfied: isSatisfied,
                        continuation: continuation))
                return nil
            }
            if let ready { continuation.resume(returning: ready) }
        }
    }

    // MARK: Full coverage

    /// `cluster-require-full-coverage` of this node: if true, it serves its slots only while all
    /// slots are served. Off by default, because one lost shard would stop all others.
    package var requiresFullCoverage: Bool { coverageRule.load(ordering: .relaxed) }

    package func requireFullCoverage(_ isRequired: Bool) {
        // Under the lock, because a view may be published at the same moment.
        state.withLock { state in
            if isRequired { isCovered.store(state.view.isServingEverything, ordering: .relaxed) }
            coverageRule.store(isRequired, ordering: .relaxed)
        }
        views.wrappingAdd(1, ordering: .releasing)
    }

    /// Whether this node serves nothing because some slots of other nodes are not served.
    package var isHeldBack: Bool {
        requiresFullCoverage && !isCovered.load(ordering: .relaxed)
    }

    // MARK: Reads without a lease

    /// `cluster-allow-reads-when-down` of this node: if true, a primary answers reads also without
    /// a lease, and the data may be old (DESIGN D5). Off by default.
    package var allowsReadsWhenDown: Bool { readsWhenDown.load(ordering: .relaxed) }

    package func allowReadsWhenDown(_ isAllowed: Bool) {
        readsWhenDown.store(isAllowed, ordering: .relaxed)
    }

    // MARK: State

    /// `cluster_state:ok` (DESIGN D3).
    package func isOK(_ view: ClusterView) -> Bool {
        requiresFullCoverage ? view.isServingEverything : view.isServing
    }

    // MARK: Publishing

    package func publish(_ view: ClusterView, at now: Instant) {
        let previous = self.view
        let isOtherTopology =
            previous.topologyVersion != view.topologyVersion
            || previous.raft.selfID != view.raft.selfID
        if isOtherTopology || previous.state.seal != view.state.seal
            || !previous.hasSameAbsentMembers(as: view)
        {
            // First the routing: who has seen a slot added in a view may send a command for it.
            // The store has nothing to do when only other members come and go.
            waiting.withLock { waiting in
                let number = self.routing.owned.number + (isOtherTopology ? 1 : 0)
                let routing = RoutingSnapshot(view, number: number)
                let next = publish(waiting.isEmpty ? routing : waiting.applied(to: routing))
                readers.published(view.topologyVersion, as: next)
            }
        } else if Mutant.pauseTimesOut.isPlanted, routing.hasPausedSlots {
            var state = view.state
            state.pausedSlots = OrderedTable()
            let open = RoutingSnapshot(
                state: state, selfID: view.selfID, member: view.raft.selfID,
                number: routing.owned.number)
            publish(open.holding(SlotSet(), claiming: routing.claimed))
        }
        state.withLock { state in
            state.view = view
            if requiresFullCoverage {
                isCovered.store(view.isServingEverything, ordering: .relaxed)
            }
        }
        views.wrappingAdd(1, ordering: .releasing)
        events.note(view)
        resumeWaiters(view, at: now)
    }

    /// - Returns: Its generation.
    @discardableResult
    private func publish(_ routing: RoutingSnapshot) -> UInt64 {
        routingState.withLock { $0 = routing }
        return generation.wrappingAdd(1, ordering: .releasing).newValue
    }

    /// Has all commands for a slot of this node wait until ``release(_:)``. Returns when no thread
    /// executes one any more.
    ///
    /// - Returns: False if somebody else holds the slot.
    package func hold(_ slot: HashSlot) async -> Bool {
        let isFree = waiting.withLock { waiting in
            guard !waiting.held.contains(slot) else { return false }
            waiting.held.insert(slot)
            publish(waiting.applied(to: routing))
            return true
        }
        guard isFree else { return false }
        await withCheckedContinuation { continuation in
            readers.whenAllHaveRefreshed { continuation.resume() }
        }
        return true
    }

    package func release(_ slot: HashSlot) {
        waiting.withLock { waiting in
            precondition(waiting.held.contains(slot), "slot \(slot) is not held")
            waiting.held = waiting.held.subtracting(SlotSet(slot))
            publish(waiting.applied(to: routing))
        }
    }

    /// This node asks the log for exactly these slots. Their commands wait until the next call, or
    /// until the slots are here. Otherwise source and target would send clients to each other.
    package func claim(_ slots: SlotSet) {
        if Mutant.targetRedirects.isPlanted { return }
        waiting.withLock { waiting in
            waiting.claimed = slots
            publish(waiting.applied(to: routing))
        }
    }

    /// - Parameter end: Until when commands wait if there is no lease.
    package func publishLease(until deadline: Instant, orWaitUntil end: Instant = .zero) {
        lease.store(
            deadline > .zero ? deadline.nanoseconds : -end.nanoseconds, ordering: .releasing)
    }

    /// Reports a changed condition. Any thread may call this.
    package func report(_ condition: HostCondition) {
        host.withLock { $0[condition.name] = condition }
    }

    /// The control thread has stopped, so there is nothing left to wait for.
    package func close() {
        let (view, waiters) = state.withLock { state in
            state.isClosed = true
            defer { state.waiters = [] }
            return (state.view, state.waiters)
        }
        for waiter in waiters { waiter.continuation.resume(returning: view) }
        events.close()
    }

    private func resumeWaiters(_ view: ClusterView, at now: Instant) {
        let done = state.withLock { state in
            let done = state.waiters.filter { $0.deadline <= now || $0.isSatisfied(view) }
            state.waiters.removeAll { waiter in done.contains { $0.id == waiter.id } }
            return done
        }
        for waiter in done { waiter.continuation.resume(returning: view) }
    }
}

/// Until when a node serves its slots. Without a lease it may expect one, or its successor, within
/// moments: then commands wait and are not refused.
package struct ServingTerm: Hashable, Sendable {
    /// Zero without a lease.
    package let leaseDeadline: Instant
    /// Zero with a lease, and when nothing is expected.
    package let waitDeadline: Instant

    package init(leaseDeadline: Instant, waitDeadline: Instant) {
        self.leaseDeadline = leaseDeadline
        self.waitDeadline = waitDeadline
    }
}

extension RoutingSnapshot {
    fileprivate convenience init(_ view: ClusterView, number: UInt64) {
        self.init(
            state: view.state, selfID: view.selfID, member: view.raft.selfID, number: number,
            at: view.selfAddress, absent: view.absentMembers)
    }
}
