import Keyspace
import Testing

@Suite struct StreamBlockingTests {
    private func makeStore(_ lines: String...) -> StoreHarness {
        var store = StoreHarness(partitionCount: 1)
        store.usesOneSlot = true
        for line in lines { _ = store.send(line: line) }
        return store
    }

    @Test func `an entry serves every reader that waits for it`() {
        let store = makeStore("XADD s 1 f old")
        let clients = ["s 9", "s $", "other s $ $", "s 1"].map {
            BlockedClient(store, "XREAD BLOCK 0 STREAMS \($0)")
        }
        _ = store.send(line: "XADD s 2 f new")
        let entry = ["s", "2-0", "f", "new"]
        #expect(clients.map(\.served) == [nil, entry, entry, entry])
    }

    @Test func `a reader goes on waiting while its key is gone or has another type`() {
        let store = makeStore("XADD s 5 f v")
        let client = BlockedClient(store, "XREAD BLOCK 0 STREAMS s $")
        for line in ["SET s v", "DEL s", "XADD s 5 f v", "XGROUP CREATE s g 0", "XADD s 6 f v"] {
            #expect(client.served == nil)
            _ = store.send(line: line)
        }
        #expect(client.served == ["s", "6-0", "f", "v"])
    }

    /// A replica checks the slot of an effect, and `06S` is a key of slot 0.
    @Test func `each group gives an entry to its first waiter, also on a replica`() throws {
        let store = makeStore()
        let replica = makeStore()
        let tape = EffectTape()
        store.keyspace.setSink(tape)
        for group in ["g", "h"] { _ = store.send(line: "XGROUP CREATE 06S \(group) $ MKSTREAM") }
        let clients = ["g a", "g b", "h c NOACK"].map {
            BlockedClient(store, "XREADGROUP GROUP \($0) BLOCK 0 STREAMS 06S >")
        }
        _ = store.send(line: "XADD 06S 1 f v")
        _ = store.send(line: "XADD 06S 2 f v")
        #expect(clients.map { $0.served?[1] } == ["1-0", "2-0", "1-0"])
        #expect(bulks(store.send(line: "XPENDING 06S g")) == ["1-0", "2-0", "a", "1", "b", "1"])
        replica.keyspace.take(.replica)
        var reader = EffectReader()
        _ = try reader.apply(tape.bytes, to: replica)
        let line = "XINFO STREAM 06S FULL"
        let found = replica.send(line: line)
        let expected = store.send(line: line)
        #expect(found == expected)
    }

    @Test(arguments: [
        ("DEL s", "-NOGROUP No such key 's'"), ("SET s v", "-WRONGTYPE"),
        ("XGROUP DESTROY s g", "-NOGROUP No such key 's'"),
    ])
    func `a consumer stops waiting when its group is gone`(line: String, error: String) {
        let store = makeStore("XGROUP CREATE s g $ MKSTREAM")
        let client = BlockedClient(store, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >")
        _ = store.send(line: line)
        #expect(client.servedText?.hasPrefix(error) == true)
    }
}
