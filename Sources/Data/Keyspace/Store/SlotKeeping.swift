// The slots that a partition serves, and the treatment of keys in other slots (see
// "Shards, epochs, slots" in EmberCluster/DESIGN.md).
//
//     served    the node owns the slot, and the keys are of its generation
//     kept      the slot has no owner, or the node is catching up; the keys may be served again
//     outdated  another shard has the slot, or had it since; dropped after a while, and at once
//               when the slot comes back
//     orphaned  outdated, and on no other shard; see OrphanedKeys.swift
//     dropped   out of reach, and freed in small steps
//     arriving  another shard hands them over; see ArrivingSlots.swift

@_spi(Mutants) package import EmberCluster

/// The partition's data about its slots, without their keys.
struct SlotKeeping {
    struct Record {
        /// The generation of the keys; nil for keys from a cluster that this node has left, and
        /// after they were dropped because another shard has the slot.
        var generation: Revision? = 0
        /// When the keys became outdated.
        var outdatedSince: Instant?
        /// Whether ``StorePartition/takeFound(since:)`` has returned them.
        var isReported = false
    }

    /// One for each slot of the partition.
    var records: [Record]
    /// For each slot, how its keys came there (see "Databases" in Keyspace/DESIGN.md). A node that
    /// changes its cluster has keys of both keyspaces for a while.
    var keyspaces: [KeyspaceKind]
    /// One bit for each slot of the partition.
    private(set) var served: [UInt64]
    /// The current topology, and since when; nil before the first one.
    var topology: (owned: OwnedSlots, since: Instant)?
    var cluster: ClusterID?
    var hasOutdated = false
    /// When all slots were compared with the topology.
    var comparedAt: Instant?
    /// Whether some keys are newer than the state that the topology comes from.
    var isAhead = false
    /// False for a store without a disk.
    var savesOrphans = false
    /// Orphaned keys whose slots have come back, until a file has them.
    var displaced: [SetAsideKeys] = []
    /// Whether keys without a generation must be set aside. Nil if that is unknown, as after a
    /// restart or a full sync; they are then set aside.
    var hasFormerOrphans: Bool?

    /// Without a topology, a store serves every slot.
    init(slotCount: Int) {
        records = Array(repeating: Record(), count: slotCount)
        keyspaces = Array(repeating: .slots, count: slotCount)
        served = Array(repeating: .max, count: (slotCount + 63) / 64)
    }

    /// Forgets the topology, and what it said about outdated keys.
    ///
    /// - Returns: The forgotten topology.
    mutating func startOver() -> (owned: OwnedSlots, since: Instant)? {
        hasOutdated = false
        comparedAt = nil
        for tableIndex in records.indices { records[tableIndex].outdatedSince = nil }
        return topology.take()
    }

    /// Nil while the generations may be of another cluster.
    var entered: EnteredCluster? {
        guard let topology, cluster == topology.owned.cluster else { return nil }
        return EnteredCluster(id: topology.owned.cluster, number: topology.owned.number)
    }

    /// The slots are empty, and a copy of another store will say of which generation they are.
    mutating func forgetGenerations() {
        for tableIndex in records.indices { records[tableIndex] = Record() }
        hasFormerOrphans = nil
    }

    func isServed(_ tableIndex: Int) -> Bool {
        served[tableIndex / 64] & (1 &<< UInt64(tableIndex % 64)) != 0
    }

    mutating func serve(_ tableIndex: Int, _ isServed: Bool) {
        let bit: UInt64 = 1 &<< UInt64(tableIndex % 64)
        if isServed { served[tableIndex / 64] |= bit } else { served[tableIndex / 64] &= ~bit }
    }
}

/// The number of keys that will never be served again, and the number of their slots.
package struct OutdatedKeys: Hashable, Sendable {
    /// Only slots that still have keys count.
    package var slots: Int
    package var keys: Int

    package init(slots: Int = 0, keys: Int = 0) {
        self.slots = slots
        self.keys = keys
    }

    package static func += (left: inout OutdatedKeys, right: OutdatedKeys) {
        left.slots += right.slots
        left.keys += right.keys
    }
}

extension StorePartition {
    /// The keyspace of the keys in one of this partition's slots.
    @inline(__always)
    func keyspace(of slot: HashSlot) -> KeyspaceKind {
        keeping.keyspaces[layout.tableIndex(of: slot)]
    }

    /// Whether there are keys of another keyspace, other than those of a former cluster.
    func hasKeys(outside keyspace: KeyspaceKind) -> Bool {
        keeping.records.indices.contains {
            keeping.keyspaces[$0] != keyspace && keeping.records[$0].generation != nil
                && contents.tables[$0].count > 0
        }
    }

    /// Keys in slots that are served.
    package var servedKeyCount: Int {
        contents.count - contents.sum(outside: keeping.served) { Int($0.count) }
    }

    /// The number of served keys that have an expiry time.
    package var servedExpiringKeyCount: Int {
        contents.expiringCount - contents.sum(outside: keeping.served) { Int($0.expiringCount) }
    }

    var servedExpiringHashCount: Int {
        let counts = contents.expiringHashCounts
        return counts.total - contents.sum(ofIndicesOutside: keeping.served) { counts[$0] }
    }

    /// The first served slot from `start` on that has keys.
    func nextServed(from start: Int) -> Int? {
        var next = contents.nextOccupied(from: start)
        while let tableIndex = next, !keeping.isServed(tableIndex) {
            next = contents.nextOccupied(from: tableIndex + 1)
        }
        return next
    }

    // MARK: Following the topology

    /// Serves the slots of this topology from now on. Does nothing when the partition already
    /// follows a later topology.
    ///
    /// Call this before any command that this topology allows. A command that an earlier topology
    /// allowed may arrive later. It still takes effect: this node owned the slot then. Now it still
    /// owns the slot, or no client can read the slot here.
    ///
    /// - Parameter changes: ``OwnedSlots/changes(since:)``. Most topologies change few slots, or
    ///   none.
    package mutating func follow(
        _ owned: OwnedSlots, at now: Instant, changes: (OwnedSlots) -> SlotSet?
    ) {
        let last = keeping.topology?.owned
        if let last, last.number >= owned.number { return }
        let isOtherCluster = owned.cluster != keeping.cluster
        // Without an earlier topology, nothing shows which keys had moved.
        let orphans = isOtherCluster && role.isOfPrimary && last != nil ? orphanedTables : nil
        keeping.topology = (owned, now)
        guard role != .recovered else { return }
        if isOtherCluster {
            enter(owned)
            keeping.hasFormerOrphans = orphans?.contains {
                role != .primary || keeping.records[$0].generation == nil
            }
        }
        if let last, !mustCompareAll(at: now), let changes = changes(last) {
            for slot in changes.slots where layout.partition(of: slot) == index {
                follow(owned, at: layout.tableIndex(of: slot), now)
            }
            return
        }
        keeping.comparedAt = now
        keeping.isAhead = false
        for tableIndex in 0..<layout.slotsPerPartition { follow(owned, at: tableIndex, now) }
    }

    /// A late command can leave a key in a slot that is not served any more. That shows only when
    /// all slots are compared.
    private func mustCompareAll(at now: Instant) -> Bool {
        guard let last = keeping.comparedAt, !keeping.isAhead else { return true }
        return last.duration(to: now) > .seconds(10)
    }

    private mutating func follow(_ owned: OwnedSlots, at tableIndex: Int, _ now: Instant) {
        guard let slots = owned.slots else { return serve(tableIndex, false) }
        let slot = layout.slot(partition: index, tableIndex: tableIndex)
        let generation = owned.generations[slot]
        let isOwned = slots.contains(slot)
        let isOther = isOwned && role == .primary && keeping.keyspaces[tableIndex] != owned.keyspace
        if !isOther, isUpToDate(tableIndex, generation, isOwned: isOwned) { return }
        judge(tableIndex, generation, owned, isOwned: isOwned, now)
    }

    /// The node has changed its cluster. It keeps only the keys that it served.
    private mutating func enter(_ owned: OwnedSlots) {
        let isFirst = keeping.cluster == nil
        keeping.cluster = owned.cluster
        guard role == .primary else { return }
        for tableIndex in keeping.records.indices {
            let before = keeping.records[tableIndex].generation
            if isFirst {
                let slot = layout.slot(partition: index, tableIndex: tableIndex)
                keeping.records[tableIndex].generation = owned.generations[slot]
            } else if owned.hasJoined, keeping.isServed(tableIndex) {
                keeping.records[tableIndex].generation = owned.memberSince
            } else {
                keeping.records[tableIndex].generation = nil
            }
            if keeping.records[tableIndex].generation != before {
                propagateGeneration(at: tableIndex, isEmptied: false)
            }
        }
    }

    /// Whether the slot is treated in this way already, and has no outdated keys.
    private func isUpToDate(_ tableIndex: Int, _ generation: Revision, isOwned: Bool) -> Bool {
        let record = keeping.records[tableIndex]
        guard keeping.isServed(tableIndex) == isOwned, record.outdatedSince == nil else {
            return false
        }
        guard isOwned else { return contents.tables[tableIndex].count == 0 }
        return record.generation == generation && !record.isReported
    }

    private mutating func judge(
        _ tableIndex: Int, _ generation: Revision, _ owned: OwnedSlots, isOwned: Bool,
        _ now: Instant
    ) {
        let record = keeping.records[tableIndex]
        if let generation = record.generation, generation > owned.revision,
            generation != SlotKeeping.arriving
        {
            keeping.isAhead = true
        }
        if isOwned, !keeping.isServed(tableIndex) { rates.restart(at: tableIndex) }
        serve(tableIndex, isOwned)
        // The primary decides about a replica's keys.
        guard role == .primary else { return }
        if isOwned {
            // After a restart or a failover, the applied state can be older than the keys.
            let isKnown = (record.generation ?? 0) <= owned.revision
            guard isKnown || record.generation == SlotKeeping.arriving else {
                return serve(tableIndex, false)
            }
            guard record.generation != generation else {
                keeping.records[tableIndex] = SlotKeeping.Record(generation: generation)
                // Any keys can be in a database, but the keys of one have other hashes.
                if owned.keyspace == .databases || !contents.tables[tableIndex].hasHadKeys {
                    keeping.keyspaces[tableIndex] = owned.keyspace
                }
                return
            }
            if Mutant.oldKeysServed.isPlanted {
                return setGeneration(generation, at: tableIndex, isEmptied: true)
            }
            displace(tableIndex)
            keeping.keyspaces[tableIndex] = owned.keyspace
            return setGeneration(generation, at: tableIndex, isEmptied: true)
        }
        // If the applied state is older than the keys, it cannot show that they are outdated.
        let isOutdated =
            record.generation.map { $0 != generation && $0 <= owned.revision } ?? true
            && !owned.expected.contains(layout.slot(partition: index, tableIndex: tableIndex))
        let count = Int(contents.tables[tableIndex].count)
        if !isOutdated || count == 0 {
            keeping.records[tableIndex].outdatedSince = nil
        } else if record.outdatedSince == nil {
            keeping.records[tableIndex].outdatedSince = now
            keeping.hasOutdated = true
        }
    }

    private mutating func serve(_ tableIndex: Int, _ isServed: Bool) {
        if !isServed, keeping.isServed(tableIndex) {
            trackLoss(of: layout.slot(partition: index, tableIndex: tableIndex))
        }
        keeping.serve(tableIndex, isServed)
    }

    // MARK: Dropping

    /// Drops the keys of a slot. Keys of other generations may have been written elsewhere, so each
    /// watched key has changed, also one that was never here.
    mutating func drop(_ tableIndex: Int) {
        changeWatches(in: layout.slot(partition: index, tableIndex: tableIndex))
        emptySnapshots(of: layout.slot(partition: index, tableIndex: tableIndex))
        suspendWaiters(at: tableIndex)
        if keeping.isServed(tableIndex) {
            trackLoss(of: layout.slot(partition: index, tableIndex: tableIndex))
            if contents.tables[tableIndex].count > 0 { noteWriteOfAll() }
        }
        contents.drop(tableIndex)
    }

    /// Replicas must not take the empty slot for the one that they had.
    mutating func dropOutdated(at tableIndex: Int) {
        drop(tableIndex)
        keeping.records[tableIndex].generation = nil
        keeping.records[tableIndex].outdatedSince = nil
        propagateGeneration(at: tableIndex, isEmptied: true)
    }

    /// Drops the keys of the slots that have moved to another shard, without the usual delay.
    ///
    /// This must come before a `FLUSHALL`, which would empty those slots but leave their
    /// generations. A replica that has not heard of the move would go on answering reads, and say
    /// that a key does not exist although the new owner has it.
    mutating func dropMovedSlots() {
        guard role == .primary, keeping.hasOutdated, let owned = keeping.topology?.owned else {
            return
        }
        for tableIndex in keeping.records.indices {
            let record = keeping.records[tableIndex]
            guard record.outdatedSince != nil, let generation = record.generation else { continue }
            let slot = layout.slot(partition: index, tableIndex: tableIndex)
            if owned.isHeldElsewhere(slot, generation) { dropOutdated(at: tableIndex) }
        }
    }

    /// Returns the keys that have been outdated since `limit` or longer, once.
    package mutating func takeFound(since limit: Instant) -> OutdatedKeys {
        var found = OutdatedKeys()
        guard keeping.hasOutdated else { return found }
        for tableIndex in keeping.records.indices where !keeping.records[tableIndex].isReported {
            guard let since = keeping.records[tableIndex].outdatedSince, since <= limit else {
                continue
            }
            keeping.records[tableIndex].isReported = true
            found += OutdatedKeys(slots: 1, keys: Int(contents.tables[tableIndex].count))
        }
        return found
    }

    /// Whether ``dropOutdated(since:limit:)`` has work, now or later.
    package var hasOutdated: Bool { keeping.hasOutdated || contents.hasDropped }

    /// Drops keys that have been outdated since `limit` or longer. Then frees up to `count` dropped
    /// keys.
    ///
    /// - Returns: The number of freed keys.
    package mutating func dropOutdated(since limit: Instant, count: Int) -> Int {
        if keeping.hasOutdated {
            keeping.hasOutdated = false
            for tableIndex in keeping.records.indices {
                guard let since = keeping.records[tableIndex].outdatedSince else { continue }
                if since <= limit, !isOrphaned(tableIndex) {
                    dropOutdated(at: tableIndex)
                } else {
                    keeping.hasOutdated = true
                }
            }
        }
        return contents.freeDropped(count)
    }
}
