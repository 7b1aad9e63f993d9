import EmberCluster
import Testing

@Suite struct ErrorLimitsTests {
    @Test func `exactly Unicode's controls, separators and direction marks are unsafe`() {
        for scalar in (0..<0x3000 as Range<UInt32>).compactMap({ Unicode.Scalar($0) }) {
            let categories: [Unicode.GeneralCategory] = [
                .control, .lineSeparator, .paragraphSeparator,
            ]
            let properties = scalar.properties
            let isUnsafe =
                properties.isBidiControl || categories.contains(properties.generalCategory)
            #expect(scalar.isUnsafeToPrint == isUnsafe, "\(scalar.value)")
        }
    }

    @Test func `an excerpt is escaped and cut, even inside one long character`() {
        #expect("a\u{1B}\u{202E}é".excerpt() == #"a\x1b\u{202e}é"#)
        #expect("abc".excerpt(limit: 3) == "abc")
        #expect("abcd".excerpt(limit: 3) == "abc...")
        let accents = "a" + String(repeating: "\u{301}", count: 10_000)
        #expect(accents.excerpt().unicodeScalars.count == ErrorLimits.excerptLength + 3)
    }

    @Test func `a long list counts what it omits, and loses no kind`() {
        #expect((0..<20).abridged { "\($0)" }.last == "19")
        #expect((0..<25).abridged { "\($0)" }.suffix(2) == ["19", "and 5 more"])
        #expect((0..<250).abridged(keepingEach: { $0 / 100 }) == Array(0..<20) + [100, 200])
    }
}
