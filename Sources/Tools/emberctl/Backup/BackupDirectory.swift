import EmberCluster
import Glibc
import KeyBackup
import RDBFormat

/// A backup on the disk. Every error is a ``CommandError``.
struct BackupDirectory {
    /// The snapshot of the largest cluster has a few megabytes.
    private static let manifestByteLimit = 64 << 20
    private static let pieceByteCount = 1 << 20

    let path: String
    let manifest: BackupManifest

    /// Checks the manifest, and the size and the end of each file. It does not read the keys.
    init(opening path: String) throws {
        self.path = path
        manifest = try Self.readManifest(in: path)
        try check { try checkEnd(of: $0) }
    }

    func path(of file: BackupManifest.File) -> String { "\(path)/\(file.name)" }

    /// Reads all files, and checks their checksums, their numbers of keys and the slot of each key.
    ///
    /// - Parameter visit: Gets each key, before its file is known to be good.
    func verify(visit: (ImportedKey) -> Void = { _ in }) throws {
        let bar = ProgressBar()
        var readCount = 0
        try check { file in
            let input = try BackupFile(reading: path(of: file))
            var check = FileCheck(slots: SlotSet(documents: file.slots), keyCount: file.key_count)
            for offset in stride(from: 0, to: file.byte_count, by: Self.pieceByteCount) {
                let bytes = try input.read(count: Self.pieceByteCount, at: offset)
                try check.read(bytes, visit: visit)
                readCount += bytes.count
                bar.show("verifying", bytes: readCount, of: manifest.byte_count)
                try Interrupt.check()
            }
            try check.finish()
        }
    }

    /// Reports the faults of all files together.
    private func check(_ body: (BackupManifest.File) throws -> Void) throws {
        var faults: [String] = []
        for file in manifest.files {
            do {
                try body(file)
            } catch let error as CommandError where error.status == .interrupted {
                throw error
            } catch let error as CommandError {
                faults.append(error.message)
            } catch {
                faults.append("\(file.name) \(error)")
            }
        }
        guard faults.isEmpty else { throw Self.refusal(of: path, faults) }
    }

    private func checkEnd(of file: BackupManifest.File) throws {
        guard access(path(of: file), F_OK) == 0 else { throw BackupFault("is missing") }
        let input = try BackupFile(reading: path(of: file))
        let byteCount = try input.byteCount
        guard byteCount == file.byte_count else {
            throw BackupFault("has \(byteCount) bytes instead of \(file.byte_count)")
        }
        let end = try input.read(count: 8, at: max(byteCount - 8, 0))
        guard UInt64(littleEndianBytes: end).hexadecimal == file.crc64 else {
            throw BackupFault("has another checksum than the manifest says")
        }
    }

    private static func readManifest(in path: String) throws -> BackupManifest {
        guard access(path, F_OK) == 0 else { throw BackupFile.error("read", path) }
        let name = "\(path)/\(BackupManifest.fileName)"
        guard access(name, F_OK) == 0 || errno != ENOENT else {
            let isPartial = access("\(path)/\(BackupWriter.partialName)", F_OK) == 0
            let reason = isPartial ? "it was interrupted, or still runs" : "it has no manifest.json"
            throw refusal(of: path, [reason])
        }
        let file = try BackupFile(reading: name)
        let bytes = try file.read(count: min(try file.byteCount, manifestByteLimit), at: 0)
        do { return try BackupManifest(decoding: bytes) } catch {
            throw refusal(of: path, ["\(error)"])
        }
    }

    private static func refusal(of path: String, _ faults: [String]) -> CommandError {
        CommandError(
            "\(path) is no whole backup", details: faults,
            hint: "copy it again from where it was made, or use another backup")
    }
}
