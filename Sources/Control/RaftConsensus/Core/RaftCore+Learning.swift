// Learning committed entries from a node other than the leader.
//
// The leader sends nothing to a node outside the configuration, and a member may be cut off from
// the leader alone. Both may learn committed entries from any other node. That is safe, because a
// committed entry is final, and so are all entries before it. The node only gets early what a
// leader would have sent. Later appends and snapshots find those entries in place, and a node that
// becomes a member continues from them.

public import EmberCluster

extension RaftCore {
    /// Appends committed entries that were fetched from a node other than the leader. They follow
    /// the entry at `previous`.
    ///
    /// - Returns: False if nothing was taken, because this log does not have that entry; and for a
    ///   leader, who has nothing to learn.
    @discardableResult
    public mutating func learn(
        _ entries: [RaftEntry<Command>], after previous: LogPosition, at now: Instant
    ) -> Bool {
        guard !isLeader else { return false }
        let newest = entries.last?.term ?? previous.term
        let request = AppendRequest(
            previousIndex: previous.index, previousTerm: previous.term, entries: entries,
            commit: .zero, round: 0)
        guard previous.term <= newest, agrees(with: request) else { return false }
        mayHaveActions = true
        // Adopt the term first, because the log must never hold an entry of a term above the
        // member's own.
        if newest > term { follow(nil, in: newest, at: now) }
        guard isWellFormed(request) else { return false }
        store(entries)
        committed = max(committed, previous.index.advanced(by: entries.count))
        return true
    }

    /// Installs a snapshot that was fetched from a node other than the leader, unless this log
    /// covers it already.
    public mutating func learn(_ snapshot: SnapshotToInstall, at now: Instant) {
        guard !isLeader else { return }
        mayHaveActions = true
        if isHeld(snapshot.point) {
            committed = max(committed, snapshot.point.index)
            return
        }
        if snapshot.point.term > term { follow(nil, in: snapshot.point.term, at: now) }
        incomingSnapshot = nil
        replaceLog(with: snapshot)
    }

    /// When this member last heard from a leader; nil if it has not since its start, or since that
    /// leader's term ended.
    public var lastHeardLeader: Instant? { leaderContact }

    /// The end of the log, committed or not.
    public var lastPosition: LogPosition { LogPosition(index: log.lastIndex, term: log.lastTerm) }

    /// Returns the applied entries after `index`, up to the limits, but at least one if there is
    /// one. Returns nil if the first of them is compacted.
    public func appliedEntries(
        after index: LogIndex, byteLimit: Int, countLimit: Int
    ) -> ArraySlice<RaftEntry<Command>>? {
        guard index >= log.startIndex else { return nil }
        return log.entries(from: index.next, byteLimit: byteLimit, countLimit: countLimit)
            .prefix { $0.index <= applied }
    }
}
