import EmberCluster
import RaftConsensus
import WireCodec

// A segment is a file of the stream of records. Numbers are little-endian.
//
//   offset  bytes
//        0      8  "EMBRLOG\n"
//        8      4  format version, 1
//       12         records; the first is the head, the others are writes (RaftWrite+Record.swift)
//                  zeros, which later records replace
//
// head: varint sequence, bool restarts, base index, optional base term, hard state.
//
// The head repeats the state that earlier segments have built up, so that they can be removed: the
// vote, and the *base*, which is the entry after which this segment continues. A head that
// *restarts* invalidates all earlier segments, because a received snapshot, whose last entry is the
// base, has replaced the whole log.
//
// A segment is renamed to its final name only after its head has been flushed, so a crash can never
// leave a damaged head.

/// The index and term of a log entry. The term is nil if the entry has been removed from the log
/// and its term is unknown.
struct LogPosition: Hashable, Sendable {
    var index: LogIndex
    var term: Term?

    static let origin = LogPosition(index: .zero, term: .zero)

    /// Whether both may be the same entry.
    func agrees(with other: LogPosition) -> Bool {
        index == other.index && (term == nil || other.term == nil || term == other.term)
    }
}

/// The first record of a segment.
struct SegmentHead: Hashable {
    var sequence: UInt64
    var restarts: Bool
    var base: LogPosition
    var hardState: HardState
}

extension SegmentHead: WireCodable {
    func encode(into writer: inout WireWriter) {
        writer.varint(sequence)
        writer.bool(restarts)
        writer.value(base.index)
        writer.optional(base.term)
        writer.value(hardState)
    }

    init(from reader: inout WireReader) throws(WireError) {
        self.init(
            sequence: try reader.counter("segment sequence"),
            restarts: try reader.bool("restarts"),
            base: LogPosition(
                index: try reader.value(), term: try reader.optional("base term")),
            hardState: try reader.value())
    }
}

enum LogSegment {
    static let preamble: [UInt8] = Array("EMBRLOG\n".utf8)
    static let version: UInt32 = 1
    static let preambleByteCount = 12

    /// An upper bound for the size of preamble and head. The head is six numbers of at most ten
    /// bytes each.
    static let headByteCountMax = preambleByteCount + LogRecord.headerByteCount + 64

    /// The file name: `log-` and the sequence number in hexadecimal, so that names sort in the
    /// order of the segments.
    static func name(_ sequence: UInt64) -> String { namePrefix + sequence.hexadecimal }

    /// The sequence number in a segment's file name; nil for other files.
    static func sequence(ofName name: String) -> UInt64? {
        guard name.hasPrefix(namePrefix) else { return nil }
        return number(inName: name.dropFirst(namePrefix.count))
    }

    private static let namePrefix = "log-"

    /// Validates the magic bytes and version of a segment file, and decodes its first record.
    static func head(
        of file: String, in bytes: UnsafeRawBufferPointer
    ) throws(LogError) -> (head: SegmentHead, record: LogRecord) {
        guard bytes.count >= preambleByteCount, bytes.prefix(8).elementsEqual(preamble) else {
            throw .damaged(file: file, offset: 0, why: "the file is not a Raft log segment")
        }
        let version = UInt32(
            littleEndian: bytes.loadUnaligned(fromByteOffset: 8, as: UInt32.self))
        guard version == Self.version else {
            throw .unknownVersion(file: file, version: version)
        }
        guard let record = LogRecord(in: bytes, at: preambleByteCount) else {
            throw .damaged(
                file: file, offset: preambleByteCount, why: "the header checksum does not match")
        }
        let payload = UnsafeRawBufferPointer(rebasing: bytes[record.payloadOffset..<record.end])
        do throws(WireError) {
            let head = try WireReader.read(payload) { (reader) throws(WireError) in
                let head = try reader.value(as: SegmentHead.self)
                // Later versions may add fields.
                reader.skipRest()
                return head
            }
            return (head, record)
        } catch {
            throw .unknownFormat(file: file, error)
        }
    }
}

/// The number in a file's name; nil for a name that this program does not write.
func number(inName digits: Substring) -> UInt64? {
    UInt64(hexadecimal: digits).flatMap { $0.hexadecimal == digits ? $0 : nil }
}
