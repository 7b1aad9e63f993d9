import EmberCluster
import Keyspace
import Testing

@Suite struct KeyJobCursorTests {
    @Test func `a step ends after the key that uses up the steps of the matcher`() {
        let store = StoreHarness()
        let name = String(repeating: "a", count: 2_800)
        for number in 0..<3 { _ = store.send("SET", "{t}\(number)\(name)", "v") }
        var cursor = KeyJobCursor(
            KeyJobRequest(.count, matching: Array("*\(name.prefix(500))b".utf8)))
        _ = cursor.step(in: keySlot("t"), of: store.keyspace, limit: 128, now: store.now)
        #expect(cursor.slot == keySlot("t"))
        #expect(cursor.matcherSteps / KeyJobCursor.matcherStepLimit == 1)
    }

    /// All keys go to slot 0, which is database 0.
    private func fill(_ store: inout StoreHarness, count: Int) {
        store.usesOneSlot = true
        for start in stride(from: 0, to: count, by: 500) {
            _ = store.send(["MSET"] + (start..<start + 500).flatMap { ["{t}\($0)", "v"] })
        }
    }

    @Test func `a count of a database has all keys so far, and its position is its progress`() {
        var store = StoreHarness()
        fill(&store, count: 4_000)
        var cursor = KeyJobCursor(KeyJobRequest(.count, matching: Array("{t}*".utf8), in: .zero))
        repeat {
            _ = cursor.step(in: Database.zero.slot, of: store.keyspace, limit: 128, now: store.now)
            let result = cursor.takeResult()
            let share = cursor.slot == nil ? 1 : result.visitedShare
            #expect(abs(share - Double(result.matchedCount) / 4_000) < 0.05 && !cursor.hasResult)
        } while cursor.slot != nil
    }

    @Test func `a job of one database finds nothing in the slot of another`() {
        var store = StoreHarness()
        fill(&store, count: 500)
        var cursor = KeyJobCursor(
            KeyJobRequest(.delete, matching: Array("*".utf8), in: Database(4)))
        _ = cursor.step(in: Database.zero.slot, of: store.keyspace, limit: 128, now: store.now)
        #expect(cursor.slot == nil && store.keyspace.storedKeyCount() == 500)
    }

    @Test func `a step does not cross all the empty buckets that a deletion has left`() {
        var store = StoreHarness()
        fill(&store, count: 20_000)
        let slot = Database.zero.slot
        let all = Array("*".utf8)
        var deletion = KeyJobCursor(KeyJobRequest(.delete, matching: all, in: .zero))
        while store.keyspace.keyCount(in: slot) > 10_000 {
            _ = deletion.step(in: slot, of: store.keyspace, limit: 128, now: store.now)
        }
        var count = KeyJobCursor(KeyJobRequest(.count, matching: all, in: .zero))
        #expect(count.step(in: slot, of: store.keyspace, limit: 128, now: store.now) == 0)
        while count.slot != nil {
            _ = count.step(in: slot, of: store.keyspace, limit: 128, now: store.now)
        }
        #expect(count.takeResult().matchedCount == store.keyspace.keyCount(in: slot))
    }

    @Test func `a negated class counts as a wildcard`() {
        func matchesAnyName(_ pattern: String) -> Bool {
            KeyJobRequest(.delete, matching: Array(pattern.utf8)).matchesAnyName
        }
        for pattern in ["?*", "[^]*", "*[^tmp", "[^a-]b]*", "[^\\]a]*"] {
            #expect(matchesAnyName(pattern))
        }
        for pattern in ["[^a]b*", "[ab]*", "\\[^a]*", "*["] { #expect(!matchesAnyName(pattern)) }
    }
}
