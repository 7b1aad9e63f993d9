import EmberCluster
import Glibc
import KeyArchive
import KeyBackup
import RDBFormat

/// A backup, seen as a manifest and one RDB file for each shard.
protocol SavedBackup {
    /// Returns the next piece of a file. Empty after its end.
    typealias Input = () throws -> [UInt8]

    /// Its directory, or its id.
    var name: String { get }
    /// No other backup has it.
    var identity: String { get }
    /// Its sizes are those of the stored bytes.
    var manifest: BackupManifest { get }

    /// Gives the same bytes each time.
    func open(_ file: BackupManifest.File) -> Input
}

extension SavedBackup {
    /// Reads all files, and checks their checksums, their numbers of keys and the slot of each key.
    ///
    /// - Parameters:
    ///   - visit: Gets each key, before its file is known to be good.
    ///   - copy: Gets each piece of each file likewise, and an empty one after the end.
    func verify(
        as activity: String = "verifying", visit: (ImportedKey) -> Void = { _ in },
        copy: (BackupManifest.File, [UInt8]) throws -> Void = { _, _ in }
    ) throws {
        let bar = ProgressBar()
        var keyCount = 0
        var faults: [String] = []
        for file in manifest.files {
            let input = open(file)
            var check = FileCheck(
                slots: SlotSet(documents: file.slots), keyCount: file.key_count,
                in: manifest.keyspaceKind)
            var isAtEnd = false
            while !isAtEnd {
                let bytes: [UInt8]
                do {
                    bytes = try input()
                    isAtEnd = bytes.isEmpty
                    try check.read(bytes) {
                        keyCount += 1
                        visit($0)
                    }
                    if isAtEnd { try check.finish() }
                } catch let fault as FileCheck.Fault {
                    faults.append("\(file.name) \(fault)")
                    break
                } catch let error as ArchiveError {
                    faults.append(try error.fault())
                    break
                }
                try copy(file, bytes)
                bar.show(
                    activity, fraction: Double(keyCount) / Double(max(manifest.key_count, 1)),
                    details: [Format.count(keyCount, "key")])
                try Interrupt.check()
            }
        }
        guard faults.isEmpty else { throw CommandError(noBackupIn: name, faults) }
    }
}

extension KeyFileOption {
    /// Opens the backup in a directory. It does not read the keys.
    func backup(in path: String) throws -> any SavedBackup {
        let location = try location(of: path)
        guard let names = Directory.list(path) else { throw BackupWriter.error("read", path) }
        do {
            if names.contains(BackupFolder().index) {
                let index = try blocking { try await location.index(in: BackupFolder()) }
                return try PartsBackup(index, of: BackupFolder(), in: location, named: path)
            }
        } catch let error as ArchiveError {
            throw CommandError(noBackupIn: path, [try error.fault()])
        }
        guard !names.contains(BackupManifest.fileName) else {
            throw CommandError(
                "\(path) contains RDB files, so it is an export, and not a backup",
                hint: "use a directory that 'emberctl backup create' has written, or run "
                    + "'emberctl import' with --file for each RDB file"
            )
        }
        let reason =
            names.contains(BackupWriter.markerName)
            ? "the backup was interrupted or is still running" : "the file 'backup' is missing"
        throw CommandError(noBackupIn: path, [reason])
    }
}

extension CommandError {
    init(noBackupIn name: String, _ faults: [String]) {
        self.init(
            "\(name) is not a complete backup", details: faults,
            hint: "copy the backup again from its source, or use another backup")
    }
}

extension ArchiveError {
    /// The fault of the backup. Throws an error that says nothing about the backup.
    fileprivate func fault() throws -> String {
        switch self {
        case .missing, .damaged: description
        case .unavailable, .interrupted, .exists, .unknownFormat, .wrongKey, .refused: throw self
        }
    }
}
