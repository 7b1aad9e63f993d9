import EmberCluster
import Glibc

/// Prevents a second process from using a data directory. It locks the directory itself, which
/// nobody can replace under a running node. It also locks a file in it, for file systems that
/// cannot lock directories.
final class DirectoryLock: Sendable {
    private let directory: Int32
    private let file: Int32
    /// False on some network file systems, which cannot lock directories. There, only the file is
    /// locked.
    let isOnDirectory: Bool

    /// Nil when another process has the lock.
    ///
    /// - Parameters:
    ///   - directory: Its owner must keep it open for as long as this lock exists.
    ///   - file: This lock closes it.
    init?(directory: Int32, file: Int32) {
        self.directory = directory
        self.file = file
        isOnDirectory = flock(directory, LOCK_EX | LOCK_NB) == 0
        if !isOnDirectory, errno == EWOULDBLOCK { return nil }
        if flock(file, LOCK_EX | LOCK_NB) != 0 { return nil }
    }

    deinit { close(file) }

    func release() {
        flock(file, LOCK_UN)
        flock(directory, LOCK_UN)
    }
}

extension DataDirectory {
    /// A hash of the running kernel, the device and the directory's inode number. A removed
    /// directory keeps its inode number while a process has it open, so no other directory gets the
    /// same number.
    static func place(of descriptor: Int32) -> BootPlace {
        var status = stat()
        guard let kernel = kernelBoot(), fstat(descriptor, &status) == 0 else { return .unknown }
        return place(named: "\(kernel) \(status.st_dev) \(status.st_ino)")
    }

    /// The place of the files in a subdirectory. It changes when they are replaced by a copy, which
    /// may be old: no copy can keep the change time of the empty file `origin` among them.
    func place(ofFilesIn folder: FileDisk) -> BootPlace {
        let file = openat(folder.descriptor, "origin", O_RDONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { return .unknown }
        defer { _ = Glibc.close(file) }
        var status = stat()
        guard place != .unknown, fstat(file, &status) == 0 else { return .unknown }
        let time = status.st_ctim
        return Self.place(named: "\(place.rawValue) \(time.tv_sec) \(time.tv_nsec)")
    }

    /// 64 bits of FNV-1a.
    private static func place(named text: String) -> BootPlace {
        let hash = text.utf8.reduce(0xCBF2_9CE4_8422_2325) { (hash: UInt64, byte) in
            (hash ^ UInt64(byte)) &* 0x0000_0100_0000_01B3
        }
        return BootPlace(rawValue: hash)
    }

    /// A random id that the kernel draws when it starts; nil where it is not available.
    private static func kernelBoot() -> String? {
        let file = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: 36)
        guard read(file, &bytes, bytes.count) == bytes.count else { return nil }
        return String(decoding: bytes, as: UTF8.self)
    }
}
