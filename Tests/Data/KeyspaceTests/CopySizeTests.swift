import EmberCluster
import Keyspace
import Testing

/// A disk keeps room for a base, and a replica for a copy, by this estimate.
@Suite struct CopySizeTests {
    @Test(arguments: [
        "RPUSH KEY x", "SADD KEY N", "HSET KEY N 1", "ZADD KEY 0.N N",
        "HSETEX KEY PXAT 9999999999999 FIELDS 1 N 1",
        "XADD KEY 1700000000000-N temperature 1 humidity 2 pressure 3",
    ])
    func `a copy of many short elements is not larger than its estimate`(template: String) {
        let store = StoreHarness()
        let key = "a:key:that:is:longer:than:its:elements"
        let empty = store.keyspace.copyByteCount
        for number in 1...2_000 {
            let words = template.split(separator: " ").map { word in
                word == "KEY" ? key : word.last == "N" ? "\(word.dropLast())\(number)" : "\(word)"
            }
            #expect(!store.send(words).hasPrefix("-"))
        }
        var cursor = SlotCursor()
        var copy: [UInt8] = []
        while !cursor.isAtEnd {
            _ = store.keyspace.copyKeys(
                of: keySlot(key), from: &cursor, byteLimit: 1_024, into: &copy)
        }
        #expect(copy.count <= store.keyspace.copyByteCount - empty)
        _ = store.send("DEL", key)
        #expect(store.keyspace.copyByteCount == empty)
    }
}
