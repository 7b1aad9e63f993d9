import Keyspace
import Testing

@Suite struct GroupLagTests {
    /// A stream with three entries, after the commands.
    private func store(after lines: [String]) -> StoreHarness {
        var store = StoreHarness()
        store.usesOneSlot = true
        for line in ["XADD s 1 f v", "XADD s 2 f v", "XADD s 3 f v"] + lines {
            #expect(!store.send(line: line).hasPrefix("-"), "\(line)")
        }
        return store
    }

    @Test(arguments: [
        (["XGROUP CREATE s g $ ENTRIESREAD 100"], 3, 0),
        (["XGROUP CREATE s g $ ENTRIESREAD 100", "XADD s 4 f v"], 3, 1),
        (["XGROUP CREATE s g 0", "XGROUP SETID s g 2 ENTRIESREAD 9223372036854775807"], 3, 0),
        (["XGROUP CREATE s g 2 ENTRIESREAD 2"], 2, 1),
        (["XGROUP CREATE s g 1 ENTRIESREAD 3", "XREADGROUP GROUP g c STREAMS s >"], 5, 0),
        (
            ["XGROUP CREATE s g $ ENTRIESREAD 3", "XTRIM s MAXLEN 1", "XSETID s 3 ENTRIESADDED 1"],
            3, 0
        ),
    ])
    func `a lag is never negative`(lines: [String], read: Int, lag: Int) {
        let store = store(after: lines)
        let expected = "entries-read\r\n:\(read)\r\n$3\r\nlag\r\n:\(lag)\r\n"
        for line in ["XINFO GROUPS s", "XINFO STREAM s FULL"] {
            let reply = store.send(line: line)
            #expect(reply.contains(expected), "\(reply)")
        }
    }

    @Test func `the lowered counter is an effect of its own`() {
        let store = store(after: [])
        let tape = EffectTape()
        store.keyspace.setSink(tape)
        _ = store.send(line: "XGROUP CREATE s g 3 ENTRIESREAD 100")
        var text = TapeText()
        #expect(
            text.next(tape) == ["0: XGROUP CREATE s g 3 ENTRIESREAD 100; XSETID s 3-0 GROUP g 3"])
    }
}
