@_spi(Mutants) import EmberCluster
import RaftConsensus
import WireCodec

// Payload of a record: writes, one behind the other up to its end.
//
// write: u8 what it has (bit 0 truncation, bit 1 entries, bit 2 hard state), then of these what it
// has:
//   truncation  index
//   entries     index of the first, varint count, bodies as in RaftCodecs.swift
//   hard state  term, optional vote
// Later versions may add parts, from bit 3 on. Each begins with its length as a varint. A reader
// skips those that it does not know, so they must not matter to it.
//
// A snapshot is never in a record: it restarts the log in a new segment.

private enum Part {
    static let truncation: UInt8 = 1
    static let entries: UInt8 = 2
    static let hardState: UInt8 = 4
    /// The flag bits that are reserved for fields of later format versions.
    static let unknown: ClosedRange<UInt8> = 3...7
}

extension RaftWrite where Command: WireCodable {
    func encodeForLog(into writer: inout WireWriter) {
        // A reader limits the entries in one list, so a longer list is split into several writes
        // within the same record.
        var rest = entries[...]
        var truncation = truncateFrom
        if Mutant.truncationNotRecorded.isPlanted { truncation = nil }
        repeat {
            let entries = rest.prefix(WireLimit.entryCount)
            rest = rest.dropFirst(entries.count)
            Self.encode(
                truncation, entries, rest.isEmpty ? hardState : nil, into: &writer)
            truncation = nil
        } while !rest.isEmpty
    }

    private static func encode(
        _ truncation: LogIndex?, _ entries: ArraySlice<RaftEntry<Command>>,
        _ hardState: HardState?, into writer: inout WireWriter
    ) {
        writer.uint8(
            (truncation == nil ? 0 : Part.truncation) | (entries.isEmpty ? 0 : Part.entries)
                | (hardState == nil ? 0 : Part.hardState))
        if let truncation { writer.value(truncation) }
        if let first = entries.first {
            writer.value(first.index)
            writer.entries(entries, after: first.index.previous)
        }
        if let hardState { writer.value(hardState) }
    }

    /// Decodes a write that ``encodeForLog(into:)`` has stored. Its token and outgoing messages are
    /// not stored, so they are empty.
    init(fromLog reader: inout WireReader) throws(WireError) {
        let parts = try reader.uint8("parts of a write")
        var truncation: LogIndex?
        var entries: [RaftEntry<Command>] = []
        if parts & Part.truncation != 0 { truncation = try reader.value() }
        if parts & Part.entries != 0 {
            let start = reader.offset
            let first = try reader.value(as: LogIndex.self)
            guard first > .zero else {
                throw reader.error("entries", .malformed("an entry at index 0"), at: start)
            }
            entries = try reader.entries(after: first.previous, of: .zero)
        }
        let hardState: HardState? = parts & Part.hardState != 0 ? try reader.value() : nil
        for bit in Part.unknown where parts & 1 << bit != 0 {
            let count = try reader.number("later part", limit: LogRecord.payloadByteLimit)
            _ = try reader.slice("later part", count: count)
        }
        self.init(
            token: WriteToken(0), hardState: hardState,
            snapshot: nil, truncateFrom: truncation, entries: entries, messagesAfterFlush: [])
    }
}
