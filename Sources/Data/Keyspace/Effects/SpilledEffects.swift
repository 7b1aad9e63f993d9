@_spi(Mutants) import EmberCluster
import RDBFormat

/// Names a file of a ``SpillDisk``. The disk removes the file when nobody else has this object.
package final class SpillFile: Sendable {
    /// The names of all such files begin with this.
    package static let prefix = "spill-"

    package let name: String

    package init(number: Int) { name = "\(Self.prefix)\(number)" }
}

/// Takes the effects that wait for the copy of a large slot (see "Databases" in
/// Keyspace/DESIGN.md). It flushes nothing, because a copy ends with its process.
package protocol SpillDisk {
    func makeSpillFile() -> SpillFile
    /// - Parameter offset: The size of the file so far.
    /// - Returns: False if the write has failed, or the file would take room that clients need.
    func write(_ bytes: [UInt8], to file: SpillFile, at offset: Int) -> Bool
    /// - Returns: Fewer bytes if the read has failed.
    func read(_ file: SpillFile, from offset: Int, count: Int) -> [UInt8]
}

/// The oldest effects that wait for a copy: a queue of pieces in a file. Before each piece stand
/// its size and its checksum.
struct SpilledEffects: Sendable {
    private static let headByteCount = 16

    private var file: SpillFile?
    private var unread = 0..<0

    var byteCount: Int { unread.count }

    /// - Returns: Whether the disk has taken the piece.
    mutating func append(_ piece: [UInt8], on disk: any SpillDisk) -> Bool {
        let file = file ?? disk.makeSpillFile()
        self.file = file
        var record: [UInt8] = []
        record.append(littleEndian: UInt64(piece.count))
        record.append(littleEndian: Self.checksum(of: piece))
        record += piece
        guard disk.write(record, to: file, at: unread.upperBound) else { return false }
        unread = unread.lowerBound..<unread.upperBound + record.count
        return true
    }

    /// Takes the oldest pieces until they have `byteCount` bytes, or none is left.
    ///
    /// - Returns: Nil if the file is damaged or cannot be read.
    mutating func take(byteCount: Int, from disk: any SpillDisk) -> [[UInt8]]? {
        var pieces: [[UInt8]] = []
        var room = byteCount
        while room > 0, !unread.isEmpty, let file {
            let head = disk.read(file, from: unread.lowerBound, count: Self.headByteCount)
            let count = Int(clamping: UInt64(littleEndianBytes: head.prefix(8)))
            unread = unread.dropFirst(Self.headByteCount)
            guard count > 0, count <= unread.count else { return nil }
            let piece = disk.read(file, from: unread.lowerBound, count: count)
            let checksum = UInt64(littleEndianBytes: head.dropFirst(8))
            guard piece.count == count, Self.checksum(of: piece) == checksum else { return nil }
            pieces.append(piece)
            room -= count
            unread = unread.dropFirst(count)
            if unread.isEmpty { self = SpilledEffects() }
        }
        if Mutant.spilledEffectsLost.isPlanted { return [] }
        return pieces
    }

    private static func checksum(of piece: [UInt8]) -> UInt64 {
        piece.withUnsafeBytes { CRC64(of: $0).value }
    }
}
