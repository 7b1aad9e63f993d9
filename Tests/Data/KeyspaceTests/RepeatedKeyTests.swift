import Testing

/// A short request that names one key many times must not take long.
@Suite struct RepeatedKeyTests {
    @Test func `a union refuses repeats of more than a million members`() {
        let store = StoreHarness()
        _ = store.send(["SADD", "k"] + (0..<1_000).map { "m\($0)" })
        #expect(store.send("ZINTERCARD", "3", "k", "k", "k") == ":1000\r\n")
        let reply = store.send(["ZUNION", "2000"] + Array(repeating: "k", count: 2_000))
        #expect(reply.hasPrefix("-ERR large input keys are listed"))
    }
}
