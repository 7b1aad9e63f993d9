import Glibc
import RESPCodec
import Testing

@Suite struct DoubleTextTests {
    private func text(_ value: Double) -> String {
        withDoubleText(value) { String(decoding: $0, as: UTF8.self) }
    }

    private func printed(_ value: Double, as format: String) -> String {
        var text = [UInt8](repeating: 0, count: 32)
        let count = withVaList([value]) { vsnprintf(&text, 32, format, $0) }
        return String(decoding: text[..<Int(count)], as: UTF8.self)
    }

    private func parse(_ text: String) -> Double? { Array(text.utf8).withUnsafeBytes(parseDouble) }

    /// Recorded from Redis 8.8 and Valkey 9.1.
    @Test func `a double has the form that Redis gives it`() {
        let texts = """
            0 -0 inf -inf 0.1 -9.333 1e-7 0.00001 1.2345e-5 0.0001 1.2345e-4 1234.1234567 \
            12345.123456 1.23451234567e+4 10000000 1700000000.123456 1.7000000001234567e+9 \
            100000000000000000 4611686018427387904 4611686018427389000 1e+19 12345678901234567000 \
            1.23456789012345e+24 1e+100 1.7976931348623157e+308 5e-323 0.30000000000000004
            """
        for expected in texts.split(separator: " ") { #expect(text(Double(expected)!) == expected) }
    }

    @Test func `a double reads back`() {
        var values: [Double] = [0, .infinity, .leastNonzeroMagnitude, .greatestFiniteMagnitude]
        for exponent in -6...18 {
            let power = Double("1e\(exponent)")!
            values += [power, power.nextUp, power.nextDown]
        }
        for step in 1...3_000 as ClosedRange<UInt64> {
            let bits = step &* 0x9E37_79B9_7F4A_7C15
            values.append(Double(bitPattern: bits >> 2))
            values.append(Double(bits >> 11) / Double(1 << (step % 63)) / 8)
            values.append(Double(bits >> 44) / Double(1 << (step % 30)))
        }
        for value in values + values.map({ -$0 }) {
            #expect(parse(text(value))?.bitPattern == value.bitPattern)
        }
    }

    @Test func `a number with few decimal places has the digits of the standard library`() {
        for step in 1...3_000 as ClosedRange<UInt64> {
            let digits = (step &* 0x9E37_79B9_7F4A_7C15) >> (14 + step % 40) | 1
            let value = Double("\(digits)e-\(step % 6 + 1)")!
            guard value >= 0.001 else { continue }
            #expect(text(value) == value.description)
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
            Array($0.utf8).withUnsafeBytes { scanDouble($0) }
        }
        #expect(lenient == [0, 1, 1, .infinity, nil, nil])
    }
}
