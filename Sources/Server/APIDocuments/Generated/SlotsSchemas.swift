// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// All slots of one shard.
public struct AssignedShardDocument: Codable, Hashable, Sendable {
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
    /// For `expected_shard_epoch` of a later assignment.
    public var shard_epoch: UInt64
    /// Ascending.
    public var slots: [SlotRangeDocument]

    package init(shard_id: String, shard_epoch: UInt64, slots: [SlotRangeDocument]) {
        self.shard_id = shard_id
        self.shard_epoch = shard_epoch
        self.slots = slots
    }
}

/// The shards that got or lost slots, after the change.
public struct AssignedSlotsDocument: Codable, Hashable, Sendable {
    /// Log index of the last change of nodes, shards or slots.
    public var revision: UInt64
    /// Slots that a shard owns, of 16,384.
    public var slots_assigned: Int
    /// Slots that no shard owns. Commands for their keys fail.
    public var slots_unassigned: Int
    /// Each with all its slots, not only the changed ones.
    public var assignments: [AssignedShardDocument]
    /// An assignment moves no keys. These are out of reach now.
    public var left_behind: [LeftBehindDocument]

    package init(
        revision: UInt64,
        slots_assigned: Int,
        slots_unassigned: Int,
        assignments: [AssignedShardDocument],
        left_behind: [LeftBehindDocument]
    ) {
        self.revision = revision
        self.slots_assigned = slots_assigned
        self.slots_unassigned = slots_unassigned
        self.assignments = assignments
        self.left_behind = left_behind
    }
}

/// The slot and the owner of a key.
public struct KeySlotDocument: Codable, Hashable, Sendable {
    /// Null if it is not UTF-8.
    @Nullable public var key: String?
    /// CRC16 of the key or of its hash tag, modulo 16,384; or the number of its database.
    public var slot: Int
    /// The database, which is also the `slot`. Absent in the keyspace `slots`.
    public var database: Int?
    /// Null for an unassigned slot.
    @Nullable public var shard_id: String?
    /// The node that serves the slot; null for an unassigned slot.
    @Nullable public var primary_id: String?
    /// `host:port` for Redis clients; an IPv6 address in brackets.
    @Nullable public var primary_address: String?

    package init(
        key: String? = nil,
        slot: Int,
        database: Int? = nil,
        shard_id: String? = nil,
        primary_id: String? = nil,
        primary_address: String? = nil
    ) {
        self.key = key
        self.slot = slot
        self.database = database
        self.shard_id = shard_id
        self.primary_id = primary_id
        self.primary_address = primary_address
    }
}

/// Keys do not move with their slots: they stay on the node that served them.
public struct LeftBehindDocument: Codable, Hashable, Sendable {
    /// The shard that served the slots last.
    public var shard_id: String
    /// The node that has the keys.
    public var node_id: String
    /// Ascending.
    public var slots: [SlotRangeDocument]
    /// Number of keys. Null if the answering node does not know it; the log of the node with the
    /// keys tells.
    @Nullable public var key_count: Int?

    package init(
        shard_id: String,
        node_id: String,
        slots: [SlotRangeDocument],
        key_count: Int? = nil
    ) {
        self.shard_id = shard_id
        self.node_id = node_id
        self.slots = slots
        self.key_count = key_count
    }
}

/// Slots that go to another shard, with their keys.
public struct MigrationRequestDocument: Codable, Hashable, Sendable {
    /// At least one range. Slots that the target has already are skipped.
    public var slots: [SlotRangeInput]
    /// The shard that gets the slots.
    public var target_shard_id: String
    /// If given, the slots must be of this shard, or at the target already.
    public var source_shard_id: String?
    /// Rate, priority and cut-over; the defaults when left out.
    public var options: MigrationOptionsDocument?

    /// Creates the document. The server validates the values.
    public init(
        slots: [SlotRangeInput],
        target_shard_id: String,
        source_shard_id: String? = nil,
        options: MigrationOptionsDocument? = nil
    ) {
        self.slots = slots
        self.target_shard_id = target_shard_id
        self.source_shard_id = source_shard_id
        self.options = options
    }
}

/// Spread the slots over the shards.
public struct RebalanceRequestDocument: Codable, Hashable, Sendable {
    /// What is spread evenly: the number of slots, their keys, the memory of these, or the bytes
    /// that clients send and receive for them, as an average over about a minute. One slot can be
    /// heavier than the share of a shard: then all others leave that shard, so look at `dry_run`
    /// first. Its warnings name such slots, and each shard that stays above its share. Left out, it
    /// is `slots`.
    public var strategy: String?
    /// These shards give all their slots away.
    public var excluded_shard_ids: [String]?
    /// A shard with weight 2 gets twice as much as one with 1, which is that of all that are not
    /// named. With 0 it gives all its slots away.
    public var weights: [ShardWeightDocument]?
    /// Nothing moves while no shard is further from its share than this. 0 unless given, and 5 for
    /// strategies other than `slots`.
    public var threshold_percent: Int?
    /// Exactly these moves, as a dry run has shown them. Goes with `based_on_revision` and
    /// `options` only.
    public var plan: [PlanStepDocument]?
    /// Of the dry run that has made `plan`.
    public var based_on_revision: UInt64?
    /// Rate, priority and cut-over; the defaults when left out.
    public var options: MigrationOptionsDocument?

    /// Creates the document. The server validates the values.
    public init(
        strategy: String? = nil,
        excluded_shard_ids: [String]? = nil,
        weights: [ShardWeightDocument]? = nil,
        threshold_percent: Int? = nil,
        plan: [PlanStepDocument]? = nil,
        based_on_revision: UInt64? = nil,
        options: MigrationOptionsDocument? = nil
    ) {
        self.strategy = strategy
        self.excluded_shard_ids = excluded_shard_ids
        self.weights = weights
        self.threshold_percent = threshold_percent
        self.plan = plan
        self.based_on_revision = based_on_revision
        self.options = options
    }
}

/// A shard with weight 2 gets twice as much as one with weight 1.
public struct ShardWeightDocument: Codable, Hashable, Sendable {
    /// A shard id, or a unique prefix of one.
    public var shard_id: String
    /// From 0 to 1,000. With 0 the shard gives all its slots away.
    public var weight: Int

    /// Creates the document. The server validates the values.
    public init(shard_id: String, weight: Int) {
        self.shard_id = shard_id
        self.weight = weight
    }
}

/// One slot.
public struct SlotDocument: Codable, Hashable, Sendable {
    /// From 0 to 16383.
    public var slot: Int
    /// One of `assigned`, `unassigned`.
    public var state: String
    /// Null for an unassigned slot.
    @Nullable public var shard_id: String?
    /// The node that serves it; null for an unassigned slot.
    @Nullable public var primary_id: String?
    /// `host:port` for Redis clients.
    @Nullable public var primary_address: String?
    /// The former owner of an unassigned slot, while it may still serve it.
    @Nullable public var quarantine_shard_id: String?
    /// Whether the answering node is its primary.
    public var is_owned_here: Bool
    /// Keys of the slot in the answering node's store, whoever owns the slot.
    public var key_count_here: Int
    /// Log index of the last change of nodes, shards or slots.
    public var revision: UInt64

    package init(
        slot: Int,
        state: String,
        shard_id: String? = nil,
        primary_id: String? = nil,
        primary_address: String? = nil,
        quarantine_shard_id: String? = nil,
        is_owned_here: Bool,
        key_count_here: Int,
        revision: UInt64
    ) {
        self.slot = slot
        self.state = state
        self.shard_id = shard_id
        self.primary_id = primary_id
        self.primary_address = primary_address
        self.quarantine_shard_id = quarantine_shard_id
        self.is_owned_here = is_owned_here
        self.key_count_here = key_count_here
        self.revision = revision
    }
}

/// Slots for one shard.
public struct SlotAssignmentDocument: Codable, Hashable, Sendable {
    /// The new owner: its id, or a unique prefix of that.
    public var shard_id: String
    /// At least one range. No other shard may own them.
    public var slots: [SlotRangeInput]
    /// The shard must still have this epoch.
    public var expected_shard_epoch: UInt64?

    /// Creates the document. The server validates the values.
    public init(shard_id: String, slots: [SlotRangeInput], expected_shard_epoch: UInt64? = nil) {
        self.shard_id = shard_id
        self.slots = slots
        self.expected_shard_epoch = expected_shard_epoch
    }
}

/// The shards that own slots, by id.
public struct SlotAssignmentListDocument: Codable, Hashable, Sendable {
    /// By shard id.
    public var assignments: [AssignedShardDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(assignments: [AssignedShardDocument], next_page_token: String? = nil) {
        self.assignments = assignments
        self.next_page_token = next_page_token
    }
}

/// Slots for shards: all are assigned, or none.
public struct SlotAssignmentsDocument: Codable, Hashable, Sendable {
    /// At least one. All of them are made, or none.
    public var assignments: [SlotAssignmentDocument]

    /// Creates the document. The server validates the values.
    public init(assignments: [SlotAssignmentDocument]) {
        self.assignments = assignments
    }
}

/// A key, and the type and size of its value.
public struct SlotKeyDocument: Codable, Hashable, Sendable {
    /// The key as text or in Base64 (RFC 4648, section 4); see `encoding`.
    public var key: String
    /// `base64` if the key is not UTF-8 or contains a NUL.
    public var encoding: String
    /// As `TYPE` names it: `string`, `hash`, `list`, `set`, `zset` or `stream`.
    public var type: String
    /// The bytes of a string, and the elements of any other value.
    public var length: Int
    /// Memory of the key with its value.
    public var memory_bytes: Int

    package init(key: String, encoding: String, type: String, length: Int, memory_bytes: Int) {
        self.key = key
        self.encoding = encoding
        self.type = type
        self.length = length
        self.memory_bytes = memory_bytes
    }
}

/// Keys of one slot, as its primary has them.
public struct SlotKeyListDocument: Codable, Hashable, Sendable {
    /// From 0 to 16383.
    public var slot: Int
    /// The node that answers, which serves the slot.
    public var node_id: String
    /// All keys of the slot, also those of other pages.
    public var key_count: Int
    /// The keys, in no particular order.
    public var keys: [SlotKeyDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(
        slot: Int,
        node_id: String,
        key_count: Int,
        keys: [SlotKeyDocument],
        next_page_token: String? = nil
    ) {
        self.slot = slot
        self.node_id = node_id
        self.key_count = key_count
        self.keys = keys
        self.next_page_token = next_page_token
    }
}

/// The slot map as ascending ranges.
public struct SlotListDocument: Codable, Hashable, Sendable {
    /// Log index of the last change of nodes, shards or slots.
    public var revision: UInt64
    /// Slots that a shard owns, of 16,384.
    public var slots_assigned: Int
    /// Slots that no shard owns. Commands for their keys fail.
    public var slots_unassigned: Int
    /// Ascending. `?state=` leaves the others out.
    public var ranges: [SlotOwnerRangeDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(
        revision: UInt64,
        slots_assigned: Int,
        slots_unassigned: Int,
        ranges: [SlotOwnerRangeDocument],
        next_page_token: String? = nil
    ) {
        self.revision = revision
        self.slots_assigned = slots_assigned
        self.slots_unassigned = slots_unassigned
        self.ranges = ranges
        self.next_page_token = next_page_token
    }
}

/// A run of slots with one owner.
public struct SlotOwnerRangeDocument: Codable, Hashable, Sendable {
    /// The first slot, from 0 to 16383.
    public var start: Int
    /// The last slot, included.
    public var end: Int
    /// One of `assigned`, `unassigned`.
    public var state: String
    /// Null for unassigned slots.
    @Nullable public var shard_id: String?
    /// The node that serves them; null for unassigned slots.
    @Nullable public var primary_id: String?
    /// Former owner of unassigned slots, while it may still serve them.
    @Nullable public var quarantine_shard_id: String?

    package init(
        start: Int,
        end: Int,
        state: String,
        shard_id: String? = nil,
        primary_id: String? = nil,
        quarantine_shard_id: String? = nil
    ) {
        self.start = start
        self.end = end
        self.state = state
        self.shard_id = shard_id
        self.primary_id = primary_id
        self.quarantine_shard_id = quarantine_shard_id
    }
}

/// Keys, memory and traffic of one slot on the node.
public struct SlotStatisticsDocument: Codable, Hashable, Sendable {
    /// From 0 to 16383.
    public var slot: Int
    /// In the store of the answering node.
    public var key_count: Int
    /// Of keys, values and tables.
    public var memory_bytes: Int
    /// Of requests for the slot's keys since this node got the slot, or since its last `FLUSHALL`.
    public var received_bytes: UInt64
    /// Of the replies to them.
    public var sent_bytes: UInt64
    /// In both directions, on average over about a minute.
    public var bytes_per_second: UInt64

    package init(
        slot: Int,
        key_count: Int,
        memory_bytes: Int,
        received_bytes: UInt64,
        sent_bytes: UInt64,
        bytes_per_second: UInt64
    ) {
        self.slot = slot
        self.key_count = key_count
        self.memory_bytes = memory_bytes
        self.received_bytes = received_bytes
        self.sent_bytes = sent_bytes
        self.bytes_per_second = bytes_per_second
    }
}

/// Keys, memory and traffic of the slots that a node's shard has.
public struct SlotStatisticsListDocument: Codable, Hashable, Sendable {
    /// The node that `node_id` has named; null for the whole cluster.
    @Nullable public var node_id: String?
    /// In the order of `?order_by=`.
    public var slots: [SlotStatisticsDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(
        node_id: String? = nil,
        slots: [SlotStatisticsDocument],
        next_page_token: String? = nil
    ) {
        self.node_id = node_id
        self.slots = slots
        self.next_page_token = next_page_token
    }
}

/// One number for each slot.
public struct SlotWeightsDocument: Codable, Hashable, Sendable {
    /// `keys`, `memory` in bytes, or `traffic` in bytes per second.
    public var measure: String
    /// 16,384 numbers; the index is the slot.
    public var weights: [UInt64]
    /// Slots that no primary has reported. Their weight is 0.
    public var unreported_slots: [SlotRangeDocument]

    package init(measure: String, weights: [UInt64], unreported_slots: [SlotRangeDocument]) {
        self.measure = measure
        self.weights = weights
        self.unreported_slots = unreported_slots
    }
}
