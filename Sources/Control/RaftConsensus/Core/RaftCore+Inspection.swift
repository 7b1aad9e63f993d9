// Read-only access to a core's state, for external checkers.

extension RaftCore {
    /// Term and vote as they are in memory; on disk they may lag behind by writes under way.
    package var hardStateNow: HardState { hardState }

    /// Entries in memory from `first` through `last`; those that are compacted are left out.
    public func entries(from first: LogIndex, through last: LogIndex) -> [RaftEntry<Command>] {
        Array(log.entries(from: max(first, log.startIndex.next), through: min(last, lastIndex)))
    }
}
