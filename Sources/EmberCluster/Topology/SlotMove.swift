/// Slots that go from one shard to another, with their keys (see "Migration" in
/// SlotMigration/DESIGN.md).
public struct SlotMove: Hashable, Sendable {
    /// The slots to move. All must belong to ``source`` when the job is created.
    public let slots: SlotSet
    /// The current owner. It serves each slot until the log gives it to the target.
    public let source: ShardID
    /// The shard that gets the slots, which must differ from the source. It may have no slots yet.
    public let target: ShardID

    /// Creates a move without validating it. ``ClusterCommand/createJob(_:)`` refuses a move that
    /// does not fit the topology.
    public init(_ slots: SlotSet, from source: ShardID, to target: ShardID) {
        self.slots = slots
        self.source = source
        self.target = target
    }
}

/// Some slots of a move are about to change hands. Their keys are at the target, and the source
/// executes nothing in them until the log decides: ``ClusterCommand/moveSlots(_:)`` or
/// ``ClusterCommand/resumeSlots(_:)``.
///
/// A pause ends by itself when it cannot lead to a move any more: its job has ended or must wait,
/// or one of its shards has another primary.
public struct SlotPause: Identifiable, Hashable, Sendable {
    /// The index of the log entry that paused the slots; 0 until that entry is applied. The moved
    /// keys are stamped with this index at the target.
    public var id: Revision = 0
    /// The running migration.
    public let job: JobID
    /// The paused slots: a part of one move of the job's plan.
    public let move: SlotMove
    /// The revision at which the source's primary got its role. The pause ends if that primary
    /// changes.
    public let sourceSince: Revision
    /// The revision at which the target's primary got its role. The pause ends if that primary
    /// changes.
    public let targetSince: Revision
    /// Keys in the slots when the source asked for the pause. It is added to
    /// ``MigrationRecord/movedKeyCount``.
    public let keyCount: Int

    /// Number of slots that change hands at a time, unless they have few keys. Lower: more entries
    /// in the log. Higher: clients of more slots wait at the same time.
    public static let slotLimit = 64

    /// Creates the entry for ``ClusterCommand/pauseSlots(_:)``. The log assigns its ``id``.
    public init(
        of move: SlotMove, for job: JobID, sourceSince: Revision, targetSince: Revision,
        keyCount: Int
    ) {
        self.job = job
        self.move = move
        self.sourceSince = sourceSince
        self.targetSince = targetSince
        self.keyCount = keyCount
    }
}
