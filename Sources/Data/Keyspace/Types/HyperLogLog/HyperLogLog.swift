// A HyperLogLog is a string with the bytes that Redis gives it, so clients can move it with `GET`
// and `SET`. They can also store any other bytes, so nothing here trusts them.
//
//      0  "HYLL"
//      4  encoding   0 dense, 1 sparse
//      5  (unused)
//      8  the last count, little-endian; stale if its highest bit is set
//     16  16,384 registers
//
// Dense registers have six bits each, from the lowest bit of a byte on. Sparse ones are runs:
//
//     00nnnnnn            n + 1 zeros
//     01nnnnnn nnnnnnnn   n + 1 zeros
//     1vvvvvnn            n + 1 times the value v + 1

import EmberCluster

/// A view of a string that has the header of a HyperLogLog.
struct HyperLogLog {
    static let registerCount = 1 << indexBits
    static let headerByteCount = 16
    static let denseByteCount = headerByteCount + registerCount * 6 / 8
    static let countOffset = 8
    private static let indexBits = 14

    /// A sparse value with one run of zeros.
    static let empty = Array("HYLL".utf8) + [1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x7F, 0xFF]

    let bytes: UnsafeRawBufferPointer

    /// Checks all but the runs of a sparse value.
    init?(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count >= Self.headerByteCount,
            bytes.loadUnaligned(as: UInt32.self).bigEndian == 0x4859_4C4C,
            bytes[4] == 1 || bytes[4] == 0 && bytes.count == Self.denseByteCount
        else { return nil }
        self.bytes = bytes
    }

    var isDense: Bool { bytes[4] == 0 }

    /// Nil if a register has changed since the last count.
    var cachedCount: Int64? {
        let count = bytes.loadUnaligned(fromByteOffset: Self.countOffset, as: Int64.self)
        return count.littleEndian >= 0 ? count.littleEndian : nil
    }

    /// Calls `body` with each run of a sparse value.
    ///
    /// - Returns: False if the runs do not cover exactly all registers.
    @inline(__always)
    func forEachSparseRun(_ body: (_ registers: Range<Int>, _ value: UInt8) -> Void) -> Bool {
        var offset = Self.headerByteCount
        var start = 0
        while let run = SparseRun(bytes, at: offset), start + run.count <= Self.registerCount {
            body(start..<start + run.count, run.value)
            offset += run.byteCount
            start += run.count
        }
        return offset == bytes.count && start == Self.registerCount
    }

    /// Nil if the value is corrupt.
    var registers: HyperLogLogRegisters? {
        var registers = HyperLogLogRegisters()
        return registers.merge(self) ? registers : nil
    }

    // MARK: Elements

    struct Register {
        let index: Int
        let value: UInt8
    }

    /// The register that the element belongs to, and the value that it must have at least.
    static func register(for element: UnsafeRawBufferPointer) -> Register {
        let hash = murmurHash(element)
        return Register(
            index: Int(hash % UInt64(registerCount)),
            value: UInt8(min((hash >> indexBits).trailingZeroBitCount, 64 - indexBits) + 1))
    }

    /// Austin Appleby's MurmurHash64A, with the seed of Redis.
    private static func murmurHash(_ bytes: UnsafeRawBufferPointer) -> UInt64 {
        let factor: UInt64 = 0xC6A4_A793_5BD1_E995
        func mix(_ word: UInt64) -> UInt64 { word ^ word >> 47 }
        var hash = 0xADC8_3B19 ^ (UInt64(bytes.count) &* factor)
        let wordsEnd = bytes.count & ~7
        for offset in stride(from: 0, to: wordsEnd, by: 8) {
            let word = bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self).littleEndian
            hash = (hash ^ (mix(word &* factor) &* factor)) &* factor
        }
        if wordsEnd < bytes.count {
            let rest = UInt64(littleEndianBytes: bytes[wordsEnd...])
            hash = (hash ^ rest) &* factor
        }
        return mix(mix(hash) &* factor)
    }

    /// The two bytes of a dense value that raise the register, and their offset. Nil if the
    /// register is high enough.
    static func densePatch(
        raising register: Register, in bytes: UnsafeRawBufferPointer
    ) -> (offset: Int, bytes: UInt16)? {
        let bit = headerByteCount * 8 + register.index * 6
        let offset = min(bit / 8, denseByteCount - 2)
        let shift = bit - offset * 8
        let old = bytes.loadUnaligned(fromByteOffset: offset, as: UInt16.self).littleEndian
        guard register.value > (old >> shift) & 63 else { return nil }
        return (offset, (old & ~(63 << shift) | UInt16(register.value) << shift).littleEndian)
    }

    // MARK: Counting

    /// The estimated number of elements; nil if the value is corrupt.
    func count() -> Int64? {
        guard !isDense else { return registers?.count() }
        var histogram = [Int](repeating: 0, count: 64)
        let isValid = histogram.withUnsafeMutableBufferPointer { histogram in
            forEachSparseRun { run, value in histogram[Int(value)] &+= run.count }
        }
        return isValid ? Self.estimate(histogram) : nil
    }

    /// Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches" (2017),
    /// algorithm 6. Registers that no elements can give may have no finite estimate. Redis answers
    /// `Int64.min` then.
    static func estimate(_ histogram: [Int]) -> Int64 {
        let total = Double(registerCount)
        let rankBits = 64 - indexBits
        var sum = total * tau((total - Double(histogram[rankBits + 1])) / total)
        for count in histogram[1...rankBits].reversed() { sum = (sum + Double(count)) * 0.5 }
        sum += total * sigma(Double(histogram[0]) / total)
        // The factor is 1 / (2 ln 2).
        return Int64(exactly: (0.721_347_520_444_481_7 * total * total / sum).rounded()) ?? .min
    }

    private static func sigma(_ share: Double) -> Double {
        guard share < 1 else { return .infinity }
        var power = share
        var weight = 1.0
        var sum = share
        var previous = Double.nan
        while sum != previous {
            power *= power
            previous = sum
            sum += power * weight
            weight *= 2
        }
        return sum
    }

    private static func tau(_ share: Double) -> Double {
        guard share > 0, share < 1 else { return 0 }
        var root = share
        var weight = 1.0
        var sum = 1 - share
        var previous = Double.nan
        while sum != previous {
            root = root.squareRoot()
            weight *= 0.5
            previous = sum
            sum -= (1 - root) * (1 - root) * weight
        }
        return sum / 3
    }
}

/// Equal registers of a sparse value.
struct SparseRun {
    static let valueLimit: UInt8 = 32
    /// Of a run whose value is not 0.
    static let countLimit = 4

    let value: UInt8
    let count: Int
    let byteCount: Int

    /// Nil at the end of the bytes, and for a run that is cut off.
    @inline(__always)
    init?(_ bytes: UnsafeRawBufferPointer, at offset: Int) {
        guard offset < bytes.count else { return nil }
        let code = bytes[offset]
        if code >= 0x80 {
            value = (code >> 2) & 31 &+ 1
            count = Int(code & 3) &+ 1
            byteCount = 1
        } else if code < 0x40 {
            value = 0
            count = Int(code) &+ 1
            byteCount = 1
        } else {
            guard offset &+ 1 < bytes.count else { return nil }
            value = 0
            count = Int(code & 63) << 8 &+ Int(bytes[offset &+ 1]) &+ 1
            byteCount = 2
        }
    }

    /// The shortest form of the run. It has no bytes if the count is 0.
    init(value: UInt8, count: Int) {
        self.value = value
        self.count = count
        byteCount = count > 64 ? 2 : min(count, 1)
    }

    /// Adds up the runs in eight bytes that begin with a run, without a branch for each of them.
    /// A run of two bytes that begins in the last byte is left out.
    ///
    /// - Returns: Nil if three neighbours could each begin a long run, which is rare.
    @inline(__always)
    static func sum(inWord word: UInt64) -> (count: Int, byteCount: Int)? {
        // These flags are the lowest bit of each byte.
        let flags: UInt64 = 0x0101_0101_0101_0101
        let mayBeLong = (word & ~(word >> 1)) >> 6 & flags
        guard mayBeLong & (mayBeLong << 8) & (mayBeLong << 16) == 0 else { return nil }
        let isLong = mayBeLong & ~(mayBeLong << 8)
        let isSecond = isLong << 8
        let hasValue = word >> 7 & flags & ~isSecond
        let isLeftOut = isLong & 1 << 56
        // Each run counts one more than its bits say.
        let runCount = ((flags & ~isSecond & ~isLeftOut) &* flags) >> 56
        let low = word & ~(isLong &* 0xFF) & ~(hasValue &* 0xFC)
        let high = word & ((isLong & ~isLeftOut) &* 0x3F)
        let evenBytes: UInt64 = 0x00FF_00FF_00FF_00FF
        let lowSum = (((low & evenBytes) &+ (low >> 8 & evenBytes)) &* 0x0001_0001_0001_0001) >> 48
        let highSum = (high &* flags) >> 56
        return (Int(runCount &+ lowSum &+ highSum << 8), isLeftOut == 0 ? 8 : 7)
    }

    /// Returns the end of the bytes.
    func write(to bytes: inout [UInt8], at offset: Int) -> Int {
        if byteCount == 2 {
            bytes[offset] = 0x40 | UInt8((count - 1) >> 8)
            bytes[offset + 1] = UInt8(truncatingIfNeeded: count - 1)
        } else if byteCount == 1 {
            bytes[offset] = UInt8(count - 1) | (value == 0 ? 0 : 0x80 | (value - 1) << 2)
        }
        return offset + byteCount
    }
}
