/// Slots that go from one shard to another, with their keys (DESIGN D7).
public struct SlotMove: Hashable, Sendable {
    /// All must belong to ``source`` when the job is created.
    public let slots: SlotSet
    /// Serves each slot until the log gives it to the target.
    public let source: ShardID
    /// Another shard than the source. It may have no slots yet.
    public let target: ShardID

    /// Checks nothing. ``ClusterCommand/createJob(_:)`` refuses a move that does not fit the
    /// topology.
    public init(_ slots: SlotSet, from source: ShardID, to target: ShardID) {
        self.slots = slots
        self.source = source
        self.target = target
    }
}

/// The moves of one job, as they were ordered. Each source makes its own, in this order.
public struct MigrationPlan: Hashable, Sendable {
    /// No slot may be in two of them. Empty if there is nothing to do.
    public let moves: [SlotMove]
    /// At the start; see ``ClusterState/options(of:_:)``.
    public var options = MigrationOptions()
    /// The goal of a drain: the job succeeds only if these shards have no slots at its end.
    /// Ascending.
    public var drained: [ShardID] = []

    /// Each move has a slot that no other one has.
    package static let moveLimit = HashSlot.count

    /// Creates a plan with the default ``options``.
    /// ``ClusterState/balancingPlan(weights:excluding:leaving:tolerance:)`` computes one.
    public init(_ moves: [SlotMove]) { self.moves = moves }

    /// The slots of all moves, whether they have moved yet or not.
    public var slots: SlotSet { moves.reduce(SlotSet()) { $0.union($1.slots) } }
}

/// Some slots of a move are about to change hands. Their keys are at the target, and the source
/// executes nothing in them until the log decides: ``ClusterCommand/moveSlots(_:)`` or
/// ``ClusterCommand/resumeSlots(_:)``.
///
/// A pause ends by itself when it cannot lead to a move any more: its job has ended or must wait,
/// or one of its shards has another primary.
public struct SlotPause: Identifiable, Hashable, Sendable {
    /// Index of its entry; 0 in the entry itself. The keys get it as their generation.
    public var id: Revision = 0
    /// The running migration.
    public let job: JobID
    /// The paused slots: a part of one move of the job's plan.
    public let move: SlotMove
    /// ``Shard/primarySince`` of the primary that has the keys.
    public let sourceSince: Revision
    /// ``Shard/primarySince`` of the primary that gets them.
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
