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
