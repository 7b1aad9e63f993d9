// Doubles as Redis 7.0 reads and writes them: with `strtod` and `%.17g`. Usual numbers take a
// shorter way with the same result.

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
package func scanDouble(_ text: UnsafeRawBufferPointer) -> (value: Double, isOutOfRange: Bool)? {
    if let value = parseShortDecimal(text) { return (value, false) }
    let scanned = ember_scan_double(text.baseAddress, text.count)
    guard scanned.count == text.count || text[scanned.count] == 0, !scanned.value.isNaN else {
        return nil
    }
    return (scanned.value, scanned.is_out_of_range)
}

/// Reads up to 15 digits with an optional point. The digits and the power of ten are exact doubles
/// then, so their quotient is rounded correctly (Clinger, 1990).
private func parseShortDecimal(_ text: UnsafeRawBufferPointer) -> Double? {
    guard text.count > 0, text.count <= 17 else { return nil }
    let isNegative = text[0] == UInt8(ascii: "-")
    var (digits, count, scale, hasPoint) = (0, 0, 1, false)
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

/// Calls `body` with the 17 significant digits of the value, without trailing zeros. They read back
/// as the same value.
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
        body(UnsafeRawBufferPointer(rebasing: text[..<writeFixed(value, to: text)]))
    }
}

/// One short request can ask for two million coordinates, which take `printf` seconds.
private func writeFixed(_ value: Double, to text: UnsafeMutableRawBufferPointer) -> Int {
    let target = text.baseAddress!
    guard (-50...10).contains(value.exponent) else { return ember_write_fixed(value, target) }
    let start = value.sign == .minus ? 1 : 0
    text[0] = UInt8(ascii: "-")
    let point = start + writeDigits(UInt64(value.magnitude), to: target + start)
    // The fraction in units of 2^-shift. It rounds neither to 0 nor to 1 at these exponents.
    let shift = 52 - value.exponent
    let mask = UInt128(1) << shift - 1
    let bits = UInt128(value.significandBitPattern | 1 << 52) & mask
    guard bits != 0 else { return point }
    let scaled = bits * 100_000_000_000_000_000
    let (digits, rest, half) = (UInt64(scaled >> shift), scaled & mask, mask / 2 + 1)
    let roundsUp = rest > half || rest == half && digits % 2 == 1
    return point + writeFraction(roundsUp ? digits + 1 : digits, decimals: 17, to: target + point)
}

private func writeDouble(_ value: Double, to text: UnsafeMutableRawBufferPointer) -> Int {
    precondition(text.count >= EMBER_DOUBLE_BYTES, "room for \(text.count) bytes")
    let (target, magnitude) = (text.baseAddress!, value.magnitude)
    guard magnitude < 1e17, magnitude >= 0.001 || value == 0 else {
        return ember_write_double(value.isNaN ? .nan : value, target)
    }
    let start = value.sign == .minus ? 1 : 0
    text[0] = UInt8(ascii: "-")
    let whole = UInt64(magnitude)
    let point = start + writeDigits(whole, to: target + start)
    guard Double(whole) != magnitude else { return point }

    var decimals = 17 - (point - start)
    if whole == 0 { decimals = magnitude >= 0.1 ? 17 : magnitude >= 0.01 ? 18 : 19 }
    // 17 digits tell all doubles apart, so the fraction rounds neither to 0 nor to 1.
    let fraction = roundedFraction(of: magnitude, decimals: decimals)
    return point + writeFraction(fraction, decimals: decimals, to: target + point)
}

/// Writes the point and so many decimal places, without trailing zeros. Not all may be zeros.
private func writeFraction(
    _ digits: UInt64, decimals: Int, to target: UnsafeMutableRawPointer
) -> Int {
    var (digits, decimals) = (digits, decimals)
    while digits % 10 == 0 { (digits, decimals) = (digits / 10, decimals - 1) }
    target.storeBytes(of: UInt8(ascii: "."), as: UInt8.self)
    let zeros = decimals - digitCount(digits)
    (target + 1).initializeMemory(as: UInt8.self, repeating: 0x30, count: zeros)
    return 1 + zeros + writeDigits(digits, to: target + 1 + zeros)
}

/// The first decimal places of a value between 2^-10 and 2^52, rounded half to even.
private func roundedFraction(of value: Double, decimals: Int) -> UInt64 {
    // The fraction in units of 2^-64. It is exact, since the value has no smaller bits.
    let fraction = (value.significandBitPattern | 1 << 52) << (12 + value.exponent)
    let scale = (0..<decimals).reduce(UInt64(1)) { scale, _ in scale &* 10 }
    let (digits, rest) = fraction.multipliedFullWidth(by: scale)
    return rest > 1 << 63 || rest == 1 << 63 && digits % 2 == 1 ? digits + 1 : digits
}
