package import EmberCluster
import Keyspace
package import RDBFormat

/// The result of a dry run: the sources, and what would stop an import of them.
package struct ImportSurvey: Hashable, Sendable {
    /// The primaries of the source, or the file.
    package var sources: [String]
    /// The primaries of this cluster that have answered.
    package var targets: [ImportTarget] = []
    /// Those that do not stop the import.
    package private(set) var shortages: [MemoryShortage] = []
    package var leftOut: [LeftOut] = []
    /// The code of the function libraries of one source.
    package var libraries: [[UInt8]] = []
    /// What would stop the import; empty if nothing is known to.
    package var blockers: [ImportError] = []
    /// Whether some keys were not examined.
    package var isIncomplete = false
    /// What a server allows; nil for files, and for a server that has not answered.
    package var abilities: SourceAbilities?
    /// Whether the source has keys in several of the databases that are copied.
    package var hasSeveralDatabases = false
    /// Whether the source is a Redis Cluster.
    package var isOfCluster = false
    /// Modules may have data that belongs to no key. Only the snapshot shows that.
    package private(set) var hasModules = false
    /// Estimated memory of the keys of each slot, in bytes.
    package var byteCounts = [Double](repeating: 0, count: HashSlot.count)
    /// The part of ``byteCounts`` that is known to belong to keys without an expiry time.
    package var persistentByteCounts = [Double](repeating: 0, count: HashSlot.count)
    /// The slot of the last key, and whether no key had a lower slot than the one before it.
    private var lastSlot = 0
    private var isInSlotOrder = true

    package init(sources: [String]) { self.sources = sources }

    /// Counts a key that this cluster would store.
    package mutating func count(
        _ name: [UInt8], in database: Database? = nil, valueByteCount: Int,
        isPersistent: Bool = false
    ) {
        let slot = keySlot(name, in: database).index
        isInSlotOrder = isInSlotOrder && slot >= lastSlot
        lastSlot = slot
        let size = Double(name.count + ImportedKey.storeOverhead) + Double(max(0, valueByteCount))
        byteCounts[slot] += size
        if isPersistent { persistentByteCounts[slot] += size }
    }

    /// Counts a key of a file, and checks its value as the store would.
    package mutating func count(_ key: ImportedKey, at unixMilliseconds: Int64) {
        guard key.expiry == 0 || key.expiry >= unixMilliseconds else { return }
        let size = key.payload?.withUnsafeBytes { try? ValuePayload.storedByteCount(of: $0) }
        if let size {
            return count(
                key.name, in: key.database, valueByteCount: size, isPersistent: key.expiry == 0)
        }
        if blockers.isEmpty { blockers.append(.malformedValue) }
    }

    /// Notes a key that is no string, by the replies to `TYPE` and `MEMORY USAGE`.
    package mutating func note(
        _ name: [UInt8], in database: Database? = nil, ofType type: String?, usage: Reply
    ) {
        // The key has expired since the scan.
        if type == "none" { return }
        guard let type else {
            isIncomplete = true
            return
        }
        guard RDBType.Kind(rawValue: type)?.isStored == true else {
            let kind: LeftOut.Kind =
                type == "array" ? .type(.array) : .otherType(String(type.prefix(64)))
            return leftOut.note(LeftOut(kind, example: name))
        }
        guard case .integer(let byteCount) = usage else {
            isIncomplete = true
            return
        }
        // A collection takes between half and all of its memory in Redis. A blocker must be sure.
        count(name, in: database, valueByteCount: Int(byteCount / 2))
    }

    /// Takes the reply to `MODULE LIST`.
    package mutating func noteModules(_ reply: Reply) {
        guard case .list(let modules) = reply else { return }
        // These are part of the servers, and keep nothing beside the keys.
        let builtIn: [String?] = ["vectorset", "lua"]
        for case .list(let fields) in modules
        where !builtIn.contains(fields.dropFirst().first?.text) {
            hasModules = true
        }
    }

    /// Takes the reply to `FUNCTION DUMP`.
    package mutating func noteFunctions(_ payload: [UInt8]) {
        checkVersion(of: payload)
        do throws(FunctionPayload.Fault) {
            libraries = try payload.withUnsafeBufferPointer { bytes throws(FunctionPayload.Fault) in
                try FunctionPayload.sources(in: UnsafeRawBufferPointer(bytes))
            }
        } catch {
            if error != .versionOrChecksum { leftOut.note(LeftOut(.functions(error.rawValue))) }
        }
    }

    /// Takes a library of a file. It keeps only enough to show that they exceed the limits.
    package mutating func note(_ command: LibraryCommand) {
        guard case .load(let codes, _) = command, libraries.count <= FunctionTable.libraryLimit,
            libraries.reduce(0, { $0 + $1.count }) <= FunctionTable.byteLimit
        else { return }
        libraries += codes
    }

    /// Checks the RDB version of a source, by any payload that it has written.
    package mutating func checkVersion(of payload: [UInt8]) {
        guard let version = ValuePayload.version(of: payload),
            !ValuePayload.isReadable(version: version),
            !blockers.contains(.rdb(.unknownVersion(version)))
        else { return }
        blockers.append(.rdb(.unknownVersion(version)))
    }

    /// Only `seen` of `total` keys or bytes were counted. The others are taken to be alike.
    /// Nodes of a cluster list their keys slot by slot. The others are then in the later slots.
    ///
    /// - Parameter slots: Those that the source has.
    package mutating func extrapolate(from seen: Int, to total: Int, in slots: SlotSet = .all) {
        isIncomplete = true
        guard seen > 0, total > seen else { return }
        let later = slots.slots.map(\.index).filter { $0 >= lastSlot }
        guard isInSlotOrder, byteCounts.count(where: { $0 > 0 }) > 1, !later.isEmpty else {
            byteCounts = byteCounts.map { $0 * Double(total) / Double(seen) }
            return
        }
        let rest = byteCounts.reduce(0, +) * Double(total - seen) / Double(seen)
        for slot in later { byteCounts[slot] += rest / Double(later.count) }
    }

    /// Adds the survey of another primary.
    package mutating func merge(_ other: ImportSurvey) {
        sources += other.sources
        for thing in other.leftOut { leftOut.note(thing) }
        blockers += other.blockers.filter { !blockers.contains($0) }
        if other.libraries.count > libraries.count { libraries = other.libraries }
        isIncomplete = isIncomplete || other.isIncomplete
        abilities = other.abilities.map { abilities?.intersection($0) ?? $0 } ?? abilities
        hasSeveralDatabases = hasSeveralDatabases || other.hasSeveralDatabases
        isOfCluster = isOfCluster || other.isOfCluster
        hasModules = hasModules || other.hasModules
        byteCounts = zip(byteCounts, other.byteCounts).map(+)
        persistentByteCounts = zip(persistentByteCounts, other.persistentByteCounts).map(+)
    }

    /// Adds the blockers that follow from the request and from this cluster.
    package mutating func check(
        _ request: ImportRequest, _ routes: ImportRoutes, _ terms: ImportTerms
    ) {
        if request.merges, hasSeveralDatabases, abilities?.feed != .replication {
            blockers.append(.ambiguousDatabases)
        }
        if !request.isPartial { blockLeftOut(takesDatabases: routes.databaseCount != nil) }
        let keyCount = targets.reduce(0) { $0 + $1.keyCount }
        // An upload has a rule of its own, which knows its slots and its earlier runs.
        if request.closesEmptyCluster, !terms.isRepeat, keyCount > 0 {
            blockers.append(.notEmpty(keyCount))
        }
        var slots: [ImportAddress: [HashSlot]] = [:]
        for (owner, slot) in zip(routes.owners, SlotSet.all.slots) {
            if let owner { slots[routes.nodes[owner].address, default: []].append(slot) }
        }
        for target in targets {
            let shortage = target.shortage(
                in: slots[target.address] ?? [], of: self, isUpload: request.upload != nil,
                hasDatabases: routes.databaseCount != nil, terms)
            guard let shortage else { continue }
            switch shortage.outcome {
            case .mayRefuse: shortages.append(shortage)
            case .evictsImported where terms.allowsEviction: shortages.append(shortage)
            case .refuses, .refusesPersistent, .evictsImported, .evictsOthers:
                blockers.append(.noMemory(shortage))
            }
        }
    }

    /// The highest database says how far to raise the setting, so it stands for the others.
    private mutating func blockLeftOut(takesDatabases: Bool) {
        var highest: Int?
        for thing in leftOut {
            switch ImportError(leavingOut: thing, takesDatabases: takesDatabases && !isOfCluster) {
            case .lacksDatabase(let number): highest = max(highest ?? 0, number)
            case let error: blockers.append(error)
            }
        }
        if let highest { blockers.append(.lacksDatabase(highest)) }
    }
}
