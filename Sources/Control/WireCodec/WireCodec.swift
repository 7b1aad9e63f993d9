// The binary form of everything that crosses the bus or reaches the disk.
//
// We use our own format because messages must decode in the simulator exactly as on a socket, every
// length must be checked against a limit before a byte is allocated, and the same values (terms,
// addresses, slot ranges) are needed by the bus and by the log on disk.
//
// Conventions
//   - Fixed-width integers are little-endian.
//   - `varint` is unsigned LEB128 of at most 64 bits, in its shortest form; a longer form is
//     refused, so that a value has one encoding and equal messages are equal bytes.
//   - `bytes` and `text` are a varint length and that many bytes; text is valid UTF-8.
//   - `list` is a varint count and the elements.
//   - An optional is one byte, 0 or 1, and the value if 1.
//   - A `record` is a u32 length and that many bytes. Its reader skips the fields that it does not
//     know, which stand at the end. New fields go into a tail, as `TaggedFields.swift` describes.
//   - A type does not say its own version: the frame, datagram or file around it does.

/// A value with one binary form.
///
/// `init(from:)` reads exactly what `encode(into:)` wrote, and throws on everything else, because
/// its input may come from an attacker.
package protocol WireCodable {
    func encode(into writer: inout WireWriter)
    init(from reader: inout WireReader) throws(WireError)
}

extension WireCodable {
    /// The encoding of this value, without a frame around it.
    package var wireBytes: [UInt8] {
        var writer = WireWriter()
        encode(into: &writer)
        return writer.bytes
    }

    /// Encodes a value that will be stored or sent, and checks that it can be decoded again.
    ///
    /// Limits are checked only when bytes are read, which is too late for the log: a value beyond
    /// them would be committed, and no member could start again. So a value is read back before it
    /// is proposed.
    package func readableWireBytes() throws(WireError) -> [UInt8] {
        let bytes = wireBytes
        _ = try WireReader.read(bytes) { (reader) throws(WireError) in
            // Apply the lower limit for peers, because they will read the value too.
            reader.counterLimit = WireLimit.peerCounter
            return try Self(from: &reader)
        }
        return bytes
    }

    /// Decodes the message of a peer. Bytes after the value are ignored, because they are fields of
    /// a later version.
    package init(message bytes: [UInt8]) throws(WireError) {
        self = try WireReader.read(bytes) { (reader) throws(WireError) in
            let value = try Self(from: &reader)
            reader.skipRest()
            return value
        }
    }

    /// Decodes a value that fills the bytes exactly.
    package init(wireBytes bytes: [UInt8]) throws(WireError) {
        self = try WireReader.read(bytes) { (reader) throws(WireError) in
            try Self(from: &reader)
        }
    }
}

extension WireWriter {
    package mutating func value(_ value: some WireCodable) {
        value.encode(into: &self)
    }

    /// Writes a case of an enum: the byte that identifies it, then its associated value.
    package mutating func kind(_ kind: UInt8, _ value: some WireCodable) {
        uint8(kind)
        value.encode(into: &self)
    }

    /// Writes a case of an enum: the byte that identifies it, then its two associated values.
    mutating func kind(_ kind: UInt8, _ first: some WireCodable, _ second: some WireCodable) {
        self.kind(kind, first)
        value(second)
    }

    package mutating func kind(_ kind: UInt8, varint number: UInt64) {
        uint8(kind)
        varint(number)
    }

    package mutating func kind(_ kind: UInt8, text value: String) {
        uint8(kind)
        text(value)
    }

    mutating func kind(_ kind: UInt8, list values: some Collection<some WireCodable>) {
        uint8(kind)
        list(values)
    }

    /// Writes a record: a length prefix, then the fields that `body` writes.
    package mutating func record(_ body: (inout WireWriter) -> Void) {
        let start = count
        uint32(0)
        body(&self)
        overwrite(UInt32(count - start - 4), at: start)
    }

    /// Writes a byte that identifies an enum case or a snapshot section, then a length-prefixed
    /// record.
    mutating func record(kind: UInt8, _ body: (inout WireWriter) -> Void) {
        uint8(kind)
        record(body)
    }

    /// Writes the number of values, then each value as a length-prefixed record.
    package mutating func records(_ values: some Collection<some WireCodable>) {
        varint(UInt64(values.count))
        for value in values { record { $0.value(value) } }
    }

    package mutating func optional(_ value: (some WireCodable)?) {
        bool(value != nil)
        if let value { value.encode(into: &self) }
    }

    package mutating func optionalText(_ value: String?) {
        bool(value != nil)
        if let value { text(value) }
    }

    package mutating func optionalTime(_ milliseconds: Int64?) {
        bool(milliseconds != nil)
        if let milliseconds { signedVarint(milliseconds) }
    }

    package mutating func list(_ values: some Collection<some WireCodable>) {
        varint(UInt64(values.count))
        for value in values { value.encode(into: &self) }
    }

    /// Writes a list, using a closure to encode each element.
    package mutating func list<Element>(
        _ values: [Element], _ write: (inout WireWriter, Element) -> Void
    ) {
        varint(UInt64(values.count))
        for value in values { write(&self, value) }
    }
}

extension WireReader {
    package mutating func value<Value: WireCodable>(
        as type: Value.Type = Value.self
    ) throws(WireError) -> Value {
        try Value(from: &self)
    }

    /// Reads a length-prefixed record that holds one value.
    mutating func record<Value: WireCodable>(_ field: StaticString) throws(WireError) -> Value {
        try record(field) { (reader) throws(WireError) in try Value(from: &reader) }
    }

    /// Reads a list of length-prefixed records, as ``WireWriter/records(_:)`` writes it.
    package mutating func records<Value: WireCodable>(
        _ field: StaticString, limit: Int, of type: Value.Type = Value.self
    ) throws(WireError) -> [Value] {
        let count = try count(field, limit: limit, elementByteCountMin: 4)
        var values: [Value] = []
        values.reserveCapacity(count)
        for _ in 0..<count { values.append(try record(field)) }
        return values
    }

    package mutating func optional<Value: WireCodable>(
        _ field: StaticString, as type: Value.Type = Value.self
    ) throws(WireError) -> Value? {
        try bool(field) ? Value(from: &self) : nil
    }

    /// Reads an optional string of at most `limit` bytes of UTF-8.
    package mutating func optionalText(_ field: StaticString, limit: Int) throws(WireError)
        -> String?
    {
        try bool(field) ? text(field, limit: limit) : nil
    }

    package mutating func optionalTime(_ field: StaticString) throws(WireError) -> Int64? {
        try bool(field) ? signedVarint(field) : nil
    }

    /// - Parameters:
    ///   - limit: The most elements that a valid message has.
    ///   - elementByteCountMin: The fewest bytes of one element. A count that the remaining bytes
    ///     cannot hold is refused before anything is allocated.
    package mutating func list<Value: WireCodable>(
        _ field: StaticString, limit: Int, elementByteCountMin: Int = 1,
        of type: Value.Type = Value.self
    ) throws(WireError) -> [Value] {
        let count = try count(field, limit: limit, elementByteCountMin: elementByteCountMin)
        var values: [Value] = []
        values.reserveCapacity(count)
        for _ in 0..<count { values.append(try Value(from: &self)) }
        return values
    }
}
