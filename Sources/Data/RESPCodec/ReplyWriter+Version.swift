// The types whose form depends on the protocol (https://github.com/redis/redis-specifications,
// RESP3): each RESP2 form is the one that Redis falls back to.

extension ReplyWriter {
    package mutating func null() {
        raw(version == .two ? "$-1\r\n" : "_\r\n")
    }

    /// The absence of an aggregate. RESP3 has one null for everything.
    package mutating func nullArray() {
        raw(version == .two ? "*-1\r\n" : "_\r\n")
    }

    /// Header of an array; `count` values follow.
    package mutating func array(_ count: Int) {
        putNumberLine(UInt8(ascii: "*"), Int64(count))
    }

    /// Header of a map; `count` pairs follow, key first. RESP2: an array of twice as many values.
    package mutating func map(_ count: Int) {
        version == .two
            ? array(2 * count) : putNumberLine(UInt8(ascii: "%"), Int64(count))
    }

    /// Header of a set; `count` distinct values follow. RESP2: an array.
    package mutating func set(_ count: Int) {
        version == .two ? array(count) : putNumberLine(UInt8(ascii: "~"), Int64(count))
    }

    /// Header of an out-of-band message; `count` values follow. RESP2: an array.
    package mutating func push(_ count: Int) {
        version == .two ? array(count) : putNumberLine(UInt8(ascii: ">"), Int64(count))
    }

    /// RESP2: 1 or 0.
    package mutating func boolean(_ value: Bool) {
        switch version {
        case .two: integer(value ? 1 : 0)
        case .three: raw(value ? "#t\r\n" : "#f\r\n")
        }
    }

    /// The fewest digits that read back as the value, as in Redis. RESP2: a bulk string.
    package mutating func double(_ value: Double) {
        withDoubleText(value) { double(text: $0) }
    }

    /// A finite value with 17 decimal places, without trailing zeros. RESP2: a bulk string.
    package mutating func double(fixed value: Double) {
        withFixedText(value) { double(text: $0) }
    }

    private mutating func double(text: UnsafeRawBufferPointer) {
        guard version == .three else { return bulk(text) }
        guard admitsString() else { return }
        reserve(text.count + 3)
        put(UInt8(ascii: ","))
        put(text.baseAddress!, count: text.count)
        putLineEnd()
    }

    /// Text for people, with its format (`txt` or `mkd`). RESP2: a bulk string.
    package mutating func verbatim(_ text: String, format: StaticString = "txt") {
        var text = text
        text.withUTF8 { verbatim(UnsafeRawBufferPointer($0), format: format) }
    }

    package mutating func verbatim(_ text: UnsafeRawBufferPointer, format: StaticString = "txt") {
        precondition(format.utf8CodeUnitCount == 3, "format \(format) is not of three bytes")
        guard version == .three else { return bulk(text) }
        guard admitsString() else { return }
        putNumberLine(UInt8(ascii: "="), Int64(text.count + 4))
        reserve(text.count + 6)
        put(format.utf8Start, count: 3)
        put(UInt8(ascii: ":"))
        if let source = text.baseAddress { put(source, count: text.count) }
        putLineEnd()
    }
}
