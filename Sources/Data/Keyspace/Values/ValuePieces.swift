package import RDBFormat

/// Turns the payload of a large value into commands that each add a part of it. A server executes
/// them between the commands of other clients, and no request is too long.
package struct ValuePieces {
    private enum Source {
        /// The decoder goes on at this offset of the payload's value.
        case elements(ElementDecoder, position: Int)
        case string([UInt8], position: Int)
        case snapshot(any ValueSnapshot)
        case end
    }

    /// A partition is held for about a millisecond by so many bytes of short elements.
    private static let byteLimit = 32 << 10

    /// `RESTORE` of a larger value would hold its partition for more than a few milliseconds.
    static let wholeByteLimit = 128 << 10

    /// Whether the value of the key is too large for one `RESTORE`.
    package static func areNeeded(for key: ImportedKey) -> Bool {
        key.payload?.count ?? 0 > wholeByteLimit
            || key.valueByteCount(ifAbove: wholeByteLimit) != nil
    }

    /// Whether the value is a hash with fields that expire.
    package let hasExpiringFields: Bool
    private let payload: [UInt8]
    private let output: ValueOutput
    private var source = Source.end

    /// - Throws: What `RESTORE` would refuse the head or the checksum of the payload with.
    package init(of key: [UInt8], payload: [UInt8]) throws(ValuePayloadError) {
        self.payload = payload
        let output = key.withUnsafeBytes { ValueOutput(.commands, key: $0) }
        self.output = output
        let type = try payload.withUnsafeBufferPointer { bytes throws(ValuePayloadError) in
            try ValuePayload.validatedType(of: UnsafeRawBufferPointer(bytes))
        }
        hasExpiringFields = type.hasExpiringFields
        source = try payload.withUnsafeBufferPointer { bytes throws(ValuePayloadError) in
            try Self.source(of: UnsafeRawBufferPointer(bytes), type, for: output)
        }
    }

    private static func source(
        of payload: UnsafeRawBufferPointer, _ type: RDBType, for output: ValueOutput
    ) throws(ValuePayloadError) -> Source {
        guard type.kind == .string || type.kind == .stream else {
            var reader = RDBReader(valueOf: payload)
            let decoder = try ElementDecoder(type, &reader)
            output.begin(
                ValueType(type.kind), count: 0, firstExpiry: type.hasExpiringFields ? 1 : nil)
            return .elements(decoder, position: reader.position)
        }
        switch try ValuePayload.decode(payload, ValueContext(seed: HashSeed(low: 0, high: 0))) {
        case .packed(.string, let bytes): return .string(bytes, position: 0)
        case .object(let object): return .snapshot(object.snapshot(for: output))
        case .packed(let type, let bytes):
            bytes.withUnsafeBytes { type.codec.write($0, output) }
            return .end
        }
    }

    /// Returns the next commands, or nil after the last. Together they make the value in a key that
    /// was absent. An element that the payload has twice is added once.
    package mutating func next() throws(ValuePayloadError) -> [UInt8]? {
        while output.pendingByteCount < Self.byteLimit, try write() {}
        let commands = output.take()
        return commands.isEmpty ? nil : commands
    }

    /// - Returns: False if nothing was left.
    private mutating func write() throws(ValuePayloadError) -> Bool {
        // The snapshot must have one reference, or writing it would copy it.
        var current = Source.end
        swap(&current, &source)
        switch consume current {
        case .end: return false
        case .snapshot(var snapshot): if snapshot.write(to: output) { source = .snapshot(snapshot) }
        case .string(let bytes, let position):
            let end = min(bytes.count, position + 8 * Self.byteLimit)
            bytes[position..<end].withUnsafeBytes { piece in
                output.command("APPEND") { $0.add(piece) }
            }
            if end < bytes.count { source = .string(bytes, position: end) }
        case .elements(let decoder, let position):
            source = try payload.withUnsafeBufferPointer { [output] all throws(ValuePayloadError) in
                var reader = RDBReader(valueOf: UnsafeRawBufferPointer(all))
                _ = try reader.take(position)
                return try Self.write(decoder, &reader, to: output)
            }
        }
        return true
    }

    private static func write(
        _ decoder: ElementDecoder, _ reader: inout RDBReader, to output: ValueOutput
    ) throws(ValuePayloadError) -> Source {
        var decoder = decoder
        while !decoder.isAtEnd, output.pendingByteCount < byteLimit {
            try decoder.readPart(&reader) { element in
                // Valkey has later times than `HPEXPIREAT` takes here.
                var element = element
                element.expiry = element.expiry.map { min($0, ExpiryIndex.timeLimit) }
                output.add(element)
            }
        }
        guard decoder.isAtEnd else { return .elements(decoder, position: reader.position) }
        guard reader.isAtEnd else { throw .badFormat }
        return .end
    }
}
