import ClusterEngine
import EmberCluster
import Synchronization

/// The latest events of this node, for readers that follow them.
///
/// Writer: the control thread, with every view that it publishes. Readers: any task. A reader keeps
/// the number of the last event that it has seen, so a slow reader costs no memory: it finds out
/// that events are gone, and reads the state anew.
package final class EventJournal: Sendable {
    /// Number of events that are kept at least; at most it is twice as many. Lower: clients that
    /// reconnect must read the state anew more often. Higher: each event takes up to 2 KiB.
    package static let limit = 1_000

    private struct State {
        /// The view that the next one is compared with; nil until somebody keeps events.
        var view: ClusterView?
        var clock: @Sendable () -> Int64 = { 0 }
        /// Ascending and without gaps.
        var events: [ClusterEvent] = []
        var last: UInt64 = 0
        var waiters: [UInt64: CheckedContinuation<Void, Never>] = [:]
        var lastWaiter: UInt64 = 0
        var isClosed = false
    }

    private let state = Mutex(State())
    private let isKept = Atomic<Bool>(false)

    // MARK: Writing

    /// Keeps events from now on.
    /// - Parameter clock: Returns milliseconds since 1970.
    func begin(with view: ClusterView, clock: @escaping @Sendable () -> Int64) {
        state.withLock { state in
            guard state.view == nil else { return }
            state.view = view.lastKnown
            state.clock = clock
        }
        isKept.store(true, ordering: .releasing)
    }

    func note(_ view: ClusterView) {
        guard isKept.load(ordering: .acquiring) else { return }
        let waiters = state.withLock { state -> [CheckedContinuation<Void, Never>] in
            guard let previous = state.view else { return [] }
            let known = view.lastKnown
            state.view = known
            let changes = ClusterEvent.Change.all(from: previous, to: known)
            guard !changes.isEmpty else { return [] }
            Self.append(changes, of: known, to: &state)
            defer { state.waiters = [:] }
            return Array(state.waiters.values)
        }
        for waiter in waiters { waiter.resume() }
    }

    private static func append(
        _ changes: [ClusterEvent.Change], of view: ClusterView, to state: inout State
    ) {
        let time = state.clock()
        for change in changes {
            state.last += 1
            state.events.append(
                ClusterEvent(
                    number: state.last, time: time, revision: view.state.revision, change: change))
        }
        // Not one by one: each removal moves all others.
        if state.events.count > 2 * limit { state.events.removeFirst(state.events.count - limit) }
        precondition(
            state.events.last?.number == state.last,
            "event \(state.last) is not the last of \(state.events.count)")
    }

    /// There will be no more events.
    func close() {
        let waiters = state.withLock { state in
            state.isClosed = true
            defer { state.waiters = [:] }
            return Array(state.waiters.values)
        }
        for waiter in waiters { waiter.resume() }
    }

    // MARK: Reading

    /// The number of the latest event; 0 while there is none.
    package var last: UInt64 { state.withLock { $0.last } }

    /// The events behind `number`, oldest first; nil if some of them are no longer kept, or if the
    /// number is from another process.
    package func events(after number: UInt64) -> ArraySlice<ClusterEvent>? {
        state.withLock { state in
            let first = state.last - UInt64(state.events.count)
            guard (first...state.last).contains(number) else { return nil }
            return state.events[Int(number - first)...]
        }
    }

    /// Waits until there is an event behind `number`.
    /// - Returns: False if there will be none: the task is cancelled, or the node stops.
    package func waitForEvent(after number: UInt64) async -> Bool {
        let id = state.withLock { state in
            state.lastWaiter += 1
            return state.lastWaiter
        }
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let isReady = state.withLock { state in
                    if state.isClosed || state.last > number || Task.isCancelled { return true }
                    state.waiters[id] = continuation
                    return false
                }
                if isReady { continuation.resume() }
            }
        } onCancel: {
            state.withLock { $0.waiters.removeValue(forKey: id) }?.resume()
        }
        return !Task.isCancelled && state.withLock { !$0.isClosed }
    }
}

extension ClusterService {
    /// The changes that this node sees, from the first call of ``keepEvents()`` on.
    package var events: EventJournal { control.published.events }

    /// Starts the journal. A node without a REST API, as in the simulator, keeps no events.
    package func keepEvents() {
        let control = control
        control.published.events.begin(with: control.published.view) { control.wallMilliseconds() }
    }
}
