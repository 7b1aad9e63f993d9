/// A slot whose keys move one by one, by the protocol of the Redis Cluster specification (see
/// "Migration" in SlotMigration/DESIGN.md). The source owns the slot until it closes. Each key is
/// at one of the two shards.
///
///     migrating ──▶ closed, moved       SETSLOT NODE, or a migration of the slot
///         └──▶ returning ──▶ closed     SETSLOT STABLE, or the job is cancelled
public struct OpenSlot: Identifiable, Hashable, Sendable {
    /// The slot. It can be open for only one pair of shards at a time.
    public let slot: HashSlot
    /// The index of the log entry that began this migration. The target stores it with the keys
    /// that it receives, to distinguish them from older keys of the slot.
    public let opening: Revision
    /// A migration of this slot alone. It runs until the slot closes.
    public let job: JobID
    /// The shard that the keys leave. Redis shows the slot there as `MIGRATING`. It answers `ASK`
    /// for keys that it does not have.
    public let source: ShardID
    /// The shard that gets the keys. Redis shows the slot there as `IMPORTING`. It serves commands
    /// that follow `ASKING`.
    public let target: ShardID
    /// Whether the keys at the target go back to the source.
    public var isReturning: Bool

    /// Same as ``slot``.
    public var id: HashSlot { slot }

    /// Creates the record from stored values, as when decoding a snapshot.
    /// ``ClusterCommand/openSlot(_:)`` makes new ones.
    public init(
        _ slot: HashSlot, opening: Revision, job: JobID, from source: ShardID, to target: ShardID,
        isReturning: Bool = false
    ) {
        self.slot = slot
        self.opening = opening
        self.job = job
        self.source = source
        self.target = target
        self.isReturning = isReturning
    }

    /// Whether the shard is the source or the target.
    public func involves(_ shard: ShardID?) -> Bool { shard == source || shard == target }
}

/// The log entry that ends a key-by-key migration of a slot.
public struct SlotClosing: Hashable, Sendable {
    /// Who has the keys in the end. It decides the status of the slot's job.
    public enum Outcome: Hashable, Sendable {
        /// The source has no key left, as reported by the primary with this ``Shard/primarySince``.
        /// The target gets the slot.
        case moved(sourceSince: Revision)
        /// The source has all keys again, and keeps the slot.
        case returned(sourceSince: Revision)
        /// An operator gives up the keys at the source. The slot has no owner until the source's
        /// lease has ended. The target's keys stay valid for it.
        case sourceLost
        /// An operator gives up the keys at the target. The source keeps the slot.
        case targetLost
    }

    /// The slot to close. The entry is refused with ``ClusterError/notReady(_:)`` unless this slot
    /// is open.
    public let slot: HashSlot
    /// The log index at which the migration began, so that a delayed entry cannot end a later
    /// migration of the same slot.
    public let opening: Revision
    /// How the migration ends. ``Outcome/returned(sourceSince:)`` needs a returning slot;
    /// ``Outcome/moved(sourceSince:)`` needs one that is not.
    public let outcome: Outcome
    /// When the slot was closed, in wall-clock milliseconds since 1970.
    public let time: Int64

    /// Creates the entry for ``ClusterCommand/closeSlot(_:)``.
    public init(_ slot: HashSlot, opening: Revision, _ outcome: Outcome, at time: Int64) {
        self.slot = slot
        self.opening = opening
        self.outcome = outcome
        self.time = time
    }
}

/// The answer of a slot's owner to the question whether keys of the slot are left.
package enum DrainReport: Hashable, Sendable {
    /// The primary does not know now.
    case unknown
    /// It has keys in the slot.
    case hasKeys
    /// It has none. If the slot is open, its disk and its replicas in sync have none either.
    case drained(primarySince: Revision)
}
