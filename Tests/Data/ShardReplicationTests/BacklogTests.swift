import EmberCluster
import TestKit
import Testing

@testable import ShardReplication

@Suite struct BacklogTests {
    private static func byte(at offset: UInt64) -> UInt8 { UInt8(truncatingIfNeeded: offset / 7) }

    private func append(_ count: Int, to backlog: inout Backlog) {
        let start = backlog.end
        let bytes = (0..<count).map { Self.byte(at: start + UInt64($0)) }
        _ = bytes.withUnsafeBytes { backlog.append($0) }
    }

    @Test func `it keeps at least its limit, and not much more`() {
        var backlog = Backlog(byteLimit: 1_000_000)
        var generator = SplitMix64(seed: 1)
        for _ in 0..<300 {
            append(generator.below(50_000), to: &backlog)
            #expect(backlog.end < 1_000_000 || backlog.end - backlog.start >= 1_000_000)
            #expect(backlog.byteCount < 1_000_000 + 4 * 256 << 10)
        }
        var offset = backlog.start
        while let slice = backlog.read(from: offset), slice.count > 0 {
            let isRight = slice.withUnsafeBytes { bytes in
                bytes.indices.allSatisfy { bytes[$0] == Self.byte(at: offset + UInt64($0)) }
            }
            #expect(isRight, "from \(offset)")
            offset += UInt64(slice.count)
        }
        #expect(offset == backlog.end)
        let outside = [backlog.start - 1, backlog.end + 1].map { backlog.read(from: $0)?.count }
        #expect(outside == [nil, nil])
    }

    @Test func `what is being read does not change, however much is written`() {
        var backlog = Backlog(byteLimit: 1_000)
        append(5_000, to: &backlog)
        let slice = backlog.read(from: 100)!
        for _ in 0..<30 { append(100_000, to: &backlog) }
        #expect(slice.count == 4_900)
        #expect(slice.withUnsafeBytes { $0[0] } == Self.byte(at: 100))
        #expect(slice.withUnsafeBytes { $0[4_899] } == Self.byte(at: 4_999))
    }

    @Test func `the first bytes after a reader has read all say that it waits`() {
        var backlog = Backlog(byteLimit: 1_000)
        let count = backlog.read(from: 0)?.count
        #expect(count == 0)
        let bytes: [UInt8] = [1, 2]
        let first = bytes.withUnsafeBytes { backlog.append($0) }
        let second = bytes.withUnsafeBytes { backlog.append($0) }
        #expect((first, second) == (true, false))
    }
}
