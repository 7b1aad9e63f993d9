import Keyspace
import Testing

/// Here every block moves that can. `CopyModelTests` does that between random writes and copies.
@Suite struct DefragmentationTests {
    private static let text = String(repeating: "t", count: 300)

    /// Commands for element `N` of one large value, the command that reads it, and its blocks.
    @Test(arguments: [
        (["SET {k}N N PX 99999"], "MGET {k}0 {k}999", 1_000),
        (["HSET k N \(text)"], "HGETALL k", 1_100),
        (["HSET k N N", "HPEXPIRE k 99999 FIELDS 1 N"], "HPTTL k FIELDS 2 0 999", 250),
        (["SADD k mN"], "SMEMBERS k", 120),
        (["ZADD k N N\(text)"], "ZRANGE k 0 -1 WITHSCORES", 1_250),
        (["RPUSH k N\(text)"], "LRANGE k 0 -1", 35),
        (["XADD k 1-N f \(text)"], "XRANGE k - +", 75),
    ])
    func `a pass moves the blocks of every type in short steps, and changes nothing`(
        writes: [String], read: String, blockCount: Int
    ) {
        let store = StoreHarness(partitionCount: 1)
        for number in 0..<1_000 {
            for write in writes {
                _ = store.send(write.split(separator: " ").map { Self.fill($0, with: number) })
            }
        }
        let reply = store.send(line: read)
        let used = store.keyspace.bytesUsed()
        var cursor = DefragmentationCursor()
        var moved: [Int] = []
        while !cursor.isAtEnd, moved.count < 10_000 {
            moved.append(store.defragment(0, from: &cursor, workLimit: 16))
        }
        #expect(cursor.isAtEnd)
        #expect(moved.reduce(0, +) >= blockCount)
        #expect(moved.allSatisfy { $0 <= 100 })
        #expect(store.send(line: read) == reply)
        #expect(store.keyspace.bytesUsed() == used)
        store.checkInvariants()
    }

    @Test func `a value that is deleted between two steps ends its walk`() {
        let store = StoreHarness(partitionCount: 1)
        for number in 0..<1_000 { _ = store.send("SADD", "k", "m\(number)") }
        var cursor = DefragmentationCursor()
        #expect(store.defragment(0, from: &cursor, workLimit: 32) > 0)
        #expect(store.send("DEL", "k") == ":1\r\n")
        #expect(store.defragment(0, from: &cursor, workLimit: 32) == 0)
        #expect(cursor.isAtEnd)
    }

    /// Replaces each `N` by the number.
    private static func fill(_ word: Substring, with number: Int) -> String {
        word.map { $0 == "N" ? "\(number)" : "\($0)" }.joined()
    }
}

extension StoreHarness {
    /// One step in which every block moves.
    ///
    /// - Returns: The number of blocks that have moved.
    @discardableResult
    func defragment(
        _ partition: Int, from cursor: inout DefragmentationCursor, workLimit: Int
    ) -> Int {
        var relocation = Relocation(workLimit: workLimit) { _ in true }
        keyspace.partitions.withPartition(partition) {
            $0.defragment(from: &cursor, by: &relocation)
        }
        return relocation.movedCount
    }
}
