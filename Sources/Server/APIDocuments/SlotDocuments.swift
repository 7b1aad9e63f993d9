package import EmberCluster

/// `{"start":0,"end":5460}`, both ends included.
public struct SlotRangeDocument: Codable, Hashable, Sendable {
    /// The first slot, from 0 to 16383.
    public var start: Int
    /// The last slot, included.
    public var end: Int

    /// The server checks the range, this initialiser does not.
    public init(start: Int, end: Int) {
        self.start = start
        self.end = end
    }
}

/// Whether a slot has an owner.
public enum SlotStateName: String, Hashable, Sendable, CaseIterable {
    case assigned
    case unassigned
}

/// The whole map, as ranges with one owner.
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
        revision: UInt64, slots_assigned: Int, slots_unassigned: Int,
        ranges: [SlotOwnerRangeDocument], next_page_token: String?
    ) {
        self.revision = revision
        self.slots_assigned = slots_assigned
        self.slots_unassigned = slots_unassigned
        self.ranges = ranges
        self.next_page_token = next_page_token
    }
}

/// Neighbouring slots with the same owner, or without one.
public struct SlotOwnerRangeDocument: Codable, Hashable, Sendable {
    /// The first slot, from 0 to 16383.
    public var start: Int
    /// The last slot, included.
    public var end: Int
    /// A ``SlotStateName``.
    public var state: String
    /// Null for unassigned slots.
    @Nullable public var shard_id: String?
    /// The node that serves them; null for unassigned slots.
    @Nullable public var primary_id: String?
    /// The former owner of unassigned slots, while it may still serve them.
    @Nullable public var quarantine_shard_id: String?
}

/// One slot, with what the node that answers stores of it.
public struct SlotDocument: Codable, Hashable, Sendable {
    /// From 0 to 16383.
    public var slot: Int
    /// A ``SlotStateName``.
    public var state: String
    /// Null for an unassigned slot.
    @Nullable public var shard_id: String?
    /// The node that serves it; null for an unassigned slot.
    @Nullable public var primary_id: String?
    /// `host:port` of the primary for Redis clients.
    @Nullable public var primary_address: String?
    /// The former owner of an unassigned slot, while it may still serve it.
    @Nullable public var quarantine_shard_id: String?
    /// Whether the answering node is its primary.
    public var is_owned_here: Bool
    /// Keys of the slot in this node's store, whoever owns the slot.
    public var key_count_here: Int
    /// Log index of the last change of nodes, shards or slots.
    public var revision: UInt64
}

/// Keys of one slot.
public struct SlotKeyListDocument: Codable, Hashable, Sendable {
    /// From 0 to 16383.
    public var slot: Int
    /// The node that answers, which serves the slot.
    public var node_id: String
    /// All keys of the slot, also those of other pages.
    public var key_count: Int
    /// In no order.
    public var keys: [SlotKeyDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(
        slot: Int, node_id: String, key_count: Int, keys: [SlotKeyDocument],
        next_page_token: String?
    ) {
        self.slot = slot
        self.node_id = node_id
        self.key_count = key_count
        self.keys = keys
        self.next_page_token = next_page_token
    }
}

/// A key: as it is where it is text, else in Base64. Keys are bytes, and JSON strings are not.
public struct SlotKeyDocument: Codable, Hashable, Sendable {
    /// `text` is valid UTF-8 without NUL; every other key is `base64`.
    public enum Encoding: String, Sendable, CaseIterable {
        case text
        case base64
    }

    /// As it is, or in Base64 (RFC 4648, section 4), as `encoding` says.
    public var key: String
    /// An ``Encoding``.
    public var encoding: String
    /// As `TYPE` names it, such as `string` or `zset`.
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

/// The slot of a key, and who serves it.
public struct KeySlotDocument: Codable, Hashable, Sendable {
    /// The key as the server decoded it, because `+` and `%` in a query are easily misread. Null if
    /// it is not text.
    @Nullable public var key: String?
    /// CRC16 of the key or of its hash tag, modulo 16,384; or the number of its database.
    public var slot: Int
    /// Absent in the keyspace `slots`.
    public var database: Int?
    /// Null for an unassigned slot.
    @Nullable public var shard_id: String?
    /// The node that serves the slot; null for an unassigned slot.
    @Nullable public var primary_id: String?
    /// `host:port` for Redis clients; an IPv6 address in brackets.
    @Nullable public var primary_address: String?
}

/// The shards that gained or lost slots, in their new state.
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
        revision: UInt64, slots_assigned: Int, slots_unassigned: Int,
        assignments: [AssignedShardDocument], left_behind: [LeftBehindDocument]
    ) {
        self.revision = revision
        self.slots_assigned = slots_assigned
        self.slots_unassigned = slots_unassigned
        self.assignments = assignments
        self.left_behind = left_behind
    }
}

/// One shard after a change of its slots.
public struct AssignedShardDocument: Codable, Hashable, Sendable {
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
    /// For `expected_shard_epoch` of a later assignment.
    public var shard_epoch: UInt64
    /// Ascending.
    public var slots: [SlotRangeDocument]
}

/// Keys that stay on a node after their slots have moved.
public struct LeftBehindDocument: Codable, Hashable, Sendable {
    /// The shard that served the slots last.
    public var shard_id: String
    /// The node that has the keys.
    public var node_id: String
    /// Ascending.
    public var slots: [SlotRangeDocument]
    /// Null unless that node is the one that answers. Its log has the number.
    @Nullable public var key_count: Int?

    package init(shard_id: String, node_id: String, slots: [SlotRangeDocument], key_count: Int?) {
        self.shard_id = shard_id
        self.node_id = node_id
        self.slots = slots
        self.key_count = key_count
    }
}

/// Keys, memory and traffic of the slots that a node's shard has.
public struct SlotStatisticsListDocument: Codable, Hashable, Sendable {
    /// The node that `?node_id=` has named; null for the whole cluster.
    @Nullable public var node_id: String?
    /// In the ``SlotOrder`` of `?order_by=`.
    public var slots: [SlotStatisticsDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(node_id: String?, slots: [SlotStatisticsDocument], next_page_token: String?) {
        self.node_id = node_id
        self.slots = slots
        self.next_page_token = next_page_token
    }
}

/// An order of slots. All but the first put the highest values first.
public enum SlotOrder: String, Hashable, Sendable, CaseIterable {
    case slot
    case keyCount = "key_count"
    /// The fewest keys first.
    case keyCountAscending = "key_count_ascending"
    case memoryBytes = "memory_bytes"
    case receivedBytes = "received_bytes"
    case sentBytes = "sent_bytes"
    case bytesPerSecond = "bytes_per_second"
}

/// Keys, memory and traffic of one slot on the node.
public struct SlotStatisticsDocument: Codable, Hashable, Sendable {
    /// From 0 to 16383.
    public var slot: Int
    /// In the store of the answering node.
    public var key_count: Int
    /// Of keys, values and tables.
    public var memory_bytes: Int
    /// Of requests for the slot's keys.
    public var received_bytes: UInt64
    /// Of the replies to these requests.
    public var sent_bytes: UInt64
    /// In both directions, on average over about a minute.
    public var bytes_per_second: UInt64
}

extension SlotStatisticsDocument {
    package init(_ statistics: SlotStatistics) {
        let load = statistics.load
        self.init(
            slot: statistics.slot.index, key_count: load.keyCount, memory_bytes: load.memoryBytes,
            received_bytes: load.receivedBytes, sent_bytes: load.sentBytes,
            bytes_per_second: load.bytesPerSecond)
    }
}

extension SlotRangeDocument {
    package init(_ range: SlotRange) {
        self.init(start: range.start.index, end: range.end.index)
    }
}

extension SlotListDocument {
    /// The ranges that have an owner, ascending.
    package static func assigned(_ state: ClusterState) -> [SlotOwnerRangeDocument] {
        state.slots.runs.map { run in
            SlotOwnerRangeDocument(
                start: run.range.start.index, end: run.range.end.index,
                state: SlotStateName.assigned.rawValue, shard_id: run.shard.description,
                primary_id: state.shards[run.shard]?.primary.description, quarantine_shard_id: nil)
        }
    }

    /// The ranges without an owner, split by the shard that may still serve them.
    package static func unassigned(_ state: ClusterState) -> [SlotOwnerRangeDocument] {
        var free = state.slots.unassigned
        var ranges: [SlotOwnerRangeDocument] = []
        for entry in state.quarantine {
            let slots = entry.slots.intersection(free)
            free = free.subtracting(slots)
            ranges += slots.ranges.map { unassigned($0, quarantine: entry.shard) }
        }
        return ranges + free.ranges.map { unassigned($0, quarantine: nil) }
    }

    private static func unassigned(
        _ range: SlotRange, quarantine: ShardID?
    ) -> SlotOwnerRangeDocument {
        SlotOwnerRangeDocument(
            start: range.start.index, end: range.end.index,
            state: SlotStateName.unassigned.rawValue, shard_id: nil, primary_id: nil,
            quarantine_shard_id: quarantine?.description)
    }
}

extension SlotDocument {
    package init(_ slot: HashSlot, in state: ClusterState, at node: NodeID, keyCount: Int) {
        let owner = state.slots.owner(of: slot)
        let primary = state.primary(of: slot)
        let quarantine =
            owner == nil ? state.quarantine.first { $0.slots.contains(slot) } : nil
        self.init(
            slot: slot.index, state: (owner == nil ? SlotStateName.unassigned : .assigned).rawValue,
            shard_id: owner?.description, primary_id: primary?.id.description,
            primary_address: primary?.address.respAuthority,
            quarantine_shard_id: quarantine?.shard.description,
            is_owned_here: primary?.id == node, key_count_here: keyCount,
            revision: state.revision)
    }
}

extension KeySlotDocument {
    package init(_ key: [UInt8], of database: Database?, in state: ClusterState) {
        let slot = keySlot(key, in: database)
        let primary = state.primary(of: slot)
        self.init(
            key: String(validating: key, as: UTF8.self), slot: slot.index,
            database: database?.index,
            shard_id: state.slots.owner(of: slot)?.description,
            primary_id: primary?.id.description, primary_address: primary?.address.respAuthority)
    }
}

extension AssignedShardDocument {
    package init(_ shard: Shard, _ ownership: SlotOwnership) {
        self.init(
            shard_id: shard.id.description, shard_epoch: shard.epoch.rawValue,
            slots: ownership.ranges(of: shard.id))
    }
}
