// The keys of one slot as records of an RDB file, in pieces of bounded size.
//
// A small slot is copied at one moment. A large one is walked in the order of `SlotTable.list`, so
// no key comes twice, which Redis would refuse to load. A large value is pinned and then copied in
// pieces, so it is of one moment too.

package import EmberCluster

/// The keys of one node, for a backup. ``EmbeddedKeyspace`` is the one implementation.
package protocol RDBSource {
    /// How often the store has given up its keys to load others.
    var loadCount: Int { get }

    /// See ``EmbeddedKeyspace/follow(_:at:)``.
    func follow(_ owned: OwnedSlots, at now: Instant)

    /// Appends the next piece of the slot. Clients of its partition wait meanwhile.
    func read(_ reader: inout RDBSlotReader, into bytes: inout [UInt8]) -> RDBSlotReader.Piece

    /// Must be called for a reader that is given up before its end.
    func cancel(_ reader: inout RDBSlotReader)
}

/// How far one slot is read.
package struct RDBSlotReader: Sendable {
    /// The sizes that bound the time for which a partition is held, and the memory of a reader.
    package struct Limits: Sendable {
        /// A slot with at most so many bytes of memory is copied at one moment.
        package var wholeSlot = 2 << 20
        /// Other slots are copied in pieces of about so many bytes. A larger value is pinned.
        package var piece = 256 << 10

        package init() {}
    }

    package enum Piece: Hashable, Sendable {
        /// The records of so many keys begin, with so many bytes in all. The bytes that were not
        /// appended follow as ``rest``.
        case records(keyCount: Int, byteCount: Int)
        case rest
        /// The store does not have the keys that the reader began with. Nothing was appended.
        case lost
    }

    /// A part of the record of a pinned entry.
    fileprivate enum Segment: Sendable {
        case bytes([UInt8])
        /// Offsets into the entry's key and value, which lie one behind the other.
        case stored(EntryPins.ID, Range<Int>)
        case unpin(EntryPins.ID)

        var byteCount: Int {
            switch self {
            case .bytes(let bytes): bytes.count
            case .stored(_, let range): range.count
            case .unpin: 0
            }
        }
    }

    package let slot: HashSlot
    fileprivate let generation: Revision
    fileprivate let loadCount: Int
    fileprivate let limits: Limits
    /// Where the table goes on; nil after its end.
    fileprivate var position: UInt32? = 0
    fileprivate var segments: [Segment] = []

    /// The reader gets only keys of this generation, from a store with this
    /// ``RDBSource/loadCount``.
    package init(_ slot: HashSlot, generation: Revision, loadCount: Int, limits: Limits) {
        self.slot = slot
        self.generation = generation
        self.loadCount = loadCount
        self.limits = limits
    }

    package var isAtEnd: Bool { position == nil && segments.isEmpty }

    /// Whether the last piece has ended within a record.
    package var isWithinRecord: Bool { !segments.isEmpty }
}

extension EmbeddedKeyspace: RDBSource {
    package var loadCount: Int { partitions.withPartition(0) { $0.loadCount } }

    package func read(
        _ reader: inout RDBSlotReader, into bytes: inout [UInt8]
    ) -> RDBSlotReader.Piece {
        withPartition(of: reader.slot) { $0.read(&reader, into: &bytes) }
    }

    package func cancel(_ reader: inout RDBSlotReader) {
        let segments = reader.segments
        (reader.position, reader.segments) = (nil, [])
        withPartition(of: reader.slot) { partition in
            for case .unpin(let pin) in segments { partition.contents.pins.remove(pin) }
        }
    }
}

extension StorePartition {
    fileprivate mutating func read(
        _ reader: inout RDBSlotReader, into bytes: inout [UInt8]
    ) -> RDBSlotReader.Piece {
        if reader.isWithinRecord { return readSegments(&reader, into: &bytes) }
        let place = layout.place(of: reader.slot)
        guard role.isReadable, loadCount == reader.loadCount,
            keeping.records[place].generation == reader.generation
        else { return .lost }
        let (table, start) = (contents.tables[place], bytes.count)
        guard reader.position != 0 || table.byteCount > reader.limits.wholeSlot else {
            table.forEach { RDBFile.append($0, expiry: contents.expiries.when($0), to: &bytes) }
            reader.position = nil
            return .records(keyCount: Int(table.count), byteCount: bytes.count - start)
        }
        let entries = nextEntries(of: table, &reader)
        for entry in entries {
            if entry.keyCount + entry.valueCount > reader.limits.piece, let pinned = pin(entry) {
                reader.segments += pinned
            } else {
                RDBFile.append(entry, expiry: contents.expiries.when(entry), to: &bytes)
            }
        }
        let rest = reader.segments.reduce(0) { $0 + $1.byteCount }
        return .records(keyCount: entries.count, byteCount: bytes.count - start + rest)
    }

    private func nextEntries(of table: SlotTable, _ reader: inout RDBSlotReader) -> [Entry] {
        guard let position = reader.position else { return [] }
        var entries: [Entry] = []
        var room = reader.limits.piece
        let next = table.list(from: position, until: { room <= 0 }) { entry in
            entries.append(entry)
            room -= entry.byteCount
        }
        reader.position = next == 0 ? nil : next
        return entries
    }

    /// - Returns: The entry's record; nil if its type cannot be written in pieces.
    private mutating func pin(_ entry: Entry) -> [RDBSlotReader.Segment]? {
        guard entry.type == .string else { return nil }
        lastPin += 1
        contents.pins.add(entry, as: lastPin)
        var (keyHead, valueHead) = ([UInt8](), [UInt8]())
        RDBFile.appendHead(.string, expiry: contents.expiries.when(entry), to: &keyHead)
        RDBString.appendLength(entry.keyCount, to: &keyHead)
        RDBString.appendLength(entry.valueCount, to: &valueHead)
        return [
            .bytes(keyHead), .stored(lastPin, 0..<entry.keyCount), .bytes(valueHead),
            .stored(lastPin, entry.keyCount..<entry.keyCount + entry.valueCount), .unpin(lastPin),
        ]
    }

    private mutating func readSegments(
        _ reader: inout RDBSlotReader, into bytes: inout [UInt8]
    ) -> RDBSlotReader.Piece {
        switch reader.segments[0] {
        case .bytes(let head): bytes += head
        case .unpin(let pin): contents.pins.remove(pin)
        case .stored(let pin, let range):
            guard let entry = contents.pins.entry(of: pin) else { return .lost }
            let piece = range.prefix(reader.limits.piece)
            bytes += UnsafeRawBufferPointer(
                start: entry.valueBase - entry.keyCount + piece.lowerBound, count: piece.count)
            guard piece.count == range.count else {
                reader.segments[0] = .stored(pin, piece.upperBound..<range.upperBound)
                return .rest
            }
        }
        reader.segments.removeFirst()
        return .rest
    }
}
