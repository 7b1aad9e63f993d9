import Glibc
import HostSystem
package import KeyArchive

/// Scratch files in a node's data directory. They have no name, so the kernel frees them when the
/// process ends in any way.
package struct ScratchDirectory: ScratchDisk {
    private final class File: ScratchFile {
        /// Always left free for the Raft log, and more than the node needs to warn of its disk.
        private static let reservedByteCount = 256 << 20

        private let descriptor: Int32
        private var byteCount = 0

        init(_ descriptor: Int32) { self.descriptor = descriptor }

        deinit { close(descriptor) }

        /// A file takes at most half of the free space, also while other programs fill the disk.
        func append(_ bytes: [UInt8]) -> Bool {
            byteCount += bytes.count
            let available = VolumeSpace(of: descriptor)?.available ?? .max
            guard available >= Self.reservedByteCount + byteCount else { return false }
            return (try? checked { write(descriptor, bytes, bytes.count) }) == bytes.count
        }

        func read(_ range: Range<Int>) -> [UInt8]? {
            let bytes = [UInt8](unsafeUninitializedCapacity: range.count) { buffer, count in
                let start = buffer.baseAddress
                let read = try? checked { pread(descriptor, start, range.count, range.lowerBound) }
                count = read ?? 0
            }
            return bytes.count == range.count ? bytes : nil
        }
    }

    private let path: String

    package init(_ directory: String) { path = directory + "/restore.tmp" }

    /// Not all file systems have `O_TMPFILE`. A crash right after `open` leaves an empty file,
    /// which the next call removes.
    package func makeFile() -> (any ScratchFile)? {
        unlink(path)
        let descriptor = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { return nil }
        let file = File(descriptor)
        return unlink(path) == 0 ? file : nil
    }
}
