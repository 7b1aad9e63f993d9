import EmberCluster
import RESPCodec
import Testing

@testable import Keyspace

@Suite struct SortedSetTests {
    /// A store that packs sorted sets of up to this many members.
    private func store(packing limit: Int = 128, seed: UInt64 = 1) -> StoreHarness {
        var store = StoreHarness(partitionCount: 1, seed: seed)
        store.usesOneSlot = true
        var limits = EncodingLimits()
        limits.sortedSetEntries = limit
        store.keyspace.setEncodingLimits(limits)
        return store
    }

    @Test(arguments: [sortedSetTranscript, geoTranscript].indices, [0, 3, 128])
    func `replies are those of Redis in both forms, and a replica in the other form follows`(
        transcript: Int, limit: Int
    ) {
        var primary = store(packing: limit)
        let replica = store(packing: 128 - limit, seed: 2)
        let tape = EffectTape()
        primary.keyspace.setSink(tape)
        for line in [sortedSetTranscript, geoTranscript][transcript].split(separator: "\n") {
            guard line != "HELLO 3" else {
                primary.version = .three
                continue
            }
            let parts = line.split(separator: " => ").map(String.init)
            let start = tape.bytes.count
            let reply = primary.send(line: parts[0]).split(separator: "\r\n")
            #expect(reply.joined(separator: " ") == parts[1], "\(parts[0])")
            guard tape.bytes.count > start else { continue }
            replica.follow(tape.bytes[start...])
            for key in bulks(primary.send("KEYS", "*") + replica.send("KEYS", "*")) {
                #expect(primary.members(of: key) == replica.members(of: key))
            }
        }
        primary.checkInvariants()
    }

    @Test func `commands that change nothing have no effect`() {
        let store = store()
        _ = store.send(line: "ZADD z 1 a")
        let tape = EffectTape()
        store.keyspace.setSink(tape)
        for line in [
            "ZADD z 1 a", "ZADD z GT 0 a", "ZINCRBY z 0 a", "ZREM z b", "ZPOPMIN z 0",
            "ZREMRANGEBYSCORE z 2 3", "ZRANGESTORE d z 1 1", "ZDIFFSTORE d 2 z z",
            "GEORADIUS z 0 0 1 m STORE d", "GEOADD z XX 0 0 b",
        ] {
            #expect(store.send(line: line).first != "-", "\(line)")
            #expect(tape.unitCount == 0, "\(line)")
        }
    }

    @Test func `a replica gets the result of a range of names over different scores`() {
        let primary = store(packing: 0)
        let replica = store(packing: 999)
        let tape = EffectTape()
        primary.keyspace.setSink(tape)
        for rank in 0..<600 { _ = primary.send("ZADD", "z", "\(rank)", "m\(rank * 7 % 601)") }
        #expect(primary.send(line: "ZRANGESTORE d z [m2 + BYLEX") != ":0\r\n")
        #expect(primary.send(line: "ZREMRANGEBYLEX z - [m5") != ":0\r\n")
        replica.follow(tape.bytes[...])
        for key in ["z", "d"] {
            #expect(primary.members(of: key) == replica.members(of: key))
        }
    }

    @Test func `a stored search propagates its members, in several commands`() {
        let primary = store()
        let replica = store()
        for number in 0..<100 {
            let name = "\(number)" + String(repeating: "x", count: 1_000)
            _ = primary.send("GEOADD", "g", "1.\(number)", "2", name)
        }
        let tape = EffectTape()
        primary.keyspace.setSink(tape)
        #expect(primary.send(line: "GEORADIUS g 1 2 200 km STOREDIST d") == ":100\r\n")
        #expect(String(decoding: tape.bytes, as: UTF8.self).ranges(of: "ZADD").count == 2)
        replica.follow(tape.bytes[...])
        #expect(primary.members(of: "d") == replica.members(of: "d"))
    }

    @Test func `a search stores only into a key that routing has seen`() {
        let store = store()
        _ = store.send(line: "GEOADD g 0 0 a")
        #expect(store.send(line: "GEORADIUS g 0 0 1 km STORE a STORE b") == "-ERR syntax error\r\n")
        #expect(store.send(line: "GEORADIUS g 0 0 1 km STORE storedist") == ":1\r\n")
        #expect(store.send(line: "GEORADIUS g 0 0 1 km STORE a STOREDIST b") == ":1\r\n")
        #expect(store.send(line: "EXISTS a b storedist") == ":2\r\n")
    }

    @Test func `a set is packed within both limits, and keeps its expiry when it grows`() {
        let store = store(packing: 2)
        _ = store.send("ZADD", "z", "1", "a", "2", String(repeating: "b", count: 64), "3", "a")
        _ = store.send("ZADD", "long", "1", String(repeating: "b", count: 65))
        _ = store.send(line: "EXPIRE z 9")
        #expect([store.isPacked("z"), store.isPacked("long")] == [true, false])
        _ = store.send(line: "ZADD z -0 c")
        _ = store.send(line: "ZRANGESTORE two z 0 1")
        #expect([store.isPacked("z"), store.isPacked("two")] == [false, true])
        #expect(store.send(line: "TTL z") == ":9\r\n")
        #expect(store.send(line: "ZSCORE z c") == "$1\r\n0\r\n")
    }

    @Test(arguments: [0, 999])
    func `scans, samples and payloads have every member with its score`(limit: Int) {
        let store = store(packing: limit)
        let pairs = (0..<300).map { ["m\($0)", "\($0 << ($0 % 40))"] }
        _ = store.send(["ZADD", "z"] + pairs.flatMap { $0.reversed() })
        func found(_ words: [String]) -> Set<[String]> {
            Set(stride(from: 0, to: words.count, by: 2).map { Array(words[$0...$0 + 1]) })
        }
        var cursor = "0"
        var scanned: [String] = []
        for _ in 0..<300 where cursor != "0" || scanned.isEmpty {
            let reply = bulks(store.send("ZSCAN", "z", cursor))
            cursor = reply[0]
            scanned += reply.dropFirst()
        }
        #expect(found(scanned) == Set(pairs))
        let sample = found(bulks(store.send(line: "ZRANDMEMBER z 50 WITHSCORES")))
        #expect(sample.count == 50 && sample.isSubset(of: pairs))

        var reply = ReplyWriter()
        withCommandFrame([Array("DUMP".utf8), Array("z".utf8)]) { frame in
            let id = CommandTable.standard.command(named: frame[0])!
            store.keyspace.execute(
                KeyspaceCall(id, frame, slot: HashSlot(0)!, now: 0), into: &reply)
        }
        let payload = Array(reply.bytes.drop { $0 != 0x0A }.dropFirst().dropLast(2))
        #expect(
            store.send(bytes: ["RESTORE", "y", "0"].map { Array($0.utf8) } + [payload]) == "+OK\r\n"
        )
        #expect(store.members(of: "y") == store.members(of: "z"))
    }

    @Test(arguments: [(10, 32), (3_000, 60)])
    func `members of 16 bytes take little memory`(count: Int, byteLimit: Int) throws {
        let store = store()
        let pairs = (0..<count).flatMap { ["\($0).5", "\(1_000_000_000_000_000 + $0)"] }
        _ = store.send(["ZADD", "key:000000000000"] + pairs)
        let usage = store.send(line: "MEMORY USAGE key:000000000000").dropFirst().dropLast()
        #expect((25 * count...byteLimit * count).contains(try #require(Int(usage))), "\(usage)")
    }

    @Test(arguments: [
        "ZUNIONSTORE d 1 z", "ZRANGESTORE d z 0 -1", "GEORADIUS z 0 0 inf m STORE d",
        "SUNIONSTORE d s",
    ])
    func `a result that memory has no room for changes nothing`(line: String) {
        let store = store()
        let name = String(repeating: "x", count: 100_000)
        for words in [["ZADD", "z", "1", name], ["SADD", "s", name], ["SET", "d", "old"]] {
            _ = store.send(words)
        }
        store.keyspace.limitMemory(to: store.keyspace.bytesUsed() + 50_000)
        #expect(store.send(line: line).hasPrefix("-OOM"))
        #expect(store.send(line: "GET d") == "$3\r\nold\r\n")
        store.keyspace.limitMemory(to: store.keyspace.bytesUsed() + 500_000)
        #expect(store.send(line: line) == ":1\r\n")
    }

    @Test func `a write serves blocked pops in order, and their effects do not block`() {
        let store = store()
        _ = store.send(line: "ZADD y 1 a 2 b 3 c 4 d")
        let tape = EffectTape()
        store.keyspace.setSink(tape)
        let clients = ["BZPOPMAX x z 0", "BZMPOP 0 1 z MIN COUNT 9", "BZPOPMIN z 0"]
            .map { BlockedClient(store, $0) }
        #expect(store.send(line: "ZRANGESTORE z y 2 +inf BYSCORE") == ":3\r\n")
        #expect(clients.map(\.served) == [["z", "d", "4"], ["z", "b", "2", "c", "3"], nil])
        var text = TapeText()
        #expect(text.next(tape) == ["0: ZRANGESTORE z y 1 3; ZPOPMAX z 1; ZPOPMIN z 2"])
    }

    @Test func `a long name of a command must match in every byte`() {
        let store = store()
        #expect(store.send(line: "GeoRadiusByMember_RO g a 1 m") == "*0\r\n")
        for name in ["georadiuXbymember_ro", "georadius\u{7F}ro", "restore\rasking", ""] {
            #expect(store.send(name, "g", "a", "1", "m").hasPrefix("-ERR unknown command"))
        }
    }
}

extension StoreHarness {
    /// Executes effects as requests. `EffectReader` would refuse keys that are not of slot 0.
    fileprivate func follow(_ effects: ArraySlice<UInt8>) {
        var rest = effects
        while !rest.isEmpty, let head = rest.withUnsafeBytes({ EffectHead($0) }) {
            var body = rest.dropFirst(EffectHead.byteCount).prefix(head.bodyByteCount)
            rest = rest[body.endIndex...]
            while !body.isEmpty {
                var parser = RequestParser()
                guard case .request(_, let count) = body.withUnsafeBytes({ parser.next($0) }) else {
                    preconditionFailure("an effect is no request")
                }
                #expect(send(raw: Array(body.prefix(count))).first != "-")
                body = body.dropFirst(count)
            }
        }
    }

    fileprivate func isPacked(_ key: String) -> Bool {
        keyspace.partitions.withPartition(0) { partition in
            Array(key.utf8).withUnsafeBytes {
                partition.find($0, in: HashSlot(0)!, now: 0).entry?.isObject == false
            }
        }
    }

    /// The members and scores, whatever the version of the protocol.
    fileprivate func members(of key: String) -> [String] {
        var members: [String] = []
        keyspace.partitions.withPartition(0) { partition in
            let entry = Array(key.utf8).withUnsafeBytes {
                partition.find($0, in: HashSlot(0)!, now: 0).entry
            }
            guard let entry, entry.type == .sortedSet else { return }
            forEachMember(ofSortedSet: entry) {
                members.append("\(String(decoding: $0, as: UTF8.self)) \($1)")
            }
        }
        return members
    }
}
