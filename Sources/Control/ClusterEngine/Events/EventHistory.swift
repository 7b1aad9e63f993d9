package import EmberCluster
package import RaftConsensus

/// The events of the latest entries of the log.
///
/// The states before and after each single entry are compared. So all nodes find the same events at
/// the same positions, in whatever batches they apply the entries.
///
/// Invariant: ``events`` are all events after ``start``, up to ``end``.
package struct EventHistory: Sendable {
    /// The number of recent events that are always kept; at most twice as many are in memory.
    /// Lower: clients that reconnect must read the state anew more often. Higher: each event takes
    /// up to 2 KiB.
    package static let limit = 1_000

    package private(set) var start: EventPosition
    package private(set) var end: EventPosition
    /// The kept events, ascending by position. Each published view holds a copy, with which a table
    /// shares all but its last page.
    package private(set) var events = OrderedTable<ClusterEvent>()
    /// How often the whole state was replaced, for example by a snapshot. Such a replacement
    /// produces no events.
    package private(set) var restarts = 0
    /// The first entry of each term that is known, ascending.
    private var terms: [LogPosition]
    private var subjects: EventSubjects

    /// - Parameter entry: The last entry that the state includes.
    package init(of state: ClusterState, at entry: LogPosition) {
        start = EventPosition(in: state.id, entry)
        end = start
        terms = [entry]
        subjects = EventSubjects(state)
    }

    /// Starts the history anew because the state was replaced, by a snapshot for example.
    ///
    /// - Parameter entry: Nil if the new state is at the same entry.
    package mutating func restart(with state: ClusterState, at entry: LogPosition? = nil) {
        let count = restarts + 1
        self = EventHistory(of: state, at: entry ?? end.entry)
        restarts = count
    }

    /// Records the events of the entry that has just been applied.
    ///
    /// - Parameter time: The time of the entry, in milliseconds since 1970. If it is nil, the
    ///   entry's events cannot be dated, so they are left out and the history begins after them.
    package mutating func record(_ state: ClusterState, at entry: LogPosition, time: Int64?) {
        let next = EventSubjects(state)
        let changes = ClusterEvent.Change.decided(from: subjects, to: next)
        subjects = next
        end = EventPosition(in: state.id, entry)
        if terms.last?.term != entry.term { terms.append(entry) }
        if terms.count > Self.limit { terms.removeFirst() }
        guard let time else {
            guard !changes.isEmpty else { return }
            start = end
            events = OrderedTable()
            return
        }
        for (number, change) in changes.enumerated() {
            let position = EventPosition(in: state.id, entry, remaining: changes.count - 1 - number)
            events[position] = ClusterEvent(
                change, at: position, time: time, revision: state.revision)
        }
        // Trim in batches, because that builds a new table.
        guard events.count > 2 * Self.limit else { return }
        start = events[events.count - Self.limit - 1].position
        events = OrderedTable(events.suffix(Self.limit))
    }

    /// Whether the position belongs to this log. The term must match too, because a log that was
    /// forced to go on without a quorum reuses indexes in other terms.
    package func includes(_ position: EventPosition) -> Bool {
        position.cluster == end.cluster && position <= end
            && terms.last { $0.index <= position.entry.index }?.term == position.entry.term
    }
}
