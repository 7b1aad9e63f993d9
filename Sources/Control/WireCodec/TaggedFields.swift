// A record or a message can end with a tail of tagged fields, so that a new field takes one line to
// write and one to read, whatever other fields are present:
//
//   field   u8 tag, record
//
// Tags start at 1, ascend within a tail, and are never used again. A field without a value is left
// out, so a record without any has the bytes of the layout before its tail. Nothing follows the
// tail. Its reader skips the tags that it does not know.

extension WireWriter {
    /// Writes a field of the tail, unless its value is nil. Call it with ascending tags.
    package mutating func tagged(_ tag: UInt8, _ value: (some WireCodable)?) {
        if let value { record(kind: tag) { $0.value(value) } }
    }

    /// Writes a counter into the tail, unless it is nil.
    package mutating func tagged(_ tag: UInt8, counter value: UInt64?) {
        if let value { record(kind: tag) { $0.varint(value) } }
    }

    /// Writes an empty field into the tail if the flag is set.
    package mutating func tagged(_ tag: UInt8, flag isSet: Bool) {
        if isSet { record(kind: tag) { _ in } }
    }
}

extension WireReader {
    /// Reads a field of the tail; nil if it is absent. Call it with ascending tags.
    package mutating func tagged<Value: WireCodable>(
        _ tag: UInt8, _ field: StaticString, as type: Value.Type = Value.self
    ) throws(WireError) -> Value? {
        try enterField(tag, field) ? record(field) as Value : nil
    }

    /// Reads a counter of the tail; nil if it is absent.
    package mutating func taggedCounter(
        _ tag: UInt8, _ field: StaticString
    ) throws(WireError) -> UInt64? {
        guard try enterField(tag, field) else { return nil }
        return try record(field) { (reader) throws(WireError) in try reader.counter(field) }
    }

    /// Reads a flag of the tail, which is false if it is absent.
    package mutating func taggedFlag(_ tag: UInt8, _ field: StaticString) throws(WireError) -> Bool
    {
        guard try enterField(tag, field) else { return false }
        return try record(field) { _ in true }
    }

    /// Skips the fields with lower tags, and consumes this tag if it comes next.
    private mutating func enterField(
        _ tag: UInt8, _ field: StaticString
    ) throws(WireError) -> Bool {
        while remaining > 0 {
            var ahead = self
            let next = try ahead.uint8(field)
            guard next <= tag else { return false }
            self = ahead
            if next == tag { return true }
            try record(field) { _ in }
            hasOtherLayout = true
        }
        return false
    }
}
