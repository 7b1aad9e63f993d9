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

import EmberCluster

/// Reads and validates a stream. It drops the requests that producers have made with
/// `XADD … IDMP`.
package struct StreamDecoder {
    /// The milliseconds in the high half, and the sequence in the low one.
    package typealias ID = UInt128
    /// The strings of a part are valid during the call.
    package typealias Visitor = (Part) throws(ValuePayloadError) -> Void

    /// The parts of a stream, in their order.
    package enum Part {
        case node(base: ID, sharedNames: [RDBString])
        /// An entry that is not deleted: its values, or names and values in turn.
        case entry(ID, [RDBString], hasNames: Bool)
        /// Deleted entries count here.
        case endOfNode(byteCount: Int, entryCount: Int, lastID: ID)
        case counters(lastID: ID, maxDeletedID: ID, entriesAdded: UInt64)
        case group(Group)
    }

    /// A consumer group. Times are Unix milliseconds.
    package struct Group {
        package let name: [UInt8]
        package let lastDeliveredID: ID
        /// Nil in the first version of the layout.
        package let entriesRead: Int64?
        /// Before the third version of the layout, the seen time is also the active time.
        package fileprivate(set) var consumers:
            [(name: [UInt8], seenTime: Int64, activeTime: Int64)] = []
        /// Ascending. The owner is empty for an entry that `XNACK` has taken from its consumer.
        package fileprivate(set) var pending:
            [(id: ID, deliveryTime: Int64, deliveryCount: Int64, owner: [UInt8])] = []
    }

    /// Is set in the flags of an entry that has the shared names of its node.
    package static let sharesNamesFlag: Int64 = 2
    private static let deletedFlag: Int64 = 1
    /// A copy sends each entry as one `XADD`, so an entry must fit the arguments of a request.
    private static let fieldLimit: Int64 = (1 << 19) - 2

    private let version: Int
    /// The number of entries that are not deleted, and the id of the last one.
    private var length: UInt64 = 0
    private var previousID: ID = 0
    private var strings: [RDBString] = []

    /// Calls `visit` with each part of a whole stream.
    package static func read(
        _ type: RDBType, _ reader: inout RDBReader, _ visit: Visitor
    ) throws(ValuePayloadError) {
        let types: [RDBType] = [.stream, .stream2, .stream3, .stream4, .stream5]
        var decoder = StreamDecoder(version: types.firstIndex(of: type)! + 1)
        try decoder.read(&reader, visit)
    }

    private init(version: Int) { self.version = version }

    private mutating func read(
        _ reader: inout RDBReader, _ visit: Visitor
    ) throws(ValuePayloadError) {
        for _ in 0..<(try reader.count()) {
            let base = try reader.encodedString().withBytes { key throws(ValuePayloadError) in
                guard key.count == 16 else { throw .badFormat }
                return ID(bigEndian: key.loadUnaligned(as: ID.self))
            }
            try reader.encodedString().withBytes { node throws(ValuePayloadError) in
                try readNode(node, base: base, visit)
            }
        }
        try visit(readCounters(&reader))
        var names = Set<[UInt8]>()
        for _ in 0..<(try reader.count()) {
            let group = try readGroup(&reader)
            guard names.insert(group.name).inserted else { throw .badFormat }
            try visit(.group(group))
        }
        var ignored = 0
        if version >= 4 { try reader.skip(RDBType.producerParts, uncompressed: &ignored) }
    }

    // MARK: Entries

    private mutating func readNode(
        _ bytes: UnsafeRawBufferPointer, base: ID, _ visit: Visitor
    ) throws(ValuePayloadError) {
        var node = try Listpack(bytes)
        var live = try node.integer()
        var deleted = try node.integer()
        let nameCount = try Self.fieldCount(&node)
        try readStrings(nameCount, of: &node)
        guard try node.integer() == 0 else { throw .badFormat }
        try visit(.node(base: base, sharedNames: strings))
        var entryCount = 0
        var id = base
        while !node.isAtEnd {
            let flags = try node.integer()
            entryCount += 1
            id = Self.id(
                UInt64(base >> 64) &+ UInt64(bitPattern: try node.integer()),
                UInt64(truncatingIfNeeded: base) &+ UInt64(bitPattern: try node.integer()))
            let hasNames = flags & Self.sharesNamesFlag == 0
            let stringCount = hasNames ? 2 * (try Self.fieldCount(&node)) : nameCount
            try readStrings(stringCount, of: &node)
            guard try node.integer() == stringCount + (hasNames ? 4 : 3) else { throw .badFormat }
            guard flags & Self.deletedFlag == 0 else {
                deleted &-= 1
                continue
            }
            guard id > previousID, id >= base else { throw .badFormat }
            live &-= 1
            length += 1
            previousID = id
            try visit(.entry(id, strings, hasNames: hasNames))
        }
        guard live == 0, deleted == 0 else { throw .badFormat }
        try visit(.endOfNode(byteCount: bytes.count, entryCount: entryCount, lastID: id))
    }

    private static func fieldCount(_ node: inout Listpack) throws(ValuePayloadError) -> Int64 {
        let count = try node.integer()
        guard 1...fieldLimit ~= count else { throw .badFormat }
        return count
    }

    private mutating func readStrings(
        _ count: Int64, of node: inout Listpack
    ) throws(ValuePayloadError) {
        strings.removeAll(keepingCapacity: true)
        for _ in 0..<count { strings.append(try node.next()) }
    }

    private func readCounters(_ reader: inout RDBReader) throws(ValuePayloadError) -> Part {
        guard try reader.length() == length else { throw .badFormat }
        let lastID = try Self.id(&reader)
        var maxDeletedID = ID.zero
        var entriesAdded = length
        if version >= 2 {
            // The first id follows from the entries.
            _ = try Self.id(&reader)
            maxDeletedID = try Self.id(&reader)
            entriesAdded = try reader.length()
        }
        guard entriesAdded >= length, lastID >= previousID else { throw .badFormat }
        return .counters(lastID: lastID, maxDeletedID: maxDeletedID, entriesAdded: entriesAdded)
    }

    private static func id(_ milliseconds: UInt64, _ sequence: UInt64) -> ID {
        ID(milliseconds) << 64 | ID(sequence)
    }

    private static func id(_ reader: inout RDBReader) throws(ValuePayloadError) -> ID {
        id(try reader.length(), try reader.length())
    }

    // MARK: Groups

    /// Each pending entry must have exactly one owner.
    private func readGroup(_ reader: inout RDBReader) throws(ValuePayloadError) -> Group {
        var group = Group(
            name: try reader.string(), lastDeliveredID: try Self.id(&reader),
            entriesRead: version >= 2 ? Int64(bitPattern: try reader.length()) : nil)
        for _ in 0..<(try reader.count()) {
            let id = try reader.bigEndian(ID.self)
            if let last = group.pending.last, last.id >= id { throw .badFormat }
            group.pending.append(
                (id, try reader.time(), Int64(bitPattern: try reader.length()), []))
        }
        var isOwned = [Bool](repeating: false, count: group.pending.count)
        func readIDs(of owner: [UInt8]) throws(ValuePayloadError) {
            for _ in 0..<(try reader.count()) {
                let id = try reader.bigEndian(ID.self)
                let index = group.pending.partitioningIndex { $0.id >= id }
                guard index < isOwned.count, group.pending[index].id == id, !isOwned[index] else {
                    throw .badFormat
                }
                isOwned[index] = true
                group.pending[index].owner = owner
            }
        }
        var names = Set<[UInt8]>()
        for _ in 0..<(try reader.count()) {
            let name = try reader.string()
            guard names.insert(name).inserted else { throw .badFormat }
            let seenTime = try reader.time()
            group.consumers.append((name, seenTime, version >= 3 ? try reader.time() : seenTime))
            try readIDs(of: name)
        }
        if version >= 5 { try readIDs(of: []) }
        guard !isOwned.contains(false) else { throw .badFormat }
        return group
    }
}
