package import ClusterEngine
import EmberCluster
package import RaftConsensus
import Synchronization

/// The latest events from the Raft log and from this node's own observations, in one sequence that
/// readers can follow. The events are numbered from 1 in each process.
///
/// Writer: the control thread, with every view that it publishes. Readers: any task. A reader keeps
/// the number of the last event that it has seen, so a slow reader costs no memory: it finds out
/// that events are gone, and reads the state anew.
package final class EventJournal: Sendable {
    /// A position in the journal.
    package struct Cursor: Hashable, Sendable {
        /// The number of the last event before the cursor. It is valid only in this process.
        package let number: UInt64
        /// The corresponding position in the Raft log, which is valid on every node. Nil while this
        /// node does not know the state of its cluster.
        package let position: EventPosition?
    }

    private struct State {
        /// The last published view, which is compared with the next one to detect events. Nil until
        /// the journal is started.
        var view: ClusterView?
        var clock: @Sendable () -> Int64 = { 0 }
        /// The events derived from the Raft log, as of the last view. Nil while the node replays
        /// old log entries.
        var history: EventHistory?
        /// The Raft log position since which the journal has missed no event. Each later event is
        /// in `events`, or was dropped for its age.
        var start: EventPosition?
        var events: [ClusterEvent] = []
        var lastDropped: ClusterEvent?
        var last: UInt64 = 0

        /// The sequence number of the oldest event in `events`, minus one.
        var first: UInt64 { last - UInt64(events.count) }

        mutating func note(_ view: ClusterView) {
            guard let previous = self.view else { return }
            let known = view.lastKnown
            self.view = known
            follow(view.remembered == nil && view.selfNode != nil ? view.history : nil)
            let position = history?.end ?? EventPosition(in: known.state.id, .unknown)
            append(
                ClusterEvent.Change.observed(from: previous, to: known).map {
                    ClusterEvent($0, at: position, time: clock(), revision: known.state.revision)
                })
        }

        private mutating func follow(_ next: EventHistory?) {
            defer { history = next }
            guard let next else { return }
            if let history, history.restarts == next.restarts, next.start <= history.end {
                let known = next.events.lastIndex { $0.position <= history.end } ?? -1
                return append(next.events[(known + 1)...])
            }
            // Some events were missed. Skip one number, so that every reader notices the gap.
            events = []
            lastDropped = nil
            start = next.start
            last += 1
            append(next.events)
        }

        private mutating func append(_ more: some Collection<ClusterEvent>) {
            events += more
            last += UInt64(more.count)
            // Drop old events in batches, because each removal shifts all remaining events.
            guard events.count > 2 * EventHistory.limit else { return }
            lastDropped = events[events.count - EventHistory.limit - 1]
            events.removeFirst(events.count - EventHistory.limit)
        }
    }

    private let state = Mutex(State())

    // MARK: Writing

    /// Keeps events from now on.
    /// - Parameter clock: Returns milliseconds since 1970.
    func begin(with view: ClusterView, clock: @escaping @Sendable () -> Int64) {
        state.withLock { state in
            guard state.view == nil else { return }
            state.view = view.lastKnown
            state.clock = clock
            state.note(view)
        }
    }

    func note(_ view: ClusterView) { state.withLock { $0.note(view) } }

    // MARK: Reading

    /// The position after the latest event.
    package var end: Cursor {
        state.withLock { Cursor(number: $0.last, position: $0.history?.end) }
    }

    /// Returns the number to pass to ``events(after:)`` in order to get the last `count` events
    /// before the cursor, or as many as are still kept.
    package func number(_ count: UInt64, before cursor: Cursor) -> UInt64 {
        let first = min(state.withLock { $0.first }, cursor.number)
        return cursor.number - min(count, cursor.number - first)
    }

    /// The events after `number`, oldest first; nil if some of them are no longer kept.
    package func events(after number: UInt64) -> [ClusterEvent]? {
        state.withLock { state in
            guard (state.first...state.last).contains(number) else { return nil }
            // Return a copy. A slice would share the storage, so that the control thread would have
            // to copy all events at its next append.
            return Array(state.events[Int(number - state.first)...])
        }
    }

    /// Converts a Raft log position to the number to pass to ``events(after:)``, in order to get
    /// exactly the log's events after that position. Nil if some of them are no longer kept, or if
    /// the position is not in the log as this node has applied it.
    func number(at position: EventPosition) -> UInt64? {
        func isNews(_ event: ClusterEvent) -> Bool {
            event.isOfLog ? event.position > position : event.position >= position
        }
        return state.withLock { state in
            guard state.history?.includes(position) == true, let start = state.start,
                start <= position, state.lastDropped.map(isNews) != true
            else { return nil }
            return state.first
                + UInt64(state.events.firstIndex(where: isNews) ?? state.events.count)
        }
    }
}

extension LogPosition {
    /// A placeholder position for events that a node observes before it knows the state of its
    /// cluster.
    package static let unknown = LogPosition(index: .zero, term: .zero)
}

extension ClusterService {
    /// The journal of the cluster events that this node has seen since ``keepEvents()`` was called.
    package var events: EventJournal { control.published.events }

    /// Starts the journal. A node without a REST API, as in the simulator, keeps no events.
    package func keepEvents() {
        let control = control
        control.published.keepEvents { control.wallMilliseconds() }
    }

    /// The number in ``events`` at which a reader resumes after it has seen the log up to
    /// `position`, possibly on another node. Nil if it cannot resume without a gap.
    package func eventNumber(resumingAt position: EventPosition) async -> UInt64? {
        if let number = events.number(at: position) { return number }
        let end = events.end.position
        guard position.cluster == view.state.id, end.map({ $0 < position }) ?? true else {
            return nil
        }
        // The reader comes from a node that was ahead of this one. What that node had applied is
        // committed, so a linearizable read catches up with it.
        _ = try? await linearizableView()
        return events.number(at: position)
    }
}
