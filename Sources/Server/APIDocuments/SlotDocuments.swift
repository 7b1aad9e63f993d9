package import EmberCluster

/// Whether a slot has an owner.
public enum SlotStateName: String, Hashable, Sendable, CaseIterable {
    case assigned
    case unassigned
}

extension SlotKeyDocument {
    /// `text` is valid UTF-8 without NUL; every other key is `base64`.
    public enum Encoding: String, Sendable, CaseIterable {
        case text
        case base64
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

/// A range of slots with one owner, or with none. A fragmented map has thousands, so only those on
/// a page become documents.
package struct OwnedRange {
    package let range: SlotRange
    package var shard: ShardID?
    /// The shard that may still serve the slots, although it has lost them.
    var quarantine: ShardID?

    package var state: SlotStateName { shard == nil ? .unassigned : .assigned }

    /// The ranges that have an owner, and then the others, split by their quarantine.
    package static func all(in state: ClusterState) -> [OwnedRange] {
        var ranges = state.slots.runs.map { OwnedRange(range: $0.range, shard: $0.shard) }
        var free = state.slots.unassigned
        for entry in state.quarantine {
            let slots = entry.slots.intersection(free)
            free = free.subtracting(slots)
            ranges += slots.ranges.map { OwnedRange(range: $0, quarantine: entry.shard) }
        }
        return ranges + free.ranges.map { OwnedRange(range: $0) }
    }
}

extension SlotOwnerRangeDocument {
    package init(_ owned: OwnedRange, in state: ClusterState) {
        self.init(
            start: owned.range.start.index, end: owned.range.end.index,
            state: owned.state.rawValue, shard_id: owned.shard?.description,
            primary_id: owned.shard.flatMap { state.shards[$0] }?.primary.description,
            quarantine_shard_id: owned.quarantine?.description)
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
