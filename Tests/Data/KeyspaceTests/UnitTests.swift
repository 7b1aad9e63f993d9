import EmberCluster
import Keyspace
import RESPCodec
import Testing

/// Several commands under one hold, and keys that are watched (`MULTI`, `EXEC`, `WATCH`).
@Suite struct UnitTests {
    private static let slot = keySlot("k")

    /// Whether the key is unchanged after what `change` did to the store.
    private func isUnchanged(
        _ key: String = "k", after setup: [String] = [],
        _ change: (inout StoreHarness) -> Void
    ) -> Bool {
        var store = StoreHarness()
        if !setup.isEmpty { _ = store.send(setup) }
        let watched = store.watch(key)
        change(&store)
        return store.isUnchanged(watched)
    }

    @Test func `commands of a unit see each other's effects and reply in order`() {
        let store = StoreHarness()
        let reply = store.unit(.slot(Self.slot), ["SET", "k", "1"], ["INCR", "k"], ["GET", "k"])
        #expect(reply == "+OK\r\n:2\r\n$1\r\n2\r\n")
    }

    @Test func `a unit of all slots runs commands without keys, too`() {
        let store = StoreHarness(partitionCount: 8)
        let reply = store.unit(
            .allSlots, ["SET", "a", "1"], ["SET", "b", "2"], ["DBSIZE"], ["FLUSHALL"], ["DBSIZE"])
        #expect(reply == "+OK\r\n+OK\r\n:2\r\n+OK\r\n:0\r\n")
    }

    @Test(arguments: [
        ["SET", "k", "v"], ["APPEND", "k", ""], ["DEL", "k"], ["GETDEL", "k"],
        ["DELEX", "k", "IFNE", "other"],
        ["PEXPIRE", "k", "9"],
        ["EXPIRE", "k", "-1"], ["PERSIST", "k"], ["FLUSHALL"], ["SETEX", "k", "9", "v"],
        ["INCR", "k"], ["SET", "k", "v", "KEEPTTL"], ["SET", "k", "v", "GET"],
    ])
    func `every write changes a watched key, also one that stores the same`(write: [String]) {
        #expect(!isUnchanged(after: ["SET", "k", "7", "EX", "100"]) { _ = $0.send(write) })
    }

    @Test(arguments: [
        ["GET", "k"], ["SET", "k", "v", "NX"], ["SETNX", "k", "v"], ["PEXPIRE", "k", "9", "NX"],
        ["INCR", "k"], ["SET", "other", "v"], ["DEL", "other"], ["SET", "{k}", "v"],
    ])
    func `what writes nothing to a watched key does not change it`(command: [String]) {
        #expect(isUnchanged(after: ["SET", "k", "text", "EX", "100"]) { _ = $0.send(command) })
    }

    @Test func `consumers do not change a watched stream, but a group that creates it does`() {
        let create = ["XGROUP", "CREATE", "k", "g", "0", "MKSTREAM"]
        #expect(!isUnchanged { _ = $0.send(create) })
        let isKept = isUnchanged(after: ["XADD", "k", "1", "f", "v"]) {
            #expect($0.send(create) == "+OK\r\n")
            _ = $0.send("XREADGROUP", "GROUP", "g", "c", "STREAMS", "k", ">")
            #expect($0.send("XACK", "k", "g", "1") == ":1\r\n")
        }
        #expect(isKept)
    }

    @Test func `a key that is missing changes when it is made, not when it is removed`() {
        #expect(isUnchanged { _ = $0.send("DEL", "k") })
        #expect(isUnchanged { _ = $0.send("FLUSHALL") })
        #expect(!isUnchanged { _ = $0.send("SET", "k", "v") })
        #expect(
            !isUnchanged {
                _ = $0.send("SET", "k", "v")
                _ = $0.send("DEL", "k")
            })
    }

    @Test func `an expired key has changed, whether it is removed yet or not`() {
        let setup = ["SET", "k", "v", "PX", "10"]
        #expect(isUnchanged(after: setup) { $0.now += 10 })
        #expect(!isUnchanged(after: setup) { $0.now += 11 })
        #expect(
            !isUnchanged(after: setup) {
                $0.now += 11
                _ = $0.keyspace.expireSome(now: $0.now, limit: 9)
            })
    }

    @Test func `a key that had expired before it was watched changes when it is written`() {
        for removal in [["GET", "k"], ["FLUSHALL"], ["PING"]] {
            var store = StoreHarness()
            _ = store.send("SET", "k", "v", "PX", "10")
            store.now += 11
            let watched = store.watch("k")
            if removal != ["PING"] { _ = store.send(removal) }
            #expect(store.isUnchanged(watched) == true, "\(removal)")
            _ = store.send("SET", "k", "v")
            #expect(store.isUnchanged(watched) == false, "\(removal)")
        }
    }

    @Test func `a key that was sent away stays if it was written meanwhile`() throws {
        let store = StoreHarness()
        let slot = keySlot(Array("k".utf8))
        for (writes, expected) in [(true, "$3\r\nnew\r\n"), (false, "$-1\r\n")] {
            _ = store.send("SET", "k", "old")
            let parcel = try #require(
                store.keyspace.pack(Array("k".utf8), in: slot, now: store.now))
            if writes { _ = store.send("SET", "k", "new") }
            let removal = store.keyspace.remove(parcel, in: slot, now: store.now)
            #expect(removal == (writes ? .changed : .done))
            #expect(store.send("GET", "k") == expected)
        }
    }

    @Test func `a stream whose groups change on its way is not removed`() throws {
        let store = StoreHarness()
        let slot = keySlot(Array("k".utf8))
        _ = store.send("XADD", "k", "1", "f", "v")
        let parcel = try #require(store.keyspace.pack(Array("k".utf8), in: slot, now: store.now))
        _ = store.send("XGROUP", "CREATE", "k", "g", "0")
        #expect(store.keyspace.remove(parcel, in: slot, now: store.now) == .changed)
    }

    @Test func `watches of several slots are checked under one hold`() {
        let store = StoreHarness()
        let watched = ["a", "b", "c", "d", "e"].map { store.watch($0) }
        _ = store.send("SET", "d", "v")
        let unchanged = store.keyspace.withUnit(.slot(Self.slot), watching: watched) { unit in
            watched.map { unit.isUnchanged($0, now: store.now) }
        }
        #expect(unchanged == [true, true, true, false, true])
    }

    @Test func `released and abandoned watches leave nothing behind`() {
        let store = StoreHarness(partitionCount: 1)
        var kept = (0..<50).map { store.watch("kept\($0)") }
        #expect(store.watchCount == 50)
        for index in 0..<10_000 { _ = store.watch("gone\(index % 7)") }
        #expect(store.watchCount <= 200)
        #expect(kept.count { store.isUnchanged($0) } == 50)
        _ = store.send("SET", "kept0", "v")
        #expect(store.isUnchanged(kept[0]) == false)
        store.keyspace.release(kept)
        kept = []
        for index in 0..<200 { store.keyspace.release([store.watch("\(index)")]) }
        #expect(store.watchCount <= 150)
    }
}

extension StoreHarness {
    var watchCount: Int {
        (0..<keyspace.layout.partitionCount).reduce(0) { count, index in
            count + keyspace.partitions.withPartition(index) { $0.watchCount }
        }
    }

    fileprivate func watch(_ key: String) -> WatchedKey {
        Array(key.utf8).withUnsafeBytes { bytes in
            keyspace.watch(bytes, in: keySlot(bytes), now: now)
        }
    }

    fileprivate func isUnchanged(_ key: WatchedKey) -> Bool {
        keyspace.withUnit(.slot(key.slot), watching: [key]) { $0.isUnchanged(key, now: now) }
    }
}
