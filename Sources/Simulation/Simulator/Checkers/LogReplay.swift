import ClusterEngine
import EmberCluster
import RaftConsensus

/// Applies the committed entries again, one by one, because a turn may apply several. Entries that
/// the first node to apply them has compacted in the same turn are left out.
struct LogReplay {
    struct Entry {
        let command: ClusterCommand
        let outcome: ApplyOutcome
        let index: LogIndex
        let before: ClusterState
        let after: ClusterState
    }

    /// The state after the last entry that anybody has applied.
    private(set) var state: ClusterState?
    private var applied = LogIndex.zero

    /// The entries that the process is the first to have applied; nil if it is not ahead.
    mutating func advance(to process: SimProcess) -> [Entry]? {
        guard process.summary.applied > applied else { return nil }
        let engine = process.engine
        defer {
            state = engine.state
            applied = engine.applied
        }
        guard var after = state else { return [] }
        var entries: [Entry] = []
        for entry in engine.logEntries(from: applied.next, through: engine.applied) {
            guard entry.index == applied.next else { break }
            applied = entry.index
            guard case .command(let command) = entry.payload else { continue }
            let before = after
            let outcome = after.apply(command, at: applied.rawValue)
            entries.append(
                Entry(
                    command: command, outcome: outcome, index: applied, before: before, after: after
                ))
        }
        return entries
    }
}
