import Testing

@Suite struct FloatSumTests {
    /// An exponent makes the C library read the number.
    @Test func `a short decimal is added as the same number with an exponent is`() {
        let store = StoreHarness()
        for step in 1...1_000 as ClosedRange<UInt64> {
            var digits = Array(String(step &* 0x9E37_79B9_7F4A_7C15).prefix(Int(step % 20) + 1))
            digits.insert(".", at: Int(step / 20) % (digits.count + 1))
            let text = (step % 3 == 0 ? "-" : "") + String(digits)
            let sum = store.send("INCRBYFLOAT", "short\(step)", text)
            #expect(sum == store.send("INCRBYFLOAT", "long\(step)", text + "e0"), "\(text)")
        }
    }

    @Test(arguments: [
        ("0.999999999999999999", "1"), ("-0.000000000000000001", "0"), ("-2.50", "-2.5"),
        ("0.000003814697265625", "0.00000381469726562"), ("1e19", "10000000000000000000"),
        ("0.000011444091796875", "0.00001144409179688"), ("1e-40", "0"),
    ])
    func `a sum is rounded to seventeen places, and a tie to even`(text: String, sum: String) {
        #expect(bulks(StoreHarness().send("INCRBYFLOAT", "a", text)) == [sum])
    }
}
