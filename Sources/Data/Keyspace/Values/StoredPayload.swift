// Payloads of the values of this store. `ValuePayload.swift` has the format.

package import RDBFormat

extension ValuePayload {
    /// The payload of an entry's value.
    ///
    /// - Parameter isForNode: See ``ValueOutput/isForNode``.
    static func dump(_ entry: Entry, isForNode: Bool = false) -> [UInt8] {
        guard entry.type != .string else { return dump(entry.value) }
        return dump { output in
            output.isForNode = isForNode
            output.write(entry)
        }
    }

    /// The payload of the collection that `write` writes.
    static func dump(_ write: (ValueOutput) -> Void) -> [UInt8] {
        let output = ValueOutput(.rdb)
        output.bytes.append(0)
        write(output)
        var bytes = output.take()
        bytes[0] = output.rdbType.rawValue
        let isNewer = output.rdbType == .hashExpiring2 || output.rdbType == .stream3
        seal(&bytes, isNewer ? fieldExpiryVersion : version)
        return bytes
    }

    /// Validates a payload.
    ///
    /// - Returns: The type of its value, and the bytes of a string.
    package static func value(
        in payload: UnsafeRawBufferPointer
    ) throws(ValuePayloadError) -> (type: ValueType, bytes: [UInt8]) {
        let value = try decode(payload, ValueContext(seed: HashSeed(low: 0, high: 0)))
        guard case .packed(.string, let bytes) = value else { return (value.type, []) }
        return (.string, bytes)
    }

    /// Validates a payload, and returns the memory that its value takes in a store, in bytes.
    package static func storedByteCount(
        of payload: UnsafeRawBufferPointer
    ) throws(ValuePayloadError) -> Int {
        try decode(payload, ValueContext(seed: HashSeed(low: 0, high: 0))).byteCount
    }

    /// The value in a payload, in the form in which the store keeps it.
    static func decode(
        _ payload: UnsafeRawBufferPointer, _ context: ValueContext
    ) throws(ValuePayloadError) -> StoredValue {
        try read(payload) { type, reader throws(ValuePayloadError) in
            try ValueType(type.kind).codec.decode(type, &reader, context)
        }
    }
}

extension ValueBuilder {
    init(_ context: ValueContext, expectedCount: Int) { self.init(context) }

    /// Reads a whole value. It must have elements, and no name twice.
    static func decode(
        _ type: RDBType, _ reader: inout RDBReader, _ context: ValueContext
    ) throws(ValuePayloadError) -> StoredValue {
        var decoder = try ElementDecoder(type, &reader)
        // A damaged payload may state any count, and must still be refused quickly.
        var builder = Self(context, expectedCount: min(decoder.unreadPartCount, 1 << 20))
        while !decoder.isAtEnd {
            try decoder.readPart(&reader) { element throws(ValuePayloadError) in
                guard builder.add(element) else { throw .badFormat }
            }
        }
        guard let value = builder.finish() else { throw .badFormat }
        return value
    }
}
