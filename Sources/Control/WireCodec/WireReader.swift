/// Reads values from a borrowed buffer, and never reads past its end. The conventions of the format
/// are at the top of `WireCodec.swift`.
///
/// Valid only as long as the buffer it was made from; ``read(_:_:)`` keeps that scope.
package struct WireReader {
    private let buffer: UnsafeRawBufferPointer
    /// The offset at which the current length-prefixed record ends, or the end of the buffer
    /// outside a record.
    private var end: Int
    /// The largest value that this reader accepts for a counter, such as a Raft term or log index.
    package var counterLimit = WireLimit.counter
    /// Number of the highest ``FeatureLevel`` that this reader knows. Tests lower it, to read as an
    /// older version does.
    package var level = Int.max
    /// The format version of the file that holds the value, for layouts that differ by version.
    package var version = Int.max
    /// Bytes consumed so far.
    package private(set) var offset = 0
    /// Whether the bytes have the layout of another version, so that encoding the value again
    /// would give other bytes: later fields were skipped, or an earlier layout was converted.
    package var hasOtherLayout = false

    package init(_ buffer: UnsafeRawBufferPointer) {
        self.buffer = buffer
        end = buffer.count
    }

    /// Decodes bytes that hold one value and nothing else.
    package static func read<Value>(
        _ bytes: [UInt8], _ decode: (inout WireReader) throws(WireError) -> Value
    ) throws(WireError) -> Value {
        try bytes.withUnsafeBufferPointer { (buffer) throws(WireError) in
            try read(UnsafeRawBufferPointer(buffer), decode)
        }
    }

    /// Decodes a buffer that holds one value and nothing else.
    package static func read<Value>(
        _ buffer: UnsafeRawBufferPointer,
        _ decode: (inout WireReader) throws(WireError) -> Value
    ) throws(WireError) -> Value {
        var reader = WireReader(buffer)
        let value = try decode(&reader)
        try reader.finish()
        return value
    }

    /// The number of unread bytes in the current record.
    package var remaining: Int { end - offset }

    /// Reads the fields of a record and skips those that this version does not know.
    package mutating func record<Value>(
        _ field: StaticString, _ decode: (inout WireReader) throws(WireError) -> Value
    ) throws(WireError) -> Value {
        let count = Int(try uint32(field))
        guard count <= remaining else {
            throw error(field, .truncated(needed: count, available: remaining))
        }
        let outerEnd = end
        end = offset + count
        let value = try decode(&self)
        skipRest()
        end = outerEnd
        return value
    }

    /// Passes over the fields of a newer version, up to the end of the present record.
    package mutating func skipRest() {
        if remaining > 0 { hasOtherLayout = true }
        offset = end
    }

    /// Whether the record ends here, before a field that an earlier version did not write.
    package mutating func endsEarly() -> Bool { isEarlierLayout(if: remaining == 0) }

    /// Returns `condition`, which says whether the next bytes have an earlier version's layout, and
    /// notes it in ``hasOtherLayout``.
    package mutating func isEarlierLayout(if condition: Bool) -> Bool {
        if condition { hasOtherLayout = true }
        return condition
    }

    /// Whether `decode` could read the next bytes. Consumes nothing.
    package func canRead(_ decode: (inout WireReader) throws(WireError) -> Void) -> Bool {
        var ahead = self
        return (try? decode(&ahead)) != nil
    }

    /// Refuses a record that ends with optional fields at their default values, because a writer
    /// omits those. They are allowed if fields of a later version follow them.
    package func refuseDefaults(_ field: StaticString, _ areDefaults: Bool) throws(WireError) {
        guard areDefaults, remaining == 0 else { return }
        throw error(
            field,
            .malformed(
                """
                the record ends with optional fields that contain only default values and must be \
                omitted
                """))
    }

    /// Refuses bytes after the end of the message.
    package func finish() throws(WireError) {
        guard remaining == 0 else { throw error("end", .trailing(remaining)) }
    }

    /// Makes an error about the field that starts at `offset`, by default the next byte.
    package func error(
        _ field: StaticString, _ reason: WireError.Reason, at offset: Int? = nil
    ) -> WireError {
        WireError(field: field, offset: offset ?? self.offset, reason: reason)
    }

    // MARK: Numbers

    package mutating func uint8(_ field: StaticString) throws(WireError) -> UInt8 {
        try fixed(field)
    }

    package mutating func uint16(_ field: StaticString) throws(WireError) -> UInt16 {
        try fixed(field)
    }

    package mutating func uint32(_ field: StaticString) throws(WireError) -> UInt32 {
        try fixed(field)
    }

    package mutating func uint64(_ field: StaticString) throws(WireError) -> UInt64 {
        try fixed(field)
    }

    package mutating func bool(_ field: StaticString) throws(WireError) -> Bool {
        switch try uint8(field) {
        case 0: return false
        case 1: return true
        case let other:
            throw error(field, .malformed("\(other) is neither 0 nor 1"), at: offset - 1)
        }
    }

    /// Reads a varint, and refuses every encoding but the shortest. Use ``counter(_:)`` for a
    /// number that will be incremented.
    package mutating func varint(_ field: StaticString) throws(WireError) -> UInt64 {
        let start = offset
        var value: UInt64 = 0
        for position in 0..<10 {
            let byte = try uint8(field)
            // The tenth byte holds bit 63 alone.
            if position == 9, byte > 1 {
                throw error(field, .malformed("the number exceeds 64 bits"), at: start)
            }
            value |= UInt64(byte & 0x7F) << UInt64(7 * position)
            guard byte & 0x80 == 0 else { continue }
            if byte == 0, position > 0 {
                throw error(
                    field,
                    .malformed("the number is encoded with more bytes than necessary"),
                    at: start)
            }
            return value
        }
        throw error(field, .malformed("the number exceeds 64 bits"), at: start)
    }

    package mutating func signedVarint(_ field: StaticString) throws(WireError) -> Int64 {
        let value = try varint(field)
        return Int64(bitPattern: value >> 1) ^ -Int64(bitPattern: value & 1)
    }

    /// Reads a varint, and refuses one above `limit`.
    package mutating func number(
        _ field: StaticString, limit: Int
    ) throws(WireError) -> Int {
        let start = offset
        let value = try varint(field)
        guard value <= UInt64(limit) else {
            throw error(field, .tooLarge(value, limit: limit), at: start)
        }
        return Int(value)
    }

    /// Reads the element count of a list. Refuses a count above the limit, or above what the
    /// remaining bytes can hold.
    package mutating func count(
        _ field: StaticString, limit: Int, elementByteCountMin: Int = 1
    ) throws(WireError) -> Int {
        let count = try number(field, limit: limit)
        let (needed, overflows) = count.multipliedReportingOverflow(by: elementByteCountMin)
        guard !overflows, needed <= remaining else {
            throw error(
                field, .truncated(needed: overflows ? .max : needed, available: remaining))
        }
        return count
    }

    // MARK: Bytes

    package mutating func raw(_ field: StaticString, count: Int) throws(WireError) -> [UInt8] {
        [UInt8](try slice(field, count: count))
    }

    package mutating func counted(
        _ field: StaticString, limit: Int
    ) throws(WireError) -> [UInt8] {
        let count = try number(field, limit: limit)
        return try raw(field, count: count)
    }

    /// Reads a length-prefixed string of at most `limit` bytes of UTF-8.
    package mutating func text(
        _ field: StaticString, limit: Int
    ) throws(WireError) -> String {
        let start = offset
        let count = try number(field, limit: limit)
        let bytes = try slice(field, count: count)
        guard let text = String(validating: bytes, as: UTF8.self) else {
            throw error(field, .malformed("not UTF-8"), at: start)
        }
        return text
    }

    /// Returns the next bytes without copying them. They are valid as long as the buffer is.
    package mutating func slice(
        _ field: StaticString, count: Int
    ) throws(WireError) -> UnsafeRawBufferPointer {
        guard count <= remaining else {
            throw error(field, .truncated(needed: count, available: remaining))
        }
        let slice = UnsafeRawBufferPointer(rebasing: buffer[offset..<offset + count])
        offset += count
        return slice
    }

    @inline(__always)
    private mutating func fixed<Number: FixedWidthInteger & BitwiseCopyable>(
        _ field: StaticString
    ) throws(WireError) -> Number {
        let size = MemoryLayout<Number>.size
        guard size <= remaining else {
            throw error(field, .truncated(needed: size, available: remaining))
        }
        let value = buffer.loadUnaligned(fromByteOffset: offset, as: Number.self)
        offset += size
        return Number(littleEndian: value)
    }
}
