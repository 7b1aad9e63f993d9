import EmberCluster
import RaftConsensus

/// Tracks the replay of the log that existed before this process started. It starts empty for a
/// node that has taken a new identity.
struct LogRecovery: Sendable {
    /// The progress of the first Raft read (ReadIndex) of this process. When that read succeeds,
    /// the process has applied everything that was committed before it started.
    private enum Barrier { case due, asked, passed }

    /// The last log entry that counts as replayed and not as new. It was written before this
    /// process, or this node since it joined, first heard from a leader.
    private var lastOld = LogIndex.zero
    private var hasMetLeader = false
    private var barrier = Barrier.due
    /// The state from the snapshot and the log on disk. Some of its entries may never have been
    /// committed. It is only displayed, until the committed entries are applied.
    private(set) var remembered: ClusterState?
    /// The process of each node as recorded in the log on disk, including uncommitted entries.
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

    /// Whether the entry predates this process or this membership. Operators get no events for such
    /// entries.
    func isReplayed(_ index: LogIndex) -> Bool { index <= lastOld }

    /// Another node says that entries up to here are committed.
    mutating func noteCommitted(through committed: LogIndex) {
        if !hasMetLeader { lastOld = max(lastOld, committed) }
        metLeader()
    }

    mutating func metLeader() { hasMetLeader = true }

    // MARK: Read barrier

    /// Whether this process has applied everything that was committed before it started. Until
    /// then, the state may lack entries that a former process of this node has acted on.
    var isComplete: Bool { barrier == .passed }

    var needsRead: Bool { barrier == .due }

    mutating func readBegan() { barrier = .asked }

    mutating func readEnded(_ result: Result<EngineAnswer, ClusterError>) {
        barrier = if case .success = result { .passed } else { .due }
    }
}
