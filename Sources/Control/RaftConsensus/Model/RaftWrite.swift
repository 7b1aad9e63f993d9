/// One disk write, and the messages that may leave the node only after it.
///
/// Writes are made in the order of their tokens, in one stream: a vote must not overtake the
/// entries before it. The caller may gather several into one flush and then report the last token.
/// A write without content is a barrier: its messages wait for the writes before it.
///
/// Order within a write: snapshot, truncation and entries (one record: recovery must never see the
/// new entries before an old longer suffix), hard state. All of it or none survives a crash.
public struct RaftWrite<Command: Sendable & Equatable>: Equatable, Sendable {
    /// Identifies this write. Pass it to ``RaftCore/persisted(_:at:)`` when the write is durable.
    public let token: WriteToken

    /// The term and vote to store; nil if they have not changed.
    public let hardState: HardState?

    /// A snapshot to store, which replaces the state machine and the whole log before ``entries``;
    /// nil if there is none.
    public let snapshot: SnapshotToInstall?

    /// The index from which stored entries must be deleted; `entries` then begins here. Nil if none
    /// are.
    public let truncateFrom: LogIndex?

    /// The entries to append, with consecutive indexes.
    public let entries: [RaftEntry<Command>]

    /// The messages to send once this write is flushed, in this order.
    public let messagesAfterFlush: [RaftEnvelope<Command>]

    /// Creates a write from its fields, for storage code that reads its own records back. New
    /// writes come from ``RaftCore/takeActions()``.
    public init(
        token: WriteToken, hardState: HardState?, snapshot: SnapshotToInstall?,
        truncateFrom: LogIndex?, entries: [RaftEntry<Command>],
        messagesAfterFlush: [RaftEnvelope<Command>]
    ) {
        self.token = token
        self.hardState = hardState
        self.snapshot = snapshot
        self.truncateFrom = truncateFrom
        self.entries = entries
        self.messagesAfterFlush = messagesAfterFlush
    }

    /// Whether the write has nothing to store, and only carries messages that wait for earlier
    /// writes.
    public var isBarrier: Bool {
        hardState == nil && snapshot == nil && truncateFrom == nil && entries.isEmpty
    }
}

/// A complete snapshot that came from the leader. The state machine takes it over when
/// ``RaftActions/installedSnapshot`` says so, which is after its flush.
public struct SnapshotToInstall: Hashable, Sendable {
    /// The last entry that the state includes.
    public let point: SnapshotPoint
    /// The state machine in the caller's own encoding.
    public let bytes: [UInt8]

    /// Pairs an encoded state with its ``RaftCore/snapshotPoint(at:)``.
    public init(point: SnapshotPoint, bytes: [UInt8]) {
        self.point = point
        self.bytes = bytes
    }
}
