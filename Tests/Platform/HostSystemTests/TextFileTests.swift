import EmberCluster
import Glibc
import HostSystem
import TestKit
import Testing

@Suite struct TextFileTests {
    private let folder: TemporaryDirectory

    init() throws { folder = try TemporaryDirectory() }

    private func cause(of path: String, byteLimit: Int = 1 << 20) -> TextFileError.Cause? {
        do {
            _ = try TextFile.read(path, byteLimit: byteLimit)
            return nil
        } catch {
            #expect(error.description.contains(path))
            return error.cause
        }
    }

    private static func sampleLines(using random: inout SplitMix64) -> [String] {
        let pieces = ["a", "#", " ", "\t", "é", "e\u{301}", "\u{301}", "😀", "\u{2028}", "\u{C}"]
        return (0..<random.below(6)).map { _ in
            (0..<random.below(5)).map { _ in pieces[random.below(pieces.count)] }.joined()
        }
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `every way to save UTF-8 gives the same lines`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        for _ in 0..<200 {
            let lines = Self.sampleLines(using: &random)
            let bytes = SavedText.utf8(lines, using: &random)
            let text = try TextFile.decode(bytes, name: "sample")
            #expect(TextFile.lines(of: text).map(String.init) == lines, "\(bytes)")
        }
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `every other encoding is refused with the remedy`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        for _ in 0..<200 {
            let bytes = SavedText.notUTF8(Self.sampleLines(using: &random), using: &random)
            let error = #expect(throws: TextFileError(.notUTF8, in: "sample"), "\(bytes)") {
                try TextFile.decode(bytes, name: "sample")
            }
            #expect(error?.description.hasSuffix("save it as UTF-8") == true)
        }
    }

    @Test func `line ends can be mixed`() {
        #expect(TextFile.lines(of: "a\r\nb\n\rc\r\r\nd") == ["a", "b", "", "c", "", "d"])
    }

    @Test func `a failed read is never an empty file`() throws {
        #expect(cause(of: folder.path) == .system(EISDIR))
        #expect(cause(of: folder("missing")) == .system(ENOENT))
        try folder.write([], to: "empty")
        #expect(try TextFile.read(folder("empty")) == "")
    }

    @Test func `the limit is exact, and ends an endless file`() throws {
        try folder.write(Array(String(repeating: "é", count: 20_000).utf8), to: "long")
        #expect(try TextFile.read(folder("long"), byteLimit: 40_000).count == 20_000)
        #expect(cause(of: folder("long"), byteLimit: 39_999) == .tooLarge(byteLimit: 39_999))
        #expect(cause(of: "/dev/zero") == .tooLarge(byteLimit: 1 << 20))
    }

    @Test func `a pipe is read, as process substitution names it`() throws {
        var ends: [Int32] = [0, 0]
        try #require(pipe(&ends) == 0)
        defer { close(ends[0]) }
        #expect(write(ends[1], "a = 1\n", 6) == 6)
        close(ends[1])
        #expect(try TextFile.read("/dev/fd/\(ends[0])") == "a = 1\n")
    }
}
