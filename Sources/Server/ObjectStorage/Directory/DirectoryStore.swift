// Objects as the files of a directory, which several machines may share. A file is written under a
// temporary name and flushed, and then gets its name by a hard link. A link fails if the name is
// taken, also on NFS.

import Glibc
package import KeyArchive

/// The objects below one directory.
///
/// The directory is opened anew for each call and is never made, because it may be on a volume that
/// is not mounted yet. Files and folders are for their owner only.
package struct DirectoryStore: ObjectStore {
    /// The limits of the store. Tests change them.
    package struct Settings: Sendable {
        /// Of one call. Lower: a slow disk counts as dead.
        package var timeout = Duration.seconds(30)
        /// The names of one listing.
        package var pageSize = 1_000
        /// False to act as on a file system without hard links.
        package var usesLinks = true

        package init() {}
    }

    private let path: String
    private let settings: Settings
    private let calls: BlockingCalls

    /// Does not touch the directory.
    package init(path: String, settings: Settings = Settings()) {
        self.path = path
        self.settings = settings
        calls = BlockingCalls(
            timeoutText: "access to the directory \(path) timed out; check the disk or file server")
    }

    package func read(
        _ name: String, from offset: Int, count: Int
    ) async throws(ArchiveError) -> [UInt8] {
        let (folders, file) = try Self.split(name)
        let bytes: [UInt8]? = try await perform("read \(name)") { root throws(FileError) in
            try Self.unlessAbsent { () throws(FileError) in
                try root.folder(folders).read(file, from: offset, count: count)
            }
        }
        guard let bytes else { throw .missing(name) }
        return bytes
    }

    package func create(_ name: String, _ bytes: [UInt8]) async throws(ArchiveError) {
        try ObjectName.check(name)
        let file = TemporaryFile(for: name)
        let isCreated = try await perform("write \(name)", holding: bytes.count) {
            root throws(FileError) in
            try Self.requireMountedVolume(root, for: name)
            defer { file.discard(below: root) }
            try file.create(below: root)
            try file.write(bytes, at: 0, below: root)
            return try file.createObject(below: root, usesLinks: settings.usesLinks)
        }
        guard isCreated else { throw .exists(name) }
    }

    package func beginUpload(_ name: String) async throws(ArchiveError) -> any ObjectUpload {
        try ObjectName.check(name)
        let file = TemporaryFile(for: name)
        try await perform("write \(name)") { root throws(FileError) in
            try Self.requireMountedVolume(root, for: name)
            try file.create(below: root)
        }
        return Upload(of: name, as: file, in: self)
    }

    package func remove(_ names: [String]) async throws(ArchiveError) {
        // Each call has its own time, so a long list needs no long limit.
        for name in names {
            let (folders, file) = try Self.split(name)
            try await perform("remove \(name)") { root throws(FileError) in
                try Self.unlessAbsent { () throws(FileError) in
                    try root.folder(folders).removeFile(file)
                }
                root.prune(folders)
            }
        }
    }

    package func objects(
        in folder: String, after last: String?
    ) async throws(ArchiveError) -> [StoredObject] {
        try ObjectName.check(folder: folder)
        return try await perform("list \(folder)") { root throws(FileError) in
            var page: [StoredObject] = []
            try collect(folder, after: last ?? "", below: root, into: &page)
            return page
        }
    }

    package func folders(
        in folder: String, after last: String?
    ) async throws(ArchiveError) -> [String] {
        if !folder.isEmpty { try ObjectName.check(folder: folder) }
        let words = folder.split(separator: "/").map(String.init)
        let names: [String]? = try await perform("list the folders") { root throws(FileError) in
            try Self.unlessAbsent { () throws(FileError) in
                try root.folder(words).entries().filter(\.isFolder).map(\.name)
            }
        }
        return (names ?? []).filter { ObjectName.isWord($0) && folder + $0 > last ?? "" }.sorted()
    }

    package func presence(of name: String) async throws(ArchiveError) -> ObjectPresence {
        let (folders, file) = try Self.split(name)
        let exists: Bool? = try await perform("read \(name)") { root throws(FileError) in
            try Self.unlessAbsent { () throws(FileError) in
                try root.folder(folders).status(of: file) != nil
            }
        }
        return exists == true ? .present : .absent
    }

    /// Adds objects until the page is full, and removes the old temporary files that it meets.
    private func collect(
        _ prefix: String, after last: String, below root: Folder, into page: inout [StoredObject]
    ) throws(FileError) {
        let words = prefix.split(separator: "/").map(String.init)
        let contents = try Self.unlessAbsent { () throws(FileError) in
            let folder = try root.folder(words)
            var paths: [String] = []
            for entry in try folder.entries() {
                if ObjectName.isWord(entry.name) {
                    paths.append(prefix + entry.name + (entry.isFolder ? "/" : ""))
                } else if TemporaryFile.removeIfStale(entry.name, in: folder) {
                    root.prune(words)
                }
            }
            return (folder, paths)
        }
        guard let (folder, paths) = contents else { return }
        // With its slash, a folder sorts as the names below it do.
        let later = paths.filter { $0 > last || $0.hasSuffix("/") && last.hasPrefix($0) }
        for path in later.sorted() where page.count < settings.pageSize {
            if path.hasSuffix("/") {
                try collect(path, after: last, below: root, into: &page)
            } else if let status = try folder.status(of: String(path.dropFirst(prefix.count))) {
                page.append(StoredObject(path, byteCount: status.st_size))
            }
        }
    }

    /// Fails with `ENOENT` if the object would go into the empty mount point of the archive.
    ///
    /// Such a write would succeed, and the object would be hidden when the volume is mounted again.
    /// The check and the write use the same open directory, so no unmount can come between them.
    private static func requireMountedVolume(_ root: Folder, for name: String) throws(FileError) {
        guard let manifests = ArchiveNames.manifestFolder(requiredBy: name) else { return }
        _ = try root.folder(manifests.split(separator: "/").map(String.init))
    }

    private static func split(_ name: String) throws(ArchiveError) -> ([String], file: String) {
        try ObjectName.check(name)
        let words = name.split(separator: "/").map(String.init)
        return (words.dropLast(), words.last ?? "")
    }

    @discardableResult
    private static func unlessAbsent<Value>(
        _ work: () throws(FileError) -> Value
    ) throws(FileError) -> Value? {
        do { return try work() } catch {
            guard error.isAbsence else { throw error }
            return nil
        }
    }

    /// Runs the work on another thread, with the open directory.
    ///
    /// - Parameter action: Follows "cannot" in an error.
    fileprivate func perform<Value: Sendable>(
        _ action: String, holding byteCount: Int = 0,
        _ work: @escaping @Sendable (Folder) throws(FileError) -> Value
    ) async throws(ArchiveError) -> Value {
        try await calls.run(within: settings.timeout, holding: byteCount) {
            _ throws(ArchiveError) in
            let root: Folder
            do throws(FileError) { root = try Folder(path: path) } catch {
                throw .unavailable("cannot open the directory \(path): \(Self.explain(error))")
            }
            do throws(FileError) { return try work(root) } catch {
                throw .unavailable("cannot \(action) in \(path): \(Self.explain(error))")
            }
        }
    }

    private static func explain(_ error: FileError) -> String {
        let advice =
            switch error.code {
            case ENOENT: "create the directory, or mount its volume"
            case EACCES, EPERM: "the directory must be owned by user ID \(geteuid())"
            case EROFS:
                "mount the volume read-write; under systemd, add the directory to ReadWritePaths"
            case ENOSPC, EDQUOT: "free some space on the volume"
            case ELOOP, ENOTDIR: "the archive may contain only regular files and directories"
            default: "check the disk or file server"
            }
        return "\(String(cString: strerror(error.code))); \(advice)"
    }
}

/// A temporary file that grows. Each part is flushed, so that no call has much to flush.
private final class Upload: ObjectUpload {
    private let action: String
    private let file: TemporaryFile
    private let store: DirectoryStore
    private var byteCount = 0

    init(of name: String, as file: TemporaryFile, in store: DirectoryStore) {
        action = "write \(name)"
        self.file = file
        self.store = store
    }

    func append(_ part: [UInt8]) async throws(ArchiveError) {
        try await store.perform(action, holding: part.count) {
            [file, byteCount] root throws(FileError) in
            try file.write(part, at: byteCount, below: root)
        }
        byteCount += part.count
    }

    func finish() async throws(ArchiveError) {
        try await store.perform(action) { [file] root throws(FileError) in
            try file.replaceObject(below: root)
        }
    }

    func abort() async {
        // In a task of its own, because the caller's may be cancelled.
        await Task { [store, action, file] in
            _ = try? await store.perform(action) { file.discard(below: $0) }
        }.value
    }
}
