// A stream in an RDB file. `n` is a number in the form of a length, `id` two of them, `raw id` 16
// big-endian bytes and `time` 8 little-endian ones. A number in brackets is the first version of
// the layout that has the part: types 15, 19, 21, 26 and 27 are versions 1 to 5.
//
//     n nodes       each: a string with a raw id, the node's base; a string with a listpack
//     n length, last id
//     [2] first id, max deleted id, n entries added
//     n groups      each: name, last delivered id, [2] n entries read
//                   n pending     each: raw id, delivery time, n deliveries
//                   n consumers   each: name, seen time, [3] active time, n raw ids
//                   [5] n raw ids of pending entries that `XNACK` has taken from their consumers
//     [4] n, n, n producers, each: name, n requests, each: string, id; then n, n
//
// The items of a node's listpack:
//
//     live entries, deleted entries, shared names, each name, 0
//     each entry: flags, milliseconds and sequence minus those of the base, [fields],
//                 values or names and values, the number of these items

import RESPCodec

private enum EntryFlag {
    static let deleted: Int64 = 1
    static let sharesNames: Int64 = 2
}

extension ValueCodec {
    static let stream = ValueCodec(
        write: { _, _ in preconditionFailure("no stream is packed") },
        encoding: { _ in preconditionFailure("no stream is packed") },
        decode: { (type, reader, _) throws(ValuePayloadError) in
            var decoder = StreamDecoder(type)
            return .object(StreamObject(try decoder.decode(&reader)))
        })
}

extension Listpack {
    /// The bytes of a number as an item.
    static func byteCount(of number: Int64) -> Int {
        switch number {
        case 0..<0x80: 2
        case -0x1000..<0x1000: 3
        case -0x8000..<0x8000: 4
        case -0x80_0000..<0x80_0000: 5
        case -0x8000_0000..<0x8000_0000: 6
        default: 10
        }
    }

    /// The bytes of a string as an item. It is exact up to 2 MiB.
    @inline(__always)
    static func byteCount(of string: UnsafeRawBufferPointer) -> Int {
        if let number = parseDecimal(string) { return byteCount(of: number) }
        let size = string.count + (string.count < 1 << 6 ? 1 : string.count < 1 << 12 ? 2 : 5)
        return size + (size < 0x80 ? 1 : size < 0x3FFF ? 2 : 3)
    }
}

// MARK: Writing

extension StreamID {
    func appendNumbers(to bytes: inout [UInt8]) {
        RDBString.appendNumber(milliseconds, to: &bytes)
        RDBString.appendNumber(sequence, to: &bytes)
    }

    func appendRaw(to bytes: inout [UInt8]) {
        withUnsafeBytes(of: (milliseconds.bigEndian, sequence.bigEndian)) { bytes += $0 }
    }
}

extension StreamChunk {
    func appendNode(to bytes: inout [UInt8]) {
        var node = ListpackWriter()
        node.add(Int64(count))
        node.add(0)
        read { reader in
            node.add(Int64(reader.nameCount))
            for name in reader.names { node.add(name) }
            node.add(0)
            for entry in reader {
                let (fieldCount, sharesNames) = (Int64(entry.fieldCount), entry.sharedNames != nil)
                node.add(sharesNames ? EntryFlag.sharesNames : 0)
                node.add(Int64(bitPattern: entry.id.milliseconds &- base.milliseconds))
                node.add(Int64(bitPattern: entry.id.sequence &- base.sequence))
                if !sharesNames { node.add(fieldCount) }
                for string in entry.body { node.add(string) }
                node.add(sharesNames ? fieldCount + 3 : 2 * fieldCount + 4)
            }
        }
        RDBString.appendLength(16, to: &bytes)
        base.appendRaw(to: &bytes)
        node.finish().withUnsafeBytes { RDBString.append($0, to: &bytes) }
    }
}

// MARK: Reading

extension RDBReader {
    fileprivate mutating func streamID() throws(ValuePayloadError) -> StreamID {
        StreamID(try length(), try length())
    }

    fileprivate mutating func rawStreamID() throws(ValuePayloadError) -> StreamID {
        StreamID(try bigEndian(UInt64.self), try bigEndian(UInt64.self))
    }
}

/// Reads and validates a stream. It drops what Redis 7.0 does not have: the active times of
/// consumers, and the requests that producers have made with `XADD … IDMP`.
private struct StreamDecoder {
    /// A copy sends each entry as one `XADD`, so an entry must fit the arguments of a request.
    private static let fieldLimit: Int64 = (1 << 19) - 2

    private let version: Int
    private var stream = StreamValue()
    /// Of the last entry that is not deleted.
    private var previousID = StreamID.zero
    /// Of the current node, and of its current entry, as a ``Pack``.
    private var names: [UInt8] = []
    private var body: [UInt8] = []
    /// Bytes of entries in the last chunk; nil until the current node has a chunk.
    private var chunkByteCount: Int?

    init(_ type: RDBType) {
        version = [.stream, .stream2, .stream3, .stream4, .stream5].firstIndex(of: type)! + 1
    }

    mutating func decode(_ reader: inout RDBReader) throws(ValuePayloadError) -> StreamValue {
        for _ in 0..<(try reader.count()) {
            let base = try reader.encodedString().withBytes { key throws(ValuePayloadError) in
                guard key.count == 16 else { throw .badFormat }
                var reader = RDBReader(key)
                return try reader.rawStreamID()
            }
            try reader.encodedString().withBytes { node throws(ValuePayloadError) in
                try readNode(node, base: base)
            }
        }
        try readCounters(&reader)
        for _ in 0..<(try reader.count()) {
            let group = try readGroup(&reader)
            guard stream.add(group) else { throw .badFormat }
        }
        var ignored = 0
        if version >= 4 { try reader.skip(RDBType.producerParts, uncompressed: &ignored) }
        return stream
    }

    private mutating func readNode(
        _ bytes: UnsafeRawBufferPointer, base: StreamID
    ) throws(ValuePayloadError) {
        var node = try Listpack(bytes)
        var (live, deleted) = (try node.integer(), try node.integer())
        let nameCount = try Self.fieldCount(&node)
        try Self.pack(nameCount, of: &node, into: &names)
        guard try node.integer() == 0 else { throw .badFormat }
        var (entryCount, id) = (0, base)
        chunkByteCount = nil
        while !node.isAtEnd {
            let flags = try node.integer()
            entryCount += 1
            id = StreamID(
                base.milliseconds &+ UInt64(bitPattern: try node.integer()),
                base.sequence &+ UInt64(bitPattern: try node.integer()))
            let hasNames = flags & EntryFlag.sharesNames == 0
            let stringCount = hasNames ? 2 * (try Self.fieldCount(&node)) : nameCount
            try Self.pack(stringCount, of: &node, into: &body)
            guard try node.integer() == stringCount + (hasNames ? 4 : 3) else { throw .badFormat }
            guard flags & EntryFlag.deleted == 0 else {
                deleted &-= 1
                continue
            }
            guard id > previousID, id >= base else { throw .badFormat }
            live &-= 1
            append(id, base: base, hasNames: hasNames)
        }
        guard live == 0, deleted == 0 else { throw .badFormat }
        guard chunkByteCount != nil else { return }
        stream.entries.adoptSize(ofNode: bytes.count, entryCount: entryCount, lastID: id)
    }

    /// A node becomes one chunk, or several if it is large. Each of them repeats the names, so it
    /// takes at least as many bytes of entries. Otherwise a small payload could fill the memory.
    private mutating func append(_ id: StreamID, base: StreamID, hasNames: Bool) {
        if (chunkByteCount ?? .max) > max(StreamChunk.byteLimit, names.count) - body.count {
            let start = base > previousID ? base : id
            names.withUnsafeBytes { stream.entries.beginChunk(at: start, names: PackedStrings($0)) }
            chunkByteCount = 0
        }
        body.withUnsafeBytes {
            stream.entries.append(id, body: PackedStrings($0), hasNames: hasNames)
        }
        chunkByteCount? += body.count + 3
        previousID = id
    }

    private static func fieldCount(_ node: inout Listpack) throws(ValuePayloadError) -> Int64 {
        let count = try node.integer()
        guard 1...fieldLimit ~= count else { throw .badFormat }
        return count
    }

    private static func pack(
        _ count: Int64, of node: inout Listpack, into bytes: inout [UInt8]
    ) throws(ValuePayloadError) {
        bytes.removeAll(keepingCapacity: true)
        for _ in 0..<count { try node.next().withBytes { Pack.append($0, to: &bytes) } }
    }

    private mutating func readCounters(_ reader: inout RDBReader) throws(ValuePayloadError) {
        let length = try reader.length()
        stream.lastID = try reader.streamID()
        stream.entriesAdded = length
        if version >= 2 {
            // The first id follows from the entries.
            _ = try reader.streamID()
            stream.maxDeletedID = try reader.streamID()
            stream.entriesAdded = try reader.length()
        }
        guard length == UInt64(stream.entries.count), stream.entriesAdded >= length,
            stream.lastID >= previousID
        else { throw .badFormat }
    }

    private func readGroup(_ reader: inout RDBReader) throws(ValuePayloadError) -> ConsumerGroup {
        let (name, id) = (try reader.string(), try reader.streamID())
        let entriesRead =
            version >= 2
            ? Int64(bitPattern: try reader.length()) : stream.progress.entriesAdded(through: id)
        var group = ConsumerGroup(name: name, lastDeliveredID: id, entriesRead: entriesRead)
        var pending = try PendingOwners(&reader)
        for _ in 0..<(try reader.count()) {
            let (name, seenTime) = (try reader.string(), try reader.time())
            if version >= 3 { _ = try reader.time() }
            let count = group.consumers.count
            name.withUnsafeBytes { _ = group.touchConsumer($0, at: seenTime) }
            guard group.consumers.count > count else { throw .badFormat }
            try pending.readIDs(of: name, &reader)
        }
        // Entries without a consumer go to the consumer with the empty name, as Redis shows them.
        if version >= 5 { try pending.readIDs(of: [], &reader) }
        try pending.assign(in: &group)
        return group
    }
}

/// Finds the owner of each pending entry of a group. Each must have exactly one.
private struct PendingOwners {
    private var entries: [(entry: PendingEntry, owner: Int?)] = []
    private var owners: [[UInt8]] = []

    init(_ reader: inout RDBReader) throws(ValuePayloadError) {
        for _ in 0..<(try reader.count()) {
            let entry = PendingEntry(
                id: try reader.rawStreamID(), deliveryTime: try reader.time(),
                deliveryCount: Int64(bitPattern: try reader.length()))
            if let last = entries.last, last.entry.id >= entry.id { throw .badFormat }
            entries.append((entry, nil))
        }
    }

    mutating func readIDs(of owner: [UInt8], _ reader: inout RDBReader) throws(ValuePayloadError) {
        for _ in 0..<(try reader.count()) {
            let id = try reader.rawStreamID()
            let index = entries.lowerBound { $0.entry.id >= id }
            guard index < entries.count, entries[index].entry.id == id, entries[index].owner == nil
            else { throw .badFormat }
            entries[index].owner = owners.count
        }
        owners.append(owner)
    }

    func assign(in group: inout ConsumerGroup) throws(ValuePayloadError) {
        for (entry, owner) in entries {
            guard let owner else { throw .badFormat }
            let consumer = owners[owner].withUnsafeBytes {
                group.consumers.index(named: $0) ?? group.touchConsumer($0, at: 0)
            }
            group.assign(entry, to: consumer)
        }
    }
}
