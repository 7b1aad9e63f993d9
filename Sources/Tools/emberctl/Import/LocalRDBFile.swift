import Glibc
import RDBFormat

/// An RDB file on this machine. It stays the same file when a server saves a newer one under its
/// name.
final class LocalRDBFile {
    let path: String
    private let descriptor: Int32
    private let status: stat

    private static let pieceByteCount = 1 << 20
    /// The first bytes of compressed files, by the program that unpacks them.
    private static let compressions: KeyValuePairs<String, [UInt8]> = [
        "gzip": [0x1F, 0x8B], "zstd": [0x28, 0xB5, 0x2F, 0xFD], "xz": [0xFD, 0x37, 0x7A, 0x58],
        "bzip2": [0x42, 0x5A, 0x68], "lz4": [0x04, 0x22, 0x4D, 0x18], "zip": [0x50, 0x4B, 3, 4],
    ]
    private static let damageHint = "copy the file again, or save a new one on the server"

    init(_ path: String) throws {
        // Without the flag, a pipe would block until somebody writes to it.
        let descriptor = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else { throw Self.readError(path) }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            close(descriptor)
            throw CommandError(
                "\(path) is not a regular file",
                hint: "name each RDB file with --file; save the output of a pipe to a file first")
        }
        self.path = path
        self.descriptor = descriptor
        self.status = status
    }

    deinit { close(descriptor) }

    var byteCount: Int { status.st_size }

    /// Whether both are the same file, also under different names.
    func isSame(as other: LocalRDBFile) -> Bool {
        (status.st_dev, status.st_ino) == (other.status.st_dev, other.status.st_ino)
    }

    /// Returns exactly these bytes, which must lie within ``byteCount``.
    func read(_ range: Range<Int>) throws -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: range.count)
        var filled = 0
        while filled < bytes.count {
            let count = bytes[filled...].withUnsafeMutableBytes {
                pread(descriptor, $0.baseAddress, $0.count, range.lowerBound + filled)
            }
            if count == 0 { break }
            guard count > 0 || errno == EINTR else { throw Self.readError(path) }
            filled += max(0, count)
        }
        var now = stat()
        guard filled == bytes.count, fstat(descriptor, &now) == 0, now.st_size == status.st_size,
            now.st_mtim.tv_sec == status.st_mtim.tv_sec,
            now.st_mtim.tv_nsec == status.st_mtim.tv_nsec
        else {
            throw CommandError(
                "\(path) has changed while it was being read",
                hint: "wait until the file is complete, and run the command again")
        }
        return bytes
    }

    /// Reads the file up to the end of its RDB data, and checks its checksum.
    ///
    /// - Parameters:
    ///   - databaseCount: Of the cluster; nil in the keyspace `slots`.
    ///   - visit: Gets each item, before the file is known to be good.
    ///   - copy: Gets each piece of the file likewise.
    /// - Returns: The parser, whose offset is the end of the RDB data.
    @discardableResult
    func scan(
        databaseCount: Int?, visit: (RDBStream.Item) throws -> Void,
        copy: ([UInt8]) -> Void = { _ in }
    ) throws -> RDBStream {
        let bar = ProgressBar()
        var parser = RDBStream(databaseCount: databaseCount)
        var input = InputBytes()
        for start in stride(from: 0, to: byteCount, by: Self.pieceByteCount) {
            let piece = try read(start..<min(start + Self.pieceByteCount, byteCount))
            if start == 0 { try refuseCompression(of: piece) }
            copy(piece)
            input.append(piece)
            while let item = try next(of: &parser, from: &input) {
                if item == .end { return parser }
                try visit(item)
            }
            bar.show("checking \(path)", bytes: start + piece.count, of: byteCount)
            try Interrupt.check()
        }
        throw CommandError(
            "\(path) is truncated: it ends after \(Format.count(byteCount, "byte")), before the "
                + "end of its RDB data",
            hint: Self.damageHint)
    }

    /// What follows the RDB data that ends at this offset; nil if that is only padding.
    func appendedData(behind end: Int) throws -> LeftOut? {
        let rest = try read(end..<min(end + RDBFile.paddingByteLimit + 1, byteCount))
        return RDBFile.isPadding(rest) ? nil : LeftOut(.appendedBytes(byteCount - end))
    }

    /// The error for a value that cannot be decoded.
    func damage(in key: ImportedKey) -> CommandError {
        let name = String(decoding: key.name.prefix(64), as: UTF8.self)
        return CommandError(
            "cannot import \(path): the value of the key '\(name)' is damaged",
            hint: Self.damageHint)
    }

    private func next(
        of parser: inout RDBStream, from input: inout InputBytes
    ) throws -> RDBStream.Item? {
        do throws(RDBError) { return try parser.next(from: &input) } catch {
            switch error {
            case .notRDB: throw CommandError("\(path) is not an RDB file")
            case .damaged, .wrongChecksum:
                throw CommandError("cannot import \(path): \(error)", hint: Self.damageHint)
            case .unknownVersion, .unknownRecord, .unreadableType, .tooLarge:
                throw CommandError("cannot import \(path): \(error)")
            }
        }
    }

    private func refuseCompression(of start: [UInt8]) throws {
        if let program = Self.compressions.first(where: { start.starts(with: $0.value) })?.key {
            throw CommandError(
                "\(path) is compressed with \(program)",
                hint: "unpack the file, and import the result")
        }
        guard start.starts(with: "VCS".utf8) else { return }
        throw CommandError(
            "\(path) is compressed as a whole by Valkey",
            hint: "set rdbcompression to no on the server, and save the file again")
    }

    private static func readError(_ path: String) -> CommandError {
        CommandError("cannot read \(path): \(String(cString: strerror(errno)))")
    }
}
