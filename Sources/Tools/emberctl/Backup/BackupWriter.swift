// A directory while a backup is written into it:
//
//     backup.partial   made first. It shows that the files beside it are no backup yet.
//     part-ID          the keys. An export has shard-ID.rdb and functions.dump.
//     .ember-RANDOM    such a file while it grows
//     backup           made last, when all others are on the disk. An export has manifest.json.

import EmberCluster
import Glibc
import KeyArchive

/// Makes a backup appear in a directory all at once, and never touches an older one.
enum BackupWriter {
    static let markerName = "backup.partial"

    /// Makes the directory if need be, removes what an interrupted backup has left there, and runs
    /// the body. After an error or Ctrl-C nothing is left.
    static func write<Value>(to path: String, _ body: () throws -> Value) throws -> Value {
        guard !path.isEmpty else {
            throw CommandError("the directory name must not be empty", status: .usage)
        }
        // A limit on the size of files is then an error like a full disk.
        signal(SIGXFSZ, SIG_IGN)
        return try Interrupt.catching {
            let isNew = try makeDirectory(path)
            let directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            guard directory >= 0 else { throw error("open", path) }
            defer { close(directory) }
            // Some network file systems have no locks.
            guard flock(directory, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK else {
                throw CommandError("another backup is being written to \(path)")
            }
            try removeLeftovers(in: path)
            do {
                try mark(path, open: directory)
                let value = try body()
                unlink("\(path)/\(markerName)")
                return value
            } catch {
                try? removeLeftovers(in: path)
                if isNew { rmdir(path) }
                guard Interrupt.isPending else { throw error }
                throw CommandError("interrupted; no backup was created", status: .interrupted)
            }
        }
    }

    /// The error of the system call that has just failed.
    static func error(_ verb: String, _ path: String) -> CommandError {
        let isFull = errno == ENOSPC || errno == EDQUOT
        return CommandError(
            "cannot \(verb) \(path): \(String(cString: strerror(errno)))",
            hint: isFull ? "free some space, or choose another directory" : nil)
    }

    private static func mark(_ path: String, open directory: Int32) throws {
        let marker = openat(directory, markerName, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard marker >= 0 else { throw error("write", path) }
        close(marker)
        guard fsync(directory) == 0 || errno == EINVAL else { throw error("write", path) }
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
            throw error("create", path)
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
        guard let names = Directory.list(path) else { throw error("read", path) }
        let keys = names.filter(hasKeys)
        let found = names.filter { $0 == markerName }
        let isWhole = [BackupFolder().index, BackupManifest.fileName].contains(
            where: names.contains)
        guard !isWhole, !found.isEmpty || keys.isEmpty else {
            throw CommandError(
                "\(path) already contains a backup",
                hint: """
                    choose a new directory, and remove the old one when the new backup is complete
                    """)
        }
        for name in keys + found where unlink("\(path)/\(name)") != 0 {
            throw error("remove", "\(path)/\(name)")
        }
    }

    private static func hasKeys(_ name: String) -> Bool {
        guard let id = UInt64(hexadecimal: name.suffix(16)) else {
            return BackupManifest.isShardFile(name) || name == Backup.Export.functionsName
        }
        return name == BackupFolder().part(id) || name == ".ember-\(id.hexadecimal)"
    }
}
