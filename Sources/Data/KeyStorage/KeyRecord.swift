// One record of the append-only log. Numbers are little-endian.
//
//   offset  bytes
//        0      4  CRC32C of bytes 4..<32 and the payload
//        4      4  kind, as in StoreJournal.swift
//        8      8  length of the payload
//       16      8  number of the record: one more than the record before it, also across segments
//       24      8  records up to this number were flushed when this one was written. In a position,
//                  bit 63 says that the log has a checkpoint.
//       32      n  payload
//
// Records are written far more often than flushed, so a power cut may damage any record since the
// last flush and leave later ones intact. Byte 24 distinguishes such damage from a disk that has
// lost what it had promised to keep.

import EmberCluster
import ShardReplication
import WireCodec

struct KeyRecord {
    static let headByteCount = 32
    private static let checkpointBit: UInt64 = 1 << 63

    let checksum: UInt32
    let kind: UInt32
    let payloadByteCount: Int
    let number: UInt64
    let flushed: UInt64
    let hasCheckpoint: Bool

    var byteCount: Int { Self.headByteCount + payloadByteCount }

    /// Reads the first bytes of a record; nil when they are none. The checksum is not verified.
    ///
    /// - Parameter byteLimit: Bytes from here to the end of the file.
    init?(_ bytes: UnsafeRawBufferPointer, byteLimit: Int) {
        guard bytes.count >= Self.headByteCount else { return nil }
        func word(_ offset: Int) -> UInt64 {
            UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        }
        guard let count = Int(exactly: word(8)), count <= byteLimit - Self.headByteCount else {
            return nil
        }
        checksum = UInt32(truncatingIfNeeded: word(0))
        kind = UInt32(truncatingIfNeeded: word(0) >> 32)
        payloadByteCount = count
        number = word(16)
        flushed = word(24) & ~Self.checkpointBit
        hasCheckpoint = word(24) & Self.checkpointBit != 0
    }

    /// - Parameter bytes: The whole record.
    func isIntact(_ bytes: UnsafeRawBufferPointer) -> Bool {
        crc32c(UnsafeRawBufferPointer(rebasing: bytes[4..<byteCount])) == checksum
    }

    /// Appends the head of a record. The payload has to follow.
    static func appendHead(
        _ kind: StoreJournal.Kind, for payload: UnsafeRawBufferPointer, number: UInt64,
        flushed: UInt64, hasCheckpoint: Bool, to output: inout [UInt8]
    ) {
        let start = output.count
        output.append(littleEndian: 0 as UInt32)
        output.append(littleEndian: UInt32(kind.rawValue))
        output.append(littleEndian: UInt64(payload.count))
        output.append(littleEndian: number)
        output.append(littleEndian: hasCheckpoint ? flushed | checkpointBit : flushed)
        output.withUnsafeMutableBytes { bytes in
            var checksum = CRC32C()
            checksum.add(UnsafeRawBufferPointer(rebasing: bytes[(start + 4)...]))
            checksum.add(payload)
            bytes.storeBytes(of: checksum.value.littleEndian, toByteOffset: start, as: UInt32.self)
        }
    }
}
