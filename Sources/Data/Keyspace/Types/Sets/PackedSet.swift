// A small set is one byte that says how its members are kept, and then the members:
//
//     0        strings, as a `Pack`, in the order in which they were added
//     2, 4, 8  integers of so many bytes, in ascending order, as in Redis' intset

import EmberCluster
import RESPCodec

/// Reads a packed set, and says how to change it.
struct PackedSet {
    /// The first byte of a set of strings.
    private static let strings = 0

    /// Adding a member needs one of these changes.
    enum Insertion {
        case present
        /// The member belongs at this offset; see ``PackedSet/Member``.
        case insert(Member, offset: Int)
        /// The set must first be ``PackedSet/repacked(width:)``.
        case repack(width: Int)
        /// The set must become a table.
        case overflow
    }

    /// A member in the form in which one set keeps it.
    enum Member {
        case string(UnsafeRawBufferPointer)
        case integer(Int64, width: Int)

        var byteCount: Int {
            switch self {
            case .string(let name): Pack.byteCount(of: name.count)
            case .integer(_, let width): width
            }
        }

        func write(to target: UnsafeMutableRawPointer) {
            switch self {
            case .string(let name): Pack.write(name, to: target)
            case .integer(let value, let width):
                withUnsafeBytes(of: value.littleEndian) {
                    target.copyMemory(from: $0.baseAddress!, byteCount: width)
                }
            }
        }

        func insert(into bytes: inout [UInt8], at offset: Int) {
            bytes.insert(contentsOf: repeatElement(0, count: byteCount), at: offset)
            bytes.withUnsafeMutableBytes { write(to: $0.baseAddress! + offset) }
        }
    }

    private let bytes: UnsafeRawBufferPointer

    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    /// The first byte of a set that begins with this member.
    static func header(for name: UnsafeRawBufferPointer) -> UInt8 {
        UInt8(parseDecimal(name).map(width(of:)) ?? strings)
    }

    var holdsIntegers: Bool { width != Self.strings }
    var isEmpty: Bool { bytes.count == 1 }

    var count: Int { holdsIntegers ? (bytes.count - 1) / width : pack.unreadCount }

    /// The name of an integer is valid only during the call.
    func forEach(_ body: (UnsafeRawBufferPointer) -> Void) {
        forEachStored { withName(ofStored: $0, body) }
    }

    /// Visits the members as they are kept: an integer is no text.
    func forEachStored(_ body: (UnsafeRawBufferPointer) -> Void) {
        if holdsIntegers {
            for index in 0..<count { body(storedInteger(at: index)) }
        } else {
            var pack = pack
            while !pack.isAtEnd { body(pack.next()) }
        }
    }

    func stored(at index: Int) -> UnsafeRawBufferPointer {
        guard !holdsIntegers else { return storedInteger(at: index) }
        var pack = pack
        for _ in 0..<index { _ = pack.next() }
        return pack.next()
    }

    func withName(ofStored stored: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Void)
    {
        guard holdsIntegers else { return body(stored) }
        withDecimalText(Self.integer(stored), body)
    }

    /// The bytes that the member takes; nil if the set does not have it.
    func range(of name: UnsafeRawBufferPointer) -> Range<Int>? {
        guard holdsIntegers else { return search(name).range }
        guard let value = parseDecimal(name) else { return nil }
        let (offset, isPresent) = search(value)
        return isPresent ? offset..<offset + width : nil
    }

    func insertion(of name: UnsafeRawBufferPointer, limits: EncodingLimits) -> Insertion {
        let hasRoom = bytes.count + name.count < EncodingLimits.packedByteLimit
        guard holdsIntegers else {
            let (range, count) = search(name)
            guard range == nil else { return .present }
            let fits = hasRoom && count < limits.setEntries && name.count <= limits.setValueBytes
            return fits ? .insert(.string(name), offset: bytes.count) : .overflow
        }
        guard let value = parseDecimal(name) else {
            return count < limits.setEntries ? .repack(width: Self.strings) : .overflow
        }
        let (offset, isPresent) = search(value)
        guard !isPresent else { return .present }
        guard hasRoom, count < limits.setIntsetEntries else { return .overflow }
        guard Self.width(of: value) <= width else { return .repack(width: Self.width(of: value)) }
        return .insert(.integer(value, width: width), offset: offset)
    }

    /// The integers of this set as wider ones, or as strings.
    func repacked(width: Int) -> [UInt8] {
        var result = [UInt8(width)]
        if width == Self.strings {
            forEach { Pack.append($0, to: &result) }
        } else {
            forEachStored {
                Member.integer(Self.integer($0), width: width).insert(
                    into: &result, at: result.count)
            }
        }
        return result
    }

    // MARK: Sets of integers

    /// The bytes of a set with these members, which ascend. There must be at least one.
    static func bytes(ofIntegers values: [Int64]) -> [UInt8] {
        let width = max(width(of: values[0]), width(of: values[values.count - 1]))
        // Each store writes eight bytes, of which the next one overwrites the surplus.
        return Array(unsafeUninitializedCapacity: 1 + width * values.count + 8) { bytes, count in
            bytes[0] = UInt8(width)
            count = 1
            for value in values {
                UnsafeMutableRawBufferPointer(bytes)
                    .storeBytes(of: value.littleEndian, toByteOffset: count, as: Int64.self)
                count += width
            }
        }
    }

    var integers: [Int64] { (0..<count).map { integer(at: $0) } }

    /// Keeps those of the ascending values that this set has, or those that it lacks.
    func filter(_ values: inout [Int64], keepingMembers: Bool) {
        let count = count
        var position = 0
        var kept = 0
        for index in values.indices {
            let value = values[index]
            // Doubling steps bound the search, so that a much larger set is not walked.
            var step = 1
            while position + step <= count, integer(at: position + step - 1) < value {
                position += step
                step *= 2
            }
            position = (position..<min(position + step - 1, count)).partitioningIndex {
                integer(at: $0) >= value
            }
            values[kept] = value
            if (position < count && integer(at: position) == value) == keepingMembers { kept += 1 }
        }
        values.removeLast(values.count - kept)
    }

    // MARK: Steps

    private var width: Int { Int(bytes[0]) }

    private var pack: Pack {
        var pack = Pack(bytes)
        pack.position = 1
        return pack
    }

    private static func width(of value: Int64) -> Int {
        Int16(exactly: value) != nil ? 2 : Int32(exactly: value) != nil ? 4 : 8
    }

    @inline(__always)
    private static func integer(_ stored: UnsafeRawBufferPointer) -> Int64 {
        switch stored.count {
        case 2: Int64(Int16(littleEndian: stored.loadUnaligned(as: Int16.self)))
        case 4: Int64(Int32(littleEndian: stored.loadUnaligned(as: Int32.self)))
        default: Int64(littleEndian: stored.loadUnaligned(as: Int64.self))
        }
    }

    @inline(__always)
    private func storedInteger(at index: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: bytes.baseAddress! + (1 &+ index &* width), count: width)
    }

    @inline(__always)
    private func integer(at index: Int) -> Int64 { Self.integer(storedInteger(at: index)) }

    /// Where the integer is, or belongs.
    private func search(_ value: Int64) -> (offset: Int, isPresent: Bool) {
        let index = (0..<count).partitioningIndex { integer(at: $0) >= value }
        return (1 + index * width, index < count && integer(at: index) == value)
    }

    /// Where the string is, and how many the search has passed.
    private func search(_ name: UnsafeRawBufferPointer) -> (range: Range<Int>?, count: Int) {
        var pack = pack
        var count = 0
        while !pack.isAtEnd {
            let start = pack.position
            if pack.next().hasSameBytes(as: name) { return (start..<pack.position, count) }
            count &+= 1
        }
        return (nil, count)
    }
}

extension EncodingLimits {
    /// No setting makes a packed hash or set larger, since a write may move all its bytes.
    static let packedByteLimit = 1 << 20
}
