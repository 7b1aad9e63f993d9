// The keys of one slot at one moment, as records of an RDB file, in pieces of bounded size.

package import EmberCluster
package import RDBFormat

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
    /// A piece has about so many bytes. A string may be 64 times as large.
    package static let usualByteLimit = 32 << 10

    package enum Piece: Hashable, Sendable {
        /// The records of so many keys begin, with so many bytes in all. The bytes that were not
        /// appended follow as ``rest``.
        case records(keyCount: Int, byteCount: Int)
        /// The record of one collection begins, and goes on as ``rest``. Its size is not known.
        case largeRecord
        case rest
        /// The store does not have the keys that the reader began with. Nothing was appended.
        case lost
    }

    package let slot: HashSlot
    fileprivate let generation: Revision
    fileprivate let loadCount: Int
    fileprivate let byteLimit: Int
    fileprivate var snapshot: SlotSnapshot?
    package fileprivate(set) var isAtEnd = false
    /// The keys are those at this offset of the stream. Set by the first piece, on a primary only.
    package fileprivate(set) var offset: UInt64?
    /// Whether the last piece has ended within a record.
    package fileprivate(set) var isWithinRecord = false

    /// The reader gets only keys of this generation, from a store with this
    /// ``RDBSource/loadCount``.
    package init(_ slot: HashSlot, generation: Revision, loadCount: Int, byteLimit: Int) {
        self.slot = slot
        self.generation = generation
        self.loadCount = loadCount
        self.byteLimit = byteLimit
    }
}

extension EmbeddedKeyspace: RDBSource {
    package var loadCount: Int { partitions.withPartition(0) { $0.authority.loadCount } }

    package func read(
        _ reader: inout RDBSlotReader, into bytes: inout [UInt8]
    ) -> RDBSlotReader.Piece {
        withPartition(of: reader.slot) { $0.read(&reader, into: &bytes) }
    }

    package func cancel(_ reader: inout RDBSlotReader) {
        guard let snapshot = reader.snapshot.take() else { return }
        withPartition(of: reader.slot) { $0.end(snapshot) }
    }
}

extension StorePartition {
    fileprivate mutating func read(
        _ reader: inout RDBSlotReader, into bytes: inout [UInt8]
    ) -> RDBSlotReader.Piece {
        guard role.isReadable, authority.loadCount == reader.loadCount,
            keeping.records[layout.tableIndex(of: reader.slot)].generation == reader.generation
        else { return .lost }
        if reader.snapshot == nil { reader.offset = effects?.sink.offset }
        if reader.snapshot == nil, keyCount(in: reader.slot) > 0 {
            reader.snapshot = snapshot(of: reader.slot, as: .rdb, byteLimit: reader.byteLimit)
        }
        guard let snapshot = reader.snapshot else {
            reader.isAtEnd = true
            return .records(keyCount: 0, byteCount: 0)
        }
        guard snapshot.state == .running else { return .lost }
        let piece = read(snapshot)
        let isRest = reader.isWithinRecord
        bytes += piece.bytes
        reader.isAtEnd = snapshot.isAtEnd
        reader.isWithinRecord = snapshot.isWithinValue
        if reader.isAtEnd { end(snapshot) }
        if isRest { return .rest }
        guard let unread = reader.isWithinRecord ? snapshot.unreadStringByteCount : 0 else {
            return .largeRecord
        }
        return .records(keyCount: piece.keyCount, byteCount: piece.bytes.count + unread)
    }
}

extension RDBFile {
    /// - Parameter expiry: In Unix milliseconds.
    static func append(_ entry: Entry, expiry: Int64?, to bytes: inout [UInt8]) {
        let output = entry.type == .string ? nil : ValueOutput(.rdb)
        output?.write(entry)
        appendHead(output?.rdbType ?? .string, expiry: expiry, to: &bytes)
        RDBString.append(entry.key, to: &bytes)
        if let output { bytes += output.bytes } else { RDBString.append(entry.value, to: &bytes) }
    }
}

extension EmbeddedKeyspace {
    /// Adds the keys of the slot as they are now, if it is served here. Clients go on meanwhile.
    /// If the slot is emptied before its end, its pieces are taken back: the file has it as empty.
    ///
    /// - Parameter flush: Is called after each piece, under no lock, and may take from the file.
    package func copyKeys<Failure>(
        of slot: HashSlot, to file: inout RDBFile,
        flush: (inout RDBFile) throws(Failure) -> Void
    ) throws(Failure) {
        var database: Database?
        let snapshot = withPartition(of: slot) { partition -> SlotSnapshot? in
            database = partition.keyspace(of: slot).database(of: slot)
            guard partition.keeping.isServed(layout.tableIndex(of: slot)),
                partition.keyCount(in: slot) > 0
            else { return nil }
            return partition.snapshot(of: slot, as: .rdb, byteLimit: RDBSlotReader.usualByteLimit)
        }
        guard let snapshot else { return }
        let start = file.end
        if let database { file.append(RDBFile.selection(of: database)) }
        let isWhole = try drain(snapshot) { piece throws(Failure) in
            file.append(piece)
            try flush(&file)
        }
        if !isWhole { file.rewind(to: start) }
    }
}
