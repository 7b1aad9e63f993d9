package import EmberCluster
package import KeyArchive
import Keyspace
import RDBFormat

/// Reads the keys of one moment from an archive, for any set of slots (see "The archive" in
/// KeyArchive/DESIGN.md).
///
/// One task owns it. It needs the location and nothing else.
package final class ArchiveReader {
    package struct Settings: Sendable {
        /// Memory of the keys that are replayed at a time. Lower: the effects are read more often.
        package var scratchByteLimit = 256 << 20
        /// The memory that the node could take now, in bytes. A slot or a database cannot be
        /// replayed in parts, so it may use this beyond ``scratchByteLimit``. 0 if unknown.
        package var freeByteCount: @Sendable () -> Int = { 0 }
        /// A batch is handed on when it has so many bytes.
        package var batchByteCount = 1 << 20
        /// A larger collection is handed on in chunks, so that it is never in memory twice.
        package var wholeByteLimit = 4 << 20
        /// Nil if the effects must be read again for each pass.
        package var disk: (any ScratchDisk)?

        package init() {}
    }

    /// Takes a batch, and returns whether more are wanted.
    package typealias Receiver = (KeyBatch) async throws(ArchiveError) -> Bool

    /// The free memory is measured again when a large slot has grown by so many bytes.
    private static let measureInterval = 16 << 20

    private let location: ArchiveLocation
    private let names: ArchiveNames
    private let folder: BackupFolder
    private let sources: [RestoreSource]
    let settings: Settings
    private let seed: UInt64
    package let mapping: KeyMapping
    /// The free memory at the start of the present pass.
    private var freeByteCount = 0
    /// The size of the scratch store when the free memory was last measured.
    private var measuredByteCount = 0
    /// Those of the last ``read(_:matching:into:)``.
    private(set) var largeSlots: [VerifiedKeys.LargeSlot] = []
    /// The part that was read last.
    private var part: PartReader?
    /// Whether ``verify(_:matching:for:)`` has passed, perhaps on another node.
    package var isVerified = false
    /// The result of this node's verification of the same moment, with the same pattern.
    package var verified: VerifiedKeys?
    /// The only keys to hand on when there is no pattern; nil for all.
    package var selection: ExactKeys?
    /// The size of each of the two files that may be on ``Settings/disk`` at a time.
    package var spoolByteLimit = 0
    /// Called between two reads. It may end the work by an error.
    package var checkpoint: () throws(ArchiveError) -> Void = {}

    /// Reads the index of the backup.
    ///
    /// - Parameters:
    ///   - seed: Random.
    ///   - target: The keyspace that gets the keys; nil for that of the backup.
    ///   - database: As in ``RestoreRequest/database``.
    package init(
        _ reading: ArchiveReading, in catalog: Catalog, at location: ArchiveLocation,
        _ settings: Settings, seed: UInt64, into target: KeyspaceKind? = nil,
        database: Database? = nil
    ) async throws(ArchiveError) {
        let backup = try catalog.backup(of: reading)
        let index = try await location.index(of: backup, in: catalog)
        guard index.keyspace == catalog.keyspace else {
            throw .damaged(catalog.folder(of: backup).index, "belongs to a different keyspace")
        }
        sources = try catalog.sources(of: reading, over: index)
        mapping = KeyMapping(from: index.keyspace, to: target ?? index.keyspace, database: database)
        self.location = location
        names = catalog.names
        folder = catalog.folder(of: backup)
        self.settings = settings
        self.seed = seed
    }

    /// False for a backup alone.
    var needsReplay: Bool { sources.contains { !$0.ranges.isEmpty } }

    func makeSpool() -> Spool? {
        guard spoolByteLimit > 0, let disk = settings.disk else { return nil }
        return Spool(on: disk, codec: location.codec)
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
                        throw .damaged(name, "contains invalid write records")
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
        largeSlots = []
        let wantsMore = try await verified?.read(targets) { batch throws(ArchiveError) in
            try checkpoint()
            return try await receiver(batch)
        }
        guard wantsMore != false else { return }
        let targets = targets.subtracting(verified?.spooledSlots ?? SlotSet())
        let slots = mapping.sourceSlots(for: targets)
        let open = sources.filter(\.isImport).reduce(SlotSet()) { $0.union($1.slots) }
        let output = BatchOutput(
            open: open, mapping, to: targets, pattern, selection, settings.batchByteCount, receiver)
        // Across keyspaces, the last key that is read can be of any slot.
        let keepsSlots = mapping.source == mapping.target
        if keepsSlots {
            output.batch.finished = sources.reduce(targets) {
                $0.subtracting($1.slots.intersection(slots))
            }
        }
        var rest = slots
        for group in (verified?.largeSlots ?? []).map({ SlotSet($0.slot) }) + [slots] {
            for source in sources {
                let own = source.slots.intersection(group).intersection(rest)
                if source.ranges.isEmpty {
                    try await copy(own, of: source, into: output)
                } else if !own.isEmpty {
                    try await replay(own, of: source, into: output)
                }
                try await output.flush()
            }
            rest = rest.subtracting(group)
        }
        if !keepsSlots { output.batch.finished = targets }
        try await output.flush()
    }

    /// Without effects to replay, the keys come straight from the backup.
    private func copy(
        _ slots: SlotSet, of source: RestoreSource, into output: BatchOutput
    ) async throws(ArchiveError) {
        for slot in slots.slots where output.isWanted {
            let reader = try await reader(of: slot, in: source)
            try await reader?.readKeys(of: slot, wholeByteLimit: settings.wholeByteLimit) {
                keys throws(ArchiveError) in
                try checkpoint()
                try await output.add(keys, of: slot)
            }
            output.finish(slot, of: source)
        }
    }

    // MARK: Replay

    /// Each pass over the stream replays as many slots as fit into the scratch memory.
    private func replay(
        _ slots: SlotSet, of source: RestoreSource, into output: BatchOutput
    ) async throws(ArchiveError) {
        let stream = SourceStream(
            source.ranges, for: slots, in: names, at: location,
            spool: slots.count > 1 ? makeSpool() : nil, spoolByteLimit: spoolByteLimit)
        var rest = slots
        var width = slots.count
        while !rest.isEmpty, output.isWanted {
            freeByteCount = settings.freeByteCount()
            measuredByteCount = settings.scratchByteLimit
            let scratch = try await loadBase(rest.first(min(width, rest.count)), of: source)
            try await stream.read(scratch.replay) { () throws(ArchiveError) in
                try makeRoom(in: scratch)
            }
            for slot in scratch.slots.slots where output.isWanted {
                try await drain(slot, of: scratch, into: output)
                output.finish(slot, of: source)
            }
            try await output.flush()
            rest = rest.subtracting(scratch.slots)
            // Work on slots that are given up is lost, so the next pass begins with as many as
            // would have filled most of the memory. A single slot says nothing about the others.
            guard scratch.slots.count > 1 else { continue }
            let slotByteCount = max(1, scratch.peakByteCount / scratch.slots.count)
            width = max(2, settings.scratchByteLimit / 8 * 7 / slotByteCount)
        }
    }

    private func drain(
        _ slot: HashSlot, of scratch: ScratchStore, into output: BatchOutput
    ) async throws(ArchiveError) {
        let peak = scratch.peakByteCount
        let isLarge = peak > settings.scratchByteLimit
        if isLarge {
            largeSlots.append(
                .init(slot: slot, peakByteCount: peak, finalByteCount: scratch.byteCount))
        }
        guard var drain = try scratch.drain(slot, wholeByteLimit: settings.wholeByteLimit) else {
            return
        }
        drain.removesKeys = isLarge
        if isLarge {
            // A payload is copied while it grows.
            drain.streamByteLimit = max(
                settings.scratchByteLimit, (freeByteCount - scratch.byteCount) / 2)
        }
        while output.isWanted, case let keys = drain.next(), !keys.isEmpty {
            if isLarge { scratch.freeDropped() }
            try checkpoint()
            try await output.add(keys, of: slot)
        }
    }

    /// Loads the first of these slots from the backup, as many as fit.
    private func loadBase(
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
                throw .refused(
                    "the archive is missing writes to slot \(slot); choose another restore time")
            }
            scratch.add(slot, from: reader.part, at: offset)
            try await reader.readKeys(of: slot, wholeByteLimit: settings.wholeByteLimit) {
                keys throws(ArchiveError) in
                if scratch.slots.contains(slot) { try scratch.load(keys, into: slot) }
                try makeRoom(in: scratch)
            }
            guard scratch.slots.contains(slot) else { break }
        }
        return scratch
    }

    private func makeRoom(in scratch: ScratchStore) throws(ArchiveError) {
        try checkpoint()
        scratch.freeDropped()
        while scratch.byteCount > settings.scratchByteLimit, scratch.slots.count > 1 {
            try scratch.shrink()
        }
        let byteCount = scratch.byteCount
        scratch.peakByteCount = max(scratch.peakByteCount, byteCount)
        var limit = slotByteLimit(free: freeByteCount)
        // Clients, or other nodes of this machine, may have taken memory since the pass began.
        if byteCount - measuredByteCount >= Self.measureInterval {
            measuredByteCount = byteCount
            limit = min(limit, byteCount + settings.freeByteCount() - freeByteCount / 20)
        }
        if byteCount > limit, let slot = scratch.slots.ranges.first?.start {
            throw shortage(for: slot, limit)
        }
    }

    /// A slot has to fit only once, because it leaves the scratch store as the cluster gets it.
    func slotByteLimit(free: Int) -> Int { max(settings.scratchByteLimit, free / 10 * 9) }

    /// A restore that has begun to write waits for memory, instead of ending halfway at once.
    func shortage(for slot: HashSlot, _ byteLimit: Int) -> ArchiveError {
        let unit = mapping.source == .databases ? "database" : "slot"
        let text =
            """
            replaying the writes of \(unit) \(slot) needs more than \(byteLimit) bytes of memory; \
            give the node more free memory or a higher --restore-memory, or restore a backup \
            instead of a point in time; if an unfinished restore has written keys of that \(unit), \
            remove them first
            """
        return isVerified ? .unavailable(text) : .refused(text)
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
