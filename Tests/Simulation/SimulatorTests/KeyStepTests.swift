import Testing

@testable import Simulator

/// The model that replies are compared with.
@Suite struct KeyStepTests {
    private let fleeting = KeyContent.text(Array("7".utf8), expiry: 100)

    /// Whether the model accepts the replies of one command or transaction.
    private func accepts(
        _ commands: String..., reply: String, on content: KeyContent, now: Int64 = 0,
        latest: Int64? = nil
    ) -> Bool {
        let words = commands.map { $0.split(separator: " ").map { Array($0.utf8) } }
        var content = content
        return KeyStep.steps(of: words, Array(reply.utf8))?.allSatisfy {
            $0.check(on: &content, now: now, latest: latest ?? now) == nil
        } ?? false
    }

    @Test(arguments: [(100, 100, true, false), (101, 101, false, true), (50, 101, true, true)])
    func `a key is there until its time, unless a clock was ahead`(
        now: Int, latest: Int, mayExist: Bool, mayLack: Bool
    ) {
        for (reply, isRight) in [("$1\r\n7\r\n", mayExist), ("$-1\r\n", mayLack)] {
            let isAccepted = accepts(
                "GET k", reply: reply, on: fleeting, now: Int64(now), latest: Int64(latest))
            #expect(isAccepted == isRight, "\(reply)")
        }
    }

    @Test func `APPEND keeps a time of expiry, and SET does not`() {
        #expect(accepts("APPEND k 1", "PTTL k", reply: "*2\r\n:2\r\n:100\r\n", on: fleeting))
        #expect(!accepts("APPEND k 1", "PTTL k", reply: "*2\r\n:2\r\n:-1\r\n", on: fleeting))
        #expect(!accepts("SET k 1", "PTTL k", reply: "*2\r\n+OK\r\n:100\r\n", on: fleeting))
    }

    @Test func `each value of an MGET in a transaction is compared`() {
        let head = "*2\r\n+OK\r\n*2\r\n$1\r\n1\r\n"
        #expect(accepts("MSET k 1", "MGET k k", reply: head + "$1\r\n1\r\n", on: .unknown))
        #expect(!accepts("MSET k 1", "MGET k k", reply: head + "$-1\r\n", on: .unknown))
        #expect(!accepts("MSET k 1", "MGET k k", reply: head, on: .unknown))
    }
}
