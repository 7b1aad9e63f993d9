// Lists, sets, hashes and sorted sets in every encoding of Redis 2.6 to 8.8 and of Valkey 9. A
// value is a row of parts. A part is one element, or one string with packed elements.
// `RDBType.parts(version:)` has the layouts.

import RESPCodec

/// An item of a list, a member of a set or of a sorted set, or a field of a hash. It borrows its
/// bytes.
package struct Element {
    /// The item, the member, or the name of the field.
    package var name: UnsafeRawBufferPointer
    /// Of a field.
    package var value: UnsafeRawBufferPointer
    /// Of a member of a sorted set.
    package var score: Double
    /// Of a field, in Unix milliseconds.
    package var expiry: Int64?

    /// Only the name is needed for an item of a list or a member of a set.
    @inlinable
    package init(
        _ name: UnsafeRawBufferPointer,
        value: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0),
        score: Double = 0, expiry: Int64? = nil
    ) {
        self.name = name
        self.value = value
        self.score = score
        self.expiry = expiry
    }
}

/// Reads the elements of one value, part by part.
package struct ElementDecoder {
    /// The bytes of the element are valid during the call.
    package typealias Visitor = (Element) throws(ValuePayloadError) -> Void

    private let type: RDBType
    /// Each part of a set, a hash or a sorted set has at least one element.
    package private(set) var unreadPartCount = 1
    /// Redis 7.4 and later state the expiry of a field from this time on, counting from 1.
    private var firstExpiry: Int64 = 1

    /// Calls `visit` with each element of a whole value.
    package static func read(
        _ type: RDBType, _ reader: inout RDBReader, _ visit: Visitor
    ) throws(ValuePayloadError) {
        var decoder = try ElementDecoder(type, &reader)
        while !decoder.isAtEnd { try decoder.readPart(&reader, visit) }
    }

    /// Reads the head of the value.
    package init(_ type: RDBType, _ reader: inout RDBReader) throws(ValuePayloadError) {
        self.type = type
        if type == .hashExpiring2 || type == .hashExpiringListpack2 {
            firstExpiry = try reader.time()
        }
        switch type {
        case .list, .set, .hash, .sortedSet, .sortedSet2, .listQuicklist, .listQuicklist2,
            .hashExpiring, .hashExpiring2:
            unreadPartCount = try reader.count()
        default: break
        }
    }

    /// Whether all parts were read.
    package var isAtEnd: Bool { unreadPartCount == 0 }

    /// Calls `visit` with each element of the next part.
    package mutating func readPart(_ reader: inout RDBReader, _ visit: Visitor)
        throws(ValuePayloadError)
    {
        unreadPartCount -= 1
        switch type {
        case .list, .set: try show(reader.encodedString(), to: visit)
        case .hash: try show(reader.encodedString(), value: reader.encodedString(), to: visit)
        case .sortedSet, .sortedSet2:
            try show(reader.encodedString(), score: score(&reader), to: visit)
        case .hashExpiring, .hashExpiring2: try readExpiringField(&reader, visit)
        case .hashZipmap: try read(Zipmap.self, &reader, visit)
        case .setIntset: try read(RDBIntset.self, &reader, visit)
        case .listZiplist, .listQuicklist, .sortedSetZiplist, .hashZiplist:
            try read(Ziplist.self, &reader, visit)
        case .hashListpack, .sortedSetListpack, .setListpack, .hashExpiringListpack,
            .hashExpiringListpack2:
            try read(Listpack.self, &reader, visit)
        case .listQuicklist2:
            // A node holds one large item, or a listpack.
            switch try reader.length() {
            case 1: try show(reader.encodedString(), to: visit)
            case 2: try read(Listpack.self, &reader, visit)
            default: throw .badFormat
            }
        case .string, .module, .module2, .array, .stream, .stream2, .stream3, .stream4, .stream5:
            preconditionFailure("a \(type) has no elements")
        }
    }

    private func readExpiringField(
        _ reader: inout RDBReader, _ visit: Visitor
    ) throws(ValuePayloadError) {
        guard reader.version < RDBType.firstValkeyVersion else {
            let name = try reader.encodedString()
            let value = try reader.encodedString()
            let time = try reader.time()
            guard time >= -1 else { throw .badFormat }
            return try show(name, value: value, expiry: time < 0 ? nil : max(1, time), to: visit)
        }
        guard let distance = Int64(exactly: try reader.length()) else { throw .badFormat }
        let (time, overflow) = firstExpiry.addingReportingOverflow(distance - 1)
        guard distance == 0 || !overflow && time > 0 else { throw .badFormat }
        try show(
            reader.encodedString(), value: reader.encodedString(),
            expiry: distance == 0 ? nil : time, to: visit)
    }

    private func read<Items: PackedItems>(
        _: Items.Type, _ reader: inout RDBReader, _ visit: Visitor
    ) throws(ValuePayloadError) {
        try reader.encodedString().withBytes { bytes throws(ValuePayloadError) in
            var items = try Items(bytes)
            while !items.isAtEnd { try readElement(&items, visit) }
        }
    }

    private func readElement(
        _ items: inout some PackedItems, _ visit: Visitor
    ) throws(ValuePayloadError) {
        let name = try items.next()
        switch type.kind {
        case .sortedSet: try show(name, score: Self.score(items.next()), to: visit)
        case .hash where type.hasExpiringFields:
            let value = try items.next()
            guard let time = try items.next().integer, time >= 0 else { throw .badFormat }
            try show(name, value: value, expiry: time == 0 ? nil : time, to: visit)
        case .hash: try show(name, value: items.next(), to: visit)
        default: try show(name, to: visit)
        }
    }

    private func score(_ reader: inout RDBReader) throws(ValuePayloadError) -> Double {
        if type == .sortedSet2 { return Double(bitPattern: try reader.littleEndian(UInt64.self)) }
        switch try reader.byte() {
        case 253: return .nan
        case 254: return .infinity
        case 255: return -.infinity
        case let count: return try Self.score(.bytes(reader.take(Int(count))))
        }
    }

    private static func score(_ item: RDBString) throws(ValuePayloadError) -> Double {
        if case .integer(let number) = item { return Double(number) }
        return try item.withBytes { parseDouble($0) } ?? .nan
    }

    private func show(
        _ name: RDBString, value: RDBString = .bytes(UnsafeRawBufferPointer(start: nil, count: 0)),
        score: Double = 0, expiry: Int64? = nil, to visit: Visitor
    ) throws(ValuePayloadError) {
        guard !score.isNaN else { throw .badFormat }
        try name.withBytes { name throws(ValuePayloadError) in
            try value.withBytes { value throws(ValuePayloadError) in
                try visit(Element(name, value: value, score: score, expiry: expiry))
            }
        }
    }
}
