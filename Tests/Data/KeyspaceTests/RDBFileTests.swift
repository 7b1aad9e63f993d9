import EmberCluster
import Keyspace
import RDBFormat
import TestKit
import Testing

@Suite struct RDBFileTests {
    private func file(of store: borrowing StoreHarness) -> [UInt8] {
        var file = RDBFile(now: store.now / 1_000)
        var bytes: [UInt8] = []
        for number in 0..<HashSlot.count {
            store.keyspace.copyKeys(of: HashSlot(number)!, to: &file) { file in
                if file.pendingByteCount > 1_000 { bytes += file.take() }
            }
        }
        return bytes + file.finish()
    }

    /// Keys of all lengths that the format treats differently, numbers among them.
    private func key(_ index: Int) -> String {
        index % 3 == 0 ? "\(index * 12_345)" : String(repeating: "k", count: index * 7) + "\(index)"
    }

    @Test func `redis-server loads the file`() throws {
        let store = StoreHarness()
        let soon: Int64 = 4_000_000_000_000
        let keys = (0..<300).map { key($0) }
        for (index, key) in keys.enumerated() {
            let value =
                index % 2 == 0 ? "\(index - 150)" : String(repeating: "v", count: index * 60)
            let expiry = index % 5 == 0 ? ["PXAT", "\(soon + Int64(index))"] : []
            #expect(store.send(["SET", key, value] + expiry) == "+OK\r\n")
        }
        let server = try RedisServer(isCluster: false, snapshot: file(of: store))
        #expect(try server.replies(to: [[Array("DBSIZE".utf8)]]) == Array(":300\r\n".utf8))
        for (index, key) in keys.enumerated() {
            let key = Array(key.utf8)
            let value = try server.replies(to: [[Array("GET".utf8), key]])
            #expect(value == Array(store.send(bytes: [Array("GET".utf8), key]).utf8))
            let expiry = try server.replies(to: [[Array("PEXPIRETIME".utf8), key]])
            let expected = index % 5 == 0 ? soon + Int64(index) : -1
            #expect(expiry == Array(":\(expected)\r\n".utf8))
        }
    }

    @Test func `a slot is saved as it was, although clients write between its pieces`() throws {
        let store = StoreHarness()
        let item = String(repeating: "x", count: 1_000)
        for _ in 0..<200 { _ = store.send("RPUSH", "{t}from", item) }
        var file = RDBFile(now: 1)
        var pieceCount = 0
        store.keyspace.copyKeys(of: keySlot("t"), to: &file) { _ in
            pieceCount += 1
            _ = store.send("LMOVE", "{t}from", "{t}to", "RIGHT", "LEFT")
        }
        #expect(pieceCount > 3)
        let server = try RedisServer(isCluster: false, snapshot: file.finish())
        let lengths = ["{t}from", "{t}to"].map { [Array("LLEN".utf8), Array($0.utf8)] }
        #expect(try server.replies(to: lengths) == Array(":200\r\n:0\r\n".utf8))
    }

    @Test(arguments: [false, true])
    func `a slot that is emptied meanwhile is saved as empty`(isWrittenInPart: Bool) {
        let store = StoreHarness()
        _ = store.send("SET", "before", "1")
        for _ in 0..<200 { _ = store.send("RPUSH", "list", String(repeating: "x", count: 1_000)) }
        var file = RDBFile(now: 1)
        var bytes: [UInt8] = []
        var pieceCount = 0
        store.keyspace.copyKeys(of: keySlot("before"), to: &file) { _ in }
        var expected = file
        store.keyspace.copyKeys(of: keySlot("list"), to: &file) { file in
            if isWrittenInPart { bytes += file.take() }
            pieceCount += 1
            if pieceCount == 3 { _ = store.send("FLUSHALL") }
        }
        #expect(pieceCount == 3)
        _ = store.send("SET", "after", "2")
        store.keyspace.copyKeys(of: keySlot("after"), to: &file) { _ in }
        store.keyspace.copyKeys(of: keySlot("after"), to: &expected) { _ in }
        bytes.removeLast(bytes.count - file.offset)
        #expect(bytes + file.finish() == expected.finish())
    }

    @Test func `a store without keys gives a file that redis-server loads`() throws {
        let server = try RedisServer(isCluster: false, snapshot: file(of: StoreHarness()))
        #expect(try server.replies(to: [[Array("DBSIZE".utf8)]]) == Array(":0\r\n".utf8))
    }
}
