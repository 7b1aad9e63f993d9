package import DurableLog
import Glibc
import HostSystem
import Synchronization

/// A directory of the file system as a ``Disk``.
///
/// Used files stay open until they are replaced or removed, because a log flushes the same segment
/// thousands of times. In a shared directory only files that are being written stay open.
package final class FileDisk: Disk, Sendable {
    /// Owned by this object, and only read after `init`.
    let descriptor: Int32
    /// Descriptors by name. Locked for look-up alone, not while the disk works.
    private let descriptors = Mutex<[String: Int32]>([:])

    /// Whether operators add, replace and remove files here. A descriptor that stayed open would
    /// read the former file, and keep its space.
    private let isShared: Bool

    /// Takes over the descriptor of an open directory.
    init(descriptor: Int32, isShared: Bool = false) {
        self.descriptor = descriptor
        self.isShared = isShared
    }

    deinit {
        descriptors.withLock { table in
            for descriptor in table.values { _ = close(descriptor) }
        }
        _ = close(descriptor)
    }

    package func list() throws(DiskError) -> [String] {
        // A descriptor of its own: reading moves its position, and closedir closes it.
        let copy = openat(self.descriptor, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard copy >= 0, let stream = fdopendir(copy) else { throw Self.error(.list, "") }
        defer { closedir(stream) }
        var names: [String] = []
        errno = 0
        while let entry = readdir(stream) {
            let name = withUnsafeBytes(of: &entry.pointee.d_name) { bytes in
                String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
            }
            if name != ".", name != ".." { names.append(name) }
            errno = 0
        }
        guard errno == 0 else { throw Self.error(.list, "") }
        return names.sorted()
    }

    package func byteCount(of name: String) throws(DiskError) -> Int? {
        var status = stat()
        guard fstatat(descriptor, name, &status, AT_SYMLINK_NOFOLLOW) == 0 else {
            if errno == ENOENT { return nil }
            throw Self.error(.measure, name)
        }
        return Int(status.st_size)
    }

    package func read(
        _ name: String, from offset: Int, count: Int
    ) throws(DiskError) -> [UInt8] {
        precondition(offset >= 0 && count >= 0, "\(count) bytes at \(offset) of \(name)")
        let size = try byteCount(of: name) ?? 0
        let wanted = max(0, min(count, size - offset))
        if isShared { return try readConcurrently(name, from: offset, count: wanted) }
        return try Self.read(descriptor(of: name, .read), name, from: offset, count: wanted)
    }

    /// It has a descriptor of its own, because a removal closes the one that stays open.
    package func readConcurrently(
        _ name: String, from offset: Int, count: Int
    ) throws(DiskError) -> [UInt8] {
        let descriptor = try openForReading(name)
        defer { _ = close(descriptor) }
        return try Self.read(descriptor, name, from: offset, count: count)
    }

    /// The caller closes the descriptor. A pipe with this name does not block the call.
    func openForReading(_ name: String) throws(DiskError) -> Int32 {
        let file = openat(descriptor, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
        guard file >= 0 else { throw Self.error(.read, name) }
        return file
    }

    /// Returns fewer bytes only at the end of the file.
    static func read(
        _ descriptor: Int32, _ name: String, from offset: Int, count wanted: Int
    ) throws(DiskError) -> [UInt8] {
        var failure: DiskError?
        let bytes = [UInt8](unsafeUninitializedCapacity: wanted) { buffer, filled in
            while filled < wanted {
                let got = pread(
                    descriptor, buffer.baseAddress! + filled, wanted - filled, offset + filled)
                if got > 0 { filled += got }
                if got == 0 { break }
                if got < 0, errno != EINTR {
                    failure = Self.error(.read, name)
                    break
                }
            }
        }
        if let failure { throw failure }
        return bytes
    }

    package func create(_ name: String) throws(DiskError) {
        release(name)
        let descriptor = openat(
            self.descriptor, name, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw Self.error(.create, name) }
        descriptors.withLock { $0[name] = descriptor }
    }

    package func write(_ bytes: [UInt8], to name: String, at offset: Int) throws(DiskError) {
        precondition(offset >= 0, "writing at \(offset) of \(name)")
        let descriptor = try descriptor(of: name, .write)
        var written = 0
        while written < bytes.count {
            let count = bytes.withUnsafeBytes {
                pwrite(descriptor, $0.baseAddress! + written, $0.count - written, offset + written)
            }
            if count >= 0 {
                written += count
            } else if errno != EINTR {
                throw Self.error(.write, name)
            }
        }
    }

    package func flush(_ name: String) throws(DiskError) {
        if RuntimeMutant.fdatasyncMissing.isPlanted, name.hasPrefix("keys-") { return }
        // fdatasync also flushes the size, without which the bytes could not be read back.
        guard fdatasync(try descriptor(of: name, .flush)) == 0 else {
            throw Self.error(.flush, name)
        }
    }

    package func truncate(_ name: String, to byteCount: Int) throws(DiskError) {
        guard ftruncate(try descriptor(of: name, .truncate), byteCount) == 0 else {
            throw Self.error(.truncate, name)
        }
    }

    package func rename(_ name: String, to newName: String) throws(DiskError) {
        guard renameat(descriptor, name, descriptor, newName) == 0 else {
            throw Self.error(.rename, name)
        }
        // The renamed file keeps its descriptor, because opening it again could fail.
        let replaced = descriptors.withLock { table in
            let replaced = table.removeValue(forKey: newName)
            table[newName] = table.removeValue(forKey: name)
            return replaced
        }
        if let replaced { _ = close(replaced) }
        if isShared { release(newName) }
    }

    package func remove(_ name: String) throws(DiskError) {
        guard unlinkat(descriptor, name, 0) == 0 || errno == ENOENT else {
            throw Self.error(.remove, name)
        }
        release(name)
    }

    package func flushDirectory() throws(DiskError) {
        guard fsync(descriptor) == 0 else { throw Self.error(.flushDirectory, "") }
    }

    package func space() -> DiskSpace? {
        VolumeSpace(of: descriptor).map { DiskSpace(available: $0.available, total: $0.total) }
    }

    package func release(_ name: String) {
        if let descriptor = descriptors.withLock({ $0.removeValue(forKey: name) }) {
            _ = close(descriptor)
        }
    }

    // MARK: Directories

    /// Opens the subdirectory with this name. If it is missing, it is created durably.
    func directory(_ name: String) throws(DiskError) -> FileDisk {
        let isNew = mkdirat(descriptor, name, 0o700) == 0
        guard isNew || errno == EEXIST else { throw Self.error(.create, name) }
        let below = try open(name)
        // If the directory's name is lost, everything in it is lost. So the parent is flushed.
        if isNew { try flushDirectory() }
        return below
    }

    /// Removes a directory with its files. A missing directory is no error.
    func removeDirectory(_ name: String) throws(DiskError) {
        guard try byteCount(of: name) != nil else { return }
        let old = try open(name)
        for file in try old.list() { try old.remove(file) }
        guard unlinkat(descriptor, name, AT_REMOVEDIR) == 0 else {
            throw Self.error(.remove, name)
        }
    }

    private func open(_ name: String) throws(DiskError) -> FileDisk {
        let directory = openat(descriptor, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard directory >= 0 else { throw Self.error(.list, name) }
        return FileDisk(descriptor: directory)
    }

    // MARK: Steps

    private func descriptor(
        of name: String, _ operation: DiskError.Operation
    ) throws(DiskError) -> Int32 {
        if let known = descriptors.withLock({ $0[name] }) { return known }
        let descriptor = openat(self.descriptor, name, O_RDWR | O_CLOEXEC | O_NOFOLLOW)
        guard descriptor >= 0 else { throw Self.error(operation, name) }
        descriptors.withLock { $0[name] = descriptor }
        return descriptor
    }

    private static func error(_ operation: DiskError.Operation, _ file: String) -> DiskError {
        let code = errno
        let reason: DiskError.Reason =
            switch code {
            case ENOSPC, EDQUOT: .full
            case EMFILE, ENFILE: .noDescriptor
            default: .failed(code: code)
            }
        return DiskError(operation, file: file, reason: reason)
    }
}
