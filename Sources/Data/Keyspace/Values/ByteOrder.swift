/// Negative if `left` sorts first, 0 if both are equal. A prefix sorts before the longer string.
@inline(__always)
func compareBytes(_ left: UnsafeRawBufferPointer, _ right: UnsafeRawBufferPointer) -> Int {
    let count = min(left.count, right.count)
    var offset = 0
    while offset &+ 8 <= count {
        let leftWord = left.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
        let rightWord = right.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
        if leftWord != rightWord { return leftWord.bigEndian < rightWord.bigEndian ? -1 : 1 }
        offset &+= 8
    }
    while offset < count {
        if left[offset] != right[offset] { return left[offset] < right[offset] ? -1 : 1 }
        offset &+= 1
    }
    return left.count &- right.count
}

// The standard library compares one byte at a time, which is slow for long keys that begin alike.
extension [UInt8] {
    package func sortsBefore(_ other: [UInt8]) -> Bool {
        withUnsafeBytes { left in other.withUnsafeBytes { compareBytes(left, $0) < 0 } }
    }

    package func hasPrefix(_ prefix: [UInt8]) -> Bool {
        self.prefix(prefix.count).withUnsafeBytes { start in
            prefix.withUnsafeBytes { compareBytes(start, $0) == 0 }
        }
    }
}
