import EmberCluster
import RaftConsensus

/// Describes the log from before the start of this process, while that log is applied again. A
/// node that has taken a new identity begins with nothing.
struct LogRecovery: Sendable {
    /// A read index proves that this process has applied all that was decided before it began.
    private enum Barrier { case due, asked, passed }

    /// Entries up to here were logged before this process, or this membership, had its first
    /// leader.
    private var lastOld = LogIndex.zero
    private var hasMetLeader = false
    private var barrier = Barrier.due
    /// The state from the snapshot and the log on disk. Some of its entries may never have been
    /// committed. It is only displayed, until the committed entries are applied.
    private(set) var remembered: ClusterState?
    /// The processes that the log on disk names, committed or not.
    private(set) var processes = OrderedTable<NodeProcess>()

    /// - Parameters:
    ///   - state: The result of all entries on disk, up to `last`.
    ///   - applied: The index of the snapshot.
    mutating func found(_ state: ClusterState, through last: LogIndex, applied: LogIndex) {
        lastOld = last
        if applied < last { remembered = state }
        processes = state.processes
    }

    /// All committed entries are applied.
    mutating func caughtUp() { remembered = nil }

    // MARK: Replayed entries

    /// Whether the entry is no news. Operators get no events for such entries.
    func isReplayed(_ index: LogIndex) -> Bool { index <= lastOld }

    /// Another node says that entries up to here are committed.
    mutating func noteCommitted(through committed: LogIndex) {
        if !hasMetLeader { lastOld = max(lastOld, committed) }
        metLeader()
    }

    mutating func metLeader() { hasMetLeader = true }

    // MARK: Read barrier

    /// Until then the state may lack entries that a former process of this node has followed.
    var isComplete: Bool { barrier == .passed }

    var needsRead: Bool { barrier == .due }

    mutating func readBegan() { barrier = .asked }

    mutating func readEnded(_ result: Result<EngineAnswer, ClusterError>) {
        barrier = if case .success = result { .passed } else { .due }
    }
}
