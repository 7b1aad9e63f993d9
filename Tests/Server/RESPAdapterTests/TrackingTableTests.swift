import DataPath
import EmberCluster
import Keyspace
import RESPCodec
import TestKit
import Testing

/// A store and its table. Events wait for ``deliver()``, as they do behind a busy thread. One
/// thread uses it (hence unchecked).
private final class TrackedStore: KeyEventSink, @unchecked Sendable {
    let keyspace = EmbeddedKeyspace(
        UnguardedPartitions(partitionCount: 4, seed: HashSeed(low: 1, high: 2)))
    var table = TrackingTable()
    var now: Int64 = 1_000
    let anyKey = TrackedKey(slot: HashSlot(1)!, hash: 1)
    private var events = KeyEvents()

    init() { keyspace.reportEvents(to: self, notifying: [], tracksKeys: true) }

    func append(_ more: KeyEvents) { events.append(contentsOf: more) }

    func note(_ event: KeyEvent, _ key: String) {
        Array(key.utf8).withUnsafeBytes { events.append(event, $0) }
    }

    func enable(_ client: UInt64, noLoop: Bool = false, _ prefixes: String...) {
        let added = prefixes.map { Array($0.utf8) }
        let isEnabled = table.enable(client, skipsOwnChanges: noLoop, adding: added)
        #expect(isEnabled)
    }

    func send(_ line: String, as client: UInt64 = 0) {
        var reply = ReplyWriter()
        withCommandFrame(line.split(separator: " ").map { Array($0.utf8) }) { frame in
            let id = CommandTable.standard.command(named: frame[0])!
            var call = KeyspaceCall(
                id, frame, slot: keySlot(frame[frame.count > 1 ? 1 : 0]), now: now)
            call.tracker = Tracker(client: client, cachesReads: client != 0)
            keyspace.execute(call, into: &reply)
        }
    }

    func invalidations() -> [Invalidation] { table.apply(exchange(&events, with: KeyEvents())) }

    /// The invalidations as `client: key key`, with `*` for all keys.
    func deliver() -> [String] {
        invalidations().map { invalidation in
            let keys = invalidation.keys?.map { String(decoding: $0, as: UTF8.self) } ?? ["*"]
            return "\(invalidation.client): \(keys.joined(separator: " "))"
        }
    }
}

@Suite struct TrackingTableTests {
    private let store = TrackedStore()

    @Test func `a key is invalidated once for each read, in the order of execution`() {
        for client: UInt64 in [1, 2] { store.enable(client) }
        store.send("SET a 0")
        store.send("GET a", as: 2)
        store.send("GET a", as: 1)
        store.send("GET a", as: 1)
        #expect(store.deliver() == [])
        #expect((store.table.keyCount, store.table.readerCount) == (1, 2))
        store.send("INCR a")
        store.send("INCR a")
        store.send("GET a", as: 1)
        #expect(store.deliver() == ["1: a", "2: a"])
        store.send("DEL a")
        #expect(store.deliver() == ["1: a"])
        #expect((store.table.keyCount, store.table.readerCount) == (0, 0))
    }

    @Test func `NOLOOP hides a client's own changes, and not an expiry that it finds`() {
        store.enable(1, noLoop: true)
        store.enable(2, noLoop: true, "")
        store.send("GET a", as: 1)
        store.send("SET a 1 PX 5", as: 1)
        store.send("GET a", as: 1)
        #expect(store.deliver() == ["2: a"])
        store.now += 6
        store.send("GET a", as: 1)
        #expect(store.deliver() == ["1: a", "2: a"])
        store.send("INCR own", as: 2)
        store.send("INCR both")
        store.send("INCR both", as: 2)
        #expect(store.deliver() == ["2: both"])
    }

    @Test func `a change reaches the clients of exactly those prefixes that match`() {
        var random = SplitMix64(seed: 1)
        func word() -> String {
            let length = Int(random.next() % 5)
            return (0..<length).map { _ -> String in random.next() % 2 == 0 ? "a" : "b" }.joined()
        }
        var prefixes = Dictionary(uniqueKeysWithValues: (1...UInt64(24)).map { ($0, word()) })
        for (client, prefix) in prefixes { store.enable(client, prefix) }
        for round in 0..<UInt64(96) {
            if round % 4 == 0 {
                store.table.disable(round / 4)
                prefixes[round / 4] = nil
            }
            let changed = (round % 2 == 0 ? "a" : "b") + word()
            store.send("INCR \(changed)")
            let expected = prefixes.filter { changed.starts(with: $0.value) }.keys.sorted()
            #expect(store.invalidations().map(\.client).sorted() == expected, "\(changed)")
        }
    }

    @Test func `clients add and remove many prefixes among those of others`() {
        var random = SplitMix64(seed: 2)
        var tracked: [UInt64: Set<Int>] = [:]
        for _ in 0..<60 {
            let client = 1 + random.next() % 5
            let known = tracked[client, default: []]
            if random.below(3) == 0 {
                store.table.disable(client)
                tracked[client] = nil
            } else {
                let added = Set((0..<8).map { _ in 10 + random.below(40) }).subtracting(known)
                let isEnabled = store.table.enable(
                    client, adding: added.map { Array("\($0)".utf8) })
                #expect(isEnabled)
                tracked[client] = known.union(added)
            }
            #expect(store.table.prefixCount == Set(tracked.values.joined()).count)
            for number in 10..<50 {
                store.send("INCR \(number)k")
                let expected = tracked.filter { $0.value.contains(number) }.keys.sorted()
                #expect(store.invalidations().map(\.client).sorted() == expected, "\(number)")
            }
        }
    }

    @Test func `a huge key is not named, and only its clients drop everything`() {
        let key = "k" + String(repeating: "x", count: 1 << 20)
        store.enable(1)
        store.enable(2, "k")
        store.enable(3, "other")
        store.note(.read(store.anyKey, by: 1), key)
        store.note(.change(store.anyKey, by: 0), key)
        #expect(
            store.invalidations().map { "\($0.client) \($0.keys == nil)" } == ["1 true", "2 true"])
    }

    @Test func `clients beyond the limit of one batch drop everything`() {
        for client in 1...UInt64(600) { store.enable(client, noLoop: true, "") }
        store.note(.change(store.anyKey, by: 600), String(repeating: "x", count: (64 << 10) - 32))
        let invalidations = store.invalidations()
        #expect(invalidations.map(\.client) == Array(1...UInt64(599)))
        #expect(invalidations.count { $0.keys != nil } == 512)
    }

    @Test func `too many changes under nested prefixes are not kept`() {
        for length in 1...64 { store.enable(UInt64(length), String(repeating: "x", count: length)) }
        let key = String(repeating: "x", count: 64 << 10)
        for _ in 0..<9 { store.note(.change(store.anyKey, by: 0), key) }
        #expect(store.invalidations().map { $0.keys == nil } == Array(repeating: true, count: 64))
        store.send("SET x 1")
        #expect(store.deliver() == ["1: x"])
    }

    @Test func `many flushes at once make one invalidation`() {
        store.enable(1)
        for _ in 0..<3 { store.send("FLUSHALL") }
        #expect(store.deliver() == ["1: *"])
    }

    @Test func `a full table invalidates the keys that it gives up`() {
        store.enable(1)
        store.table.keyLimit = 3
        for number in 0..<10 { store.send("GET k\(number)", as: 1) }
        let dropped = store.deliver()
        for number in 0..<10 { store.send("SET k\(number) 1") }
        let changed = store.deliver()
        #expect(dropped.count == 7)
        #expect((dropped + changed).sorted() == (0..<10).map { "1: k\($0)" })
    }

    @Test func `a flush, a new role and a new copy invalidate everything`() {
        store.enable(1)
        let changes: [() -> Void] = [{ store.send("FLUSHALL") }, { store.keyspace.take(.replica) }]
        for change in changes {
            store.send("GET a", as: 1)
            change()
            #expect(store.deliver() == ["1: *"])
            #expect(store.table.keyCount == 0)
        }
        store.keyspace.beginLoading()
        #expect(Set(store.deliver()) == ["1: *"])
    }

    @Test func `a slot that opens loses its tracked keys, also those that are missing`() {
        store.enable(1)
        store.enable(2, "")
        for key in ["{a}1", "{b}1"] { store.send("GET \(key)", as: 1) }
        let slot = Array("a".utf8).withUnsafeBytes { keySlot($0) }
        store.keyspace.setRules(OpenSlotRules(opening: 5, mode: .opening), of: slot)
        #expect(store.deliver() == ["1: {a}1", "2: *"])
    }
}
