/// Everything the log has decided about one cluster. Each node holds the same value at the same
/// revision: it is changed by ``apply(_:at:)`` alone, a pure function of the state and the entry.
///
/// Whether a member is alive is not here: that is observed (by gossip), never decided.
public struct ClusterState: Hashable, Sendable {
    /// The cluster's id, chosen when the cluster is founded. It never changes.
    public internal(set) var id: ClusterID
    /// Index of the last entry that changed nodes, shards or slots: Redis' `currentEpoch`.
    public internal(set) var revision: Revision = 0
    /// The cluster's feature level: the newest format version that nodes may use in the log, in
    /// snapshots and on the bus.
    public internal(set) var featureLevel = FeatureLevel.oldest
    /// All members, primaries and replicas; at most ``nodeLimit``.
    public internal(set) var nodes = OrderedTable<ClusterNode>()
    /// All shards. Each node is in exactly one of them. A shard may have no slots.
    public internal(set) var shards = OrderedTable<Shard>()
    /// The owner of each slot. ``primary(of:)`` leads from a slot to its node.
    public internal(set) var slots: SlotMap
    /// For each slot, the log index at which its shard got it. Keys that a node stored for the slot
    /// before that are outdated.
    public internal(set) var generations: SlotGenerations
    /// Slots taken from an owner that may still serve them; not yet assignable to another.
    public internal(set) var quarantine: [SlotQuarantine] = []
    /// Nodes that were removed; only an explicit join lets them back in.
    public internal(set) var tombstones = OrderedTable<Tombstone>()
    /// Nodes that were admitted, but have not yet confirmed that they have joined.
    package internal(set) var arrivals = OrderedTable<Arrival>()
    /// Nonces of finished joins that must not be repeated, oldest first.
    package internal(set) var spentJoins: [UInt64] = []
    /// The progress of nodes that form or join the cluster without an operator.
    package var formation = Formation()
    /// Running and ended operations, oldest first; see ``runningJobLimit`` and ``endedJobLimit``.
    public internal(set) var jobs = OrderedTable<Job>()
    /// The promise to join another cluster, during which this single-node cluster serves nothing;
    /// otherwise nil.
    public internal(set) var seal: ClusterSeal?
    /// The process that acts for each node. Only restarts change it; they do not change the
    /// revision or the hash.
    public internal(set) var processes = OrderedTable<NodeProcess>()
    /// The latest failovers, by the index of their entries.
    public internal(set) var failovers: OrderedTable<FailoverRecord> = OrderedTable()
    /// The cluster-wide settings. ``ClusterCommand/configure(_:)`` changes them.
    public package(set) var settings = ClusterSettings()
    /// The spec, and the pauses of automation.
    public package(set) var automation = AutomationState()
    /// The latest failovers that did not happen, by the index of their entries.
    public package(set) var skippedFailovers: OrderedTable<SkippedFailover> = OrderedTable()
    /// The estimated data loss of those ``failovers`` that have an estimate. No decision depends on
    /// these values.
    public package(set) var failoverEstimates: OrderedTable<FailoverEstimate> = OrderedTable()
    /// The faults that the leader has found in running members, such as ``outages`` and
    /// ``impairments``.
    var observations = LeaderObservations()
    /// Slots whose commands are paused for the cutover of a migration, by the log index of each
    /// pause.
    public package(set) var pausedSlots: OrderedTable<SlotPause> = OrderedTable()
    /// The additional state that some kinds of ``jobs`` keep.
    public package(set) var jobRecords = JobRecords()
    /// Slots whose keys move one by one.
    public package(set) var openSlots: OrderedTable<OpenSlot> = OrderedTable()
    /// Who may use the cluster.
    public package(set) var access = AccessState()
    /// The libraries of `FUNCTION LOAD`.
    public package(set) var functions = FunctionTable()
    /// What clients have changed, and what they were refused.
    public package(set) var audit = AuditLog()
    /// The results of the latest requests with an idempotency key; see ``receiptLimit``.
    public package(set) var receipts: OrderedTable<Receipt> = OrderedTable()
    /// Outcomes of changes that may be proposed again.
    package internal(set) var proposals = ProposalTable()
    /// Parts of a snapshot that only a newer version understands. They are kept as they are.
    package var unknownSections: [UnknownSection] = []

    /// The maximum number of ended jobs kept. Beyond this number the most frequent kind loses its
    /// oldest. A record is some hundred bytes, and each snapshot carries all of them.
    public static let endedJobLimit = 1_000
    /// The maximum number of running jobs. One leader drives them all, and only a few joins at
    /// once. They may all end at once, and must then fit into a snapshot together with the other
    /// ended jobs.
    public static let runningJobLimit = 1_000
    /// The maximum number of tombstones; the oldest is forgotten first. 4,096 tombstones of 50
    /// bytes cost little, and a node that was away while 4,096 others were removed is better
    /// handled by an operator.
    public static let tombstoneLimit = 4_096

    /// A cluster without nodes, before its first entry.
    public init(id: ClusterID) {
        self.id = id
        slots = SlotMap()
        generations = SlotGenerations()
    }

    /// Creates a state from a snapshot. If no generations are given, every slot counts as never
    /// having moved.
    package init(
        id: ClusterID, revision: Revision, featureLevel: FeatureLevel = .oldest,
        nodes: [ClusterNode], shards: [Shard], slots: SlotMap, quarantine: [SlotQuarantine],
        tombstones: [Tombstone], jobs: [Job], seal: ClusterSeal?,
        arrivals: [Arrival] = [], spentJoins: [UInt64] = [], processes: [NodeProcess] = [],
        proposals: ProposalTable = ProposalTable(), generations: SlotGenerations? = nil,
        failovers: [FailoverRecord] = []
    ) {
        self.id = id
        self.revision = revision
        self.featureLevel = featureLevel
        self.nodes = OrderedTable(nodes)
        self.shards = OrderedTable(shards)
        self.slots = slots
        self.generations = generations ?? SlotGenerations(of: slots)
        self.quarantine = quarantine
        self.tombstones = OrderedTable(tombstones)
        self.jobs = OrderedTable(jobs)
        self.seal = seal
        self.processes = OrderedTable(processes)
        self.arrivals = OrderedTable(arrivals)
        self.spentJoins = spentJoins
        self.proposals = proposals
        self.failovers = OrderedTable(failovers)
    }

    /// A cluster of one node that owns every slot.
    public static func singleNode(_ node: ClusterNode) -> ClusterState {
        var state = ClusterState(
            id: ClusterID(high: node.id.middle, middle: ~node.id.high, low: node.id.low))
        state.nodes[node.id] = node
        state.shards[node.shard] = Shard(id: node.shard, primary: node.id)
        state.slots = SlotMap(allOwnedBy: node.shard)
        state.generations = SlotGenerations(of: state.slots)
        return state
    }

    /// Whether any shard owns the slot. To ask about one node, use ``owns(slot:by:)``.
    public func isAssigned(_ slot: HashSlot) -> Bool { slots.owner(of: slot) != nil }

    /// Whether `node` owns the slot, that is, whether it is the primary of the slot's shard. The
    /// state is the same on all nodes, so a node passes its own id.
    ///
    /// During a migration the source owns the slot, although some keys may have left it. Use
    /// ``route(_:at:keys:isAsking:)`` to decide whether to execute a command.
    public func owns(slot: HashSlot, by node: NodeID) -> Bool { primary(of: slot)?.id == node }

    /// The node that serves the slot as primary; nil when the slot is unassigned.
    public func primary(of slot: HashSlot) -> ClusterNode? {
        slots.owner(of: slot).flatMap { shards[$0] }.flatMap { nodes[$0.primary] }
    }

    /// The slots that a node serves as primary.
    public func slots(servedBy node: NodeID) -> SlotSet {
        guard let shard = nodes[node].flatMap({ shards[$0.shard] }), shard.primary == node
        else { return SlotSet() }
        return slots.slots(of: shard.id)
    }

    /// The number of ``slots(servedBy:)``, without a walk over the slots.
    public func slotCount(servedBy node: NodeID) -> Int {
        guard let shard = nodes[node].flatMap({ shards[$0.shard] }), shard.primary == node
        else { return 0 }
        return slots.count(of: shard.id)
    }

    /// The node's role in its shard; nil if the node is not a member.
    public func role(of node: NodeID) -> NodeRole? {
        guard let shard = nodes[node].flatMap({ shards[$0.shard] }) else { return nil }
        return shard.primary == node ? .primary : .replica
    }

    /// The slots that cannot be assigned to `shard` now, because another shard may still serve
    /// them.
    public func quarantined(for shard: ShardID) -> SlotSet {
        quarantine.filter { $0.shard != shard }.reduce(SlotSet()) { $0.union($1.slots) }
    }
}

/// Slots whose former owner has not yet been seen to stop serving them (see "Shards, epochs, slots"
/// in EmberCluster/DESIGN.md).
public struct SlotQuarantine: Hashable, Sendable {
    /// The former owner.
    public let shard: ShardID
    /// The quarantined slots. The set is never empty, because the quarantine is dropped when the
    /// former owner has taken all slots back.
    public var slots: SlotSet
    /// Revision of the entry that took the slots away.
    public let revision: Revision

    /// Creates the record from stored values, as when decoding a snapshot.
    /// ``ClusterCommand/unassignSlots(_:from:)`` makes new ones.
    public init(shard: ShardID, slots: SlotSet, revision: Revision) {
        self.shard = shard
        self.slots = slots
        self.revision = revision
    }
}

/// A removed node. It is notified of its removal when it comes back, and cannot rejoin by gossip.
public struct Tombstone: Identifiable, Hashable, Sendable {
    /// The node that was removed.
    public let id: NodeID
    /// Revision of the removal.
    public let revision: Revision
    /// The shard that was removed with its primary. Some of its slots may still be quarantined. Nil
    /// for a replica.
    public let shard: ShardID?
    /// Whether the node may come back as a spare. That holds if the autopilot, and not an operator,
    /// has removed it.
    public var mayReturn = false
    /// The operator's settings for the node, which it gets back when it returns. They are the
    /// defaults unless ``mayReturn`` is set.
    package var preferences = NodePreferences()

    /// Creates the record from stored values, as when decoding a snapshot.
    /// ``ClusterCommand/removeNode(_:)`` makes new ones.
    public init(id: NodeID, revision: Revision, shard: ShardID? = nil) {
        self.id = id
        self.revision = revision
        self.shard = shard
    }
}

/// A part of a snapshot with a tag that this version does not know.
package struct UnknownSection: Hashable, Sendable {
    package let tag: UInt8
    package let bytes: [UInt8]

    package init(tag: UInt8, bytes: [UInt8]) {
        self.tag = tag
        self.bytes = bytes
    }
}

/// A single-node cluster's promise to join another cluster (see "Joining" in
/// ClusterEngine/DESIGN.md). The node serves nothing until it has joined or was refused. The
/// promise is committed to the node's own log first, so that it survives a crash.
public struct ClusterSeal: Hashable, Sendable {
    /// The cluster that this one will join.
    public let target: ClusterID
    /// A node of the target cluster.
    public let contact: NodeAddress
    /// Names this attempt, so that a repeated request is recognised.
    public let nonce: UInt64

    /// Creates the seal for ``ClusterCommand/seal(_:)``. Draw the nonce at random.
    public init(target: ClusterID, contact: NodeAddress, nonce: UInt64) {
        self.target = target
        self.contact = contact
        self.nonce = nonce
    }
}
