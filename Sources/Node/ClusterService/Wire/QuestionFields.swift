// The fields that questions and answers share. A writer cuts a measurement or a text to the limit
// of its reader, because an answer that cannot be read would make its node look silent.

import EmberCluster
import WireCodec

enum AnswerLimit {
    /// Keys or bytes. A sum over ``ClusterState/nodeLimit`` nodes cannot overflow.
    static let amount = 1 << 48
    /// Bytes of a name, or of a sentence for the operator.
    static let textByteCount = 4 << 10
    /// Things that an import leaves out. So many texts fill half of an answer.
    static let leftOutCount = 256
    /// One bucket for each power of two.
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
        // A character that is cut in two is replaced by one of three bytes.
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

    /// Refuses negative numbers, and those that JSON cannot show: infinity and NaN.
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
