import EmberCluster
import Keyspace
import RedisTools
import Testing

@Suite struct RDBFileTests {
    private func file(of store: borrowing StoreHarness) -> [UInt8] {
        var file = RDBFile(now: store.now / 1_000)
        var bytes: [UInt8] = []
        for number in 0..<HashSlot.count {
            store.keyspace.copyKeys(of: HashSlot(number)!, to: &file)
            if file.pendingByteCount > 1_000 { bytes += file.take() }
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

    @Test func `a store without keys gives a file that redis-server loads`() throws {
        let server = try RedisServer(isCluster: false, snapshot: file(of: StoreHarness()))
        #expect(try server.replies(to: [[Array("DBSIZE".utf8)]]) == Array(":0\r\n".utf8))
    }
}
