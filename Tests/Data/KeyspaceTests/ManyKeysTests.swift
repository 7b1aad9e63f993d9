import EmberCluster
import Keyspace
import Testing

/// Commands on many keys, in a store that is large enough for them to prefetch.
@Suite struct ManyKeysTests {
    @Test(arguments: [1, 2, 31, 32, 33, 64, 65, 500])
    func `each key is used once and in order, around the size of a group`(count: Int) {
        var store = StoreHarness()
        store.usesOneSlot = true
        for index in 0..<2_000 { _ = store.send("SET", "other\(index)", "x", "PX", "5") }
        let keys = (0..<count).map { "key\($0)" }
        let values = keys.map { "value of \($0)" }
        #expect(store.send(["MSET"] + zip(keys, values).flatMap { [$0, $1] }) == "+OK\r\n")
        let single = keys.map { store.send("GET", $0) }
        #expect(single == values.map { "$\($0.utf8.count)\r\n\($0)\r\n" })
        #expect(store.send(["MGET"] + keys) == "*\(count)\r\n" + single.joined())

        // An earlier key of a group may be removed, or be the same key.
        store.now += 10
        let mixed = keys.enumerated().flatMap { [$1, "other\($0)", $1, "missing"] }
        #expect(store.send(["EXISTS"] + mixed) == ":\(2 * count)\r\n")
        #expect(store.send(["DEL"] + mixed) == ":\(count)\r\n")
        #expect(store.send(["TOUCH"] + keys) == ":0\r\n")
        store.checkInvariants()
    }

    @Test func `RANDOMKEY draws a slot in proportion to its keys`() {
        let store = StoreHarness(partitionCount: 1_024)
        // The slots of these tags are in one partition.
        let tags = (0...).lazy.map { "{\($0)}" }.filter { keySlot($0).index % 1_024 == 0 }
        let small = tags.first { _ in true } ?? ""
        let large = tags.first { keySlot($0) != keySlot(small) } ?? ""
        for index in 0..<40 { _ = store.send("SET", (index < 10 ? small : large) + "\(index)", "") }
        let drawn = (0..<2_000).flatMap { _ in bulks(store.send("RANDOMKEY")) }
        #expect(drawn.count == 2_000)
        #expect((420...580).contains(drawn.count { $0.hasPrefix(small) }))
    }
}
