package import EmberCluster
import RDBFormat

/// Where the bytes of one file of a backup go.
package protocol BackupOutput {
    /// Writes the bytes at this offset of the file.
    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws
    /// Cuts the file to this size.
    func truncate(to byteCount: Int) throws
}

/// One RDB file of a backup, while it is collected from one stream after the other.
///
/// Keys are written as they arrive, and taken back unless a node confirms their slot. The file
/// gets its end last, so no server loads an unfinished one.
package struct ShardFile {
    /// A position in the file, with everything that is needed to go on from there.
    package struct Position: Sendable {
        package fileprivate(set) var byteCount = 0
        package fileprivate(set) var keyCount = 0
        fileprivate var checksum = CRC64()

        /// The CRC-64 of the bytes before it.
        package var crc64: UInt64 { checksum.value }
    }

    private let output: any BackupOutput
    /// The slots that a node has confirmed.
    package private(set) var slots = SlotSet()
    package private(set) var end = Position()
    /// The end of the keys of ``slots``.
    private var committed = Position()

    /// Begins the file.
    ///
    /// - Parameter now: Unix seconds.
    /// - Throws: What the output throws, as all functions here do.
    package init(writingTo output: any BackupOutput, now: Int64) throws {
        self.output = output
        try RDBFile.header(now: now).withUnsafeBytes { try append($0, keyCount: 0) }
        committed = end
    }

    mutating func append(_ bytes: UnsafeRawBufferPointer, keyCount: Int) throws {
        try output.write(bytes, at: end.byteCount)
        end.checksum.update(with: bytes)
        end.byteCount += bytes.count
        end.keyCount += keyCount
    }

    /// The keys before the position are all keys of these slots, and of the earlier ones.
    mutating func commit(_ confirmed: SlotSet, upTo position: Position) {
        precondition(slots.intersection(confirmed).isEmpty, "slots \(confirmed) come twice")
        slots = slots.union(confirmed)
        committed = position
    }

    /// Takes back the keys that no node has confirmed. Call this after each stream.
    package mutating func rollBack() throws {
        guard end.byteCount > committed.byteCount else { return }
        try output.truncate(to: committed.byteCount)
        end = committed
    }

    /// Writes the end of the file. ``end`` then has its size and its checksum.
    package mutating func finish() throws {
        try rollBack()
        let trailer = RDBFile.trailer(completing: &end.checksum)
        try trailer.withUnsafeBytes { try output.write($0, at: end.byteCount) }
        end.byteCount += trailer.count
    }
}
