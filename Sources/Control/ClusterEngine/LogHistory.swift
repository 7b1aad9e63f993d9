import RaftConsensus

/// Entries that were committed before this process, or this membership, had its first leader. They
/// are not news, so operators are not told of them.
struct LogHistory: Sendable {
    private var last: LogIndex
    private var hasMetLeader = false

    /// - Parameter last: Last index at start. Entries up to here were logged by an earlier process.
    init(through last: LogIndex = .zero) { self.last = last }

    func contains(_ index: LogIndex) -> Bool { index <= last }

    /// Another node says that entries up to here are committed.
    mutating func noteCommitted(through committed: LogIndex) {
        guard !hasMetLeader else { return }
        hasMetLeader = true
        last = max(last, committed)
    }

    mutating func metLeader() { hasMetLeader = true }
}
