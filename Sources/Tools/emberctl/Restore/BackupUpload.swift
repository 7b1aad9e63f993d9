import APIDocuments
import EmberCluster
import HostSystem
import KeyBackup
import RDBFormat

/// The verified files of a backup, as the one run of bytes that an import takes.
struct BackupUpload {
    let document: UploadDocument
    /// The backup, for people.
    let summary: String
    let tally: KeyTally
    private let files: [(path: String, byteCount: Int)]

    /// Verifies all files, and takes those that have keys of the slots.
    init(verifying backup: BackupDirectory, slots: SlotSet) throws {
        let manifest = backup.manifest
        let chosen = manifest.files.filter {
            !SlotSet(documents: $0.slots).intersection(slots).isEmpty
        }
        guard !chosen.isEmpty else {
            throw CommandError("no shard had these slots when the backup was made")
        }
        let byteCount = chosen.reduce(0) { $0 + $1.byte_count }
        let keyCount = chosen.reduce(0) { $0 + $1.key_count }
        var values = ValueCheck()
        var memory = [UInt64](repeating: 0, count: HashSlot.count)
        var isDamaged = false
        let now = NodeClock.wallMilliseconds()
        var tally = KeyTally(at: now)
        try backup.verify { key in
            guard key.expiry == 0 || key.expiry >= now else { return }
            let slot = keySlot(key.name)
            if !key.hasExpiringFields {
                tally.count(in: slot, expiry: key.expiry == 0 ? nil : key.expiry)
            }
            if let byteCount = values.storedByteCount(of: key) {
                memory[slot.index] += UInt64(byteCount)
            } else {
                isDamaged = true
            }
        }
        if isDamaged { throw CommandError(ImportedKey.damagedValue) }
        self.tally = tally
        files = chosen.map { (backup.path(of: $0), $0.byte_count) }
        summary =
            "\(Format.count(chosen.count, "file")) of \(manifest.started_at), with "
            + "\(Format.count(keyCount, "key")) (\(Format.bytes(byteCount)))"
        document = UploadDocument(
            name: "backup-\(manifest.manifest_crc64)", byte_count: byteCount, key_count: keyCount,
            slots: slots == .all ? nil : slots.ranges.map { SlotRangeInput($0) },
            slot_byte_counts: memory)
    }

    /// The body of the request that sends the piece at this offset.
    func piece(at start: Int) -> APIRequest.Upload {
        let length = min(UploadDocument.pieceByteLimit, document.byte_count - start)
        return APIRequest.Upload(length: length) { offset, buffer in
            try read(at: start + offset, into: buffer)
        }
    }

    /// Reads at least one byte, and stops at the end of a file.
    private func read(at offset: Int, into buffer: UnsafeMutableRawBufferPointer) throws -> Int {
        var offset = offset
        for file in files {
            guard offset < file.byteCount else {
                offset -= file.byteCount
                continue
            }
            let count = min(buffer.count, file.byteCount - offset)
            let bytes = try BackupFile(reading: file.path).read(count: count, at: offset)
            guard !bytes.isEmpty else { throw CommandError("\(file.path) has become shorter") }
            bytes.withUnsafeBytes { buffer.copyMemory(from: $0) }
            return bytes.count
        }
        preconditionFailure("\(offset) bytes behind the end of the upload")
    }
}
