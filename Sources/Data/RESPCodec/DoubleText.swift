// Doubles as Redis reads and writes them since 7.2: with `strtod`, and with the fewest digits that
// read back as the same value. Usual numbers are read in a shorter way with the same result.

import CNumbers

/// Reads a double as strictly as Redis reads a score: no blanks, no NaN, and no number that is too
/// large or too small to tell from infinity or zero. `inf` is a number.
package func parseDouble(_ text: UnsafeRawBufferPointer) -> Double? {
    if let value = parseShortDecimal(text) { return value }
    guard let first = text.first, first != 0x20, !(0x09...0x0D).contains(first) else { return nil }
    let scanned = ember_scan_double(text.baseAddress, text.count)
    let isLost = scanned.is_out_of_range && (scanned.value.isInfinite || scanned.value == 0)
    return scanned.count == text.count && !isLost && !scanned.value.isNaN ? scanned.value : nil
}

/// Reads a double as Redis reads the end of a range. It allows blanks before the number, and
/// anything behind a zero byte. An empty text is 0. Nil for NaN and for other trailing bytes.
package func scanDouble(_ text: UnsafeRawBufferPointer) -> Double? {
    if let value = parseShortDecimal(text) { return value }
    let scanned = ember_scan_double(text.baseAddress, text.count)
    guard scanned.count == text.count || text[scanned.count] == 0, !scanned.value.isNaN else {
        return nil
    }
    return scanned.value
}

/// Reads up to 15 digits with an optional point. The digits and the power of ten are exact doubles
/// then, so their quotient is rounded correctly (Clinger, 1990).
private func parseShortDecimal(_ text: UnsafeRawBufferPointer) -> Double? {
    guard text.count > 0, text.count <= 17 else { return nil }
    let isNegative = text[0] == UInt8(ascii: "-")
    var digits = 0
    var count = 0
    var scale = 1
    var hasPoint = false
    for byte in text[(isNegative ? 1 : 0)...] {
        let digit = Int(byte &- UInt8(ascii: "0"))
        if digit <= 9 {
            digits = digits &* 10 &+ digit
            count &+= 1
            if hasPoint { scale &*= 10 }
        } else {
            guard byte == UInt8(ascii: "."), !hasPoint else { return nil }
            hasPoint = true
        }
    }
    guard count > 0, count <= 15 else { return nil }
    let magnitude = Double(digits) / Double(scale)
    return isNegative ? -magnitude : magnitude
}

/// Calls `body` with the fewest digits that read back as the same value.
@inline(__always)
package func withDoubleText<Result>(
    _ value: Double, _ body: (UnsafeRawBufferPointer) -> Result
) -> Result {
    withUnsafeTemporaryAllocation(byteCount: 32, alignment: 1) { text in
        body(UnsafeRawBufferPointer(rebasing: text[..<writeDouble(value, to: text)]))
    }
}

/// Calls `body` with a finite value that is rounded to 17 decimal places, without an exponent and
/// without trailing zeros.
package func withFixedText(_ value: Double, _ body: (UnsafeRawBufferPointer) -> Void) {
    withUnsafeTemporaryAllocation(byteCount: Int(EMBER_FIXED_BYTES), alignment: 1) { text in
        body(UnsafeRawBufferPointer(rebasing: text[..<ember_write_fixed(value, text.baseAddress)]))
    }
}

private func writeDouble(_ value: Double, to text: UnsafeMutableRawBufferPointer) -> Int {
    let start = value.sign == .minus && !value.isNaN ? 1 : 0
    text[0] = UInt8(ascii: "-")
    let target = text.baseAddress! + start
    let magnitude = value.magnitude
    if magnitude <= 0x1p62, Double(UInt64(magnitude)) == magnitude {
        return start + writeDigits(UInt64(magnitude), to: target)
    }
    guard magnitude.isFinite else {
        let word: StaticString = value.isNaN ? "nan" : "inf"
        target.copyMemory(from: word.utf8Start, byteCount: 3)
        return start + 3
    }
    if let count = writeShort(magnitude, decimals: 3, scale: 1_000, to: target)
        ?? writeShort(magnitude, decimals: 6, scale: 1_000_000, to: target)
    {
        return start + count
    }
    // In this range the standard library chooses the same form as Redis.
    if (0.001..<10_000).contains(magnitude) {
        var copy = TextCopy(end: target)
        magnitude.write(to: &copy)
        return start + (copy.end - target)
    }
    var decimal = ShortestDecimal()
    magnitude.write(to: &decimal)
    return start + decimal.writeText(to: target)
}

/// Writes a number that is not whole, if it has at most so many decimal places and 15 digits. No
/// two such numbers are the same double, so digits that read back as the value are the fewest.
@inline(__always)
private func writeShort(
    _ magnitude: Double, decimals: Int, scale: UInt64, to target: UnsafeMutableRawPointer
) -> Int? {
    let scaled = magnitude * Double(scale)
    guard scaled < 1e15 else { return nil }
    let digits = Int64(scaled + 0.5)
    guard Double(digits) / Double(scale) == magnitude else { return nil }
    let point = writeDigits(UInt64(digits) / scale, to: target)
    return point + writeFraction(UInt64(digits) % scale, decimals: decimals, to: target + point)
}

/// Takes the text of a number from the standard library.
private protocol NumberStream: TextOutputStream {
    /// The standard library calls this in place of ``write(_:)``, and allocates no string.
    mutating func _writeASCII(_ text: UnsafeBufferPointer<UInt8>)
}

extension NumberStream {
    mutating func write(_ string: String) {
        var string = string
        string.withUTF8 { _writeASCII($0) }
    }
}

private struct TextCopy: NumberStream {
    var end: UnsafeMutableRawPointer

    mutating func _writeASCII(_ text: UnsafeBufferPointer<UInt8>) {
        end.copyMemory(from: text.baseAddress!, byteCount: text.count)
        end += text.count
    }
}

/// A positive number as `digits` times ten to the `exponent`. The standard library finds them.
private struct ShortestDecimal: NumberStream {
    private var digits: UInt64 = 0
    private var exponent = 0

    mutating func _writeASCII(_ text: UnsafeBufferPointer<UInt8>) {
        let end = text.firstIndex(of: UInt8(ascii: "e")) ?? text.count
        for index in 0..<end {
            if text[index] == UInt8(ascii: ".") {
                exponent = index + 1 - end
            } else {
                digits = digits * 10 + UInt64(text[index] - 0x30)
            }
        }
        if end < text.count {
            let power = text[(end + 2)...].reduce(0) { $0 * 10 + Int($1 - 0x30) }
            exponent += text[end + 1] == UInt8(ascii: "-") ? -power : power
        }
        while digits != 0, digits % 10 == 0 {
            digits /= 10
            exponent += 1
        }
    }

    /// Chooses between `1200`, `0.012` and `1.2e-7` as Redis does. Writes at most 24 bytes.
    func writeText(to target: UnsafeMutableRawPointer) -> Int {
        let count = digitCount(digits)
        let power = exponent + count - 1
        if exponent >= 0, power < count + 7 {
            (target + count).initializeMemory(as: UInt8.self, repeating: 0x30, count: exponent)
            return writeDigits(digits, to: target) + exponent
        }
        if exponent < 0, exponent > -7 || abs(power) < 4 {
            return write(decimals: -exponent, to: target)
        }
        let end = write(decimals: count - 1, to: target)
        target.storeBytes(of: UInt8(ascii: "e"), toByteOffset: end, as: UInt8.self)
        target.storeBytes(
            of: UInt8(ascii: power < 0 ? "-" : "+"), toByteOffset: end + 1, as: UInt8.self)
        return end + 2 + writeDigits(UInt64(power.magnitude), to: target + end + 2)
    }

    /// Writes the digits with so many of them behind the point.
    private func write(decimals: Int, to target: UnsafeMutableRawPointer) -> Int {
        let point = digitCount(digits) - decimals
        guard point > 0 else {
            target.storeBytes(of: UInt8(ascii: "0"), as: UInt8.self)
            return 1 + writeFraction(digits, decimals: decimals, to: target + 1)
        }
        let count = writeDigits(digits, to: target)
        guard decimals > 0 else { return count }
        (target + point + 1).copyMemory(from: target + point, byteCount: decimals)
        target.storeBytes(of: UInt8(ascii: "."), toByteOffset: point, as: UInt8.self)
        return count + 1
    }
}

/// Writes the point and so many decimal places, without trailing zeros. Not all may be zeros.
private func writeFraction(
    _ digits: UInt64, decimals: Int, to target: UnsafeMutableRawPointer
) -> Int {
    var digits = digits
    var decimals = decimals
    while digits % 10 == 0 {
        digits /= 10
        decimals -= 1
    }
    target.storeBytes(of: UInt8(ascii: "."), as: UInt8.self)
    let zeros = decimals - digitCount(digits)
    (target + 1).initializeMemory(as: UInt8.self, repeating: 0x30, count: zeros)
    return 1 + zeros + writeDigits(digits, to: target + 1 + zeros)
}
