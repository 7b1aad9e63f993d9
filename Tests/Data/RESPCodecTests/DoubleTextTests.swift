import Glibc
import RESPCodec
import Testing

@Suite struct DoubleTextTests {
    private func text(_ value: Double) -> String {
        withDoubleText(value) { String(decoding: $0, as: UTF8.self) }
    }

    private func printed(_ value: Double, as format: String = "%.17g") -> String {
        var text = [UInt8](repeating: 0, count: 32)
        let count = withVaList([value]) { vsnprintf(&text, 32, format, $0) }
        return String(decoding: text[..<Int(count)], as: UTF8.self)
    }

    private func parse(_ text: String) -> Double? { Array(text.utf8).withUnsafeBytes(parseDouble) }

    @Test func `a double is written as printf writes it, and reads back`() {
        var values: [Double] = [0, .infinity, .leastNonzeroMagnitude, .greatestFiniteMagnitude]
        for exponent in -6...18 {
            let power = Double("1e\(exponent)")!
            values += [power, power.nextUp, power.nextDown]
        }
        for step in 1...3_000 as ClosedRange<UInt64> {
            let bits = step &* 0x9E37_79B9_7F4A_7C15
            // Few bits make ties at the 18th digit.
            values.append(Double(bits >> 11) / Double(1 << (step % 63)) / 8)
            values.append(Double(bits >> 44) / Double(1 << (step % 30)))
        }
        for value in values + values.map({ -$0 }) {
            #expect(text(value) == printed(value))
            #expect(parse(text(value))?.bitPattern == value.bitPattern)
        }
    }

    @Test func `seventeen places are written as printf writes them`() {
        var values = (-55...12).map { Double(sign: .plus, exponent: $0, significand: 1) }
        values += values.flatMap { [$0.nextUp, $0.nextDown] }
        for step in 1...3_000 as ClosedRange<UInt64> {
            let bits = step &* 0x9E37_79B9_7F4A_7C15
            values.append(Double(bits >> 11) / Double(1 << (step % 60)) / 0x1p42)
            // Few bits make ties at the 18th place.
            values.append(Double(bits >> 44) / 0x1p18)
        }
        for value in values + values.map({ -$0 }) where value != 0 {
            var expected = printed(value, as: "%.17f")
            while expected.last == "0" { expected.removeLast() }
            if expected.last == "." { expected.removeLast() }
            withFixedText(value) { #expect(String(decoding: $0, as: UTF8.self) == expected) }
        }
    }

    @Test func `a short decimal is read as strtod reads it`() {
        for step in 1...2_000 as ClosedRange<UInt64> {
            var digits = Array(String(step &* 0x9E37_79B9_7F4A_7C15).prefix(Int(step % 17) + 1))
            digits.insert(".", at: Int(step / 17) % (digits.count + 1))
            #expect(parse(String(digits)) == strtod(String(digits), nil), "\(String(digits))")
        }
    }

    @Test func `only a whole number in range is a double`() {
        for bad in ["", ".", "-", " 1", "1 ", "1\0", "1..", "nan", "1e999", "1e-999", "--1"] {
            #expect(parse(bad) == nil, "\(bad)")
        }
        #expect(["+inf", "0x10", "1e2", "+.5"].map(parse) == [.infinity, 16, 100, 0.5])
        #expect(parse(String(repeating: "0", count: 300) + "7") == 7)
        let lenient = ["", " 1", "1\0x", "1e999", "1 ", "nan"].map {
            Array($0.utf8).withUnsafeBytes { scanDouble($0)?.value }
        }
        #expect(lenient == [0, 1, 1, .infinity, nil, nil])
    }
}
