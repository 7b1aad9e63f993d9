// The histories of a store, which are like the replication IDs of Redis. A shard's stream continues
// across failovers, and the part that one primary writes is a history. A new primary begins its
// history at the offset that it had reached: the fork. A node that is beyond the fork has effects
// that the new history lacks.

package import EmberCluster

/// The sequence of histories that a store's data has gone through. A history is the part of the
/// replication stream that one primary wrote, like a replication ID in Redis.
package struct HistoryChain: Hashable, Sendable {
    package struct Former: Hashable, Sendable {
        package let history: History
        /// The offset at which the next history began.
        package fileprivate(set) var end: UInt64
    }

    /// A replica that was away for more failovers than this takes a full synchronisation.
    package static let formerLimit = 32

    /// Oldest first, with ends that never decrease.
    package private(set) var former: [Former] = []
    package private(set) var current: History

    package init(_ history: History) { current = history }

    init(former: [(history: History, end: UInt64)], current: History) {
        self.former = former.map { Former(history: $0.history, end: $0.end) }
        self.current = current
    }

    /// The first history (replication ID) of this data, which began with an empty store. It
    /// survives full copies and restarts.
    package var oldest: History { former.first?.history ?? current }

    /// Begins a new primary's history (replication ID) at `offset`, and ends the current one there.
    package mutating func fork(to history: History, at offset: UInt64) {
        guard history != current else { return }
        // A replica can be promoted before it has reached the offset at which its last primary took
        // over, so earlier histories may end sooner than recorded.
        for index in former.indices { former[index].end = min(former[index].end, offset) }
        former.append(Former(history: current, end: offset))
        // Never drop the oldest history: it shows which of two stores has had the shard's keys
        // first.
        if former.count > Self.formerLimit { former.remove(at: 1) }
        current = history
    }

    /// Whether this store may never have had the keys of the history, because none of its own
    /// histories is older. The store may have been restarted since.
    func mayLackKeys(of history: History) -> Bool {
        (former.map(\.history) + [current]).allSatisfy { $0.since >= history.since }
    }

    /// Returns the offset up to which this store and a store with the `other` chain have the same
    /// writes; nil if they have no history (replication ID) in common.
    package func commonEnd(withAnyOf other: HistoryChain) -> UInt64? {
        other.commonEnd(by: commonEnd(with:))
    }

    /// Up to which offset another store has the same effects as this one; nil if they share no
    /// history. `endOfHistory` returns that store's common end with a single history.
    func commonEnd(by endOfHistory: (History) -> UInt64?) -> UInt64? {
        if let end = endOfHistory(current) { return end }
        for part in former.reversed() {
            if let end = endOfHistory(part.history) { return min(end, part.end) }
        }
        return nil
    }

    /// Returns the offset up to which this store has the same writes as a store whose history
    /// (replication ID) is `history`; nil if that is not known.
    package func commonEnd(with history: History) -> UInt64? {
        history == current ? .max : former.last { $0.history == history }?.end
    }
}
