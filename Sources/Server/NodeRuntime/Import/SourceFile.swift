import DurableLog
import EmberCluster
import Glibc
import HostSystem
import KeyImport
import NIOCore
import NIOPosix
import RDBFormat

/// An RDB file of the data directory, open for one import or one dry run. It stays the same file
/// when another one takes its name.
final class SourceFile: PieceSource {
    let name: String
    let byteCount: Int
    private let descriptor: Int32
    private let inode: ino_t
    private let modifiedAt: timespec

    private static let pieceByteCount = 1 << 20
    private static let surveyTime = Duration.seconds(5)

    /// - Parameter name: As a client gave it. It cannot lead out of the directory.
    init(_ name: String, on disk: FileDisk) throws(ImportError) {
        guard !name.utf8.contains(where: { $0 == UInt8(ascii: "/") || $0 == 0 }),
            (try? disk.byteCount(of: name)) != nil
        else { throw .noFile(name) }
        let descriptor: Int32
        do throws(DiskError) { descriptor = try disk.openForReading(name) } catch {
            throw .refused("\(error)")
        }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            _ = Glibc.close(descriptor)
            throw .noFile(name)
        }
        self.name = name
        self.descriptor = descriptor
        byteCount = status.st_size
        inode = status.st_ino
        modifiedAt = status.st_mtim
    }

    deinit { _ = Glibc.close(descriptor) }

    func read(at offset: Int, on loop: any EventLoop, then take: @escaping Taker) {
        NIOThreadPool.singleton.runIfActive(eventLoop: loop) { [self] in
            Result { () throws(ImportError) in try piece(at: offset) }
        }.whenSuccess(take)
    }

    /// A read may be under way, so the file stays open as long as this object.
    func close() {}

    /// The next bytes from this offset on; none at the end. Blocks.
    ///
    /// - Throws: ``ImportError/interrupted(_:)`` if somebody has written to the file.
    func piece(at offset: Int) throws(ImportError) -> [UInt8] {
        let bytes: [UInt8]
        do throws(DiskError) {
            bytes = try FileDisk.read(descriptor, name, from: offset, count: Self.pieceByteCount)
        } catch {
            throw .refused("\(error)")
        }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_size == byteCount,
            status.st_mtim.tv_sec == modifiedAt.tv_sec, status.st_mtim.tv_nsec == modifiedAt.tv_nsec
        else { throw .interrupted("'\(name)' changed while it was being read; import it again") }
        return bytes
    }

    /// Whether both were opened from one file, and nobody has written to it in between.
    func isSame(as other: SourceFile) -> Bool {
        inode == other.inode && byteCount == other.byteCount
            && modifiedAt.tv_sec == other.modifiedAt.tv_sec
            && modifiedAt.tv_nsec == other.modifiedAt.tv_nsec
    }

    /// Reads the whole file, because damage or a missing shard may show only at its end. An import
    /// would have written the keys by then.
    ///
    /// - Parameters:
    ///   - databaseCount: Of this cluster; nil in the keyspace `slots`.
    ///   - isWanted: Asked before each piece. False ends the check with an error.
    /// - Throws: The error with which the import would fail.
    func verify(
        isPartial: Bool, databaseCount: Int?, while isWanted: @escaping @Sendable () -> Bool
    ) async throws(ImportError) {
        // A large file would occupy a thread of the shared pool for minutes.
        let result: Result<Void, ImportError>? = await withImportThread { loop in
            try? await loop.submit { [self] in
                Result { () throws(ImportError) in
                    try readAll(isPartial: isPartial, databaseCount: databaseCount, isWanted)
                }
            }.get()
        }
        guard let result else { preconditionFailure("the thread has ended before its work") }
        try result.get()
    }

    private func readAll(
        isPartial: Bool, databaseCount: Int?, _ isWanted: () -> Bool
    ) throws(ImportError) {
        let stream = SourceStream(file: byteCount)
        stream.databaseCount = databaseCount
        while !stream.hasCopied {
            guard isWanted() else { throw .interrupted("the import has ended") }
            stream.receive(try piece(at: stream.byteCount))
            while let event = try stream.next() {
                guard !isPartial, case .leftOut(let thing) = event else { continue }
                throw ImportError(leavingOut: thing, takesDatabases: databaseCount != nil)
            }
        }
    }

    /// Reads the file for some seconds.
    ///
    /// - Parameter databaseCount: Of this cluster; nil in the keyspace `slots`.
    func survey(databaseCount: Int?) async throws(ImportError) -> ImportSurvey {
        let result = try? await NIOThreadPool.singleton.runIfActive { [self] in
            Result { () throws(ImportError) in try readSurvey(databaseCount) }
        }
        guard let result else { preconditionFailure("the threads of the process have ended") }
        return try result.get()
    }

    private func readSurvey(_ databaseCount: Int?) throws(ImportError) -> ImportSurvey {
        var survey = ImportSurvey(sources: [name])
        let stream = SourceStream(file: byteCount)
        stream.databaseCount = databaseCount
        let end = NodeClock.now().advanced(by: Self.surveyTime)
        let now = NodeClock.wallMilliseconds()
        while !stream.hasCopied, NodeClock.now() < end {
            stream.receive(try piece(at: stream.byteCount))
            while let event = try stream.next() {
                if case .leftOut(let thing) = event { survey.leftOut.note(thing) }
                if case .key(let key) = event { survey.count(key, at: now) }
                if case .libraries(let command) = event { survey.note(command) }
            }
        }
        if !stream.hasCopied { survey.extrapolate(from: stream.byteCount, to: byteCount) }
        return survey
    }
}
