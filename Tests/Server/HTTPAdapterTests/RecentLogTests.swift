import HTTPAdapter
import Testing

struct RecentLogTests {
    @Test func `the oldest lines make room for new ones, and the numbers go on`() {
        let log = RecentLog()
        for number in 1...5_000 { log.append("line \(number)\n".utf8) }
        #expect(log.lines.map(\.number) == Array(3_001...5_000))
        #expect(log.lines.last?.text == "line 5000")
    }

    @Test func `long lines are cut, and fewer of them are kept`() {
        let log = RecentLog()
        for _ in 1...200 { log.append(repeatElement(UInt8(ascii: "x"), count: 10_000)) }
        #expect(log.lines.map(\.text.utf8.count) == Array(repeating: 4_096, count: 128))
    }
}
