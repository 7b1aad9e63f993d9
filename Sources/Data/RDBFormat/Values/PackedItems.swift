// Servers keep a small collection in one string. Beside the listpack there are three layouts.
// Numbers are little-endian unless said otherwise.
//
// A ziplist (up to Redis 6.2): 4 bytes of size, 4 of the last item's offset, 2 of count (65535:
// unknown), the items, FF. An item is the size of the item before it, a head, and its bytes.
//
//     00LLLLLL, 01LLLLLL LLLLLLLL    a string; the length is big-endian
//     80, 4 bytes                    "
//     FE, C0, F0, D0, E0             a signed number of 1, 2, 3, 4 or 8 bytes
//     F1 to FD                       the numbers 0 to 12
//
// A zipmap (files that Redis 2.4 wrote): a byte of count (from 254: unknown), the fields, FF. A
// field is size, name, size, one byte that counts unused bytes, value, and these unused bytes.
//
// In both, a size is one byte below FE, or FE and 4 bytes.
//
// An intset: 4 bytes of width (2, 4 or 8), 4 of count, and the signed numbers in ascending order.

/// Reads the items of a packed collection, and checks every byte of it on the way.
protocol PackedItems {
    init(_ bytes: UnsafeRawBufferPointer) throws(ValuePayloadError)

    var isAtEnd: Bool { get }

    /// The next item. Throws at the end.
    mutating func next() throws(ValuePayloadError) -> RDBString
}

struct Ziplist: PackedItems {
    private var reader: RDBReader
    private let lastOffset: Int
    /// Nil if the header states no count.
    private var unreadCount: Int?
    private var previousSize = 0

    init(_ bytes: UnsafeRawBufferPointer) throws(ValuePayloadError) {
        reader = try RDBReader(terminated: bytes)
        guard try reader.littleEndian(UInt32.self) == bytes.count else { throw .badFormat }
        lastOffset = Int(try reader.littleEndian(UInt32.self))
        let count = try reader.littleEndian(UInt16.self)
        unreadCount = count == .max ? nil : Int(count)
        try reader.checkEnd(unreadCount: unreadCount)
    }

    var isAtEnd: Bool { reader.isAtEnd }

    mutating func next() throws(ValuePayloadError) -> RDBString {
        let start = reader.position
        guard try reader.size() == previousSize else { throw .badFormat }
        let item = try readItem()
        previousSize = reader.position - start
        unreadCount? -= 1
        try reader.checkEnd(unreadCount: unreadCount)
        guard isAtEnd == (start == lastOffset) else { throw .badFormat }
        return item
    }

    private mutating func readItem() throws(ValuePayloadError) -> RDBString {
        if let head = reader.nextByte, head <= 0x80 {
            let count = try reader.count()
            return .bytes(try reader.take(count))
        }
        switch try reader.byte() {
        case 0xFE: return .integer(try reader.integer(byteCount: 1))
        case 0xC0: return .integer(try reader.integer(byteCount: 2))
        case 0xF0: return .integer(try reader.integer(byteCount: 3))
        case 0xD0: return .integer(try reader.integer(byteCount: 4))
        case 0xE0: return .integer(try reader.integer(byteCount: 8))
        case let head where 0xF1...0xFD ~= head: return .integer(Int64(head - 0xF1))
        default: throw .badFormat
        }
    }
}

/// Its items are names and values in turn.
struct Zipmap: PackedItems {
    private var reader: RDBReader
    /// Nil if the header states no count.
    private var unreadCount: Int?
    private var isAtValue = false

    init(_ bytes: UnsafeRawBufferPointer) throws(ValuePayloadError) {
        reader = try RDBReader(terminated: bytes)
        let count = try reader.byte()
        unreadCount = count >= 0xFE ? nil : 2 * Int(count)
    }

    var isAtEnd: Bool { reader.isAtEnd }

    mutating func next() throws(ValuePayloadError) -> RDBString {
        let count = try reader.size()
        let unusedCount = isAtValue ? Int(try reader.byte()) : 0
        let item = try reader.take(count)
        _ = try reader.take(unusedCount)
        isAtValue.toggle()
        unreadCount? -= 1
        try reader.checkEnd(unreadCount: unreadCount)
        return .bytes(item)
    }
}

struct RDBIntset: PackedItems {
    private var reader: RDBReader
    private let width: Int
    private var previous: Int64?

    init(_ bytes: UnsafeRawBufferPointer) throws(ValuePayloadError) {
        reader = RDBReader(bytes)
        width = Int(try reader.littleEndian(UInt32.self))
        let count = Int(try reader.littleEndian(UInt32.self))
        guard width == 2 || width == 4 || width == 8, count * width == reader.remaining else {
            throw .badFormat
        }
    }

    var isAtEnd: Bool { reader.isAtEnd }

    mutating func next() throws(ValuePayloadError) -> RDBString {
        let number = try reader.integer(byteCount: width)
        if let previous, previous >= number { throw .badFormat }
        previous = number
        return .integer(number)
    }
}

extension RDBReader {
    /// Reads the bytes before the FF with which they must end.
    init(terminated bytes: UnsafeRawBufferPointer) throws(ValuePayloadError) {
        guard bytes.last == 0xFF else { throw .badFormat }
        self.init(UnsafeRawBufferPointer(rebasing: bytes.dropLast()))
    }

    /// The bytes must end with the last item that their header has counted.
    func checkEnd(unreadCount: Int?) throws(ValuePayloadError) {
        if let unreadCount, (unreadCount == 0) != isAtEnd { throw .badFormat }
    }

    fileprivate mutating func size() throws(ValuePayloadError) -> Int {
        let head = try byte()
        guard head != 0xFF else { throw .badFormat }
        return head == 0xFE ? Int(try littleEndian(UInt32.self)) : Int(head)
    }
}
