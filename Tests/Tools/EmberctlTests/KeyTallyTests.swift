import EmberCluster
import Testing

@testable import emberctl

@Suite struct KeyTallyTests {
    @Test func `a slot must have the keys that cannot have expired, whatever other slots have`() {
        let first = HashSlot(1)!
        let second = HashSlot(2)!
        var tally = KeyTally(at: 1_000)
        for expiry: Int64? in [nil, .max, 3_600_000, 30_000, 0] {
            tally.count(in: first, expiry: expiry)
        }
        tally.count(in: second, expiry: nil)
        var found = [UInt64](repeating: 9, count: HashSlot.count)
        found[1] = 2
        found[2] = 0
        let soon = tally.shortage(of: .all, found: found, at: 2_000)
        #expect(soon.slots.ranges.map(\.description) == ["1-2"] && soon.keyCount == 2)
        #expect(tally.shortage(of: SlotSet(first), found: found, at: 2_000).keyCount == 1)
        #expect(tally.shortage(of: SlotSet(first), found: found, at: 3_550_000).keyCount == 0)
    }
}
