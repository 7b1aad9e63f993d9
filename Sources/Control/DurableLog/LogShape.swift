import RaftConsensus

/// A summary of the Raft log without the commands: the indexes and terms of its entries, and the
/// current term and vote.
///
/// Both the running log and crash recovery apply their writes to this type, so that they cannot
/// disagree about what a write means.
struct LogShape: Equatable {
    /// Consecutive entries of one term.
    private struct Run: Equatable {
        let first: LogIndex
        let term: Term
    }

    var hardState: HardState
    /// The position just before the log's first entry, like Raft's `prevLogIndex` and
    /// `prevLogTerm`.
    private(set) var base: LogPosition
    private(set) var lastIndex: LogIndex
    /// Ascending in index and term; empty when there are no entries.
    private var runs: [Run] = []

    init(hardState: HardState = HardState(), base: LogPosition = .origin) {
        self.hardState = hardState
        self.base = base
        lastIndex = base.index
    }

    /// The position of the last entry; ``base`` if the log is empty.
    var last: LogPosition { LogPosition(index: lastIndex, term: term(at: lastIndex)) }

    /// The term of an entry or of the base; nil if the log does not have that index.
    func term(at index: LogIndex) -> Term? {
        if index == base.index { return base.term }
        guard index > base.index, index <= lastIndex else { return nil }
        return runs.last { $0.first <= index }?.term
    }

    func holds(_ point: SnapshotPoint) -> Bool { term(at: point.index) == point.term }

    /// Applies a write. A snapshot in the write must be handled by the caller.
    ///
    /// - Returns: Why the write is invalid at this point of the log; nil if it is valid.
    mutating func follow<Command>(_ write: RaftWrite<Command>) -> String? {
        if let index = write.truncateFrom { truncate(from: index) }
        for entry in write.entries {
            if let fault = append(entry.index, entry.term) { return fault }
        }
        guard let state = write.hardState else { return nil }
        guard state.term >= hardState.term else {
            return "the Raft term decreases from \(hardState.term) to \(state.term)"
        }
        hardState = state
        return nil
    }

    private mutating func truncate(from index: LogIndex) {
        guard index <= lastIndex else { return }
        guard index > base.index else {
            // The truncation reaches back into a segment that has been removed, so the base moves
            // back. A snapshot covers these entries, so the term of the new base is not needed.
            base = LogPosition(index: index == .zero ? .zero : index.previous, term: nil)
            lastIndex = base.index
            runs = []
            return
        }
        lastIndex = index.previous
        while let run = runs.last, run.first >= index { runs.removeLast() }
    }

    private mutating func append(_ index: LogIndex, _ term: Term) -> String? {
        guard index == lastIndex.next else {
            return "entry \(index) is out of sequence after entry \(lastIndex)"
        }
        let lastTerm = runs.last?.term ?? base.term ?? .zero
        guard term >= lastTerm else {
            return "entry \(index) has \(term), which is older than the preceding \(lastTerm)"
        }
        if runs.last?.term != term { runs.append(Run(first: index, term: term)) }
        lastIndex = index
        return nil
    }
}
