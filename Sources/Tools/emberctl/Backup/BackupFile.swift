import Glibc
import KeyBackup

/// An open file of a backup. Every error is a ``CommandError`` that names it.
final class BackupFile: BackupOutput {
    /// So many bytes are handed to the disk at a time, while more arrive.
    private static let writeBackInterval = 16 << 20

    let path: String
    private let descriptor: Int32
    private var writtenBack = 0

    /// Makes a file that only its owner can read. It must not exist.
    init(creating path: String) throws {
        descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        self.path = path
        guard descriptor >= 0 else { throw Self.error("create", path) }
    }

    init(reading path: String) throws {
        // A named pipe must not block the call.
        descriptor = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        self.path = path
        guard descriptor >= 0 else { throw Self.error("read", path) }
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// The error of the system call that has just failed.
    static func error(_ verb: String, _ path: String) -> CommandError {
        let isFull = errno == ENOSPC || errno == EDQUOT
        return CommandError(
            "cannot \(verb) \(path): \(String(cString: strerror(errno)))",
            hint: isFull ? "free some space, or choose another directory" : nil)
    }

    var byteCount: Int {
        get throws {
            var status = stat()
            guard fstat(descriptor, &status) == 0 else { throw Self.error("read", path) }
            return status.st_size
        }
    }

    /// Returns fewer bytes only at the end of the file.
    func read(count: Int, at offset: Int) throws -> [UInt8] {
        try [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            while filled < count, let start = buffer.baseAddress {
                let got = pread(descriptor, start + filled, count - filled, offset + filled)
                guard got >= 0 else { throw Self.error("read", path) }
                if got == 0 { return }
                filled += got
            }
        }
    }

    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws {
        var done = 0
        while done < bytes.count, let start = bytes.baseAddress {
            let count = pwrite(descriptor, start + done, bytes.count - done, offset + done)
            guard count > 0 else { throw Self.error("write", path) }
            done += count
        }
        guard offset - writtenBack >= Self.writeBackInterval else { return }
        // Linux begins to write these pages, so the flush at the end has little left to do.
        posix_fadvise(descriptor, writtenBack, offset - writtenBack, POSIX_FADV_DONTNEED)
        writtenBack = offset
    }

    func truncate(to byteCount: Int) throws {
        guard ftruncate(descriptor, byteCount) == 0 else { throw Self.error("write", path) }
    }

    func flush() throws {
        guard fsync(descriptor) == 0 else { throw Self.error("write", path) }
    }
}
