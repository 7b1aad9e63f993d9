import Glibc
import HTTPAdapter
import Logging
import Synchronization
import Testing

@testable import ember_node

@Suite struct LogQueueTests {
    private struct Pipe {
        let readEnd: Int32
        let writeEnd: Int32

        init() {
            var ends: [Int32] = [-1, -1]
            #expect(pipe(&ends) == 0)
            readEnd = ends[0]
            writeEnd = ends[1]
        }

        /// Whole lines until one contains `word`.
        func lines(until word: String) -> [Substring] {
            var bytes: [UInt8] = []
            var block = [UInt8](repeating: 0, count: 1 << 16)
            while true {
                let count = read(readEnd, &block, block.count)
                guard count > 0 else { break }
                bytes += block[..<count]
                let text = String(decoding: bytes.suffix(count + 200), as: UTF8.self)
                if text.contains(word), text.hasSuffix("\n") { break }
            }
            return String(decoding: bytes, as: UTF8.self).split(separator: "\n")
        }
    }

    @Test(arguments: LogFormat.allCases)
    func `a line has no control or direction character`(format: LogFormat) throws {
        let pipe = Pipe()
        let queue = LogQueue(descriptor: pipe.writeEnd, format: format)
        let log = Logger(label: "test") { _ in LineLogHandler(logLevel: .info, queue: queue) }
        let owner = "\u{7F}\u{9B}\u{202E}\u{2028}é"
        log.info("a\n\(owner)", metadata: ["owner": "\(owner)"])
        let line = try #require(queue.recent.lines.last?.text)
        let value = #"\u007f\u009b\u202e\u2028é"#
        let end =
            format == .json
            ? #""message":"a\n\#(value)","owner":"\#(value)"}"#
            : #" info a\x0a\x7f\x9b\u{202e}\u{2028}é owner="\#(value)""#
        #expect(line.hasSuffix(end), "\(line)")
    }

    @Test func `a pipe that nobody reads blocks nobody, and what is lost is counted`() {
        let pipe = Pipe()
        let queue = LogQueue(descriptor: pipe.writeEnd, format: .text)
        let total = 100_000
        // Blocks for ever if a line is written by whoever logs it.
        for number in 0..<total { queue.append(" info line \(number) of many\n", after: "now") }
        let dropped = queue.droppedTotal.load(ordering: .relaxed)
        #expect(dropped > 0)
        #expect(queue.recent.lines.last?.text == "now info line 99999 of many")
        let lines = pipe.lines(until: "dropped")
        #expect(lines.first == "now info line 0 of many")
        #expect(
            lines.last?.hasSuffix(
                "log lines dropped because the log output was blocked times=\(dropped)") == true)
        #expect(lines.count - 1 + dropped == total)
        queue.append(" info room again\n", after: "now")
        #expect(pipe.lines(until: "again") == ["now info room again"])
    }

    @Test func `a line that comes again and again is written once, with its number`() {
        let pipe = Pipe()
        let queue = LogQueue(descriptor: pipe.writeEnd, format: .text)
        for time in 0..<50 { queue.append(" warning the same\n", after: "\(time)") }
        queue.append(" info another\n", after: "50")
        let lines = pipe.lines(until: "another")
        #expect(lines.count == 3)
        #expect(lines[0] == "0 warning the same")
        #expect(lines[1].hasSuffix("notice last message repeated times=49"))
        #expect(lines[2] == "50 info another")
        #expect(queue.recent.lines.map(\.text) == lines.map(String.init))
    }
}
