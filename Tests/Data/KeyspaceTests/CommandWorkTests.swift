import Testing

/// The work of one command is no product of its arguments and its values, or else it has a limit.
@Suite struct CommandWorkTests {
    @Test(arguments: [
        "SINTERCARD 1500", "SINTER", "SUNION", "SDIFF", "SUNIONSTORE {a}to", "ZINTERCARD 1500",
        "ZUNIONSTORE {a}to 1500", "ZDIFF 1500",
    ])
    func `an operation on many copies of a large set is refused`(command: String) {
        let store = StoreHarness()
        _ = store.send(["SADD", "{a}"] + (0..<20_000).map { "m\($0)" })
        let keys = (0..<1_500).map { "{a}\($0)" }
        for key in keys { _ = store.send("COPY", "{a}", key) }
        let reply = store.send(command.split(separator: " ").map(String.init) + keys)
        #expect(reply.hasPrefix("-ERR the input sets have too many members"))
        // A small input makes an intersection or a difference cheap.
        _ = store.send("SADD", "{a}small", "m1", "x")
        #expect(bulks(store.send(["SINTER"] + keys + ["{a}small"])) == ["m1"])
        #expect(bulks(store.send(["SDIFF", "{a}small"] + keys)) == ["x"])
        #expect(bulks(store.send(["SINTER"] + keys + ["{a}missing"])).isEmpty)
    }

    @Test(arguments: [
        "HEXPIRE h 99 FIELDS 4000", "HPERSIST h FIELDS 4000", "HGETDEL h FIELDS 4000", "HDEL h",
        "HSET h", "HSET new", "HSETEX new FIELDS 2000",
    ])
    func `a write that names very many fields makes a packed hash a table`(command: String) {
        let store = StoreHarness()
        _ = store.send("HSET", "h", "f", "1", "g", "2")
        let words = command.split(separator: " ").map(String.init)
        #expect(!store.send(words + repeatElement("f", count: 4_000)).hasPrefix("-"))
        #expect(store.send("OBJECT", "ENCODING", words[1]).contains("hashtable"))
        #expect(store.send("HGET", "h", "g") == "$1\r\n2\r\n")
        store.checkInvariants()
    }

    @Test func `a read of very many fields hides expired ones, and leaves the hash packed`() {
        var store = StoreHarness()
        _ = store.send(line: "HSETEX h EX 9 FIELDS 1 live 1")
        _ = store.send(line: "HSETEX h EX 1 FIELDS 1 expired 2")
        store.now += 2_000
        let names = Array(repeatElement(["live", "expired", "missing"], count: 500).joined())
        #expect(bulks(store.send(["HMGET", "h"] + names)) == Array(repeating: "1", count: 500))
        let times = String(repeating: ":7\r\n:-2\r\n:-2\r\n", count: 500)
        #expect(store.send(["HTTL", "h", "FIELDS", "1500"] + names) == "*1500\r\n" + times)
        #expect(store.send("OBJECT", "ENCODING", "h").contains("listpack"))
    }

    @Test(arguments: ["SINTERCARD", "ZINTERCARD"])
    func `an intersection with a limit is charged for the members that it visits`(name: String) {
        let store = StoreHarness()
        let padding = String(repeating: "x", count: 10_000)
        _ = store.send(["SADD", "{a}"] + (0..<100).map { "\($0)" + padding })
        let keys = (0..<1_500).map { "{a}\($0)" }
        for key in keys { _ = store.send("COPY", "{a}", key) }
        let request = [name, "1500"] + keys + ["LIMIT", "2"]
        #expect(store.send(request) == ":2\r\n")
        // No member is common now, so the limit ends nothing.
        _ = store.send("DEL", keys[0])
        _ = store.send(["SADD", keys[0]] + (100..<199).map { "\($0)" + padding })
        #expect(store.send(request).hasPrefix("-ERR the input sets have too many members"))
    }

    @Test(arguments: [0, 1, 88, 344, 599])
    func `a trim drops many chunks at once, and leaves a copy whole`(length: Int) {
        let store = StoreHarness()
        let value = String(repeating: "v", count: 2_100)
        for number in 1...600 { _ = store.send("XADD", "{a}", "\(number)", "f", value) }
        _ = store.send("COPY", "{a}", "{a}copy")
        #expect(store.send(line: "XTRIM {a} MAXLEN \(length)") == ":\(600 - length)\r\n")
        let kept = store.send(line: "XRANGE {a}copy \(601 - length) +")
        #expect(store.send(line: "XRANGE {a} - +") == kept)
        #expect(store.send(line: "XINFO STREAM {a}").contains("tree-keys\r\n:\(length)\r\n"))
        #expect(store.send(line: "XRANGE {a}copy - +").hasPrefix("*600\r\n"))
    }

    @Test func `a long PFADD stores the same bytes as short ones`() {
        let store = StoreHarness()
        let elements = (0..<2_000).map { "e\($0 % 700)" }
        _ = store.send(["PFADD", "long"] + elements)
        for element in elements { _ = store.send("PFADD", "short", element) }
        let get = Array("GET".utf8)
        let long = store.reply(to: [get, Array("long".utf8)])
        #expect(store.reply(to: [get, Array("short".utf8)]) == long)
    }

    @Test(arguments: ["BY {a}*->0 ALPHA", "GET {a}*->0", "GET {a}*->0 STORE {a}to"])
    func `the packed hashes that SORT searches count toward its limit`(options: String) {
        let store = StoreHarness()
        let value = String(repeating: "v", count: 64)
        _ = store.send(["HSET", "{a}1"] + (0..<512).flatMap { ["\($0)", value] })
        _ = store.send(["RPUSH", "{a}"] + repeatElement("1", count: 40_000))
        #expect(store.send(line: "SORT {a} \(options)").hasPrefix("-ERR the BY and GET"))
    }
}
