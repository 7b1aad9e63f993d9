// Consecutive entries of a stream, packed into one array of bytes:
//
//     names      the field names of the entry that began the chunk, as a `Pack`
//     entries    each:  varint   milliseconds, minus those of the chunk's base
//                       varint   sequence; minus that of the base if the milliseconds are equal
//                       varint   bytes of the body << 1 | whether the body has names
//                       body     a `Pack` of values, or of names and values in turn
//
// Ids are relative to the base and not to their neighbour, so a deletion only removes bytes.

import EmberCluster
import RDBFormat

/// One entry of a stream. It is valid while its chunk is being read.
struct StreamEntry {
    let id: StreamID
    /// Nil if the body has the names.
    let sharedNames: PackedStrings?
    let body: PackedStrings
    fileprivate let sharedNameCount: Int

    var fieldCount: Int {
        sharedNames == nil ? body.reduce(0) { count, _ in count + 1 } / 2 : sharedNameCount
    }

    /// Visits names and values in turn.
    @inline(__always)
    func forEachString(_ visit: (UnsafeRawBufferPointer) -> Void) {
        var names = sharedNames?.makeIterator()
        for string in body {
            if let name = names?.next() { visit(name) }
            visit(string)
        }
    }
}

/// The strings of a ``Pack`` as a sequence.
struct PackedStrings: Sequence, IteratorProtocol {
    private var pack: Pack

    init(_ bytes: UnsafeRawBufferPointer) { pack = Pack(bytes) }

    @inline(__always)
    mutating func next() -> UnsafeRawBufferPointer? { pack.isAtEnd ? nil : pack.next() }
}

/// A chunk ends where Redis would end a node, so that trimming with `~` removes the same entries.
struct StreamChunk {
    static let byteLimit = EncodingLimits.streamNodeBytesMax
    /// A search for an id walks its chunk. `XADD` stays below this number with any settings.
    static let entryLimit = 4_096

    /// No entry has a smaller id.
    let base: StreamID
    /// The id that was added last. Its entry may be deleted.
    private(set) var lastAddedID: StreamID
    private var bytes: [UInt8] = []
    private let nameCount: Int32
    private let namesEnd: Int32
    private var liveCount: Int32 = 0
    /// Redis only marks deleted entries, so these two numbers include them.
    private var addedCount: Int32 = 0
    private var listpackByteCount: Int

    /// - Parameter capacity: The expected number of bytes.
    init(base: StreamID, names: some Sequence<UnsafeRawBufferPointer>, capacity: Int) {
        var count = 0
        var nameBytes = 0
        bytes.reserveCapacity(capacity)
        for name in names {
            Pack.append(name, to: &bytes)
            nameBytes += ListpackWriter.byteCount(of: name)
            count += 1
        }
        self.base = base
        lastAddedID = base
        nameCount = Int32(count)
        namesEnd = Int32(bytes.count)
        // A listpack has 7 bytes of its own. Three small numbers stand around the names.
        listpackByteCount = 13 + ListpackWriter.byteCount(of: Int64(count)) + nameBytes
    }

    var count: Int { Int(liveCount) }
    var packedByteCount: Int { bytes.count }

    /// Whether an entry with so many bytes of names and values belongs into this chunk.
    func accepts(_ id: StreamID, byteCount: Int, limits: EncodingLimits) -> Bool {
        let bytes = limits.streamNodeBytes > 0 ? limits.streamNodeBytes : .max
        let entries = limits.streamNodeEntries > 0 ? limits.streamNodeEntries : .max
        return listpackByteCount + byteCount < min(bytes, Self.byteLimit) && addedCount < entries
            && id >= base
    }

    func hasNames(_ names: some Sequence<UnsafeRawBufferPointer>) -> Bool {
        read { reader in reader.names.elementsEqual(names) { $0.hasSameBytes(as: $1) } }
    }

    // MARK: Changes

    /// - Parameter body: Values, or names and values in turn. It is read twice.
    mutating func append(
        _ id: StreamID, body: some Sequence<UnsafeRawBufferPointer>, hasNames: Bool
    ) {
        var stringCount: Int64 = 0
        var bodyBytes = 0
        for string in body {
            stringCount += 1
            bodyBytes += Pack.byteCount(of: string.count)
            listpackByteCount += ListpackWriter.byteCount(of: string)
        }
        let elapsed = id.milliseconds - base.milliseconds
        bytes.append(varint: elapsed)
        bytes.append(varint: elapsed == 0 ? id.sequence - base.sequence : id.sequence)
        bytes.append(varint: UInt64(bodyBytes) << 1 | (hasNames ? 1 : 0))
        for string in body { Pack.append(string, to: &bytes) }
        lastAddedID = id
        liveCount += 1
        addedCount += 1
        // `StreamRDB.swift` has the layout of an entry in a listpack.
        listpackByteCount +=
            2 + ListpackWriter.byteCount(of: Int64(bitPattern: elapsed))
            + ListpackWriter.byteCount(of: Int64(bitPattern: id.sequence &- base.sequence))
            + (hasNames ? ListpackWriter.byteCount(of: stringCount / 2) : 0)
            + ListpackWriter.byteCount(of: stringCount + (hasNames ? 4 : 3))
    }

    /// Counts the deleted entries of the node that this chunk was read from.
    mutating func adoptSize(ofNode byteCount: Int, entryCount: Int, lastID: StreamID) {
        listpackByteCount = byteCount
        addedCount = Int32(entryCount)
        lastAddedID = max(lastAddedID, lastID)
    }

    /// The bytes of the entry with this id.
    func range(of id: StreamID) -> Range<Int>? {
        read { reader in
            var start = reader.position
            while let entry = reader.next(), entry.id <= id {
                if entry.id == id { return start..<reader.position }
                start = reader.position
            }
            return nil
        }
    }

    /// The bytes of the first entries.
    func range(ofFirst count: Int) -> Range<Int> {
        read { reader in
            for _ in 0..<count { _ = reader.next() }
            return Int(namesEnd)..<reader.position
        }
    }

    mutating func remove(_ range: Range<Int>, entryCount: Int) {
        bytes.removeSubrange(range)
        liveCount -= Int32(entryCount)
        if bytes.count * 4 < bytes.capacity { bytes.shrinkToFit() }
    }

    /// Gives back the room for more entries.
    mutating func seal() {
        if bytes.capacity - bytes.count > 16 + bytes.count / 16 { bytes.shrinkToFit() }
    }

    mutating func relocate(by relocation: inout Relocation) { relocation.relocate(&bytes) }

    // MARK: Reading

    @inline(__always)
    func read<Result>(_ body: (inout Reader) -> Result) -> Result {
        bytes.withUnsafeBytes { bytes in
            var reader = Reader(
                bytes: bytes, base: base, nameCount: Int(nameCount),
                names: PackedStrings(UnsafeRawBufferPointer(rebasing: bytes[..<Int(namesEnd)])),
                position: Int(namesEnd))
            return body(&reader)
        }
    }

    struct Reader: Sequence, IteratorProtocol {
        fileprivate let bytes: UnsafeRawBufferPointer
        fileprivate let base: StreamID
        let nameCount: Int
        let names: PackedStrings
        /// The offset of the next entry.
        var position: Int

        @inline(__always)
        mutating func next() -> StreamEntry? {
            guard position < bytes.count else { return nil }
            let elapsed = varint()
            let sequence = varint() &+ (elapsed == 0 ? base.sequence : 0)
            let head = Int(truncatingIfNeeded: varint())
            let body = UnsafeRawBufferPointer(
                start: bytes.baseAddress! + position, count: head &>> 1)
            position &+= body.count
            return StreamEntry(
                id: StreamID(base.milliseconds &+ elapsed, sequence),
                sharedNames: head & 1 == 0 ? names : nil, body: PackedStrings(body),
                sharedNameCount: nameCount)
        }

        @inline(__always)
        private mutating func varint() -> UInt64 {
            var number: UInt64 = 0
            var shift: UInt64 = 0
            while true {
                let byte = bytes[position]
                position &+= 1
                number |= UInt64(byte & 0x7F) &<< shift
                if byte < 0x80 { return number }
                shift &+= 7
            }
        }
    }
}
