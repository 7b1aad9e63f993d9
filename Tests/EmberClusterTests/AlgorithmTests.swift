import EmberCluster
import Testing

@Suite struct AlgorithmTests {
    @Test func `the binary search finds each border, also in a slice and at the ends`() {
        for count in 0...9 {
            let slice = Array(0..<count + 3)[3...]
            for border in 0...count + 4 {
                let expected = slice.firstIndex { $0 >= border } ?? slice.endIndex
                #expect(slice.partitioningIndex { $0 >= border } == expected)
            }
        }
    }

    @Test func `numbers are written and read in both orders of bytes`() {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: 0x0102 as UInt16)
        bytes.append(bigEndian: -2 as Int16)
        bytes.append(varint: 300)
        #expect(bytes == [2, 1, 0xFF, 0xFE, 0xAC, 2])
        #expect(Int(littleEndianBytes: bytes[..<3]) == 0xFF_0102)
        #expect(Int(bigEndianBytes: bytes[..<3]) == 0x02_01FF)
    }

    @Test func `only the capitals of ASCII have small letters`() {
        #expect("@AZ[az\u{C4}".utf8.map(\.lowercased) == Array("@az[az\u{C4}".utf8))
    }
}
