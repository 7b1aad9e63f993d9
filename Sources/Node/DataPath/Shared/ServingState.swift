// A reply depends on three facts: the routing, the lease, and the released offsets. Other threads
// publish them here. This directory has the only locks of the data path.

package import ClusterEngine
@_spi(Mutants) package import EmberCluster
import Synchronization

/// All shared state that an I/O thread reads to admit a command and to release its reply.
///
/// Writers: the control thread, and the callers that hold or claim slots. Readers: any thread. A
/// reader compares ``routingGeneration`` (one atomic load), and fetches the immutable ``routing``
/// again only when the generation has changed.
package final class ServingState: Sendable {
    /// Slots whose commands wait although the topology does not say so.
    private struct WaitingSlots {
        var held = SlotSet()
        var claimed = SlotSet()

        var isEmpty: Bool { held.isEmpty && claimed.isEmpty }

        func applied(to routing: RoutingSnapshot) -> RoutingSnapshot {
            routing.holding(held, claiming: claimed)
        }
    }

    private let routingState: Mutex<RoutingSnapshot>
    /// This lock is held for every change of the routing.
    private let waiting = Mutex(WaitingSlots())
    private let generation = Atomic<UInt64>(1)
    /// The end of the lease, in nanoseconds. With the next two fields, it forms a ``ServingTerm``.
    private let leaseEnd = Atomic<Int64>(0)
    private let waitEnd = Atomic<Int64>(0)
    private let lastLeaseEnd = Atomic<Int64>(0)
    /// ``ClusterView/contactDeadline``, in nanoseconds.
    private let contactEnd: Atomic<Int64>
    private let heldBack = Atomic<Bool>(false)
    private let hasClosures = Atomic<Bool>(false)
    private let readsWhenDown = Atomic<Bool>(false)
    /// How long I/O threads have waited for the locks of databases, in nanoseconds.
    private let lockWait = Atomic<Int64>(0)
    private let functionState: Mutex<FunctionIndex>
    private let functionChanges = Atomic<UInt64>(1)
    /// The replication and disk progress that decides which replies may be sent.
    package let effects = EffectProgress()
    /// The messages of Pub/Sub to and from other nodes.
    package let messages = MessageRelay()
    package let scripts = ScriptRegistry()
    package let threads = SampledThreads()
    /// Which topology each I/O thread uses.
    package let readers: TopologyReaders

    /// Starts with the routing of `view`, and without a lease.
    package init(view: ClusterView) {
        readers = TopologyReaders(view.topologyVersion, generation: 1)
        routingState = Mutex(RoutingSnapshot(view, number: 1))
        functionState = Mutex(FunctionIndex(view))
        contactEnd = Atomic(view.contactDeadline.nanoseconds)
        hasClosures.store(!view.state.closures.isEmpty, ordering: .relaxed)
    }

    // MARK: Routing

    /// The current routing. Reading it takes a lock, so requests use the copy in ``ServingGate``.
    package var routing: RoutingSnapshot { routingState.withLock { $0 } }

    /// Increases whenever ``routing`` changes; never 0.
    package var routingGeneration: UInt64 { generation.load(ordering: .acquiring) }

    /// Whether an operation has closed the slot. It takes a lock only while some slots are closed.
    package func isClosed(_ slot: HashSlot) -> Bool {
        hasClosures.load(ordering: .acquiring) && routing.isClosed(slot)
    }

    /// Publishes the functions and the routing of `view` if they differ from those of `previous`.
    package func follow(_ view: ClusterView, after previous: ClusterView) {
        contactEnd.store(view.contactDeadline.nanoseconds, ordering: .relaxed)
        let isOtherPreview = previous.preview?.revision != view.preview?.revision
        let isOtherTopology =
            isOtherPreview || previous.topologyVersion != view.topologyVersion
            || previous.raft.selfID != view.raft.selfID
        var hasOtherFunctions =
            previous.functions != view.functions || previous.knowsFunctions != view.knowsFunctions
        if Mutant.functionsFollowTopology.isPlanted { hasOtherFunctions = isOtherTopology }
        if hasOtherFunctions { publishFunctions(of: view) }
        guard
            isOtherTopology || previous.state.seal != view.state.seal
                || !previous.hasSameAbsentMembers(as: view)
                || previous.remembered?.settings.keyspace != view.remembered?.settings.keyspace
        else {
            if Mutant.pauseTimesOut.isPlanted, routing.hasPausedSlots { dropPauses(of: view) }
            return
        }
        waiting.withLock { waiting in
            // Keep the number unless the topology has changed, so that the store does no work when
            // members only become absent or return.
            let number = self.routing.owned.number + (isOtherTopology ? 1 : 0)
            let routing = RoutingSnapshot(view, number: number)
            let next = publish(waiting.isEmpty ? routing : waiting.applied(to: routing))
            readers.published(view.topologyVersion, as: next)
        }
        // Wake idle threads, so that they end the subscriptions of the slots that have left.
        if isOtherPreview { readers.whenAllHaveRefreshed {} }
    }

    /// Publishes a routing that ignores paused slots. This is a deliberate bug for the simulator to
    /// find.
    private func dropPauses(of view: ClusterView) {
        var state = view.state
        state.pausedSlots = OrderedTable()
        let open = RoutingSnapshot(
            state: state, selfID: view.selfID, member: view.raft.selfID,
            number: routing.owned.number)
        publish(open.holding(SlotSet(), claiming: routing.claimed))
    }

    /// Makes `routing` the current one, and returns its new ``routingGeneration``.
    @discardableResult
    private func publish(_ routing: RoutingSnapshot) -> UInt64 {
        routingState.withLock { $0 = routing }
        hasClosures.store(!routing.closures.isEmpty, ordering: .releasing)
        return generation.wrappingAdd(1, ordering: .releasing).newValue
    }

    /// Makes all commands for a slot of this node wait until ``release(_:)``. Returns when no
    /// thread executes one any more.
    ///
    /// - Returns: False if another caller holds the slot.
    package func hold(_ slot: HashSlot) async -> Bool {
        let isFree = waiting.withLock { waiting in
            guard waiting.held.insert(slot) else { return false }
            publish(waiting.applied(to: routing))
            return true
        }
        guard isFree else { return false }
        await withCheckedContinuation { continuation in
            readers.whenAllHaveRefreshed { continuation.resume() }
        }
        return true
    }

    /// Ends a successful ``hold(_:)``.
    package func release(_ slot: HashSlot) {
        waiting.withLock { waiting in
            precondition(waiting.held.contains(slot), "slot \(slot) is not held")
            waiting.held = waiting.held.subtracting(SlotSet(slot))
            publish(waiting.applied(to: routing))
        }
    }

    /// Sets the slots that this node, as a migration's target, is about to take over. Their
    /// commands wait until the next call, or until this node owns the slots. Otherwise source and
    /// target would redirect clients to each other.
    package func claim(_ slots: SlotSet) {
        if Mutant.targetRedirects.isPlanted { return }
        waiting.withLock { waiting in
            waiting.claimed = slots
            publish(waiting.applied(to: routing))
        }
    }

    // MARK: Functions

    /// The current functions. Reading them takes a lock, so an I/O thread keeps the index until
    /// ``functionGeneration`` changes.
    package var functions: FunctionIndex { functionState.withLock { $0 } }

    /// Increases whenever ``functions`` changes; never 0. Read it before the index.
    package var functionGeneration: UInt64 { functionChanges.load(ordering: .acquiring) }

    private func publishFunctions(of view: ClusterView) {
        let index = FunctionIndex(view)
        functionState.withLock { $0 = index }
        functionChanges.wrappingAdd(1, ordering: .releasing)
    }

    // MARK: Lease

    /// Until when this node may serve its slots, on the lease clock.
    ///
    /// An extended lease is published after its routing. So lease and routing belong together if
    /// ``routingGeneration`` is the same before and after the lease is read.
    package var servingTerm: ServingTerm {
        ServingTerm(
            leaseDeadline: Instant(nanoseconds: leaseEnd.load(ordering: .acquiring)),
            waitDeadline: Instant(nanoseconds: waitEnd.load(ordering: .acquiring)),
            lastDeadline: Instant(nanoseconds: lastLeaseEnd.load(ordering: .relaxed)))
    }

    /// Publishes the lease to the I/O threads.
    ///
    /// - Parameters:
    ///   - deadline: The end of the lease; zero if there is no lease.
    ///   - end: Until when commands wait if there is no lease.
    package func publishLease(until deadline: Instant, orWaitUntil end: Instant) {
        if deadline > .zero || end == .zero {
            lastLeaseEnd.store(deadline.nanoseconds, ordering: .relaxed)
        }
        // A thread that finds the lease gone must also find the wait that replaces it.
        waitEnd.store(max(deadline, end).nanoseconds, ordering: .releasing)
        leaseEnd.store(deadline.nanoseconds, ordering: .releasing)
    }

    /// Whether this node has heard of no leader for too long, or of none since it started (see
    /// "A replica reads only while it has contact" in ClusterEngine/DESIGN.md).
    package func hasLostContact(at now: Instant) -> Bool {
        contactEnd.load(ordering: .relaxed) <= now.nanoseconds
    }

    /// Whether this node, if it is a replica, refuses reads because it has lost contact.
    package func refusesCopyReads(at now: Instant) -> Bool {
        hasLostContact(at: now) && !allowsReadsWhenDown
    }

    // MARK: Settings

    /// Whether this node serves nothing because full coverage is required, and some slots of other
    /// nodes are not served.
    package var isHeldBack: Bool {
        get { heldBack.load(ordering: .relaxed) }
        set { heldBack.store(newValue, ordering: .relaxed) }
    }

    /// `cluster-allow-reads-when-down` of this node: if true, a primary answers reads also without
    /// a lease, and a replica without contact with the cluster. The data may then be old (see
    /// "Leases" in ClusterEngine/DESIGN.md). Off by default.
    package var allowsReadsWhenDown: Bool {
        get { readsWhenDown.load(ordering: .relaxed) }
        set { readsWhenDown.store(newValue, ordering: .relaxed) }
    }

    /// Records how long an I/O thread has waited for the lock of a database's partition.
    package func noteLockWait(_ time: Duration) {
        lockWait.wrappingAdd(time.wholeNanoseconds, ordering: .relaxed)
    }

    /// The sum of the times passed to ``noteLockWait(_:)`` since the last call.
    package func takeLockWait() -> Duration {
        .nanoseconds(lockWait.exchange(0, ordering: .relaxed))
    }
}

/// Until when a node may serve its slots, and until when commands wait instead of being refused
/// because a new lease or a new primary is expected.
package struct ServingTerm: Hashable, Sendable {
    /// The end of the lease: zero without a lease, and in the past if the lease has lapsed.
    package let leaseDeadline: Instant
    /// Until when commands wait for a lease or a successor. Never before ``leaseDeadline``, and
    /// equal to it when neither is expected.
    package let waitDeadline: Instant
    /// The last nonzero ``leaseDeadline``, kept for as long as commands wait. It is needed because
    /// a failover attempt resets a lapsed lease to zero, although the node may get a new one.
    var lastDeadline = Instant.zero
}

extension RoutingSnapshot {
    fileprivate convenience init(_ view: ClusterView, number: UInt64) {
        self.init(
            state: view.state, selfID: view.selfID, member: view.raft.selfID, number: number,
            at: view.selfAddress, absent: view.absentMembers,
            remembered: view.remembered?.settings, preview: view.preview)
    }
}
