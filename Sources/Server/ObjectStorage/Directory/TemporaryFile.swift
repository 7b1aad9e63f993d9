import Glibc

/// An object that is being written. It stands in the object's folder under a name that is never
/// listed, and keeps that folder from being removed. It holds no descriptor between two calls.
struct TemporaryFile: Sendable {
    private static let prefix = ".ember-"
    /// A file that nobody has written for so long is of a writer that has died. The time also
    /// covers a file server whose clock is wrong.
    private static let staleSeconds = 86_400
    /// A lock is held for two calls.
    private static let staleLockSeconds = 120

    private let folders: [String]
    private let object: String
    private let name = prefix + ObjectName.randomWord()

    init(for object: String) {
        let words = object.split(separator: "/").map(String.init)
        folders = words.dropLast()
        self.object = words.last ?? ""
    }

    /// Removes the entry if it is an old temporary file.
    static func removeIfStale(_ name: String, in folder: Folder) -> Bool {
        name.hasPrefix(prefix) && remove(name, in: folder, olderThan: staleSeconds)
    }

    private static func remove(_ name: String, in folder: Folder, olderThan seconds: Int) -> Bool {
        guard let status = try? folder.status(of: name), status.st_mtim.tv_sec < time(nil) - seconds
        else { return false }
        return (try? folder.removeFile(name)) != nil
    }

    func create(below root: Folder) throws(FileError) {
        // Somebody may remove a folder while it is still empty.
        for attempt in 1... {
            do { return try root.folder(folders, creating: true).createFile(name) } catch {
                guard error.isAbsence, attempt < 100 else { throw error }
            }
        }
    }

    func write(_ bytes: [UInt8], at offset: Int, below root: Folder) throws(FileError) {
        try root.folder(folders).write(bytes, to: name, at: offset)
    }

    /// Gives the file the object's name, also if another file has it.
    func replaceObject(below root: Folder) throws(FileError) {
        let folder = try root.folder(folders)
        try folder.rename(name, to: object)
        try folder.sync()
    }

    /// Gives the file the object's name too, unless another file has it.
    ///
    /// - Parameter usesLinks: False to act as on a file system without hard links.
    /// - Returns: Whether the object is this file.
    func createObject(below root: Folder, usesLinks: Bool) throws(FileError) -> Bool {
        let folder = try root.folder(folders)
        var isCreated = true
        do throws(FileError) {
            guard usesLinks else { throw FileError(EOPNOTSUPP) }
            try folder.link(name, as: object)
        } catch  where [EPERM, EOPNOTSUPP, ENOSYS].contains(error.code) {
            isCreated = try renameUnderLock(in: folder)
        } catch {
            // NFS repeats a call whose reply was lost, and the repeat fails. See open(2), `O_EXCL`.
            isCreated = try folder.status(of: name)?.st_nlink == 2
            guard isCreated || error.code == EEXIST else { throw error }
        }
        // Also for another writer's file, because the caller relies on it from now on.
        try folder.sync()
        return isCreated
    }

    /// Without hard links, the writers of one name take turns by a lock file.
    private func renameUnderLock(in folder: Folder) throws(FileError) -> Bool {
        let lock = "\(Self.prefix)lock-\(object)"
        for attempt in 1... {
            do {
                try folder.createFile(lock)
                break
            } catch {
                guard error.code == EEXIST else { throw error }
                guard attempt < 200 else { throw FileError(EBUSY) }
                if !Self.remove(lock, in: folder, olderThan: Self.staleLockSeconds) {
                    usleep(10_000)
                }
            }
        }
        defer { try? folder.removeFile(lock) }
        guard try folder.status(of: object) == nil else { return false }
        try folder.rename(name, to: object)
        return true
    }

    /// Removes the temporary name, and the folders that are empty then.
    func discard(below root: Folder) {
        try? root.folder(folders).removeFile(name)
        root.prune(folders)
    }
}
