// Some changes name no key: a flush, a swap of databases, a slot that changes hands, a gap in a
// feed, or a restart of the target. All keys of the affected slots or databases are then rechecked:
//
// 1) Those that the source has are copied again.
// 2) Those that the target has are deleted, unless the source has them too. A listing follows the
//    earlier writes on the same connection, so it shows them.
// 3) Those whose values are on their way are read again. They may be older than the change.
//
// Nothing is flushed. A flush that is in doubt could not be repeated after later writes.
//
// In the keyspace `databases` (see "Databases" in Keyspace/DESIGN.md), each key goes into the
// database that it has at the source. `MOVE`, `COPY`, and scripts that write to two databases need
// no rule, because they name keys of both.

import EmberCluster

struct RecheckState {
    /// Whether the target may have keys that the source lacks, until the first routes arrive.
    var listsAllAtStart = false
    /// Whether the target lists slots. Otherwise it is scanned.
    var listsSlots = true
    /// The slots that the target must list.
    var slots = SlotSet()
    /// The same, from the next tick on.
    var refusedSlots = SlotSet()
    var targetScans = KeyScans()
    /// The next step of a scan waits for a tick.
    var isScanRefused = false
    /// When the session learned that a database was emptied or swapped.
    var replacedAt: [Database: Instant] = [:]

    /// About how many keys the latest listed slots had. It begins high, so that the names of many
    /// large slots do not come at once.
    var usualNameCount = 1_024

    /// The number of names that the listings of one primary should bring at a time.
    private static let listedNameLimit = 32_768

    var backlog: Int { slots.count + refusedSlots.count + targetScans.backlog }

    /// Slots that a primary lists at a time. Each round of listings waits behind the writes of
    /// changed keys, so small slots must not take many rounds.
    var listingLimit: Int { min(1_024, max(32, Self.listedNameLimit / usualNameCount)) }

    mutating func noteListing(nameCount: Int) {
        usualNameCount = max(nameCount, usualNameCount * 7 / 8, 1)
    }

    mutating func retryRefused() {
        slots = slots.union(exchange(&refusedSlots, with: SlotSet()))
        isScanRefused = false
    }
}

extension ImportSession {
    /// Whether one side has yet to name its keys.
    var isListing: Bool {
        rechecks.backlog > 0 || targets.contains { $0.writer.listingCount > 0 }
            || sources.contains { $0.values.isListing }
    }

    // MARK: Databases

    /// The databases of the source that are copied; nil if keys name no database.
    var copiedDatabaseCount: Int? {
        databaseCount.map { export == nil && topology?.isCluster == true ? 1 : $0 }
    }

    /// The database of all keys of a Redis Cluster.
    var firstDatabase: Database? { databaseCount == nil ? nil : .zero }

    /// The databases in which a source may have keys to copy.
    func databases(of number: Int) -> [Database?] {
        guard let count = copiedDatabaseCount else { return [nil] }
        if let feed = sources[number].feed as? TrackingFeed { return feed.databases }
        guard export == nil else { return (0..<count).map { Database($0) } }
        let report = sources[number].address.flatMap { topology?.report(of: $0) }
        return (report?.databases ?? []).filter { $0.number < count }.map { Database($0.number) }
    }

    /// Whether the database was emptied or swapped at that time or later. If so, a value that was
    /// requested at that time may be outdated.
    func isReplaced(_ database: Database?, since time: Instant) -> Bool {
        database.flatMap { rechecks.replacedAt[$0] }.map { $0 >= time } ?? false
    }

    // MARK: Beginning a recheck

    /// An import that merges cannot distinguish its own keys in this cluster from others. It goes
    /// on only if the feeds name every key that the source removes.
    func recheck(_ slots: SlotSet, mayMissDeletions: Bool) {
        guard !slots.isEmpty else { return }
        if merges, mayMissDeletions {
            return end(.anew("the source may have deleted keys without reporting which ones"))
        }
        discountArrived(in: slots)
        if !merges { listTarget(slots, isWhole: slots.count == HashSlot.count) }
        for slot in slots.slots { sourceSlots[slot.index].changedAt = time.instant }
        for number in sources.indices where !sources[number].isRetired {
            listSource(number, slots.intersection(self.slots(of: number)))
        }
    }

    func recheck(_ replaced: [Database], areEmpty: Bool, at source: Int) {
        if merges, !replaced.isEmpty {
            return end(.anew("a database on the source was flushed or swapped"))
        }
        largeKeys.forgetCopies(in: replaced)
        for database in replaced {
            rechecks.targetScans.add(database)
            if !areEmpty { sources[source].values.scan(database) }
            rechecks.replacedAt[database] = time.instant
        }
        repeatDrain()
    }

    /// The slots whose keys a source may have.
    func slots(of number: Int) -> SlotSet {
        var slots = SlotSet()
        for slot in SlotSet.all.slots {
            let holders = sourceSlots[slot.index]
            if holders.owner == number || holders.importer == number { slots.insert(slot) }
        }
        return slots
    }

    /// Managed services may refuse to list slots, so only an import by replication relies on that.
    func listSource(_ number: Int, _ slots: SlotSet) {
        guard !slots.isEmpty else { return }
        if feedKind == .replication, topology?.isCluster == true {
            for slot in slots.slots { sources[number].values.list(slot) }
        } else {
            for database in databases(of: number) {
                sources[number].values.scan(database, slots: slots)
            }
        }
        repeatDrain()
    }

    /// - Parameter isWhole: Whether to list also the databases that the source does not have.
    func listTarget(_ slots: SlotSet, isWhole: Bool) {
        if rechecks.listsSlots {
            rechecks.slots = rechecks.slots.union(slots)
        } else if let count = isWhole ? databaseCount : copiedDatabaseCount {
            for number in 0..<count { rechecks.targetScans.add(Database(number), slots: slots) }
        } else {
            rechecks.targetScans.add(nil, slots: slots)
        }
        repeatDrain()
    }

    // MARK: Listing the target

    func sendListings() {
        guard rechecks.backlog > 0, !isFull,
            sources.allSatisfy({ $0.values.backlog < KeyScans.backlogLimit })
        else { return }
        while targets.allSatisfy({ $0.writer.listingCount < rechecks.listingLimit }),
            let slot = rechecks.slots.removeFirst()
        {
            if let target = target(of: slot) {
                targets[target].writer.list(slot)
            } else {
                rechecks.refusedSlots.insert(slot)
            }
        }
        guard rechecks.targetScans.backlog > 0, !rechecks.isScanRefused,
            let target = target(of: Database.zero.slot), let step = rechecks.targetScans.nextStep()
        else { return }
        targets[target].writer.scan(step)
    }

    /// - Parameter reply: Of the primary, to a step of the scan; nil if none comes.
    func take(scanned reply: Reply?) {
        guard let reply, let names = rechecks.targetScans.take(reply) else {
            rechecks.targetScans.restart()
            rechecks.isScanRefused = true
            return
        }
        for name in names { probe(name) }
    }

    /// Deletes a key of the target unless the source has it. If the source has it, its own listing
    /// or its feed names it.
    func probe(_ name: KeyName) {
        if let database = name.database, database.slot.index >= copiedDatabaseCount ?? 1 {
            return write(name.removed)
        }
        guard let owner = sourceSlots[name.sourceSlot.index].owner else { return reread(name) }
        // Otherwise tracking would miss a key that comes and goes between two reports.
        if let database = name.database, let feed = sources[owner].feed as? TrackingFeed,
            feed.noteUse(of: database.slot.index)
        {
            sources[owner].values.scan(database)
        }
        sources[owner].values.probe(name)
    }
}
