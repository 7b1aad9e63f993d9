import EmberCluster
import Keyspace
import Testing

extension StoreHarness {
    /// Scans the slot of `{a}`.
    fileprivate func scan(_ filter: KeyFilter = KeyFilter(), _ body: (ScannedKey) -> Void) {
        var scan = KeyScan(
            filter, from: nil, only: keySlot("a"), budget: KeyScan.Budget(visits: .max), now: now)
        while keyspace.advance(&scan, opening: nil, body) == nil {}
    }

    fileprivate func analyze(_ options: AnalysisOptions, matching pattern: String = "*")
        -> KeyAnalysis
    {
        var analyzer = KeyAnalyzer(options)
        scan(KeyFilter(pattern: Array(pattern.utf8))) { analyzer.add($0) }
        return analyzer.analysis
    }
}

private func text(_ bytes: some Collection<UInt8>) -> String {
    String(decoding: bytes, as: UTF8.self)
}

@Suite struct InspectionTests {
    // MARK: Scans

    @Test func `a scan filters by name and type, and leaves out expired keys`() {
        var store = StoreHarness()
        for line in ["SET {a}1 xyz PX 500", "SET {a}2 x PX 5", "SADD {a}3 x y", "SET x{a} x"] {
            _ = store.send(line: line)
        }
        store.now += 100
        var found: [String] = []
        store.scan(KeyFilter(pattern: Array("{a}?".utf8), type: .string)) {
            found.append("\(text($0.name)) \($0.length) \($0.timeToLive ?? -1)")
        }
        #expect(found == ["{a}1 3 400"])
        #expect(store.keyspace.storedKeyCount() == 4)
    }

    @Test func `one hold shows few keys, whatever the budget`() {
        let store = StoreHarness()
        for number in 0..<600 { _ = store.send("SET", "{a}\(number)", "v") }
        var scan = KeyScan(
            KeyFilter(), from: nil, only: keySlot("a"), budget: KeyScan.Budget(visits: .max), now: 0
        )
        var count = 0
        #expect(store.keyspace.advance(&scan, opening: nil) { _ in count += 1 } == nil)
        #expect(count == 256)
    }

    @Test(arguments: [
        ("{a}*", "a"), ("user:{a}:?", "a"), ("plain", "plain"), ("{}x", "{}x"), ("*{a}", nil),
        ("{a*}", nil), ("{}{a}*", nil), ("\\{a}*", nil), ("[{]a}", nil),
    ])
    func `a pattern fixes the slot only if all its keys have it`(pattern: String, key: String?) {
        #expect(KeyFilter(pattern: Array(pattern.utf8)).slot == key.map { keySlot($0) })
    }

    @Test func `a cursor is routed to its slot, by the tags that Valkey shows`() {
        #expect(SlotSet.all.slots.allSatisfy { keySlot($0.hashTag) == $0 })
        let texts = [0, 3_300, 12_000].map { ScanCursor(HashSlot($0)!).text }
        #expect(texts == ["0-{06S}-0", "0-{b}-0", "0-{73t}-0"])
    }

    // MARK: Analyses

    @Test func `an analysis has the largest keys of each type, and memory by prefix`() throws {
        let store = StoreHarness()
        for size in 1...30 {
            _ = store.send("SET", "page:\(size):{a}", String(repeating: "x", count: size * 100))
        }
        for line in ["SADD tag:{a} 1 2 3", "SADD {a} \(String(repeating: "x", count: 60))"] {
            _ = store.send(line: line)
        }
        _ = store.send("EXPIRE", "tag:{a}", "100")
        let analysis = store.analyze(AnalysisOptions(topCount: 2))
        #expect(analysis.types.map(\.type) == ["set", "string"])
        #expect(analysis.types[0].largest.map { text($0.name) } == ["{a}", "tag:{a}"])
        #expect(analysis.types[0].longest.map(\.length) == [3, 1])
        #expect(analysis.types[1].longest.map { text($0.name) } == ["page:30:{a}", "page:29:{a}"])
        let prefixes = analysis.prefixes.heaviest.map {
            "\(text($0.name)) \($0.counts.keyCount) \($0.counts.expiringKeyCount)"
        }
        #expect(prefixes == ["page: 30 0", " 1 0", "tag: 1 1"])
        #expect(analysis.unlisted == KeyUsage())
        #expect(store.analyze(AnalysisOptions(depth: 2)).prefixes.items.count == 32)

        var merged = store.analyze(AnalysisOptions(topCount: 2), matching: "*[1-5]:{a}")
        merged.merge(store.analyze(AnalysisOptions(topCount: 2), matching: "*[06-9]:{a}"))
        #expect(merged.types.first?.usage == analysis.types[1].usage)
        #expect(merged.types.first?.longest == analysis.types[1].longest)
    }

    /// The heavy name comes late and in small parts, between names that come once.
    @Test func `heavy hitters keep a heavy name within their error, also when they are merged`()
        throws
    {
        var parts = [HeavyHitters<KeyUsage>(), HeavyHitters<KeyUsage>()]
        for number in 0..<4_000 {
            let weight: UInt64 = number < 600 ? 3_000 : 10
            parts[number % 2].add(
                KeyUsage(memoryBytes: weight, expires: false), to: Array("\(number)".utf8))
            guard number >= 600 else { continue }
            parts[number % 2].add(KeyUsage(memoryBytes: 12, expires: false), to: [])
        }
        var merged = parts[0]
        merged.merge(parts[1])
        #expect(merged.items.count == HeavyHitters<KeyUsage>.capacity)
        let heavy = try #require(merged.heaviest.first)
        #expect(heavy.name == [])
        #expect((heavy.counts.weight...heavy.counts.weight + heavy.missed).contains(3_400 * 12))
        #expect(merged.floor <= (600 * 3_000 + 3_400 * 22) / 128)
    }

    // MARK: Hot keys

    @Test func `a light load is counted exactly, and only during the measurement`() {
        let store = StoreHarness()
        _ = store.send("GET", "before")
        #expect(store.keyspace.beginSampling(7))
        for line in ["SET {a}1 v", "MGET {a}1 {a}2", "GET {a}1", "DBSIZE"] {
            _ = store.send(line: line)
        }
        _ = store.unit(.slot(keySlot("a")), ["DEL", "{a}1"])
        let hot = store.keyspace.endSampling(7, limit: 10)
        let counts = hot.keys.map { "\(text($0.name)) \($0.counts.reads) \($0.counts.writes)" }
        #expect(counts == ["{a}1 2 2", "{a}2 1 0"])
        #expect(hot.commandCount == 4)
        #expect(store.keyspace.endSampling(7, limit: 10).keys.isEmpty)
    }

    @Test func `a hot key is found among many, when most commands are not sampled`() throws {
        let store = StoreHarness(partitionCount: 1)
        #expect(store.keyspace.beginSampling(7))
        for number in 0..<24_000 { _ = store.send("GET", number % 8 == 0 ? "hot" : "\(number)") }
        let hottest = try #require(store.keyspace.endSampling(7, limit: 1).keys.first)
        #expect(text(hottest.name) == "hot")
        #expect((2_700...3_300).contains(hottest.counts.reads))
    }

    @Test func `by bytes, one read of a huge value beats a flood of small requests`() throws {
        let store = StoreHarness(partitionCount: 1)
        _ = store.send("SET", "huge", String(repeating: "v", count: 200_000))
        #expect(store.keyspace.beginSampling(1, by: .bytes))
        #expect(store.keyspace.beginSampling(2, by: .requests))
        for number in 0..<24_000 {
            _ = store.send("GET", number % 8 == 0 ? "hot" : "\(number)")
            // Most small commands are no longer sampled by now, and many other names follow.
            if number == 12_001 { _ = store.send("GET", "huge") }
        }
        let largest = store.keyspace.endSampling(1, limit: 2)
        #expect(largest.keys.map { text($0.name) } == ["huge", "hot"])
        let huge = try #require(largest.keys.first).counts
        #expect(huge.reads == 1 && (200_000...200_100).contains(huge.byteCount))
        #expect((700_000...800_000).contains(largest.byteCount))
        #expect(store.keyspace.endSampling(2, limit: 1).keys.map { text($0.name) } == ["hot"])
    }

    @Test func `the keys of one command share its bytes`() {
        let store = StoreHarness()
        #expect(store.keyspace.beginSampling(1, by: .bytes))
        _ = store.send("MSET", "{a}1", String(repeating: "v", count: 10_000), "{a}2", "v")
        let sizes = store.keyspace.endSampling(1, limit: 9).keys.map(\.counts.byteCount)
        #expect(sizes.count == 2 && sizes.allSatisfy { $0 > 5_000 && $0 < 5_100 })
    }

    @Test func `only some measurements run at a time`() {
        let store = StoreHarness()
        let limit = UInt64(HotKeys.samplerLimit)
        #expect((1...limit).allSatisfy { store.keyspace.beginSampling($0) })
        #expect(!store.keyspace.beginSampling(limit + 1))
        _ = store.keyspace.endSampling(2, limit: 1)
        #expect(store.keyspace.beginSampling(limit + 2))
    }
}
