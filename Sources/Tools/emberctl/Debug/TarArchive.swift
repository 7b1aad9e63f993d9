// The ustar format of POSIX.1: each file is a header of 512 bytes and its content, filled up to a
// multiple of 512. Two empty blocks end the archive. Numbers are octal digits and a NUL.
//
//   0 name   100 mode   108 uid   116 gid   124 size   136 mtime   148 checksum   156 type
//   257 "ustar\0" "00"

import Glibc

/// Writes text files into an archive. It gets its name only when it is complete.
final class TarArchive: Sendable {
    private static let blockSize = 512
    private static let nameByteLimit = 100

    private let path: String
    private let partialPath: String
    private let descriptor: Int32

    /// Only the owner may read the archive. It replaces no file.
    init(creating path: String) throws {
        guard access(path, F_OK) != 0 else {
            throw CommandError(
                "\(path) already exists", hint: "choose another file name", status: .usage)
        }
        let partialPath = "\(path).\(getpid()).partial"
        let descriptor = open(partialPath, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw LocalFile.error("write", path) }
        self.path = path
        self.partialPath = partialPath
        self.descriptor = descriptor
    }

    deinit {
        close(descriptor)
        unlink(partialPath)
    }

    /// Only one thread at a time may call it.
    func add(_ name: String, _ text: String) throws {
        let size = text.utf8.count
        let padding = (Self.blockSize - size % Self.blockSize) % Self.blockSize
        try write(Self.header(name, size: size) + text + Self.zeros(padding))
    }

    func finish() throws {
        try write(Self.zeros(2 * Self.blockSize))
        guard fsync(descriptor) == 0, rename(partialPath, path) == 0 else { throw failure }
    }

    private func write(_ text: String) throws {
        guard LocalFile.write(text, to: descriptor) else { throw failure }
    }

    private var failure: CommandError {
        var error = LocalFile.error("write", path)
        error.status = .failure
        return error
    }

    private static func header(_ name: String, size: Int) -> String {
        precondition(name.utf8.count <= nameByteLimit, "the name \(name) is too long")
        func octal(_ number: Int, _ width: Int) -> String {
            Format.padded(String(number, radix: 8), to: width - 1, with: "0") + "\0"
        }
        let numbers = [
            octal(0o600, 8), octal(0, 8), octal(0, 8), octal(size, 12), octal(time(nil), 12),
        ]
        let front = name + zeros(nameByteLimit - name.utf8.count) + numbers.joined()
        let back = "0" + zeros(100) + "ustar\0" + "00" + zeros(247)
        // The checksum counts its own field as eight spaces.
        let checksum = (front + back).utf8.reduce(8 * 0x20) { $0 + Int($1) }
        return front + octal(checksum, 8) + back
    }

    private static func zeros(_ count: Int) -> String { String(repeating: "\0", count: count) }
}
