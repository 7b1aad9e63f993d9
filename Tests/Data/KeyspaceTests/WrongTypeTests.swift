import Testing

/// Commands of strings on a key that holds something else.
@Suite struct WrongTypeTests {
    private func reply(to words: [String]) -> String {
        let store = StoreHarness(partitionCount: 1)
        _ = store.send("HSET", "k", "f", "1")
        return store.send(words)
    }

    @Test(arguments: [
        ["GET", "k"], ["APPEND", "k", "v"], ["STRLEN", "k"], ["INCR", "k"], ["DECRBY", "k", "1"],
        ["GETSET", "k", "v"], ["GETDEL", "k"], ["SET", "k", "v", "GET"], ["DIGEST", "k"],
        ["DELIFEQ", "k", "v"],
    ])
    func `commands that need a string refuse another type`(words: [String]) {
        #expect(
            reply(to: words)
                == "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n")
    }

    @Test func `others do not care, or say what it is`() {
        #expect(reply(to: ["TYPE", "k"]) == "+hash\r\n")
        #expect(reply(to: ["MGET", "k"]) == "*1\r\n$-1\r\n")
        #expect(reply(to: ["SETNX", "k", "v"]) == ":0\r\n")
        #expect(reply(to: ["EXPIRE", "k", "9"]) == ":1\r\n")
        #expect(reply(to: ["DEL", "k"]) == ":1\r\n")
        #expect(reply(to: ["SET", "k", "v"]) == "+OK\r\n")
        #expect(bulks(reply(to: ["SCAN", "0", "COUNT", "99999", "TYPE", "HASH"])) == ["0", "k"])
        #expect(bulks(reply(to: ["SCAN", "0", "COUNT", "99999", "TYPE", "string"])) == ["0"])
    }
}
