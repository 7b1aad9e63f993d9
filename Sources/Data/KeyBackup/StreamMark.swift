// The stream of a shard's keys is an RDB file with marks in it. They are auxiliary fields, which
// servers skip. With them a client can keep the good part of a stream that breaks off, and need not
// parse the keys, but for large collections.
//
//     "REDIS0010" FE 00
//     FA "ember" 00 slot(2) key count(4) byte count(8)    so many bytes of that slot's keys follow
//     FA "ember" 01 slot(2) 00000000     checksum(8)      the slots below this one are whole
//     FA "ember" 02 slot(2) 00000000     0(8)             one key of that slot follows
//     FA "ember" 03 slot(2) 00000000     offset(8)        the slot was read at this stream offset
//     FF checksum                                         only after the checkpoint of slot 16384
//
// Slots are ascending, and one slot may have several runs of keys. The checksum is the CRC-64 of
// the stream before the mark. Numbers are little-endian. Offsets stay within a node.
//
// In the keyspace `databases`, FA "ember-keyspace" "databases" follows the header. The first run of
// each database has no key, and holds its `SELECTDB`.

package import EmberCluster
import RDBFormat

/// One mark in the stream of a shard's keys.
package enum StreamMark: Hashable {
    case keys(slot: Int, keyCount: Int, byteCount: Int)
    /// The node sends the value in pieces, and does not know its size beforehand.
    case largeKey(slot: Int)
    /// The keys of the slot are those at this offset of the shard's stream.
    case offset(UInt64, slot: Int)
    /// The node confirms all slots of the request that are lower than `end`.
    case checkpoint(end: Int, checksum: UInt64)

    /// The bytes with which a stream begins.
    package static func streamHeader(of keyspace: KeyspaceKind) -> [UInt8] {
        let name = RDBFile.field("ember-keyspace", Array("databases".utf8))
        return RDBFile.header(now: nil) + (keyspace == .databases ? name : [])
    }

    private static let valueByteCount = 15
    private static let prefix = Array(
        RDBFile.field("ember", Array(repeating: 0, count: valueByteCount)).dropLast(valueByteCount))
    /// The size of each mark.
    package static let byteCount = prefix.count + valueByteCount

    /// The mark as the stream has it.
    package var bytes: [UInt8] {
        let fields: (kind: UInt8, slot: Int, count: Int, last: UInt64) =
            switch self {
            case .keys(let slot, let keys, let bytes): (0, slot, keys, UInt64(bytes))
            case .checkpoint(let end, let checksum): (1, end, 0, checksum)
            case .largeKey(let slot): (2, slot, 0, 0)
            case .offset(let offset, let slot): (3, slot, 0, offset)
            }
        var bytes = Self.prefix
        bytes.append(fields.kind)
        bytes.append(littleEndian: UInt16(fields.slot))
        bytes.append(littleEndian: UInt32(fields.count))
        bytes.append(littleEndian: fields.last)
        return bytes
    }

    /// Nil for anything but a mark.
    init?(_ bytes: [UInt8]) {
        guard bytes.count == Self.byteCount, bytes.starts(with: Self.prefix) else { return nil }
        func number(at offset: Int, count: Int) -> UInt64 {
            UInt64(littleEndianBytes: bytes.dropFirst(Self.prefix.count + offset).prefix(count))
        }
        let slot = Int(number(at: 1, count: 2))
        let last = number(at: 7, count: 8)
        switch number(at: 0, count: 1) {
        case 0 where slot < HashSlot.count && last <= UInt64(Int.max):
            self = .keys(slot: slot, keyCount: Int(number(at: 3, count: 4)), byteCount: Int(last))
        case 1 where slot <= HashSlot.count: self = .checkpoint(end: slot, checksum: last)
        case 2 where slot < HashSlot.count: self = .largeKey(slot: slot)
        case 3 where slot < HashSlot.count: self = .offset(last, slot: slot)
        default: return nil
        }
    }
}
