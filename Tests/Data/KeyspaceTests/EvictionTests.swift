import EmberCluster
import Keyspace
import RESPCodec
import Testing

/// `maxmemory` with the policies that evict.
@Suite struct EvictionTests {
    private static let value = String(repeating: "v", count: 980)
    private let refusal = "-OOM command not allowed when used memory > 'maxmemory'.\r\n"

    /// A key takes a kilobyte.
    private func cache(_ policy: EvictionPolicy, keyCount: Int) -> StoreHarness {
        let store = StoreHarness()
        store.keyspace.setEviction(EvictionSettings(policy: policy))
        store.keyspace.limitMemory(to: store.keyspace.bytesUsed() + keyCount * 1_100)
        return store
    }

    private func count(_ keys: [String], in store: borrowing StoreHarness) -> Int {
        var count = 0
        for key in keys where store.send("EXISTS", key) == ":1\r\n" { count += 1 }
        return count
    }

    @Test(arguments: EvictionPolicy.allCases.filter(\.evicts))
    func `a cache stays at its limit, and its replica has the same keys`(
        policy: EvictionPolicy
    ) throws {
        let store = cache(policy, keyCount: 100)
        let replica = StoreHarness()
        let tape = EffectTape()
        store.keyspace.setSink(tape)
        let limit = try #require(store.keyspace.memoryLimit)
        for number in 0..<300 {
            #expect(store.write("SET", "k\(number)", Self.value, "EX", "1000") == "+OK\r\n")
            #expect(store.keyspace.bytesUsed() <= limit + 2_048)
        }
        let kept = store.keyspace.storedKeyCount()
        #expect((90...101).contains(kept))
        #expect(store.keyspace.counters().evictedKeys == UInt64(300 - kept))
        // Each eviction is a unit of its own.
        #expect(tape.unitCount == 600 - kept)
        var reader = EffectReader()
        _ = try tape.bytes.withUnsafeBytes { try reader.apply($0, to: replica.keyspace) }
        #expect(Set(bulks(replica.send("KEYS", "*"))) == Set(bulks(store.send("KEYS", "*"))))
        store.checkInvariants()
    }

    /// The cold keys share one slot and the hot ones have a slot each, or the other way round.
    @Test(arguments: [EvictionPolicy.allKeysLRU, .allKeysLFU, .volatileLRU], [true, false])
    func `cold keys go first, however they are spread`(policy: EvictionPolicy, isColdTagged: Bool) {
        var store = cache(policy, keyCount: 420)
        let cold = (0..<200).map { isColdTagged ? "{a}\($0)" : "cold\($0)" }
        let hot = (0..<200).map { isColdTagged ? "hot\($0)" : "{a}\($0)" }
        for key in hot + cold { _ = store.write("SET", key, Self.value, "EX", "1000") }
        store.now += 5_000
        for key in hot { _ = store.send("STRLEN", key) }
        store.keyspace.limitMemory(to: store.keyspace.bytesUsed() - 100_000)
        while store.keyspace.evictExcess(in: store.scope) {}
        let keptHot = count(hot, in: store)
        let keptCold = count(cold, in: store)
        #expect(keptHot >= 195)
        #expect((95...115).contains(keptCold))
    }

    @Test func `random eviction gives the keys of large and small slots the same chance`() {
        let store = cache(.allKeysRandom, keyCount: 1_000)
        let tagged = (0..<400).map { "{a}\($0)" }
        let spread = (0..<400).map { "k\($0)" }
        for key in tagged + spread { _ = store.write("SET", key, Self.value) }
        store.keyspace.limitMemory(to: store.keyspace.bytesUsed() - 400_000)
        while store.keyspace.evictExcess(in: store.scope) {}
        let difference = count(tagged, in: store) - count(spread, in: store)
        #expect(abs(difference) < 80)
    }

    @Test func `a volatile policy keeps the other keys, and refuses when only they are left`() {
        let store = cache(.volatileTTL, keyCount: 50)
        for number in 0..<20 {
            _ = store.write("SET", "t\(number)", Self.value, "EX", "\(100 + number)")
        }
        var kept = 0
        while kept < 100, store.write("SET", "p\(kept)", Self.value) != refusal {
            kept += 1
            // The key that expires last goes last.
            if store.keyspace.expiringKeyCount() > 0 {
                #expect(store.send("TTL", "t19") != ":-2\r\n")
            }
        }
        #expect((48...52).contains(kept))
        #expect(store.keyspace.storedKeyCount() == kept)
    }

    @Test func `under a volatile policy a value grows only by the room of expiring keys`() {
        let store = cache(.volatileLRU, keyCount: 50)
        _ = store.write("SET", "small", "v", "EX", "100")
        #expect(store.write("SETRANGE", "kept", "40000", "x") == ":40001\r\n")
        #expect(store.write("SETRANGE", "huge", "40000", "x") == refusal)
        _ = store.send("EXPIRE", "kept", "100")
        #expect(store.write("SETRANGE", "huge", "40000", "x") == ":40001\r\n")
    }

    @Test func `under a volatile policy a write evicts only if that can make it fit`() {
        let store = cache(.volatileLRU, keyCount: 100)
        for number in 0..<100 { _ = store.write("SET", "{t}\(number)", "v", "EX", "100") }
        // The few samples of the first estimate miss this key.
        _ = store.write("SET", "{t}large", String(repeating: "v", count: 30_000), "EX", "200")
        _ = store.write("SET", "kept", String(repeating: "v", count: 60_000))
        #expect(store.write("SET", "new", String(repeating: "v", count: 70_000)) == refusal)
        #expect(store.keyspace.storedKeyCount() == 102)
        #expect(store.write("SET", "new", String(repeating: "v", count: 35_000)) == "+OK\r\n")
    }

    @Test func `a value that can never fit evicts nothing`() {
        let store = cache(.allKeysLRU, keyCount: 20)
        _ = store.write("SET", "k", "v")
        #expect(store.write("SET", "huge", String(repeating: "v", count: 30_000)) == refusal)
        #expect(store.write("SETRANGE", "huge", "3000000", "v") == refusal)
        #expect(store.keyspace.storedKeyCount() == 1)
    }

    @Test func `only a primary evicts, and only within its scope`() {
        let store = cache(.allKeysLRU, keyCount: 100)
        for number in 0..<80 { _ = store.write("SET", "{\(number % 2)}\(number)", Self.value) }
        store.keyspace.limitMemory(to: 1)
        for role in [StoreRole.replica, .quiesced] {
            store.keyspace.take(role)
            #expect(!store.keyspace.evictExcess(in: store.scope))
        }
        store.keyspace.take(.primary)
        store.keyspace.setExpiryPaused(true)
        #expect(!store.keyspace.evictExcess(in: store.scope))
        #expect(store.keyspace.storedKeyCount() == 80)
        store.keyspace.setExpiryPaused(false)
        let scope = EvictionScope(now: store.now) { $0 == keySlot("0") }
        while store.keyspace.evictExcess(in: scope) {}
        #expect(store.keyspace.keyCount(in: keySlot("0")) == 0)
        #expect(store.keyspace.keyCount(in: keySlot("1")) == 40)
    }

    @Test func `writes go on while a store shrinks, and wait when they outrun eviction`() {
        var store = cache(.allKeysLRU, keyCount: 1_000)
        let empty = store.keyspace.bytesUsed()
        _ = store.send(["MSET"] + (0..<2_000).flatMap { ["{a}\($0)", "v"] })
        store.now += 5_000
        store.keyspace.limitMemory(to: empty + 60_000)
        #expect(store.write("SET", "k", "v") == "+OK\r\n")
        #expect((1_700..<2_000).contains(store.keyspace.storedKeyCount()))
        // These writes pass the limit, because their requests do not show their size.
        var replies: [String] = []
        for number in 0..<4 {
            replies.append(store.write("SETRANGE", "big\(number)", "55000", "x"))
        }
        #expect(replies.first == ":55001\r\n" && replies.contains(""))
        while store.keyspace.evictExcess(in: store.scope) {}
        #expect(store.keyspace.bytesUsed() <= empty + 60_000)
        #expect(store.write("SET", "k", "v") == "+OK\r\n")
    }

    @Test func `a value that another thread frees counts as gone at once`() {
        let store = cache(.volatileTTL, keyCount: 1_000)
        for index in 0..<store.keyspace.layout.partitionCount {
            store.keyspace.partitions.withPartition(index) { $0.lazyFree = { _, _ in } }
        }
        _ = store.send(["RPUSH", "large"] + Array(repeating: Self.value, count: 400))
        _ = store.send("EXPIRE", "large", "10")
        for number in 0..<10 { _ = store.write("SET", "{large}\(number)", "v", "EX", "1000") }
        store.keyspace.limitMemory(to: store.keyspace.bytesUsed() - 300_000)
        while store.keyspace.evictExcess(in: store.scope) {}
        #expect(store.keyspace.storedKeyCount() == 10)
    }

    @Test func `an eviction breaks a watch`() {
        let store = cache(.allKeysRandom, keyCount: 10)
        _ = store.write("SET", "k", "v")
        let watch = Array("k".utf8).withUnsafeBytes {
            store.keyspace.watch($0, in: keySlot("k"), now: store.now)
        }
        store.keyspace.limitMemory(to: 1)
        _ = store.keyspace.evictExcess(in: store.scope)
        let now = store.now
        let isUnchanged = store.keyspace.withUnit(.slot(keySlot("k")), watching: [watch]) {
            $0.isUnchanged(watch, now: now)
        }
        #expect(!isUnchanged)
    }

    @Test func `the counter of a key grows logarithmically, decays, and follows RENAME`() {
        var store = cache(.allKeysLFU, keyCount: 10)
        _ = store.send("SET", "{k}", "v")
        #expect(store.send("OBJECT", "FREQ", "{k}") == ":5\r\n")
        #expect(
            store.send("OBJECT", "IDLETIME", "{k}").hasPrefix("-ERR An LFU maxmemory policy is s"))
        // Redis' documentation has 18 for 1,000 accesses.
        for _ in 0..<1_000 { _ = store.send("GET", "{k}") }
        let counter = Int(store.send("OBJECT", "FREQ", "{k}").dropFirst().dropLast()) ?? 0
        #expect((14...25).contains(counter))
        store.now += 10 * 60_000
        #expect(store.send("OBJECT", "FREQ", "{k}") == ":\(counter - 10)\r\n")
        var settings = store.keyspace.eviction
        settings.logFactor = 0
        settings.decayMinutes = 0
        store.keyspace.setEviction(settings)
        _ = store.send("RENAME", "{k}", "{k}2")
        #expect(store.send("OBJECT", "FREQ", "{k}2") == ":\(counter + 1)\r\n")
        for _ in 0..<300 { _ = store.send("GET", "{k}2") }
        #expect(store.send("OBJECT", "FREQ", "{k}2") == ":255\r\n")
    }
}

extension StoreHarness {
    fileprivate var scope: EvictionScope { EvictionScope(now: now) { _ in true } }

    /// Sends a write that may evict. The reply is empty if it has to wait.
    fileprivate func write(_ words: String...) -> String {
        var reply = ReplyWriter(version: version)
        withCommandFrame(words.map { Array($0.utf8) }) { frame in
            guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
            let call = KeyspaceCall(id, frame, slot: keySlot(frame[1]), now: now)
            guard !keyspace.executeWithinShare(call, into: &reply) else { return }
            keyspace.executeBeyondShare(call, in: scope, into: &reply)
        }
        return String(decoding: reply.bytes, as: UTF8.self)
    }
}
