@testable import HTTPAdapter
import Testing

@Suite struct PageKeyTests {
    @Test func `keys keep their bytes, and have the order of those`() {
        let stems = [0, 1, 7, 8, 9, 15, 16, 17].flatMap { count in
            [0, 0x80].map { [UInt8](repeating: $0, count: count) }
        }
        let endings: [[UInt8]] = [[], [0], [1], [0, 0xFF], [0xFF]]
        let all = stems.flatMap { stem in endings.map { stem + $0 } }
        for left in all {
            let key = PageKey(bytes: left)
            #expect(key.bytes == left)
            let later = all.filter { key < PageKey(bytes: $0) }
            #expect(later == all.filter { left.lexicographicallyPrecedes($0) })
        }
    }

    @Test func `numbers are big-endian bytes`() {
        let first: [UInt8] = [0, 0, 0, 0, 0, 0, 1, 2]
        #expect(PageKey(0x0102) == PageKey(bytes: first))
        #expect(PageKey(0x0102, 3) == PageKey(bytes: first + [0, 0, 0, 0, 0, 0, 0, 3]))
    }
}
