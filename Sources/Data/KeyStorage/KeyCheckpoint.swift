// The file `checkpoint` says how far the append-only log is flushed. A record proves only the
// flushes before it, so without this file damage to the last records would look like a torn end.
// Numbers are little-endian.
//
//   offset  bytes
//        0      8  "EMBRFLSH"
//        8      8  number of the last flushed record
//       16      4  1 if the shard has other members, else 0
//       20      4  CRC32C of bytes 0..<20
//
// It is overwritten in place after each flush of the log. An older content is still true, and a
// power cut does not tear one sector. Recovery makes the file before the log gets a record, and the
// log says so (KeyRecord.swift). That distinguishes a lost checkpoint from one that a full disk
// had no room for.

import DurableLog
import ShardReplication
import WireCodec

struct KeyCheckpoint: Hashable, Sendable {
    private static let name = "checkpoint"
    private static let byteCount = 24

    /// Records up to this one are on stable storage.
    let flushed: UInt64
    /// Whether another node may have the same keys.
    let hasPeers: Bool

    private var bytes: [UInt8] {
        var bytes = Array("EMBRFLSH".utf8)
        bytes.add(flushed)
        bytes.add(hasPeers ? 1 : 0 as UInt32)
        bytes.add(bytes.withUnsafeBytes { crc32c($0) })
        return bytes
    }

    /// - Returns: Nil if the file is missing or damaged.
    static func read(from disk: some Disk) throws(AppendOnlyLogError) -> KeyCheckpoint? {
        let bytes = try onDisk { () throws(DiskError) -> [UInt8] in
            guard try disk.byteCount(of: name) != nil else { return [] }
            return try disk.read(name, from: 0, count: byteCount)
        }
        guard bytes.count == byteCount else { return nil }
        let number = bytes.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: 8, as: UInt64.self) }
        let checkpoint = KeyCheckpoint(
            flushed: UInt64(littleEndian: number), hasPeers: bytes[16] == 1)
        return checkpoint.bytes == bytes ? checkpoint : nil
    }

    /// - Parameter exists: Whether the file is known to exist, which saves a system call.
    func write(to disk: some Disk, flushing: Bool, exists: Bool = false) throws(AppendOnlyLogError)
    {
        try onDisk { () throws(DiskError) in
            if !exists, try disk.byteCount(of: Self.name) == nil {
                try disk.create(Self.name)
                try disk.flushDirectory()
            }
            try disk.write(bytes, to: Self.name, at: 0)
        }
        if flushing { try Self.flush(on: disk) }
    }

    /// May run while the file is overwritten, because the old and the new content are both true.
    static func flush(on disk: some Disk) throws(AppendOnlyLogError) {
        try onDisk { () throws(DiskError) in try disk.flush(name) }
    }
}
