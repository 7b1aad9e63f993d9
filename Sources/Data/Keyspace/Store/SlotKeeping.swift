// The slots that a partition serves, and the treatment of keys in other slots (DESIGN D3).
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

    /// Without a topology, a store serves every slot.
    init(slotCount: Int) {
        records = Array(repeating: Record(), count: slotCount)
        served = Array(repeating: .max, count: (slotCount + 63) / 64)
    }

    /// Forgets the topology, and what it said about outdated keys.
    ///
    /// - Returns: The forgotten topology.
    mutating func startOver() -> (owned: OwnedSlots, since: Instant)? {
        (hasOutdated, comparedAt) = (false, nil)
        for place in records.indices { records[place].outdatedSince = nil }
        return topology.take()
    }

    /// Nil while the generations may be of another cluster.
    var entered: EnteredCluster? {
        guard let topology, cluster == topology.owned.cluster else { return nil }
        return EnteredCluster(id: topology.owned.cluster, number: topology.owned.number)
    }

    /// The slots are empty, and a copy of another store will say of which generation they are.
    mutating func forgetGenerations() {
        for place in records.indices { records[place] = Record() }
    }

    func isServed(_ place: Int) -> Bool { served[place / 64] & (1 &<< UInt64(place % 64)) != 0 }

    mutating func serve(_ place: Int, _ isServed: Bool) {
        let bit: UInt64 = 1 &<< UInt64(place % 64)
        if isServed { served[place / 64] |= bit } else { served[place / 64] &= ~bit }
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
    /// Keys in slots that are served.
    package var servedKeyCount: Int {
        contents.count - contents.sum(outside: keeping.served) { Int($0.count) }
    }

    /// The number of served keys that have an expiry time.
    package var servedExpiringKeyCount: Int {
        contents.expiringCount - contents.sum(outside: keeping.served) { Int($0.expiringCount) }
    }

    /// The first served slot from `start` on that has keys.
    func nextServed(from start: Int) -> Int? {
        var next = contents.nextOccupied(from: start)
        while let place = next, !keeping.isServed(place) {
            next = contents.nextOccupied(from: place + 1)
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
        keeping.topology = (owned, now)
        guard role != .recovered else { return }
        if owned.cluster != keeping.cluster { enter(owned) }
        if let last, !mustCompareAll(at: now), let changes = changes(last) {
            for slot in changes.slots where layout.partition(of: slot) == index {
                follow(owned, at: layout.place(of: slot), now)
            }
            return
        }
        (keeping.comparedAt, keeping.isAhead) = (now, false)
        for place in 0..<layout.slotsPerPartition { follow(owned, at: place, now) }
    }

    /// A late command can leave a key in a slot that is not served any more. That shows only when
    /// all slots are compared.
    private func mustCompareAll(at now: Instant) -> Bool {
        guard let last = keeping.comparedAt, !keeping.isAhead else { return true }
        return last.duration(to: now) > .seconds(10)
    }

    private mutating func follow(_ owned: OwnedSlots, at place: Int, _ now: Instant) {
        guard let slots = owned.slots else { return serve(place, false) }
        let slot = layout.slot(partition: index, place: place)
        let (generation, isOwned) = (owned.generations[slot], slots.contains(slot))
        if isUpToDate(place, generation, isOwned: isOwned) { return }
        judge(place, generation, owned, isOwned: isOwned, now)
    }

    /// The node has changed its cluster. It keeps only the keys that it served.
    private mutating func enter(_ owned: OwnedSlots) {
        let isFirst = keeping.cluster == nil
        keeping.cluster = owned.cluster
        guard role == .primary else { return }
        for place in keeping.records.indices {
            let before = keeping.records[place].generation
            if isFirst {
                let slot = layout.slot(partition: index, place: place)
                keeping.records[place].generation = owned.generations[slot]
            } else if owned.hasJoined, keeping.isServed(place) {
                keeping.records[place].generation = owned.memberSince
            } else {
                keeping.records[place].generation = nil
            }
            if keeping.records[place].generation != before {
                propagateGeneration(at: place, isEmptied: false)
            }
        }
    }

    /// Whether the slot is treated in this way already, and has no outdated keys.
    private func isUpToDate(_ place: Int, _ generation: Revision, isOwned: Bool) -> Bool {
        let record = keeping.records[place]
        guard keeping.isServed(place) == isOwned, record.outdatedSince == nil else { return false }
        guard isOwned else { return contents.tables[place].count == 0 }
        return record.generation == generation && !record.isReported
    }

    private mutating func judge(
        _ place: Int, _ generation: Revision, _ owned: OwnedSlots, isOwned: Bool, _ now: Instant
    ) {
        let record = keeping.records[place]
        if let generation = record.generation, generation > owned.revision,
            generation != SlotKeeping.arriving
        {
            keeping.isAhead = true
        }
        if isOwned, !keeping.isServed(place) { traffic.restart(at: place) }
        serve(place, isOwned)
        // The primary decides about a replica's keys.
        guard role == .primary else { return }
        if isOwned {
            // After a restart or a failover, the applied state can be older than the keys.
            let isKnown = (record.generation ?? 0) <= owned.revision
            guard isKnown || record.generation == SlotKeeping.arriving else {
                return serve(place, false)
            }
            guard record.generation != generation else {
                return keeping.records[place] = SlotKeeping.Record(generation: generation)
            }
            if Mutant.oldKeysServed.isPlanted {
                return setGeneration(generation, at: place, isEmptied: true)
            }
            displace(place)
            return setGeneration(generation, at: place, isEmptied: true)
        }
        // If the applied state is older than the keys, it cannot show that they are outdated.
        let isOutdated =
            record.generation.map { $0 != generation && $0 <= owned.revision } ?? true
            && !owned.expected.contains(layout.slot(partition: index, place: place))
        let count = Int(contents.tables[place].count)
        if !isOutdated || count == 0 {
            keeping.records[place].outdatedSince = nil
        } else if record.outdatedSince == nil {
            keeping.records[place].outdatedSince = now
            keeping.hasOutdated = true
        }
    }

    private mutating func serve(_ place: Int, _ isServed: Bool) {
        if !isServed, keeping.isServed(place) {
            trackLoss(of: layout.slot(partition: index, place: place))
        }
        keeping.serve(place, isServed)
    }

    // MARK: Dropping

    /// Drops the keys of a slot. Keys of other generations may have been written elsewhere, so each
    /// watched key has changed, also one that was never here.
    mutating func drop(_ place: Int) {
        changeWatches(in: layout.slot(partition: index, place: place))
        emptySnapshots(of: layout.slot(partition: index, place: place))
        suspendWaiters(at: place)
        if keeping.isServed(place) { trackLoss(of: layout.slot(partition: index, place: place)) }
        contents.drop(place)
    }

    /// Replicas must not take the empty slot for the one that they had.
    mutating func dropOutdated(at place: Int) {
        drop(place)
        keeping.records[place].generation = nil
        keeping.records[place].outdatedSince = nil
        propagateGeneration(at: place, isEmptied: true)
    }

    /// Returns the keys that have been outdated since `limit` or longer, once.
    package mutating func takeFound(since limit: Instant) -> OutdatedKeys {
        var found = OutdatedKeys()
        guard keeping.hasOutdated else { return found }
        for place in keeping.records.indices where !keeping.records[place].isReported {
            guard let since = keeping.records[place].outdatedSince, since <= limit else { continue }
            keeping.records[place].isReported = true
            found += OutdatedKeys(slots: 1, keys: Int(contents.tables[place].count))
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
            for place in keeping.records.indices {
                guard let since = keeping.records[place].outdatedSince else { continue }
                if since <= limit, !isOrphaned(place) {
                    dropOutdated(at: place)
                } else {
                    keeping.hasOutdated = true
                }
            }
        }
        return contents.freeDropped(count)
    }
}
