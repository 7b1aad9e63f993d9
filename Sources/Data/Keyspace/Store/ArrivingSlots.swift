// Keys that another shard hands over (see "Migration" in SlotMigration/DESIGN.md). They fill the
// table of their slot, which this store does not serve yet: so no client sees them, and nobody
// counts them. Replicas and the disk get them like all other keys.
//
//     not served ──▶ arriving ──▶ of a generation   they are whole, and the log may decide
//                       └───────▶ not served        the migration has ended, or this store's role

@_spi(Mutants) package import EmberCluster

extension SlotKeeping {
    /// The generation of slots whose keys are not whole. No topology has it.
    static let arriving = Revision.max

    /// `FLUSHALL` has removed the keys, so the rest alone is of no use.
    ///
    /// Slots whose keys were whole stay as they are. If the log gives them to this shard, that
    /// counts as having happened before the `FLUSHALL`: nobody has read them in between.
    mutating func forgetArriving() {
        for tableIndex in records.indices where records[tableIndex].generation == Self.arriving {
            records[tableIndex] = Record()
        }
    }
}

extension StorePartition {
    /// Empties the slot for keys from another shard.
    ///
    /// - Returns: False if this store serves the slot, leads no shard, or has to set the slot's
    ///   keys aside first.
    mutating func beginArrival(in slot: HashSlot) -> Bool {
        let tableIndex = layout.tableIndex(of: slot)
        guard role == .primary, !keeping.isServed(tableIndex) else { return false }
        // Emptying the slot would take its orphaned keys out of the log. The source retries.
        guard !awaitsSetAside(tableIndex) else { return false }
        setEmpty(tableIndex, generation: SlotKeeping.arriving)
        return true
    }

    func isArriving(_ slot: HashSlot) -> Bool {
        role == .primary
            && keeping.records[layout.tableIndex(of: slot)].generation == SlotKeeping.arriving
    }

    /// Whether a replica may answer reads of the slot: its keys are of the generation that the
    /// topology shows. When a slot changes hands, the node hears of it a little earlier or later
    /// than its store.
    func isCopy(of slot: HashSlot) -> Bool {
        guard role == .replica else { return false }
        guard let topology = keeping.topology else { return true }
        return keeping.records[layout.tableIndex(of: slot)].generation
            == topology.owned.generations[slot]
    }

    /// The keys are whole, and get their generation.
    ///
    /// - Returns: False if they are not there any more.
    mutating func endArrival(in slot: HashSlot, as generation: Revision) -> Bool {
        guard isArriving(slot) else { return false }
        // The log may have decided already, against this shard.
        keeping.isAhead = true
        setGeneration(generation, at: layout.tableIndex(of: slot), isEmptied: false)
        return true
    }

    /// Drops the keys if they are still arriving.
    mutating func cancelArrival(in slot: HashSlot) {
        if Mutant.stagingKept.isPlanted { return }
        guard isArriving(slot) else { return }
        setEmpty(layout.tableIndex(of: slot), generation: 0)
    }

    /// Drops all arriving keys after a change of role. Their source does not send the rest.
    mutating func cancelArrivals() {
        for tableIndex in keeping.records.indices
        where keeping.records[tableIndex].generation == SlotKeeping.arriving {
            setEmpty(tableIndex, generation: 0)
        }
    }

    private mutating func setEmpty(_ tableIndex: Int, generation: Revision) {
        if Mutant.attemptsMix.isPlanted {
            return setGeneration(generation, at: tableIndex, isEmptied: true)
        }
        displace(tableIndex)
        setGeneration(generation, at: tableIndex, isEmptied: true)
    }

    /// Whether `CLUSTER GETKEYSINSLOT` finds no keys of the slot. `redis-cli --cluster fix` takes a
    /// node that has some for an owner of the slot, so nothing is shown of what another shard has.
    func isHidden(_ slot: HashSlot) -> Bool {
        let record = keeping.records[layout.tableIndex(of: slot)]
        return record.outdatedSince != nil || role == .recovered
    }

    /// Drops the keys of a slot that another shard has now.
    ///
    /// - Returns: False if the topology that this store follows does not show that, or if the
    ///   keys have to be set aside first.
    mutating func dropOutdated(in slot: HashSlot) -> Bool {
        let tableIndex = layout.tableIndex(of: slot)
        guard keyCount(in: slot) > 0 else { return true }
        var mayGo = keeping.records[tableIndex].outdatedSince != nil && !isOrphaned(tableIndex)
        if Mutant.ownSlotTrimmed.isPlanted { mayGo = true }
        guard role == .primary, mayGo else { return false }
        dropOutdated(at: tableIndex)
        return true
    }
}

extension EmbeddedKeyspace {
    /// Empties the slots for keys from another shard.
    ///
    /// - Returns: False if this store serves one of them, leads no shard, or has to set the keys of
    ///   one aside first.
    package func beginArrival(in slots: SlotSet) -> Bool {
        slots.slots.allSatisfy { slot in withPartition(of: slot) { $0.beginArrival(in: slot) } }
    }

    /// The keys are whole. The store serves them when the log gives it the slots with this
    /// generation.
    ///
    /// - Returns: False if some of them are not there any more, after `FLUSHALL` for example.
    package func endArrival(in slots: SlotSet, as generation: Revision) -> Bool {
        slots.slots.allSatisfy { slot in
            withPartition(of: slot) { $0.endArrival(in: slot, as: generation) }
        }
    }

    /// Whether keys of the slot are coming from another shard, and are not whole yet.
    package func isArriving(_ slot: HashSlot) -> Bool {
        withPartition(of: slot) { $0.isArriving(slot) }
    }

    /// The generation that the stored keys of the slot are of; 0 if they are of none.
    package func generation(of slot: HashSlot) -> Revision {
        withPartition(of: slot) {
            $0.keeping.records[$0.layout.tableIndex(of: slot)].generation ?? 0
        }
    }

    /// Drops the keys that are still arriving.
    package func cancelArrival(in slots: SlotSet) {
        for slot in slots.slots { withPartition(of: slot) { $0.cancelArrival(in: slot) } }
    }

    /// Drops keys in slots that another shard has now. Otherwise that happens after a while.
    ///
    /// - Returns: The slots that still have keys.
    package func dropOutdated(in slots: SlotSet) -> SlotSet {
        var left = SlotSet()
        for slot in slots.slots where !withPartition(of: slot, { $0.dropOutdated(in: slot) }) {
            left.insert(slot)
        }
        return left
    }
}
