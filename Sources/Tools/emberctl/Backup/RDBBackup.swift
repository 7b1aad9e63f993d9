import EmberCluster
import KeyArchive

/// A directory with `manifest.json` and RDB files: a backup of 0.6.0, or an export.
struct RDBBackup: SavedBackup {
    /// The snapshot of the largest cluster has a few megabytes.
    private static let manifestByteLimit = 64 << 20
    private static let pieceByteCount = 1 << 20

    let name: String
    let manifest: BackupManifest
    private let store: any ObjectStore

    /// Checks the manifest, and the size and the end of each file.
    init(in store: any ObjectStore, named name: String) throws {
        self.name = name
        self.store = store
        let bytes = try blocking {
            try await store.read(BackupManifest.fileName, from: 0, count: Self.manifestByteLimit)
        }
        do { manifest = try BackupManifest(decoding: bytes) } catch {
            throw CommandError(noBackupIn: name, ["\(error)"])
        }
        let faults = try manifest.files.compactMap { file in
            try fault(atEndOf: file).map { "\(file.name) \($0)" }
        }
        guard faults.isEmpty else { throw CommandError(noBackupIn: name, faults) }
    }

    var identity: String { manifest.manifest_crc64 }

    func open(_ file: BackupManifest.File) -> Input {
        var offset = 0
        return {
            let bytes = try read(file, from: offset, count: Self.pieceByteCount)
            offset += bytes.count
            return bytes
        }
    }

    private func read(_ file: BackupManifest.File, from offset: Int, count: Int) throws -> [UInt8] {
        try blocking { try await store.read(file.name, from: offset, count: count) }
    }

    private func fault(atEndOf file: BackupManifest.File) throws -> String? {
        let end: [UInt8]
        do { end = try read(file, from: max(file.byte_count, 8) - 8, count: 9) } catch ArchiveError
            .missing
        {
            return "is missing"
        }
        guard end.count == 8 else { return "does not have \(file.byte_count) bytes" }
        let isSame = UInt64(littleEndianBytes: end).hexadecimal == file.crc64
        return isSame ? nil : "has another checksum than the manifest says"
    }
}
