// A directory while a backup is written into it:
//
//     manifest.json.partial   made first. It shows that the files beside it are no backup yet.
//     shard-ID.rdb            one for each shard
//
// When all files are on the disk, the first one gets its content and is renamed to manifest.json.

import EmberCluster
import Glibc

/// Makes a backup appear in a directory all at once, and never touches an older one.
final class BackupWriter {
    static let partialName = BackupManifest.fileName + ".partial"

    private let path: String
    /// Holds the lock.
    private let directory: Int32
    private let manifest: BackupFile
    private let isNew: Bool

    /// Makes the directory if need be, and removes what an interrupted backup has left there.
    init(path: String) throws {
        let isNew = try Self.makeDirectory(path)
        let directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard directory >= 0 else { throw BackupFile.error("open", path) }
        do {
            // Some network file systems have no locks.
            guard flock(directory, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK else {
                throw CommandError("another backup is being written to \(path)")
            }
            try Self.removeLeftovers(in: path)
            manifest = try BackupFile(creating: "\(path)/\(Self.partialName)")
        } catch {
            close(directory)
            throw error
        }
        self.path = path
        self.directory = directory
        self.isNew = isNew
        try flushDirectory()
    }

    deinit { close(directory) }

    func createFile(of shard: ShardID) throws -> BackupFile {
        try BackupFile(creating: "\(path)/\(BackupManifest.fileName(of: shard))")
    }

    /// Completes the backup. The files of the shards must have been flushed.
    func commit(_ content: BackupManifest) throws {
        let kept = Set(content.files.map(\.name))
        for name in try Self.names(in: path)
        where BackupManifest.isShardFile(name) && !kept.contains(name) {
            unlink("\(path)/\(name)")
        }
        try content.encoded().withUnsafeBytes { try manifest.write($0, at: 0) }
        try manifest.flush()
        try flushDirectory()
        guard rename(manifest.path, "\(path)/\(BackupManifest.fileName)") == 0 else {
            throw BackupFile.error("rename", manifest.path)
        }
        try flushDirectory()
    }

    /// Removes what was written, unless the backup is complete.
    func discard() {
        try? Self.removeLeftovers(in: path)
        if isNew { rmdir(path) }
    }

    private func flushDirectory() throws {
        guard fsync(directory) == 0 || errno == EINVAL else {
            throw BackupFile.error("write", path)
        }
    }

    /// Makes its parents too.
    ///
    /// - Returns: False if it exists.
    @discardableResult
    private static func makeDirectory(_ path: String) throws -> Bool {
        guard path != ".", access(path, F_OK) != 0, errno == ENOENT else { return false }
        let end = path.dropLast().lastIndex(of: "/")
        let parent = end.map { String(path[...$0]) } ?? "."
        try makeDirectory(parent)
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else {
            throw BackupFile.error("create", path)
        }
        // The new name must survive a crash.
        let descriptor = open(parent, O_RDONLY | O_CLOEXEC)
        if descriptor >= 0 {
            fsync(descriptor)
            close(descriptor)
        }
        return true
    }

    private static func removeLeftovers(in path: String) throws {
        let names = try names(in: path)
        let (shards, isPartial) = (
            names.filter(BackupManifest.isShardFile), names.contains(partialName)
        )
        guard !names.contains(BackupManifest.fileName), isPartial || shards.isEmpty else {
            throw CommandError(
                "\(path) holds a backup already",
                hint: "choose a new directory, and remove the old one when the new backup is whole")
        }
        for name in shards + (isPartial ? [partialName] : []) where unlink("\(path)/\(name)") != 0 {
            throw BackupFile.error("remove", "\(path)/\(name)")
        }
    }

    private static func names(in path: String) throws -> [String] {
        guard let names = Directory.list(path) else { throw BackupFile.error("read", path) }
        return names
    }
}
