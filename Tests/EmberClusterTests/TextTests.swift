import EmberCluster
import Foundation
import Testing

@Suite struct HexadecimalTests {
    @Test func `a number has all its digits, and is read from no others`() {
        #expect(UInt8(7).hexadecimal == "07")
        #expect(UInt32(0xDEAD_BEEF).hexadecimal == "deadbeef")
        #expect(UInt64.max.hexadecimal == String(repeating: "f", count: 16))
        #expect(UInt32(hexadecimal: "DEADbeef") == 0xDEAD_BEEF)
        for text in ["", "+1234567", "1234567", "123456789", "0x123456", "1234567g", "٠٠٠٠"] {
            #expect(UInt32(hexadecimal: text) == nil, "\(text)")
        }
    }

    @Test func `drawn numbers survive their text`() {
        var generator = SplitMix64(seed: 6)
        for _ in 0..<200 {
            let number = generator.next()
            #expect(UInt64(hexadecimal: number.hexadecimal) == number, "seed 6")
            #expect(number.hexadecimal == String(format: "%016llx", number))
        }
    }
}
