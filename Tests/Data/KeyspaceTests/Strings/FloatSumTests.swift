import Testing

@Suite struct FloatSumTests {
    @Test(arguments: [
        ("0.999999999999999999", "1"), ("-0.000000000000000001", "0"), ("-2.50", "-2.5"),
        ("0.000003814697265625", "0.00000381469726562"), ("1e19", "10000000000000000000"),
        ("0.000011444091796875", "0.00001144409179688"), ("1e-40", "0"),
    ])
    func `a sum is rounded to seventeen places, and a tie to even`(text: String, sum: String) {
        #expect(bulks(StoreHarness().send("INCRBYFLOAT", "a", text)) == [sum])
    }
}
