// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// All slots of one shard.
public struct AssignedShardDocument: Codable, Hashable, Sendable {
    /// A shard ID: 40 hexadecimal digits.
    public var shard_id: String
    /// The shard's epoch, which you can pass as `expected_shard_epoch` in a later assignment.
    public var shard_epoch: UInt64
    /// The slot ranges, in ascending order.
    public var slots: [SlotRangeDocument]

    package init(shard_id: String, shard_epoch: UInt64, slots: [SlotRangeDocument]) {
        self.shard_id = shard_id
        self.shard_epoch = shard_epoch
        self.slots = slots
    }
}

/// The shards that got or lost slots, after the change.
public struct AssignedSlotsDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `assigned_slots`.
    public private(set) var object: String? = "assigned_slots"
    /// The Raft log index of the last change to nodes, shards or slots.
    public var revision: UInt64
    /// The number of assigned slots, out of 16,384.
    public var slots_assigned: Int
    /// The number of slots without an owner. Commands for their keys fail.
    public var slots_unassigned: Int
    /// The affected shards, each with all the slots that it now owns.
    public var assignments: [AssignedShardDocument]
    /// The keys that are no longer reachable, because assigning a slot does not move its keys.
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

/// One step that a change would take.
public struct DryRunStepDocument: Codable, Hashable, Sendable {
    /// One of `add_node`, `remove_node`, `assign_slots`, `unassign_slots`, `set_voting`,
    /// `set_feature_level`, `replicate`, `fail_over`, `configure`, `update_node`, `automate`,
    /// `move_slots`, `import_keys`, `export_keys`, `visit_keys`, `update_operation`,
    /// `cancel_operation`, `cut_over`, `close_slot`, `close_to_clients`, `close_to_writes`,
    /// `reopen_slots`, `acknowledge_failover`, `dismiss_finding`, `transfer_leadership`,
    /// `cancel_join`, `delete_set_aside`, `set_library`, `delete_library`, `set_spec`,
    /// `delete_spec`, `add_replica`, `release_replica`, `hand_over`, `end_maintenance_window`,
    /// `set_user`, `delete_user`, `create_token`, `delete_token`, `restore_users`, `back_up`,
    /// `verify_backup`, `delete_backup`, `set_backup_schedule`, `delete_backup_schedule`,
    /// `create_restore_point`, `delete_restore_point`, `recover_shard`, `reset_archive`,
    /// `recover_quorum`, `close_clients`.
    public var action: String
    /// The object that the step changes, as `KIND:ID`, for example `node:` followed by a node ID.
    public var subject: String
    /// The slots that the step affects, if any.
    public var slots: [SlotRangeDocument]
    /// In a bootstrap: the primary of a new replica, as `host:port`.
    public var primary_address: String?
    /// In a bootstrap with replicas: the zone of the subject, if it is known. Empty if it has none.
    public var zone: String?
    /// For an autopilot step that changes a node: the affected shard.
    public var shard_id: String?
    /// A goal of the autopilot. The values are listed by priority, and work on a goal never undoes
    /// a more important goal.
    public var goal: String?
    /// For an autopilot step: why the step is needed.
    public var reason: String?

    /// Creates the document. The server validates the values.
    public init(
        action: String,
        subject: String,
        slots: [SlotRangeDocument],
        primary_address: String? = nil,
        zone: String? = nil,
        shard_id: String? = nil,
        goal: String? = nil,
        reason: String? = nil
    ) {
        self.action = action
        self.subject = subject
        self.slots = slots
        self.primary_address = primary_address
        self.zone = zone
        self.shard_id = shard_id
        self.goal = goal
        self.reason = reason
    }
}

/// The slot and the owner of a key.
public struct KeySlotDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `key_slot`.
    public private(set) var object: String? = "key_slot"
    /// The key, or null if it is not valid UTF-8.
    @Nullable public var key: String?
    /// The CRC16 of the key or its hash tag, modulo 16,384. In the keyspace `databases`, this is
    /// the database number.
    public var slot: Int
    /// The database, which is also the `slot`. Omitted in the keyspace `slots`.
    public var database: Int?
    /// The shard that owns the slot, or null if it is unassigned.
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

/// Keys that stayed on a slot's previous owner when the slot was reassigned.
public struct LeftBehindDocument: Codable, Hashable, Sendable {
    /// The shard that served the slots last.
    public var shard_id: String
    /// The node that has the keys.
    public var node_id: String
    /// The slot ranges, in ascending order.
    public var slots: [SlotRangeDocument]
    /// The number of keys. If it is null, the responding node does not know the number; look in the
    /// log of the node that has the keys.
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

/// The options of an operation that moves slots.
public struct MigrationOptionsDocument: Codable, Hashable, Sendable {
    /// The most bytes per second that each source shard copies, or 0 for no limit. A new migration
    /// defaults to 100,000,000.
    public var bytes_per_second: UInt64?
    /// Beta. Each shard runs its highest-priority migration first. A new migration defaults to 5.
    public var priority: Int?
    /// Beta. When slots change owner after their keys are copied: immediately (`automatic`), after
    /// `POST /v1/operations/{id}/cutover` (`manual`), or at `cutover_at` (`scheduled`).
    public var cutover: String?
    /// Beta. The time of the cutover. It implies the mode `scheduled`, and cannot be combined with
    /// another mode.
    public var cutover_at: String?

    /// Creates the document. The server validates the values.
    public init(
        bytes_per_second: UInt64? = nil,
        priority: Int? = nil,
        cutover: String? = nil,
        cutover_at: String? = nil
    ) {
        self.bytes_per_second = bytes_per_second
        self.priority = priority
        self.cutover = cutover
        self.cutover_at = cutover_at
    }
}

/// A request to move slots and their keys to another shard.
public struct MigrationRequestDocument: Codable, Hashable, Sendable {
    /// The slot ranges to move. Slots that the target already owns are skipped.
    public var slots: [SlotRangeInput]
    /// The shard that the slots move to.
    public var target_shard_id: String
    /// If set, every slot must belong to this shard or already to the target.
    public var source_shard_id: String?
    /// The rate limit, priority and cutover mode. Omit this field to use the defaults.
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

/// A request to balance slots across the shards.
public struct RebalanceRequestDocument: Codable, Hashable, Sendable {
    /// The quantity to balance: the number of slots (the default), the number of keys, memory, or
    /// client traffic averaged over about a minute. If a single slot exceeds a shard's fair share,
    /// all other slots are moved off that shard, so check a dry run first. The dry run warns of
    /// such slots, and of shards that would stay above their share.
    public var strategy: String?
    /// Shards to empty. All their slots move to the other shards.
    public var excluded_shard_ids: [String]?
    /// The relative share of each shard. Unlisted shards have weight 1. A shard with weight 2 gets
    /// twice as much, and a shard with weight 0 is emptied.
    public var weights: [ShardWeightDocument]?
    /// Slots move only if some shard deviates from its share by more than this percentage. Defaults
    /// to 0 for the strategy `slots`, and to 5 otherwise.
    public var threshold_percent: Int?
    /// The exact moves to run, as returned by a dry run. It can be combined only with
    /// `based_on_revision` and `options`.
    public var steps: [DryRunStepDocument]?
    /// The `based_on_revision` of the dry run that produced `steps`.
    public var based_on_revision: UInt64?
    /// The rate limit, priority and cutover mode. Omit this field to use the defaults.
    public var options: MigrationOptionsDocument?

    /// Creates the document. The server validates the values.
    public init(
        strategy: String? = nil,
        excluded_shard_ids: [String]? = nil,
        weights: [ShardWeightDocument]? = nil,
        threshold_percent: Int? = nil,
        steps: [DryRunStepDocument]? = nil,
        based_on_revision: UInt64? = nil,
        options: MigrationOptionsDocument? = nil
    ) {
        self.strategy = strategy
        self.excluded_shard_ids = excluded_shard_ids
        self.weights = weights
        self.threshold_percent = threshold_percent
        self.steps = steps
        self.based_on_revision = based_on_revision
        self.options = options
    }
}

/// A shard's relative share in a rebalance. Weight 2 gets twice as much as weight 1.
public struct ShardWeightDocument: Codable, Hashable, Sendable {
    /// The shard's ID, or a unique prefix of the ID.
    public var shard_id: String
    /// The weight, from 0 to 1,000. A shard with weight 0 is emptied.
    public var weight: Int

    /// Creates the document. The server validates the values.
    public init(shard_id: String, weight: Int) {
        self.shard_id = shard_id
        self.weight = weight
    }
}

/// One slot.
public struct SlotDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `slot`.
    public private(set) var object: String? = "slot"
    /// The slot number, from 0 to 16383.
    public var slot: Int
    /// One of `assigned`, `unassigned`.
    public var state: String
    /// The shard that owns the slot, or null if it is unassigned.
    @Nullable public var shard_id: String?
    /// The primary that serves the slot, or null if it is unassigned.
    @Nullable public var primary_id: String?
    /// `host:port` for Redis clients.
    @Nullable public var primary_address: String?
    /// Beta. The previous owner of an unassigned slot, for as long as it might still be serving the
    /// slot.
    @Nullable public var quarantine_shard_id: String?
    /// Whether the responding node is the slot's primary.
    public var is_owned_here: Bool
    /// The number of the slot's keys stored on the responding node, whether or not it owns the
    /// slot.
    public var key_count_here: Int
    /// The Raft log index of the last change to nodes, shards or slots.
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
    /// The shard that will own the slots.
    public var shard_id: String
    /// The slot ranges to assign. They must not belong to another shard.
    public var slots: [SlotRangeInput]
    /// If set, the request is rejected unless the shard still has this `epoch`.
    public var expected_shard_epoch: UInt64?

    /// Creates the document. The server validates the values.
    public init(shard_id: String, slots: [SlotRangeInput], expected_shard_epoch: UInt64? = nil) {
        self.shard_id = shard_id
        self.slots = slots
        self.expected_shard_epoch = expected_shard_epoch
    }
}

/// A request to assign slots to shards.
public struct SlotAssignmentsDocument: Codable, Hashable, Sendable {
    /// The assignments, which are applied atomically.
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
    /// The data type as returned by `TYPE`: `string`, `hash`, `list`, `set`, `zset` or `stream`.
    public var type: String
    /// The length in bytes for a string, or the number of elements for other types.
    public var length: Int
    /// The memory used by the key and its value.
    public var memory_bytes: Int

    package init(key: String, encoding: String, type: String, length: Int, memory_bytes: Int) {
        self.key = key
        self.encoding = encoding
        self.type = type
        self.length = length
        self.memory_bytes = memory_bytes
    }
}

/// A page of the keys in one slot, read from its primary.
public struct SlotKeyListDocument: Codable, Hashable, Sendable {
    /// The slot number, from 0 to 16383.
    public var slot: Int
    /// The primary that listed the keys.
    public var node_id: String
    /// The total number of keys in the slot, across all pages.
    public var key_count: Int
    /// The keys, in no particular order.
    public var keys: [SlotKeyDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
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
    /// The Raft log index of the last change to nodes, shards or slots.
    public var revision: UInt64
    /// The number of assigned slots, out of 16,384.
    public var slots_assigned: Int
    /// The number of slots without an owner. Commands for their keys fail.
    public var slots_unassigned: Int
    /// The ranges that match the filters, in ascending order.
    public var ranges: [SlotOwnerRangeDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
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

/// A range of consecutive slots with the same owner.
public struct SlotOwnerRangeDocument: Codable, Hashable, Sendable {
    /// The first slot, from 0 to 16383.
    public var start: Int
    /// The last slot, included.
    public var end: Int
    /// One of `assigned`, `unassigned`.
    public var state: String
    /// The shard that owns the slots, or null if they are unassigned.
    @Nullable public var shard_id: String?
    /// The primary that serves the slots, or null if they are unassigned.
    @Nullable public var primary_id: String?
    /// Beta. The previous owner of unassigned slots, for as long as it might still be serving them.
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
    /// The slot number, from 0 to 16383.
    public var slot: Int
    /// The number of keys in the slot on the reporting node.
    public var key_count: Int
    /// The memory used by keys, values and hash tables.
    public var memory_bytes: Int
    /// The bytes received in commands for this slot since the node got the slot or last ran
    /// `FLUSHALL`.
    public var received_bytes: UInt64
    /// The bytes sent in replies, over the same period as `received_bytes`.
    public var sent_bytes: UInt64
    /// Client traffic in both directions, averaged over about a minute.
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

/// A page of per-slot key counts, memory and traffic.
public struct SlotStatisticsListDocument: Codable, Hashable, Sendable {
    /// The node selected by the `node_id` parameter, or null for the whole cluster.
    @Nullable public var node_id: String?
    /// The slots, sorted by `order_by`.
    public var slots: [SlotStatisticsDocument]
    /// Primaries whose slots are missing, because they are down or did not respond in time.
    public var unreported_node_ids: [String]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(
        node_id: String? = nil,
        slots: [SlotStatisticsDocument],
        unreported_node_ids: [String],
        next_page_token: String? = nil
    ) {
        self.node_id = node_id
        self.slots = slots
        self.unreported_node_ids = unreported_node_ids
        self.next_page_token = next_page_token
    }
}

/// One number for each slot.
public struct SlotWeightsDocument: Codable, Hashable, Sendable {
    /// The figure that `weights` contains, as selected by the `measure` parameter.
    public var measure: String
    /// An array of 16,384 numbers, indexed by slot.
    public var weights: [UInt64]
    /// Slots that no primary has reported. Their weight is 0.
    public var unreported_slots: [SlotRangeDocument]

    package init(measure: String, weights: [UInt64], unreported_slots: [SlotRangeDocument]) {
        self.measure = measure
        self.weights = weights
        self.unreported_slots = unreported_slots
    }
}
