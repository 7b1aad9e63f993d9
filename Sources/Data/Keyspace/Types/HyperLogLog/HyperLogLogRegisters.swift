import CNumbers

/// The registers of a HyperLogLog with one byte for each, so that vector instructions handle them.
struct HyperLogLogRegisters {
    private var values = [UInt8](repeating: 0, count: HyperLogLog.registerCount)

    /// Returns whether the register was lower.
    @discardableResult
    mutating func raise(_ register: HyperLogLog.Register) -> Bool {
        guard register.value > values[register.index] else { return false }
        values[register.index] = register.value
        return true
    }

    /// Raises each register to its value in `other`. False if `other` is corrupt.
    mutating func merge(_ other: HyperLogLog) -> Bool {
        values.withUnsafeMutableBufferPointer { values in
            guard other.isDense else {
                return other.forEachSparseRun { run, value in
                    guard value > 0 else { return }
                    for index in run { values[index] = max(values[index], value) }
                }
            }
            let dense = other.bytes.baseAddress! + HyperLogLog.headerByteCount
            ember_raise_registers(values.baseAddress, dense)
            return true
        }
    }

    /// Visits all registers in order.
    func forEachValue(_ body: (UInt8) -> Void) { values.forEach(body) }

    /// Visits the registers above 0 in order.
    func forEachRaised<Failure>(
        _ body: (HyperLogLog.Register) throws(Failure) -> Void
    ) throws(Failure) {
        var start = 0
        while let index = firstRaised(from: start) {
            try body(.init(index: index, value: values[index]))
            start = index + 1
        }
    }

    private func firstRaised(from start: Int) -> Int? {
        values.withUnsafeBytes {
            Bitmap(bytes: $0).first(true, in: 8 * start..<8 * $0.count).map { $0 / 8 }
        }
    }

    /// The bytes of a dense value. It takes over the rest of the header.
    func denseBytes(header: ArraySlice<UInt8>) -> [UInt8] {
        Array(unsafeUninitializedCapacity: HyperLogLog.denseByteCount) { bytes, count in
            _ = bytes.initialize(fromContentsOf: header)
            bytes[4] = 0
            ember_pack_registers(bytes.baseAddress! + HyperLogLog.headerByteCount, values)
            count = HyperLogLog.denseByteCount
        }
    }

    /// The estimated number of elements.
    func count() -> Int64 {
        // Only some twenty values occur. One vector pass for each is faster than one scalar pass.
        var histogram = [Int](repeating: 0, count: 64)
        var uncounted = values.count
        for value in histogram.indices where uncounted > 0 {
            histogram[value] = ember_count_registers(values, UInt8(value))
            uncounted -= histogram[value]
        }
        return HyperLogLog.estimate(histogram)
    }
}
