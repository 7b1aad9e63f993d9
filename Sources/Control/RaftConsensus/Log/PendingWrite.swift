/// Collects the changes for the next disk write, until `takeActions()` hands them out as a
/// ``RaftWrite``.
struct PendingWrite<Command: Sendable & Equatable>: Sendable {
    var hardStateChanged = false
    var snapshot: SnapshotToInstall?
    var truncateFrom: LogIndex?

    /// The index of the first log entry that no disk write includes yet.
    var firstUnwritten: LogIndex?
    var messages: [RaftEnvelope<Command>] = []

    var hasContent: Bool {
        hardStateChanged || snapshot != nil || truncateFrom != nil || firstUnwritten != nil
    }
}

/// A disk write that was handed to the caller, and is not yet reported as durable.
struct IssuedWrite: Sendable {
    let token: WriteToken
    let hasHardState: Bool
    let snapshot: SnapshotToInstall?

    /// When this write is done, the log in memory is durable up to here. A later truncation lowers
    /// it: the end of an old write must not confirm new entries at the same positions.
    var durableThrough: LogIndex
}
