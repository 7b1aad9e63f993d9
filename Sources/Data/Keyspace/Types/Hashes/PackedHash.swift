// A small hash is one byte and then a `Pack` of its fields, in the order in which they were added:
//
//     0  name, value
//     1  name, value, expiry time: empty, or Unix milliseconds in 8 bytes

import RDBFormat

/// Reads a packed hash, and says how to change it.
struct PackedHash {
    /// Setting a field needs one of these changes.
    enum Update {
        /// ``PackedHash/write(_:withExpiry:to:)`` replaces these bytes. They are empty for a new
        /// field.
        case replace(Range<Int>)
        /// The hash must first become ``PackedHash/withRoomForExpiries()``.
        case repack
        /// The hash must become a table.
        case overflow
    }

    /// Each search walks the hash. A request that names more fields than this uses a table.
    static let searchLimit = 1_024

    private let bytes: UnsafeRawBufferPointer

    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    /// The first byte of a hash.
    static func header(hasExpiries: Bool) -> UInt8 { hasExpiries ? 1 : 0 }

    /// Whether the fields have room for expiry times.
    @inline(__always) var hasExpiries: Bool { bytes[0] != 0 }
    var isEmpty: Bool { bytes.count == 1 }

    var count: Int { first { _ in false }.passed }

    var firstExpiry: Int64? {
        guard hasExpiries else { return nil }
        var first = Int64.max
        forEach { first = min(first, $0.expiry ?? .max) }
        return first == .max ? nil : first
    }

    @inline(__always)
    func forEach(_ body: (Element) -> Void) {
        _ = first { field in
            body(field)
            return false
        }
    }

    /// The first field that matches with its bytes, and the number of fields before it.
    @inline(__always)
    func first(
        where matches: (Element) -> Bool
    ) -> (field: Element?, range: Range<Int>, passed: Int) {
        var pack = Pack(bytes)
        var passed = 0
        pack.position = 1
        let hasExpiries = hasExpiries
        while !pack.isAtEnd {
            let start = pack.position
            var field = Element(pack.next(), value: pack.next())
            if hasExpiries, case let time = pack.next(), !time.isEmpty {
                field.expiry = time.loadUnaligned(as: Int64.self)
            }
            if matches(field) { return (field, start..<pack.position, passed) }
            passed &+= 1
        }
        return (nil, bytes.count..<bytes.count, passed)
    }

    @inline(__always)
    func find(_ name: UnsafeRawBufferPointer) -> (field: Element?, range: Range<Int>, passed: Int) {
        first { $0.name.hasSameBytes(as: name) }
    }

    @inline(__always)
    func update(for field: Element, limits: EncodingLimits) -> Update {
        guard max(field.name.count, field.value.count) <= limits.hashValueBytes,
            bytes.count + field.name.count + field.value.count < EncodingLimits.packedByteLimit
        else { return .overflow }
        guard hasExpiries || field.expiry == nil else { return .repack }
        let (old, range, passed) = find(field.name)
        return old != nil || passed < limits.hashEntries ? .replace(range) : .overflow
    }

    func withRoomForExpiries() -> [UInt8] {
        var result = [Self.header(hasExpiries: true)]
        forEach { Self.append($0, to: &result) }
        return result
    }

    @inline(__always)
    static func byteCount(of field: Element, withExpiry: Bool) -> Int {
        Pack.byteCount(of: field.name.count) &+ Pack.byteCount(of: field.value.count)
            &+ (!withExpiry ? 0 : field.expiry == nil ? 1 : 9)
    }

    @inline(__always)
    static func write(_ field: Element, withExpiry: Bool, to target: UnsafeMutableRawPointer) {
        let end = Pack.write(field.value, to: Pack.write(field.name, to: target))
        if withExpiry { write(expiry: field.expiry, to: end) }
    }

    static func write(expiry: Int64?, to target: UnsafeMutableRawPointer) {
        guard let expiry else { return target.storeBytes(of: 0, as: UInt8.self) }
        withUnsafeBytes(of: expiry) { _ = Pack.write($0, to: target) }
    }

    /// Appends a field to the bytes of a hash.
    static func append(_ field: Element, to bytes: inout [UInt8]) {
        let start = bytes.count
        let withExpiry = bytes[0] != 0
        bytes += repeatElement(0, count: byteCount(of: field, withExpiry: withExpiry))
        bytes.withUnsafeMutableBytes {
            write(field, withExpiry: withExpiry, to: $0.baseAddress! + start)
        }
    }
}
