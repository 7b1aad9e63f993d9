package import EmberCluster
package import KeyArchive
import Keyspace
package import RDBFormat

/// Some keys of a restore.
package struct KeyBatch: Sendable {
    /// Whole values with their absolute expiry times. Some may have expired since.
    package var keys: [ImportedKey] = []
    /// Of their names and values.
    package var byteCount = 0
    /// The slots whose last keys are in this batch, or in an earlier one.
    package var finished = SlotSet()
}

/// Reads the keys of one moment from an archive, for any set of slots (DESIGN D28).
///
/// One task owns it. It needs the location and nothing else.
package final class ArchiveReader {
    package struct Settings: Sendable {
        /// Memory of the keys that are replayed at a time. Lower: the effects are read more often.
        package var scratchByteLimit = 256 << 20
        /// The memory that the node could take now, in bytes. A slot or a database cannot be
        /// replayed in parts, so it may use this beyond ``scratchByteLimit``.
        package var freeByteCount: @Sendable () -> Int = { 0 }
        /// A batch is handed on when it has so many bytes.
        package var batchByteCount = 256 << 10

        package init() {}
    }

    /// Takes a batch, and returns whether more are wanted.
    package typealias Receiver = (KeyBatch) async throws(ArchiveError) -> Bool

    private let location: ArchiveLocation
    private let names: ArchiveNames
    private let folder: BackupFolder
    private let sources: [RestoreSource]
    private let settings: Settings
    private let seed: UInt64
    package let mapping: KeyMapping
    /// The memory for the replay of one slot.
    private var slotByteLimit: Int
    /// The part that was read last.
    private var part: PartReader?
    /// Whether ``verify(_:databaseCount:)`` has passed, perhaps with another reader.
    package var isVerified = false
    /// Called between two reads. It may end the work by an error.
    package var checkpoint: () throws(ArchiveError) -> Void = {}

    /// Reads the index of the backup.
    ///
    /// - Parameters:
    ///   - seed: Random.
    ///   - target: The keyspace that gets the keys; nil for that of the backup.
    ///   - database: As in ``RestoreOrder/database``.
    package init(
        _ reading: ArchiveReading, in catalog: Catalog, at location: ArchiveLocation,
        _ settings: Settings, seed: UInt64, into target: KeyspaceKind? = nil,
        database: Database? = nil
    ) async throws(ArchiveError) {
        let backup = try catalog.backup(of: reading)
        let index = try await location.index(of: backup, in: catalog)
        guard index.keyspace == catalog.keyspace else {
            throw .damaged(catalog.folder(of: backup).index, "is of another keyspace")
        }
        sources = try catalog.sources(of: reading, over: index)
        mapping = KeyMapping(from: index.keyspace, to: target ?? index.keyspace, database: database)
        slotByteLimit = settings.scratchByteLimit
        self.location = location
        names = catalog.names
        folder = catalog.folder(of: backup)
        self.settings = settings
        self.seed = seed
    }

    /// Reads every frame that the slots of the cluster need, and checks it. Databases are replayed,
    /// to see that they fit.
    ///
    /// - Parameter databaseCount: Of the cluster.
    package func verify(
        _ targets: SlotSet, databaseCount: Int = HashSlot.count
    ) async throws(ArchiveError) {
        let slots = mapping.sourceSlots(for: targets)
        guard mapping.source == .slots else {
            return try await verify(databases: slots, databaseCount: databaseCount)
        }
        for source in sources {
            let own = source.slots.intersection(slots)
            guard !own.isEmpty else { continue }
            for slot in own.slots {
                try await reader(of: slot, in: source)?.readRecords(of: slot) {
                    _ throws(ArchiveError) in try checkpoint()
                }
            }
            for range in source.ranges {
                try await location.read(range, in: names) { _, _ throws(ArchiveError) in
                    try checkpoint()
                }
            }
        }
    }

    /// A slot is in the scratch store while the cluster gets its keys, so it must fit twice. For a
    /// database the verification has checked that, and the cluster may have some keys already.
    private func limitSlots(toFree byteCount: Int) {
        let isKnownToFit = isVerified && mapping.source == .databases
        slotByteLimit = max(settings.scratchByteLimit, byteCount / 5 * (isKnownToFit ? 4 : 2))
    }

    /// Each database must fit beside those that are restored before it.
    private func verify(databases slots: SlotSet, databaseCount: Int) async throws(ArchiveError) {
        var free = settings.freeByteCount()
        for source in sources {
            var rest = source.slots.intersection(slots)
            while !rest.isEmpty {
                limitSlots(toFree: free)
                let scratch = source.ranges.isEmpty ? nil : try await replay(rest, of: source)
                let done = scratch?.slots ?? rest
                var used = scratch?.usedSlots ?? SlotSet()
                for slot in done.slots where scratch == nil {
                    let count = try await reader(of: slot, in: source)?.readRecords(of: slot) {
                        _ throws(ArchiveError) in try checkpoint()
                    }
                    if count ?? 0 > 0 { used.insert(slot) }
                }
                if let refusal = mapping.refusal(of: used, byDatabaseCount: databaseCount) {
                    throw .refused(refusal)
                }
                free -= scratch?.byteCount ?? 0
                rest = rest.subtracting(done)
            }
        }
    }

    /// The databases that have keys in the backup, or that were written to since. It ends early if
    /// ``checkpoint`` interrupts it.
    package func usedDatabases() async throws(ArchiveError) -> (slots: SlotSet, isComplete: Bool) {
        var used = SlotSet()
        do throws(ArchiveError) {
            for part in sources.flatMap(\.parts) {
                used = used.union(try await PartReader(part, of: folder, in: location).usedSlots)
            }
            for range in sources.flatMap(\.ranges) {
                var scanner = MarkScanner(at: range.listed.start)
                defer { used = used.union(scanner.databases) }
                try await location.read(range, in: names) { bytes, name throws(ArchiveError) in
                    guard bytes.withUnsafeBytes({ scanner.scan($0) }) != nil else {
                        throw .damaged(name, "has bytes that are no effects")
                    }
                    try checkpoint()
                }
            }
        } catch {
            guard case .interrupted = error else { throw error }
            return (used, false)
        }
        return (used, true)
    }

    /// Hands on the keys for these slots of the cluster that match the pattern, until the receiver
    /// wants no more.
    package func read(
        _ targets: SlotSet, matching pattern: [UInt8]?, into receiver: @escaping Receiver
    ) async throws(ArchiveError) {
        let slots = mapping.sourceSlots(for: targets)
        let open = sources.filter(\.isImport).reduce(SlotSet()) { $0.union($1.slots) }
        let output = BatchOutput(
            open: open, mapping, to: targets, pattern, settings.batchByteCount, receiver)
        // Across keyspaces, the last key that is read can be of any slot.
        let keepsSlots = mapping.source == mapping.target
        if keepsSlots {
            output.batch.finished = sources.reduce(targets) {
                $0.subtracting($1.slots.intersection(slots))
            }
        }
        if mapping.source == .databases { limitSlots(toFree: settings.freeByteCount()) }
        for source in sources {
            var rest = source.slots.intersection(slots)
            while !rest.isEmpty, output.isWanted {
                // The slots that were restored so far have taken some of the memory.
                if mapping.source == .slots { limitSlots(toFree: settings.freeByteCount()) }
                let scratch = source.ranges.isEmpty ? nil : try await replay(rest, of: source)
                let done = scratch?.slots ?? rest
                for slot in done.slots where output.isWanted {
                    try await readKeys(of: slot, in: source, scratch) { keys throws(ArchiveError) in
                        try checkpoint()
                        try await output.add(keys, of: slot)
                    }
                    if keepsSlots, source.isImport || !open.contains(slot) {
                        output.batch.finished.insert(slot)
                    }
                }
                try await output.flush()
                rest = rest.subtracting(done)
            }
        }
        if !keepsSlots { output.batch.finished = targets }
        try await output.flush()
    }

    /// Without effects to replay, the keys come straight from the backup.
    private func readKeys(
        of slot: HashSlot, in source: RestoreSource, _ scratch: ScratchStore?,
        _ body: ([ImportedKey]) async throws(ArchiveError) -> Void
    ) async throws(ArchiveError) {
        if let scratch { return try await scratch.readKeys(of: slot, body) }
        try await reader(of: slot, in: source)?.readKeys(of: slot, body)
    }

    /// Replays the first of these slots, as many as fit.
    private func replay(
        _ slots: SlotSet, of source: RestoreSource
    ) async throws(ArchiveError) -> ScratchStore {
        let scratch = ScratchStore(for: source, in: mapping.source, seed: seed)
        // The effects get the last quarter of the room, before slots are given up again.
        for slot in slots.slots where scratch.byteCount < settings.scratchByteLimit / 4 * 3 {
            guard let reader = try await reader(of: slot, in: source) else {
                scratch.add(slot)
                continue
            }
            let offset = reader.offset(of: slot)
            guard source.ranges.first?.listed.start ?? 0 <= offset else {
                throw .refused("the archive lacks effects on slot \(slot); choose another time")
            }
            scratch.add(slot, from: reader.part, at: offset)
            try await reader.readKeys(of: slot) { keys throws(ArchiveError) in
                if scratch.slots.contains(slot) { try scratch.load(keys, into: slot) }
                try makeRoom(in: scratch)
            }
            guard scratch.slots.contains(slot) else { break }
        }
        for range in source.ranges {
            scratch.beginRange(at: range.listed.start)
            try await location.read(range, in: names) { bytes, name throws(ArchiveError) in
                try scratch.replay(bytes, of: name)
                try makeRoom(in: scratch)
            }
        }
        return scratch
    }

    private func makeRoom(in scratch: ScratchStore) throws(ArchiveError) {
        try checkpoint()
        scratch.freeDropped()
        while scratch.byteCount > settings.scratchByteLimit, scratch.slots.count > 1 {
            try scratch.shrink()
        }
        guard scratch.byteCount > slotByteLimit else { return }
        let unit = mapping.source == .databases ? "database" : "slot"
        throw .refused(
            "\(unit) \(scratch.slots) needs more than \(slotByteLimit) bytes for its replay; give "
                + "the node more free memory or a higher --restore-memory, or restore a backup, "
                + "which needs no replay")
    }

    /// Nil if the source has no part with the slot.
    private func reader(
        of slot: HashSlot, in source: RestoreSource
    ) async throws(ArchiveError) -> PartReader? {
        guard let wanted = source.parts.first(where: { $0.slots.contains(slot) }) else {
            return nil
        }
        if part?.part.id != wanted.id {
            part = try await PartReader(wanted, of: folder, in: location)
        }
        return part
    }
}

/// Filters keys, and gathers them into batches.
private final class BatchOutput {
    var batch = KeyBatch()
    private(set) var isWanted = true
    private var halves: OpenSlotFilter
    private var matcher = GlobMatcher()
    private let mapping: KeyMapping
    private let targets: SlotSet
    private let pattern: [UInt8]?
    private let byteLimit: Int
    private let receiver: ArchiveReader.Receiver

    init(
        open: SlotSet, _ mapping: KeyMapping, to targets: SlotSet, _ pattern: [UInt8]?,
        _ byteLimit: Int, _ receiver: @escaping ArchiveReader.Receiver
    ) {
        halves = OpenSlotFilter(open: open)
        self.mapping = mapping
        self.targets = targets
        self.pattern = pattern
        self.byteLimit = byteLimit
        self.receiver = receiver
    }

    func add(_ keys: [ImportedKey], of slot: HashSlot) async throws(ArchiveError) {
        for found in halves.filter(keys, of: slot) {
            guard let key = mapping.map(found),
                mapping.source == mapping.target || targets.contains(key.slot), matches(key.name)
            else { continue }
            batch.keys.append(key)
            batch.byteCount += key.name.count + (key.payload?.count ?? 0)
        }
        guard !matcher.isExhausted else {
            throw .refused("the pattern takes too long to match; use a shorter one")
        }
        if batch.byteCount >= byteLimit { try await flush() }
    }

    func flush() async throws(ArchiveError) {
        let full = exchange(&batch, with: KeyBatch())
        guard isWanted, !full.keys.isEmpty || !full.finished.isEmpty else { return }
        isWanted = try await receiver(full)
    }

    private func matches(_ name: [UInt8]) -> Bool {
        guard let pattern else { return true }
        return pattern.withUnsafeBytes { pattern in
            name.withUnsafeBytes { matcher.matches(pattern, $0) }
        }
    }
}
