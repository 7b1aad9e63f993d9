/// A question that only the primaries of the shards can answer.
package enum PrimaryQuestion: Hashable, Sendable {
    /// "What is the weight of each slot that you serve?"
    case weights(SlotMeasure)
    /// "What is the progress of the slots that you are moving to other shards?"
    case moves
    /// "Are keys of this slot left?" `opening` identifies the slot's key-by-key migration, and is 0
    /// if there is none.
    case drain(HashSlot, opening: Revision)
    /// "How much memory do you have left for keys from other shards?"
    case room
    /// "What are the keys, the memory and the traffic of each slot that you serve?"
    case statistics
    /// "Which keys would this job match?"
    case preview(KeyJobRequest)
}

/// The memory that a shard's primary has left for keys of other shards.
package struct MemoryRoom: Hashable, Sendable {
    package let shard: ShardID
    /// The free memory in bytes; nil without a limit. The keys of running migrations do not reduce
    /// it until their slots have changed owners.
    package let byteCount: UInt64?

    package init(of shard: ShardID, byteCount: UInt64?) {
        self.shard = shard
        self.byteCount = byteCount
    }
}

package enum PrimaryAnswer: Hashable, Sendable {
    case weights(SlotWeights)
    case moves([MoveStatus])
    case rooms([MemoryRoom])
    case drain(DrainReport)
    case statistics([SlotStatistics])
    case preview(KeyJobPreview)

    /// Creates the empty answer to the question, before any primary has replied.
    package init(to question: PrimaryQuestion) {
        switch question {
        case .weights: self = .weights(SlotWeights())
        case .moves: self = .moves([])
        case .room: self = .rooms([])
        case .drain: self = .drain(.unknown)
        case .statistics: self = .statistics([])
        case .preview: self = .preview(KeyJobPreview())
        }
    }

    /// Adds the answer of another primary. An answer to a different question is ignored.
    package mutating func merge(_ other: PrimaryAnswer) {
        // A large answer is first cleared, so that it grows in place and is not copied.
        switch (self, other) {
        case (.weights(var weights), .weights(let more)):
            self = .moves([])
            weights.merge(more)
            self = .weights(weights)
        case (.moves(let moves), .moves(let more)): self = .moves(moves + more)
        case (.drain, .drain): self = other
        case (.rooms(let rooms), .rooms(let more)): self = .rooms(rooms + more)
        case (.statistics(var slots), .statistics(let more)):
            self = .moves([])
            slots += more
            self = .statistics(slots)
        case (.preview(var preview), .preview(let more)):
            preview.merge(more)
            self = .preview(preview)
        case (.weights, _), (.moves, _), (.rooms, _), (.drain, _), (.statistics, _), (.preview, _):
            break
        }
    }
}
