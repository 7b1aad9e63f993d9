package import DurableLog

extension DiskSpace {
    /// The free bytes beyond the reserves for the Raft log and for deletions. It can be negative.
    package var availableForKeys: Int {
        KeyDiskBudget.freeByteCount(of: self) - KeyDiskBudget.deletionReserve(of: self)
    }
}
