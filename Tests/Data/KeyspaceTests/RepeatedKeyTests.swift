import Testing

/// A short request that names one key many times must not take long, or make huge effects.
@Suite struct RepeatedKeyTests {
    @Test func `a union refuses repeats of more than a million members`() {
        let store = StoreHarness()
        _ = store.send(["SADD", "k"] + (0..<1_000).map { "m\($0)" })
        #expect(store.send("ZINTERCARD", "3", "k", "k", "k") == ":1000\r\n")
        let reply = store.send(["ZUNION", "2000"] + Array(repeating: "k", count: 2_000))
        #expect(reply.hasPrefix("-ERR the repeated keys"))
    }

    @Test func `a group does not read many streams under a long name`() {
        let store = StoreHarness()
        _ = store.send("XGROUP", "CREATE", "k", "g", "0", "MKSTREAM")
        let name = String(repeating: "c", count: 1 << 20)
        let streams = Array(repeating: "k", count: 20) + Array(repeating: "0", count: 20)
        let reply = store.send(["XREADGROUP", "GROUP", "g", name, "STREAMS"] + streams)
        #expect(reply.hasPrefix("-ERR the names of group and consumer"))
    }
}
