import APIDocuments
import EmberCluster
import HostSystem
import KeyArchive
import KeyBackup
import RDBFormat
import WireCodec

/// The verified files of a backup, as the one run of bytes that an import takes.
final class BackupUpload: Upload {
    static let noun = "restore"
    static let activity = "restoring"

    private(set) var document: UploadDocument
    /// The backup, for people.
    let summary: String
    let tally: KeyTally
    /// The keys that an empty cluster would create, and those that have expired.
    let counts: ArchiveCounts
    /// The slots of the backup that have keys.
    let usedSlots: SlotSet
    let mapping: KeyMapping
    /// Some keys that the restore would write, for its dry run.
    let samples: [SampleKeyDocument]
    private let pattern: [UInt8]?
    private let keys: ExactKeys?
    private let backup: any SavedBackup
    private let files: [(file: BackupManifest.File, byteCount: Int)]
    /// The last piece and what was read beyond it, from this offset of the upload on.
    private var window: (start: Int, bytes: [UInt8]) = (0, [])
    /// The file that goes on behind the window, and the offset at which that file ends.
    private var input: (next: SavedBackup.Input, end: Int)?

    /// Verifies all files, and takes those that have keys of the slots.
    init(
        verifying backup: any SavedBackup, slots: SlotSet, matching pattern: [UInt8]? = nil,
        keys: ExactKeys? = nil, by mapping: KeyMapping = .slots
    ) throws {
        let manifest = backup.manifest
        let chosen = try manifest.files(with: slots)
        var keyCount = chosen.reduce(0) { $0 + $1.key_count }
        let uploaded = SlotSet(documents: chosen.flatMap(\.slots))
        var counts = ArchiveCounts()
        var used = SlotSet()
        var converted = MappedFile(by: mapping, matching: pattern, keys: keys)
        var memory = SlotMemory()
        var sample = KeySample()
        var sizes: [String: Int] = [:]
        let now = NodeClock.wallMilliseconds()
        var tally = KeyTally(at: now)
        try backup.verify { found in
            if let slot = found.database?.slot, !used.contains(slot) { used.insert(slot) }
            guard let key = converted.map(found) else {
                if uploaded.contains(found.slot) { keyCount -= 1 }
                return
            }
            let slot = key.slot
            guard slots.contains(slot) else { return }
            guard key.expiry == 0 || key.expiry >= now else {
                counts.expiredCount += 1
                return
            }
            counts.createdCount += 1
            sample.add(key.name, in: key.database)
            if !key.hasExpiringFields {
                tally.count(in: slot, expiry: key.expiry == 0 ? nil : key.expiry)
            }
            memory.add(key)
        } copy: { file, piece in
            sizes[file.name, default: 0] += try converted.convert(piece).count
            if converted.isExhausted {
                throw CommandError(
                    "the --match pattern takes too long to evaluate; use a simpler pattern")
            }
            if piece.isEmpty { converted = MappedFile(by: mapping, matching: pattern, keys: keys) }
        }
        if memory.hasDamagedValue { throw CommandError(ImportedKey.damagedValue) }
        self.tally = tally
        self.counts = counts
        self.pattern = pattern
        self.keys = keys
        samples = sample.documents
        self.mapping = mapping
        usedSlots = used
        self.backup = backup
        files = chosen.map { ($0, sizes[$0.name] ?? 0) }
        let byteCount = files.reduce(0) { $0 + $1.byteCount }
        let chosenCount = slots == .all ? keyCount : counts.createdCount + counts.expiredCount
        summary = """
            \(Format.count(chosen.count, "file")) from \(manifest.started_at), with \
            \(Format.count(chosenCount, "key")) (\(Format.bytes(byteCount)))
            """
        let targets = slots.intersection(mapping.targetSlots)
        document = UploadDocument(
            name: Self.name(of: backup, matching: pattern, keys: keys, by: mapping),
            byte_count: byteCount, key_count: keyCount,
            slots: targets == .all ? nil : targets.ranges.map { SlotRangeInput($0) },
            slot_byte_counts: memory.byteCounts)
        document.slot_persistent_byte_counts = memory.persistentByteCounts
        document.origin = manifest.origin(
            completeIn: pattern == nil && keys == nil ? uploaded : SlotSet())
    }

    /// Uploads with different bytes need different names. Every role can read the name, so it has
    /// only a checksum of the pattern or the keys.
    private static func name(
        of backup: any SavedBackup, matching pattern: [UInt8]?, keys: ExactKeys?,
        by mapping: KeyMapping
    ) -> String {
        let database = mapping.database.map { "-database-\($0)" } ?? ""
        let match = pattern.map { "-match-\(crc32c($0))" } ?? ""
        let names = keys.map { "-keys-\(crc32c($0.wireBytes))" } ?? ""
        return "backup-\(backup.identity)\(database)\(match)\(names)"
    }

    /// The body of the request that sends the piece at this offset. Files can be read only from
    /// their start, so it is cheap only for the last piece and the one behind it.
    func piece(at start: Int) throws -> [UInt8] {
        let length = min(UploadDocument.pieceByteLimit, document.byte_count - start)
        if start < window.start || start > input?.end ?? 0 {
            window = (file(at: start).range.lowerBound, [])
            input = nil
        }
        while true {
            let skipped = min(start - window.start, window.bytes.count)
            window.bytes.removeFirst(skipped)
            window.start += skipped
            guard window.bytes.count < length else { break }
            window.bytes += try read(at: window.start + window.bytes.count)
            try Interrupt.check()
        }
        return Array(window.bytes.prefix(length))
    }

    /// The next bytes. The offset is behind the last ones, or the start of a file.
    private func read(at offset: Int) throws -> [UInt8] {
        let (file, range) = file(at: offset)
        if offset == range.lowerBound { input = (open(file), range.upperBound) }
        guard let bytes = try input?.next(), (1...range.upperBound - offset).contains(bytes.count)
        else { throw CommandError("\(backup.name) has changed since it was verified") }
        return bytes
    }

    private func open(_ file: BackupManifest.File) -> SavedBackup.Input {
        let input = backup.open(file)
        var converted = MappedFile(by: mapping, matching: pattern, keys: keys)
        return {
            while case let piece = try input(), !piece.isEmpty {
                let bytes = try converted.convert(piece)
                if !bytes.isEmpty { return bytes }
                try Interrupt.check()
            }
            return []
        }
    }

    private func file(at offset: Int) -> (file: BackupManifest.File, range: Range<Int>) {
        var start = 0
        for (file, byteCount) in files {
            if offset < start + byteCount { return (file, start..<start + byteCount) }
            start += byteCount
        }
        preconditionFailure("offset \(offset) of an upload with \(start) bytes")
    }
}

extension BackupManifest {
    /// The files that have keys of these slots; at least one.
    fileprivate func files(with slots: SlotSet) throws -> [File] {
        let chosen = files.filter { !SlotSet(documents: $0.slots).intersection(slots).isEmpty }
        guard !chosen.isEmpty else {
            throw CommandError(
                """
                the backup contains none of the requested slots, because they were unassigned \
                when it was created
                """)
        }
        return chosen
    }

    fileprivate func origin(completeIn slots: SlotSet) -> UploadOriginDocument {
        UploadOriginDocument(
            cluster_id: cluster_id, ended_at: ended_at,
            complete_slots: slots.ranges.map { SlotRangeInput($0) })
    }
}
