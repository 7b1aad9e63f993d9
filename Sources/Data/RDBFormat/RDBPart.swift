/// One part of a value in an RDB file. The parts of a type say where a value ends, without decoding
/// it.
enum RDBPart: Sendable {
    /// See `RDBString`.
    case string
    /// A number, written like the length of a string.
    case length
    case bytes(Int)
    /// The score of an old sorted set: a byte with the length of its digits, or above 252 an
    /// infinity or no number.
    case digits
    /// Pairs of a kind and a value, up to kind 0. Modules write them.
    case moduleParts
    /// An element of an array: a length that says its kind, and a number of 8 bytes or a string.
    case element
    /// The head of an array, and its elements with their indexes.
    case array
    /// A length, and then so many times these parts.
    case each([RDBPart])
}

extension RDBPart {
    /// What modules attach to the next key, from Redis 8.6 on: each has a name of four bytes.
    static let keyMetadata: [RDBPart] = [.each([.bytes(4), .moduleParts])]
}

extension RDBType {
    /// - Parameter version: Of the file. Valkey gives numbers from 22 on to other types.
    func parts(version: UInt16) -> [RDBPart] {
        if version >= Self.firstValkeyVersion, self == .hashExpiring {
            return [.each([.string, .string, .bytes(8)])]
        }
        return switch self {
        case .string, .hashZipmap, .listZiplist, .setIntset, .sortedSetZiplist, .hashZiplist,
            .hashListpack, .sortedSetListpack, .setListpack, .hashExpiringListpack:
            [.string]
        case .list, .set, .listQuicklist: [.each([.string])]
        case .sortedSet: [.each([.string, .digits])]
        case .sortedSet2: [.each([.string, .bytes(8)])]
        case .hash: [.each([.string, .string])]
        case .listQuicklist2: [.each([.length, .string])]
        case .hashExpiring: [.each([.length, .string, .string])]
        case .hashExpiring2: [.bytes(8), .each([.length, .string, .string])]
        case .hashExpiringListpack2: [.bytes(8), .string]
        case .module, .module2: [.length, .moduleParts]
        case .stream: Self.streamParts(counters: 3, groupCounters: 2, consumerTimes: 8)
        case .stream2: Self.streamParts(counters: 8, groupCounters: 3, consumerTimes: 8)
        case .stream3: Self.streamParts(counters: 8, groupCounters: 3, consumerTimes: 16)
        case .stream4:
            Self.streamParts(counters: 8, groupCounters: 3, consumerTimes: 16) + Self.producerParts
        case .stream5:
            Self.streamParts(
                counters: 8, groupCounters: 3, consumerTimes: 16, groupEnd: [.each([.bytes(16)])])
                + Self.producerParts
        case .array: [.array]
        }
    }

    /// Two settings, the producers of a stream with the ids that they have used, and two counters.
    static let producerParts: [RDBPart] = [
        .length, .length, .each([.string, .each([.string, .length, .length])]), .length, .length,
    ]

    /// The entries, some counters, and the groups. A group has a name, counters, the entries that
    /// are not acknowledged, and its consumers.
    private static func streamParts(
        counters: Int, groupCounters: Int, consumerTimes: Int, groupEnd: [RDBPart] = []
    ) -> [RDBPart] {
        let consumer: [RDBPart] = [.string, .bytes(consumerTimes), .each([.bytes(16)])]
        let group: [RDBPart] =
            [.string] + Array(repeating: .length, count: groupCounters)
            + [.each([.bytes(24), .length]), .each(consumer)] + groupEnd
        return [.each([.string, .string])] + Array(repeating: .length, count: counters)
            + [.each(group)]
    }
}

extension RDBReader {
    /// Skips parts of a type that this store keeps. Nothing is decompressed.
    ///
    /// - Parameter uncompressed: Grows by the sizes that compressed strings claim.
    mutating func skip(_ parts: [RDBPart], uncompressed: inout Int) throws(ValuePayloadError) {
        for part in parts {
            switch part {
            case .string:
                if case .compressed(_, let count) = try encodedString() { uncompressed += count }
            case .length: _ = try length()
            case .bytes(let count): _ = try take(count)
            case .digits:
                let count = Int(try byte())
                _ = try take(count < 253 ? count : 0)
            case .each(let parts):
                for _ in 0..<(try count()) { try skip(parts, uncompressed: &uncompressed) }
            case .moduleParts, .element, .array: throw .badFormat
            }
        }
    }
}
