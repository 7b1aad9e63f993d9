/// The generation of each slot: the log index at which its current or last shard got it, as the
/// first owner or from another shard (see "Shards, epochs, slots" in EmberCluster/DESIGN.md).
///
/// A node stores the slot's generation with its keys. A slot that loses its owner keeps its
/// generation. If the same shard gets the slot back, the keys are valid again. Keys of an older
/// generation are never valid again, because another shard has served the slot since.
public struct SlotGenerations: Hashable, Sendable {
    /// The current or last shard of each slot. A slot has no holder if no shard ever had it, or if
    /// that shard is gone.
    private var holders: SlotMap
    /// A slot without a number has generation 0.
    private var numbers = SlotRuns<Revision>()

    /// Creates the generations of a cluster in which no slot has ever had an owner.
    public init() { self.init(of: SlotMap()) }

    /// Creates the generations for a slot map without a past: every slot has generation 0.
    public init(of slots: SlotMap) { holders = slots }

    /// Rebuilds the value from ``runs`` and ``formerOwners(besides:)``.
    package init(
        owners: SlotMap, former: [(range: SlotRange, shard: ShardID)],
        runs: [(range: SlotRange, generation: Revision)]
    ) {
        self.init(of: owners)
        for run in former { holders.assign(SlotSet([run.range]), to: run.shard) }
        for run in runs { set(SlotSet([run.range]), to: run.generation) }
    }

    /// The log index at which the slot's current or last shard got it; 0 if it has never changed
    /// hands.
    public subscript(slot: HashSlot) -> Revision { numbers[slot] ?? 0 }

    /// The current or last shard of the slot; nil when that shard is gone, or when there was none.
    public func holder(of slot: HashSlot) -> ShardID? { holders.owner(of: slot) }

    /// Assigns the slots to the shard, and records `index` as their generation. Slots whose last
    /// owner was this same shard keep their generation, so its keys stay valid.
    mutating func give(_ slots: SlotSet, to shard: ShardID, at index: Revision) {
        set(holders.assign(slots, to: shard), to: index)
    }

    /// Gives the slots to a shard that brings their keys, by a join or a migration. The slots
    /// always get a new generation.
    mutating func bring(_ slots: SlotSet, by shard: ShardID, at index: Revision) {
        holders.assign(slots, to: shard)
        set(slots, to: index)
    }

    /// Returns a copy for the target of these key-by-key migrations. Each migrating slot gets the
    /// log index at which its migration began as its generation.
    package func importing(_ openSlots: [OpenSlot]) -> SlotGenerations {
        var generations = self
        for open in openSlots { generations.set(SlotSet(open.slot), to: open.opening) }
        return generations
    }

    /// Forgets which slots the shard had. If a later shard with the same id gets them, the old keys
    /// do not become valid again.
    mutating func forget(_ shard: ShardID) { holders.unassign(holders.slots(of: shard)) }

    private mutating func set(_ slots: SlotSet, to generation: Revision) {
        numbers.set(slots.ranges, to: generation == 0 ? nil : generation)
    }

    /// The slots that have another generation than in `earlier`.
    func changes(since earlier: SlotGenerations) -> SlotSet {
        SlotSet(numbers.changes(since: earlier.numbers).map(\.range))
    }

    // MARK: For the wire

    /// Longest runs of slots with the same generation, ascending. Runs with generation 0 are left
    /// out.
    package var runs: [(range: SlotRange, generation: Revision)] {
        numbers.runs.map { ($0.range, $0.value) }
    }

    /// The last owners of slots that have no owner in `slots`, as runs.
    package func formerOwners(
        besides slots: SlotMap
    ) -> [(range: SlotRange, shard: ShardID)] {
        guard holders.assignedCount > slots.assignedCount else { return [] }
        var former = holders
        former.unassign(slots.assigned)
        return former.runs
    }
}

/// The slots that a node serves in one topology, in the form that its store needs.
package struct OwnedSlots: Sendable {
    /// Sequence number of the topology, counted by this process.
    package let number: UInt64
    package let cluster: ClusterID
    package let keyspace: KeyspaceKind
    package let revision: Revision
    /// The index of the log entry that made this node a member. The keys that the node brought into
    /// the cluster count as acquired at this index.
    package let memberSince: Revision
    /// The slots that the node serves. Nil while the applied state does not yet contain the node's
    /// current membership: the node is then replaying older entries, which say nothing about its
    /// keys.
    package let slots: SlotSet?
    package let generations: SlotGenerations
    /// Slots that the log may give to this node at any moment. Their keys are here already.
    package let expected: SlotSet
    /// Whether, after a migration, another shard holds the keys that this node has for the given
    /// slot and generation.
    package let isHeldElsewhere: @Sendable (HashSlot, Revision) -> Bool

    package init(
        number: UInt64, cluster: ClusterID, keyspace: KeyspaceKind = .slots, revision: Revision,
        memberSince: Revision, slots: SlotSet?, generations: SlotGenerations,
        expected: SlotSet = SlotSet(),
        isHeldElsewhere: @escaping @Sendable (HashSlot, Revision) -> Bool = { _, _ in true }
    ) {
        self.isHeldElsewhere = isHeldElsewhere
        self.expected = expected
        self.number = number
        self.cluster = cluster
        self.keyspace = keyspace
        self.revision = revision
        self.memberSince = memberSince
        self.slots = slots
        self.generations = generations
    }

    /// Whether this node joined an existing cluster, and so may have brought slots. False for the
    /// node that founded the cluster, which starts without slots.
    package var hasJoined: Bool { memberSince != ClusterState.founderRaftID }

    /// The slots whose generation, ownership or expected arrival differs from `earlier`; nil if all
    /// slots must be treated as changed.
    package func changes(since earlier: OwnedSlots) -> SlotSet? {
        guard cluster == earlier.cluster, keyspace == earlier.keyspace,
            memberSince == earlier.memberSince, let slots, let before = earlier.slots
        else { return nil }
        return generations.changes(since: earlier.generations)
            .union(slots.symmetricDifference(before))
            .union(expected.symmetricDifference(earlier.expected))
    }
}
