import EmberCluster
import Keyspace
import Testing

@Suite struct KeyJobCursorTests {
    @Test func `a step ends after the key that uses up the steps of the matcher`() {
        let store = StoreHarness()
        let name = String(repeating: "a", count: 2_800)
        for number in 0..<3 { _ = store.send("SET", "{t}\(number)\(name)", "v") }
        var cursor = KeyJobCursor(
            KeyJobOrder(.count, matching: Array("*\(name.prefix(500))b".utf8)))
        _ = cursor.step(in: keySlot("t"), of: store.keyspace, limit: 128, now: store.now)
        #expect(cursor.slot == keySlot("t"))
        #expect(cursor.matcherSteps / KeyJobCursor.matcherStepLimit == 1)
    }

    @Test func `a negated class counts as a wildcard`() {
        func matchesAnyName(_ pattern: String) -> Bool {
            KeyJobOrder(.delete, matching: Array(pattern.utf8)).matchesAnyName
        }
        for pattern in ["?*", "[^]*", "*[^tmp", "[^a-]b]*", "[^\\]a]*"] {
            #expect(matchesAnyName(pattern))
        }
        for pattern in ["[^a]b*", "[ab]*", "\\[^a]*", "*["] { #expect(!matchesAnyName(pattern)) }
    }
}
