// A record of the spool is a row of units, each behind its offset in the stream as eight bytes.

import EmberCluster
import KeyArchive
import Keyspace

/// The units of one shard's stream that concern some slots. A replay passes over them once for each
/// group of slots. The first pass reads the location, and the others read a spool if that had room.
final class SourceStream {
    typealias Visitor = (EffectHead, UnsafeRawBufferPointer, UInt64) throws(ArchiveError) -> Void

    private static let recordByteCount = 256 << 10

    private let ranges: [RestoreSource.Range]
    private let slots: SlotSet
    private let names: ArchiveNames
    private let location: ArchiveLocation
    private var spool: Spool?
    private let spoolByteLimit: Int
    private var hasBeenRead = false
    private var record: [UInt8] = []

    init(
        _ ranges: [RestoreSource.Range], for slots: SlotSet, in names: ArchiveNames,
        at location: ArchiveLocation, spool: Spool?, spoolByteLimit: Int
    ) {
        self.ranges = ranges
        self.slots = slots
        self.names = names
        self.location = location
        self.spool = spool
        self.spoolByteLimit = spoolByteLimit
    }

    /// Calls `visit` with each unit and its offset. It must not be called again after an error.
    ///
    /// - Parameter checkpoint: Called after each few hundred kilobytes.
    func read(
        _ visit: Visitor, checkpoint: () throws(ArchiveError) -> Void
    ) async throws(ArchiveError) {
        if hasBeenRead, let spool {
            for index in spool.indices {
                try Self.read(record: spool.record(at: index), visit)
                try checkpoint()
            }
            return
        }
        for range in ranges {
            var pending: [UInt8] = []
            var offset = range.listed.start
            try await location.read(range, in: names) { bytes, name throws(ArchiveError) in
                pending += bytes
                let count = try pending.withUnsafeBufferPointer { all throws(ArchiveError) in
                    try split(UnsafeRawBufferPointer(all), of: name, at: offset, visit)
                }
                pending.removeFirst(count)
                offset += UInt64(count)
                if record.count >= Self.recordByteCount { flush() }
                try checkpoint()
            }
        }
        flush()
        hasBeenRead = true
    }

    /// - Returns: The number of bytes in whole units.
    private func split(
        _ bytes: UnsafeRawBufferPointer, of name: String, at start: UInt64, _ visit: Visitor
    ) throws(ArchiveError) -> Int {
        var position = 0
        while bytes.count - position >= EffectHead.byteCount {
            let rest = UnsafeRawBufferPointer(rebasing: bytes[position...])
            guard let head = EffectHead(rest) else {
                throw .damaged(name, "contains invalid write records")
            }
            guard head.unitByteCount <= rest.count else { break }
            let unit = UnsafeRawBufferPointer(rebasing: rest[..<head.unitByteCount])
            let offset = start + UInt64(position)
            position += unit.count
            if let slot = head.slot, !slots.contains(slot) { continue }
            try visit(head, unit, offset)
            guard spool != nil else { continue }
            record.append(littleEndian: offset)
            record += unit
        }
        return position
    }

    private func flush() {
        if spool?.append(record, byteLimit: spoolByteLimit) == false { spool = nil }
        record = []
    }

    private static func read(record: [UInt8], _ visit: Visitor) throws(ArchiveError) {
        try record.withUnsafeBufferPointer { all throws(ArchiveError) in
            var rest = UnsafeRawBufferPointer(all)
            while !rest.isEmpty {
                let offset = UInt64(littleEndian: rest.loadUnaligned(as: UInt64.self))
                rest = UnsafeRawBufferPointer(rebasing: rest[8...])
                guard let head = EffectHead(rest) else {
                    preconditionFailure("the spool has no unit at offset \(offset)")
                }
                let unit = UnsafeRawBufferPointer(rebasing: rest[..<head.unitByteCount])
                try visit(head, unit, offset)
                rest = UnsafeRawBufferPointer(rebasing: rest[unit.count...])
            }
        }
    }
}
