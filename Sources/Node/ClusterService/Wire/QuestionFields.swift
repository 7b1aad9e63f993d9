// The field types that questions and answers share. A writer clamps numbers and truncates texts to
// the reader's limits, because an answer that cannot be decoded counts as no answer at all.

import EmberCluster
import WireCodec

enum AnswerLimit {
    /// The largest count of keys or bytes. A sum over ``ClusterState/nodeLimit`` nodes cannot
    /// overflow.
    static let amount = 1 << 48
    /// The longest duration in milliseconds. Its nanoseconds still fit into 64 bits.
    static let milliseconds = Int.max / 1_000_000
    /// The maximum size in bytes of a name, or of a sentence for the operator.
    static let textByteCount = 4 << 10
    /// The maximum number of descriptions of what an import leaves out. That many texts fill half
    /// of an answer.
    static let leftOutCount = 256
    /// The maximum number of buckets in a latency histogram: one for each power of two.
    static let bucketCount = 64
}

extension WireWriter {
    mutating func amount(_ value: Int, limit: Int = AnswerLimit.amount) {
        varint(UInt64(min(max(value, 0), limit)))
    }

    mutating func optionalAmount(_ value: Int?) {
        bool(value != nil)
        if let value { amount(value) }
    }

    mutating func real(_ value: Double) { uint64(value.bitPattern) }

    mutating func shortText(_ value: String, limit: Int = AnswerLimit.textByteCount) {
        guard value.utf8.count > limit else { return text(value) }
        // Leave three bytes of room, because a split character becomes U+FFFD, which takes three
        // bytes.
        text(String(decoding: value.utf8.prefix(limit - 3), as: UTF8.self))
    }

    mutating func optionalShortText(_ value: String?) {
        bool(value != nil)
        if let value { shortText(value) }
    }
}

extension WireReader {
    mutating func amount(_ field: StaticString) throws(WireError) -> Int {
        try number(field, limit: AnswerLimit.amount)
    }

    mutating func optionalAmount(_ field: StaticString) throws(WireError) -> Int? {
        try bool(field) ? amount(field) : nil
    }

    /// Reads a floating-point number. It rejects negative numbers, and those that JSON cannot show:
    /// infinity and NaN.
    mutating func real(_ field: StaticString, limit: Int = AnswerLimit.amount) throws(WireError)
        -> Double
    {
        let number = Double(bitPattern: try uint64(field))
        guard number >= 0, number <= Double(limit) else {
            throw error(field, .malformed("\(number) is out of range"))
        }
        return number
    }

    mutating func shortText(_ field: StaticString) throws(WireError) -> String {
        try text(field, limit: AnswerLimit.textByteCount)
    }

    mutating func optionalShortText(_ field: StaticString) throws(WireError) -> String? {
        try optionalText(field, limit: AnswerLimit.textByteCount)
    }

    mutating func optionalDatabase() throws(WireError) -> Database? {
        guard let slot = try optional("database", as: HashSlot.self) else { return nil }
        return Database(slot)
    }
}
