/// What a client wants of a migration. The moves that reach it follow from the latest state.
package enum MigrationGoal: Hashable, Sendable {
    /// The slots go to one shard. With a source, they must be there or at the target.
    case move(SlotSet, from: ShardID?, to: ShardID)
    /// Each shard gets its share, within `tolerance` percent. Without a measure the number of
    /// slots counts.
    case balance(
        weights: [ShardID: Int], measure: SlotMeasure?, excluded: Set<ShardID>, tolerance: Int)
    /// The moves of a dry run, by target. The topology must still have that revision.
    case reviewed([ShardID: SlotSet], basedOn: Revision)
}

extension Job {
    /// What a client has asked for, where ``Job/kind`` only says how that is done.
    package enum Purpose: Hashable, Sendable {
        case migration(MigrationGoal)
        /// A failover or a migration that leaves the node without slots to serve.
        case drain(NodeID)
    }
}
