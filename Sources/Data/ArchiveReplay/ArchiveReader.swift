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
        /// One slot must fit.
        package var scratchByteLimit = 256 << 20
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
    /// The part that was read last.
    private var part: PartReader?
    /// Called between two reads. It may end the work by an error.
    package var checkpoint: () throws(ArchiveError) -> Void = {}

    /// Reads the index of the backup.
    ///
    /// - Parameter seed: Random.
    package init(
        _ reading: ArchiveReading, in catalog: Catalog, at location: ArchiveLocation,
        _ settings: Settings, seed: UInt64
    ) async throws(ArchiveError) {
        let backup = try catalog.backup(of: reading)
        let index = try await location.index(of: backup, in: catalog)
        sources = try catalog.sources(of: reading, over: index)
        self.location = location
        names = catalog.names
        folder = catalog.folder(of: backup)
        self.settings = settings
        self.seed = seed
    }

    /// Reads every frame that the slots need, and checks it.
    package func verify(_ slots: SlotSet) async throws(ArchiveError) {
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

    /// Hands on the keys of the slots that match the pattern, until the receiver wants no more.
    package func read(
        _ slots: SlotSet, matching pattern: [UInt8]?, into receiver: @escaping Receiver
    ) async throws(ArchiveError) {
        let open = sources.filter(\.isImport).reduce(SlotSet()) { $0.union($1.slots) }
        let output = BatchOutput(open: open, pattern, settings.batchByteCount, receiver)
        output.batch.finished = sources.reduce(slots) { $0.subtracting($1.slots) }
        for source in sources {
            var rest = source.slots.intersection(slots)
            while !rest.isEmpty, output.isWanted {
                let scratch = source.ranges.isEmpty ? nil : try await replay(rest, of: source)
                let done = scratch?.slots ?? rest
                for slot in done.slots where output.isWanted {
                    try await readKeys(of: slot, in: source, scratch) { keys throws(ArchiveError) in
                        try checkpoint()
                        try await output.add(keys, of: slot)
                    }
                    if source.isImport || !open.contains(slot) {
                        output.batch.finished.insert(slot)
                    }
                }
                try await output.flush()
                rest = rest.subtracting(done)
            }
        }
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
        let scratch = ScratchStore(for: source, seed: seed)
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
        while scratch.byteCount > settings.scratchByteLimit {
            guard scratch.slots.count > 1 else {
                throw .refused(
                    "slot \(scratch.slots) needs more than \(settings.scratchByteLimit) bytes for "
                        + "its replay; start the primaries with a higher --restore-memory")
            }
            try scratch.shrink()
        }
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
    private let pattern: [UInt8]?
    private let byteLimit: Int
    private let receiver: ArchiveReader.Receiver

    init(
        open: SlotSet, _ pattern: [UInt8]?, _ byteLimit: Int,
        _ receiver: @escaping ArchiveReader.Receiver
    ) {
        halves = OpenSlotFilter(open: open)
        self.pattern = pattern
        self.byteLimit = byteLimit
        self.receiver = receiver
    }

    func add(_ keys: [ImportedKey], of slot: HashSlot) async throws(ArchiveError) {
        for key in halves.filter(keys, of: slot) where matches(key.name) {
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
