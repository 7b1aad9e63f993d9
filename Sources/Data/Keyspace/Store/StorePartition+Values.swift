// How values are made and changed. `PartitionView` says what each function promises to a command.

import EmberCluster

extension StorePartition {
    mutating func create(
        _ type: ValueType, _ key: UnsafeRawBufferPointer, in slot: HashSlot, room: Int
    ) -> Entry {
        let entry = Entry.make(key: key, hash: hash(of: key), slot: slot.rawValue, valueBytes: room)
        entry.type = type
        insert(entry, into: layout.tableIndex(of: slot))
        return entry
    }

    @discardableResult
    mutating func put(
        _ value: StoredValue, of key: UnsafeRawBufferPointer, in slot: HashSlot
    ) -> Entry {
        let hash = hash(of: key)
        let entry: Entry
        switch value {
        case .packed(let type, let bytes):
            entry = .make(key: key, hash: hash, slot: slot.rawValue, valueBytes: bytes.count)
            bytes.withUnsafeBytes { entry.setValue($0) }
            entry.type = type
        case .object(let object):
            entry = .make(
                key: key, hash: hash, slot: slot.rawValue, valueBytes: Entry.objectByteCount)
            entry.setObject(object)
            context.changeSeed()
        }
        return put(entry)
    }

    mutating func putString(
        count: Int, of key: UnsafeRawBufferPointer, in slot: HashSlot,
        fill: (UnsafeMutableRawBufferPointer) -> Void
    ) -> Entry {
        let entry = Entry.make(
            key: key, hash: hash(of: key), slot: slot.rawValue, valueBytes: count)
        entry.valueCount = count
        fill(UnsafeMutableRawBufferPointer(start: entry.valueBase, count: count))
        return put(entry)
    }

    private mutating func put(_ entry: Entry) -> Entry {
        let tableIndex = tableIndex(of: entry)
        if let old = contents.tables[tableIndex].find(entry.key, hash: entry.hash)?.entry {
            willChange(old)
            removeExpiry(of: old)
            if old.type == .hash { forgetExpiries(of: old) }
            entry.clock = clock.countsFrequency ? old.clock : clock.seconds
            replace(old, by: entry)
        } else {
            insert(entry, into: tableIndex)
        }
        didChange(entry)
        return entry
    }

    /// Inserts a string again that has left its table under an undo pin. Nothing is copied.
    mutating func putBack(_ entry: Entry, byteCount: Int) {
        contents.pins.reclaim(entry)
        entry.valueCount = byteCount
        entry.expiryIndex = Entry.noExpiry
        insert(entry, into: tableIndex(of: entry))
        didChange(entry)
    }

    mutating func splice(
        _ entry: inout Entry, _ range: Range<Int>, count: Int
    ) -> UnsafeMutableRawPointer {
        let old = entry
        let capacity = entry.valueCapacity
        let rest = old.valueCount - range.upperBound
        let needed = range.lowerBound + count + rest
        let isAppended = range.lowerBound == old.valueCount
        let wastes = needed < old.valueCount && capacity > 128 && needed < capacity / 2
        var moves = needed > capacity || wastes || !isAppended && old.isLent
        if !moves, !isAppended, contents.pins.holds(old) {
            moves = count != range.count || !contents.pins.admitPatch(of: old, range)
        }
        if moves {
            // Smaller blocks grow by the size classes of the allocator.
            let slack = needed > capacity && needed > 64 << 10 ? needed / 8 : 0
            entry = allocate(like: old, room: needed + slack)
            entry.valueBase.copyMemory(from: old.valueBase, byteCount: range.lowerBound)
        }
        let start = entry.valueBase + range.lowerBound
        if rest > 0, moves || count != range.count {
            (start + count).copyMemory(from: old.valueBase + range.upperBound, byteCount: rest)
        }
        entry.valueCount = needed
        if moves { replace(old, by: entry) }
        return start
    }

    mutating func convert(_ entry: inout Entry, to object: ValueObject) {
        let old = entry
        entry = allocate(like: old, room: Entry.objectByteCount)
        entry.setObject(object)
        context.changeSeed()
        replace(old, by: entry)
    }

    mutating func didChange(_ entry: Entry) {
        noteChange(of: entry)
        if entry.type == .hash { indexExpiries(of: entry) }
        countMemory(of: entry)
    }

    mutating func didChangeGroups(of stream: Entry, signalsWaiters: Bool) {
        let slot = HashSlot(Int(stream.slot))!
        changes &+= 1
        noteWrite(of: stream.hash)
        if hasWaiters, signalsWaiters { signalWaiters(of: stream.key, hash: stream.hash, in: slot) }
        if !watches.isEmpty { watches.changeGroups(of: stream.key, hash: stream.hash, in: slot) }
        countMemory(of: stream)
    }

    @inline(__always)
    mutating func countMemory(of entry: Entry) {
        guard entry.isObject else { return }
        let (byteCount, overhead) = entry.reference._withUnsafeGuaranteedRef {
            ($0.byteCount, $0.copyOverhead(under: entry.key))
        }
        contents.copyOverhead &+= overhead &- entry.countedCopyOverhead
        contents.entryGrew(at: tableIndex(of: entry), by: byteCount &- entry.countedByteCount)
        entry.countedByteCount = byteCount
        entry.countedCopyOverhead = overhead
    }

    mutating func discard(_ entry: Entry) {
        willChange(entry)
        if savesKeys { forgetIfNew(entry) }
        noteChange(of: entry, isRemoved: true)
        if entry.type == .hash { forgetExpiries(of: entry) }
        contents.remove(entry, from: tableIndex(of: entry))
    }

    /// Discards the entry, and propagates a `DEL`.
    mutating func remove(_ entry: Entry) {
        effects?.addRemoval(of: entry.key)
        discard(entry)
    }

    // MARK: Strings

    @inline(__always)
    mutating func setValue(
        _ value: UnsafeRawBufferPointer, of key: UnsafeRawBufferPointer, in slot: HashSlot,
        at lookup: Lookup
    ) -> Entry {
        noteChange(of: key, hash: lookup.hash, in: slot)
        guard let entry = lookup.entry else {
            let entry = Entry.make(
                key: key, hash: lookup.hash, slot: slot.rawValue, valueBytes: value.count)
            entry.setValue(value)
            insert(entry, into: lookup.table)
            return entry
        }
        guard entry.type == .string else { return replaceCollection(entry, withString: value) }
        let capacity = entry.valueCapacity
        // A block that would be half empty is given back, as in `splice`.
        guard value.count <= capacity, capacity <= 64 || value.count > capacity / 2,
            !contents.pins.holds(entry), !entry.isLent
        else { return move(entry, withString: value) }
        entry.setValue(value)
        return entry
    }

    @inline(never)
    private mutating func replaceCollection(
        _ entry: Entry, withString value: UnsafeRawBufferPointer
    ) -> Entry {
        if entry.type == .hash { forgetExpiries(of: entry) }
        return move(entry, withString: value)
    }

    @inline(never)
    private mutating func move(_ entry: Entry, withString value: UnsafeRawBufferPointer) -> Entry {
        let moved = allocate(like: entry, room: value.count)
        moved.type = .string
        moved.setValue(value)
        replace(entry, by: moved)
        return moved
    }

    // MARK: Blocks

    /// The index of the entry's table.
    @inline(__always)
    func tableIndex(of entry: Entry) -> Int { Int(entry.slot) &>> Int(layout.exponent) }

    private mutating func insert(_ entry: Entry, into tableIndex: Int) {
        if savesKeys { preserve(entry, isNew: true) }
        clock.stamp(entry)
        contents.insert(entry, into: tableIndex)
        notify(.newKey, "new", entry.key)
    }

    private func allocate(like entry: Entry, room: Int) -> Entry {
        let new = Entry.make(key: entry.key, hash: entry.hash, slot: entry.slot, valueBytes: room)
        new.type = entry.type
        new.clock = entry.clock
        return new
    }

    private mutating func replace(_ old: Entry, by new: Entry) {
        let tableIndex = tableIndex(of: old)
        contents.tables[tableIndex].find(old.key, hash: old.hash)?.replace(by: new)
        contents.expiries.replace(old, by: new)
        contents.entryGrew(at: tableIndex, by: new.byteCount - old.byteCount)
        contents.free(old)
    }
}

extension EmbeddedKeyspace {
    /// Values keep their encoding until they change.
    package func setEncodingLimits(_ limits: EncodingLimits) {
        forEachPartition { $0.context.limits = limits }
    }

    package var encodingLimits: EncodingLimits { partitions.withPartition(0) { $0.context.limits } }
}
