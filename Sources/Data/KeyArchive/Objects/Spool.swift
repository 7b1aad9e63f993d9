// A replay keeps intermediate results on the node's own disk (see "The archive" in
// KeyArchive/DESIGN.md). They only save work, so a disk without room is no error.

import EmberCluster

/// Makes temporary files on the node's local disk.
package protocol ScratchDisk: Sendable {
    /// An empty file that goes away with its last reference, or with the process. Nil if the disk
    /// refuses.
    func makeFile() -> (any ScratchFile)?
}

/// A file of a ``ScratchDisk``. One task uses it.
package protocol ScratchFile: AnyObject {
    /// - Returns: False if the disk has no room to spare. The file is of no use after that.
    func append(_ bytes: [UInt8]) -> Bool
    /// - Returns: Nil if the disk fails.
    func read(_ range: Range<Int>) -> [UInt8]?
}

/// Keeps its files in memory, for the simulator and for tests.
package struct MemoryScratchDisk: ScratchDisk {
    private final class File: ScratchFile {
        private var content: [UInt8] = []
        private let byteLimit: Int

        init(byteLimit: Int) { self.byteLimit = byteLimit }

        func append(_ bytes: [UInt8]) -> Bool {
            content += bytes
            return content.count <= byteLimit
        }

        func read(_ range: Range<Int>) -> [UInt8]? { Array(content[range]) }
    }

    private let fileByteLimit: Int

    package init(fileByteLimit: Int = .max) { self.fileByteLimit = fileByteLimit }

    package func makeFile() -> (any ScratchFile)? { File(byteLimit: fileByteLimit) }
}

/// Records in a scratch file. They are stored as frames, so they are compressed, checksummed and
/// encrypted like the objects that they came from.
package final class Spool {
    private static let name = "scratch"
    /// The size of a frame before compression. It is well below the largest that can be read.
    private static let frameByteCount = 2 << 20

    private let file: any ScratchFile
    private let codec: any FrameCodec
    /// Where the frames of each record are.
    private var records: [[Range<Int>]] = []
    /// The size of the file.
    package private(set) var byteCount = 0

    /// Makes an empty spool; nil if the disk cannot make a file.
    package init?(on disk: any ScratchDisk, codec: any FrameCodec) {
        guard let file = disk.makeFile() else { return nil }
        self.file = file
        self.codec = codec
    }

    package var indices: Range<Int> { records.indices }

    /// - Parameter byteLimit: The largest allowed size of the whole file.
    /// - Returns: False if there is no room. The spool is of no use after that.
    package func append(_ record: [UInt8], byteLimit: Int) -> Bool {
        var frames: [Range<Int>] = []
        for start in stride(from: 0, to: record.count, by: Self.frameByteCount) {
            let plain = Array(record[start...].prefix(Self.frameByteCount))
            let frame = Frame.encode(
                plain, of: Self.name, at: byteCount, isLast: false,
                version: FormatVersions.archive.newest, with: codec)
            guard byteCount + frame.count <= byteLimit, file.append(frame) else { return false }
            frames.append(byteCount..<byteCount + frame.count)
            byteCount += frame.count
        }
        records.append(frames)
        return true
    }

    /// - Throws: ``ArchiveError/unavailable(_:)``, because the archive itself is not damaged.
    package func record(at index: Int) throws(ArchiveError) -> [UInt8] {
        var record: [UInt8] = []
        for range in records[index] {
            guard let bytes = file.read(range)?[...],
                let plain = try? Frame(bytes, of: Self.name)
                    .decode(
                        bytes, of: Self.name, at: range.lowerBound, knowing: .archive, with: codec)
            else { throw .unavailable("the node cannot read a temporary file; check its disk") }
            if record.isEmpty { record = plain } else { record += plain }
        }
        return record
    }
}
