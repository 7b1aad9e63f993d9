// An object is a sequence of frames. Each can be read alone, so a reader may begin at any of them.
// Numbers are little-endian.
//
//   offset  bytes
//        0      4  "EMBA"
//        4      1  version of the format
//        5      1  1 in the last frame of the object, else 0
//        6      8  id of the key; 0 if the frame is not encrypted
//       14      4  length of the plain bytes
//       18      4  length n of the stored bytes
//       22      n  the bytes, compressed and then encrypted
//     22+n      8  CRC-64 of the context, and of the bytes before it
//
// The context is the last word of the object's name, the frame's position, and byte 5. It is also
// authenticated with the encrypted bytes. So an object that is cut, reordered or renamed is
// refused, and the folder of a backup can be copied elsewhere.
//
// Every version keeps this head and checksum. So a reader can tell a frame of another version from
// one whose version byte is damaged. `FormatVersions.archive` lists the versions.

import EmberCluster
import RDBFormat

struct Frame {
    static let headByteCount = 22
    private static let magic = Array("EMBA".utf8)
    /// The largest valid frame. The limit keeps a damaged length from causing a huge allocation.
    private static let byteLimit = 4 << 20

    let version: Int
    let isLast: Bool
    private let key: UInt64
    private let plainByteCount: Int
    /// The stored size of the frame, including its head and checksum.
    let byteCount: Int

    /// Reads the head of a frame.
    init(_ head: ArraySlice<UInt8>, of name: String) throws(ArchiveError) {
        func number(at offset: Int, count: Int) -> UInt64 {
            UInt64(littleEndianBytes: head.dropFirst(offset).prefix(count))
        }
        guard head.count >= Self.headByteCount else { throw .damaged(name, "is truncated") }
        let plain = Int(number(at: 14, count: 4))
        let stored = Int(number(at: 18, count: 4))
        guard head.starts(with: Self.magic), max(plain, stored) <= Self.byteLimit else {
            throw .damaged(name, "has changed since it was written")
        }
        version = Int(number(at: 4, count: 1))
        isLast = number(at: 5, count: 1) == 1
        key = number(at: 6, count: 8)
        plainByteCount = plain
        byteCount = Self.headByteCount + stored + 8
    }

    static func encode(
        _ plain: [UInt8], of name: String, at position: Int, isLast: Bool, version: Int,
        with codec: any FrameCodec
    ) -> [UInt8] {
        let context = context(of: name, at: position, isLast: isLast)
        let (stored, key) = codec.encode(plain, context: context)
        var bytes = magic + [UInt8(version), isLast ? 1 : 0]
        bytes.reserveCapacity(headByteCount + stored.count + 8)
        bytes.append(littleEndian: key)
        bytes.append(littleEndian: UInt32(plain.count))
        bytes.append(littleEndian: UInt32(stored.count))
        bytes += stored
        bytes.append(littleEndian: checksum(of: bytes[...], context))
        return bytes
    }

    /// - Parameter bytes: The whole frame, or all that the object has of it.
    func decode(
        _ bytes: ArraySlice<UInt8>, of name: String, at position: Int,
        knowing known: FormatVersions,
        with codec: any FrameCodec
    ) throws(ArchiveError) -> [UInt8] {
        guard bytes.count == byteCount else { throw .damaged(name, "is truncated") }
        let context = Self.context(of: name, at: position, isLast: isLast)
        let changed = ArchiveError.damaged(name, "has changed since it was written")
        let covered = bytes.dropLast(8)
        guard UInt64(littleEndianBytes: bytes.suffix(8)) == Self.checksum(of: covered, context)
        else { throw changed }
        guard known.canRead(version) else { throw .unknownFormat(name, "version \(version)") }
        guard codec.accepts(key: key) else { throw .wrongKey(name, isEncrypted: key != 0) }
        let stored = Array(covered.dropFirst(Self.headByteCount))
        guard
            let plain = codec.decode(stored, key: key, context: context, byteCount: plainByteCount)
        else { throw changed }
        return plain
    }

    private static func context(of name: String, at position: Int, isLast: Bool) -> [UInt8] {
        var bytes = Array(name.utf8.split(separator: UInt8(ascii: "/")).last ?? Substring().utf8)
        bytes.append(littleEndian: UInt64(position))
        return bytes + [isLast ? 1 : 0]
    }

    private static func checksum(of bytes: ArraySlice<UInt8>, _ context: [UInt8]) -> UInt64 {
        var checksum = CRC64()
        checksum.update(with: context)
        bytes.withUnsafeBytes { checksum.update(with: $0) }
        return checksum.value
    }
}

/// A position in the plain bytes of an object.
package struct ObjectPosition: Hashable, Sendable {
    /// Where the frame begins in the object.
    var frame = 0
    /// Plain bytes of that frame before the position.
    var skipped = 0
}
