import Glibc

/// The `errno` of a call on a file.
struct FileError: Error, Equatable {
    let code: Int32

    init(_ code: Int32 = errno) { self.code = code }

    /// NFS says `ESTALE` for what another machine has removed.
    var isAbsence: Bool { code == ENOENT || code == ESTALE }
}

/// Makes a system call, again if a signal interrupts it.
@discardableResult
func checked<Number: SignedInteger>(_ call: () -> Number) throws(FileError) -> Number {
    while true {
        let result = call()
        if result >= 0 { return result }
        if errno != EINTR { throw FileError() }
    }
}

/// An open directory. It follows no symbolic link, so nothing below it leads out of it.
final class Folder {
    struct Entry {
        let name: String
        let isFolder: Bool
    }

    private static let flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC

    private let descriptor: Int32

    init(path: String) throws(FileError) { descriptor = try checked { open(path, Self.flags) } }

    private init(descriptor: Int32) { self.descriptor = descriptor }

    deinit { close(descriptor) }

    /// Opens the folder at the end of these words.
    ///
    /// - Parameter creating: Whether those that are missing are made, durably.
    func folder(_ words: some Sequence<String>, creating: Bool = false) throws(FileError) -> Folder
    {
        var folder = self
        for word in words {
            do { folder = try folder.child(word) } catch {
                guard creating, error.isAbsence else { throw error }
                if mkdirat(folder.descriptor, word, 0o700) != 0, errno != EEXIST {
                    throw FileError()
                }
                try folder.sync()
                folder = try folder.child(word)
            }
        }
        return folder
    }

    private func child(_ name: String) throws(FileError) -> Folder {
        Folder(descriptor: try checked { openat(descriptor, name, Self.flags | O_NOFOLLOW) })
    }

    /// The files and folders, in no order.
    func entries() throws(FileError) -> [Entry] {
        let own = try checked { openat(descriptor, ".", Self.flags) }
        guard let stream = fdopendir(own) else {
            defer { close(own) }
            throw FileError()
        }
        defer { closedir(stream) }
        var entries: [Entry] = []
        while true {
            errno = 0
            guard let entry = readdir(stream) else { break }
            let offset = MemoryLayout<dirent>.offset(of: \.d_name) ?? 0
            let name = String(
                cString: (UnsafeRawPointer(entry) + offset).assumingMemoryBound(to: CChar.self))
            var type = mode_t(entry.pointee.d_type) << 12
            if type == 0 { type = (try status(of: name)?.st_mode ?? 0) & S_IFMT }
            guard type == S_IFDIR || type == S_IFREG else { continue }
            entries.append(Entry(name: name, isFolder: type == S_IFDIR))
        }
        guard errno == 0 else { throw FileError() }
        return entries
    }

    /// Nil if there is nothing of that name.
    func status(of name: String) throws(FileError) -> stat? {
        var status = stat()
        do { try checked { fstatat(descriptor, name, &status, AT_SYMLINK_NOFOLLOW) } } catch {
            guard error.isAbsence else { throw error }
            return nil
        }
        return status
    }

    func read(_ name: String, from offset: Int, count: Int) throws(FileError) -> [UInt8] {
        let file = try openFile(name, O_RDONLY)
        defer { close(file) }
        var status = stat()
        try checked { fstat(file, &status) }
        var bytes = [UInt8](repeating: 0, count: max(0, min(count, status.st_size - offset)))
        var filled = 0
        while filled < bytes.count {
            let got = try checked {
                bytes[filled...].withUnsafeMutableBytes {
                    pread(file, $0.baseAddress, $0.count, offset + filled)
                }
            }
            if got == 0 { bytes.removeLast(bytes.count - filled) }
            filled += got
        }
        return bytes
    }

    /// Makes an empty file that only the owner may read. It fails with `EEXIST` if there is one.
    func createFile(_ name: String) throws(FileError) {
        close(try openFile(name, O_WRONLY | O_CREAT | O_EXCL))
    }

    /// Writes into a file that exists, and returns when the bytes are durable.
    func write(_ bytes: [UInt8], to name: String, at offset: Int) throws(FileError) {
        let file = try openFile(name, O_WRONLY)
        defer { close(file) }
        var written = 0
        while written < bytes.count {
            written += try checked {
                bytes[written...].withUnsafeBytes {
                    pwrite(file, $0.baseAddress, $0.count, offset + written)
                }
            }
        }
        try checked { fsync(file) }
    }

    private func openFile(_ name: String, _ flags: Int32) throws(FileError) -> Int32 {
        // Without `O_NONBLOCK`, a pipe of this name would keep the thread.
        try checked { openat(descriptor, name, flags | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0o600) }
    }

    func link(_ name: String, as other: String) throws(FileError) {
        try checked { linkat(descriptor, name, descriptor, other, 0) }
    }

    func rename(_ name: String, to other: String) throws(FileError) {
        try checked { renameat(descriptor, name, descriptor, other) }
    }

    func removeFile(_ name: String) throws(FileError) {
        try checked { unlinkat(descriptor, name, 0) }
    }

    /// Removes the folder at the end of these words and those above it, as far as they are empty.
    func prune(_ words: [String]) {
        for (depth, word) in words.enumerated().reversed() {
            guard let parent = try? folder(words[..<depth]),
                unlinkat(parent.descriptor, word, AT_REMOVEDIR) == 0
            else { return }
        }
    }

    /// Makes the names in this folder durable.
    func sync() throws(FileError) {
        do { try checked { fsync(descriptor) } } catch {
            // Some network file systems have no such call, because their server does it at once.
            guard error.code == EINVAL || error.code == EOPNOTSUPP else { throw error }
        }
    }
}
