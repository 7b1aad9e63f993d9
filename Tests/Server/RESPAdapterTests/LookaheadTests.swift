import EmberCluster
import Keyspace
import RESPCodec
import Testing

@testable import RESPAdapter

/// Pipelines of arrays, whose requests are parsed and routed before their turn.
@Suite struct LookaheadTests {
    private let ok = "+OK\r\n"

    private func array(_ line: String) -> String {
        let words = line.split(separator: " ")
        return "*\(words.count)\r\n" + words.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined()
    }

    private func bulk(_ text: String) -> String { "$\(text.utf8.count)\r\n\(text)\r\n" }

    /// Sends all requests at once, and compares the replies.
    private func pipeline(_ steps: [(String, String)], to client: RESPClient) async throws {
        try await client.send(steps.map { array($0.0) }.joined())
        for (line, expected) in steps {
            let reply = try await client.reply()
            #expect(reply == expected, "\(line.prefix(40))")
        }
    }

    /// The last arguments of the requests that are read behind a `PING`, with `+` if routed.
    private func readAhead(
        _ text: String, with lookahead: inout RequestLookahead, from partitions: LockedPartitions
    ) -> [String] {
        var parser = RequestParser()
        var found: [String] = []
        Array((array("PING") + text).utf8).withUnsafeBytes { input in
            guard let (first, count) = parser.nextArray(input) else { return }
            _ = lookahead.read(
                behind: first, of: count, in: input, database: nil, by: ServerCommand.table,
                from: partitions)
            while let request = lookahead.next() {
                let last = String(decoding: request.frame[request.frame.count - 1], as: UTF8.self)
                found.append(last + (request.route == nil ? "" : "+"))
            }
        }
        return found
    }

    @Test func `only whole, valid arrays are read ahead`() {
        let partitions = LockedPartitions(seed: HashSeed(low: 1, high: 2))
        let counters = ThreadCounters(commandCount: 0)
        defer { counters.deallocate() }
        var lookahead = RequestLookahead(limits: RequestLimits(), counters: counters)
        let many = array("DEL" + String(repeating: " k", count: 128))
        for end in ["*2\r\n$3\r\nGET\r\n$9\r\nb", "GET b\r\n", "*0\r\n", "*1\r\n:1\r\n", many] {
            let text = ["GET a", "GET b c", "MGET d e", "ECHO f", "SET g h"].map(array).joined()
            let found = readAhead(text + end, with: &lookahead, from: partitions)
            #expect(found == ["a+", "c", "e", "f", "h+"], "\(end.prefix(20))")
        }
        let long = String(repeating: array("GET a"), count: 100)
        let found = readAhead(long, with: &lookahead, from: partitions)
        #expect(found.count == KeyPrefetch.groupLimit - 1)
    }

    @Test func `keys behind a subcommand, a count or a keyword are routed too`() {
        let partitions = LockedPartitions(seed: HashSeed(low: 1, high: 2))
        let counters = ThreadCounters(commandCount: 0)
        defer { counters.deallocate() }
        var lookahead = RequestLookahead(limits: RequestLimits(), counters: counters)
        let routed = ["OBJECT ENCODING a", "ZUNION 2 {b}1 {b}2", "XREAD STREAMS c 0", "SORT d"]
        let others = [
            "OBJECT", "OBJECT HELP", "OBJECT ENCODING a b", "OBJECT OTHER a", "CLIENT SETNAME a",
            "ZUNION 2 a b", "ZUNION 3 a", "ZUNION 0 a", "SORT a STORE b",
            "EVAL s 1 a", "EVAL s 0", "EVAL s 1", "EVAL s x a", "FCALL f 2 a b", "EVALSHA s",
        ]
        let text = (routed + others).map(array).joined()
        let found = readAhead(text, with: &lookahead, from: partitions)
        #expect(found.map { $0.hasSuffix("+") } == (routed + others).map(routed.contains))
    }

    @Test func `a prefetch waits for no partition, and releases those that it took`() {
        let partitions = LockedPartitions(seed: HashSeed(low: 1, high: 2))
        let counters = ThreadCounters(commandCount: 0)
        defer { counters.deallocate() }
        var lookahead = RequestLookahead(limits: RequestLimits(), counters: counters)
        let busy = partitions.layout.partition(of: keySlot("k0"))
        _ = partitions.lock(busy)
        let text = (0..<20).map { array("GET k\($0)") }.joined()
        let found = readAhead(text, with: &lookahead, from: partitions)
        #expect(found == (0..<20).map { "k\($0)+" })
        for index in 0..<partitions.layout.partitionCount {
            #expect((partitions.beginPrefetch(index) == nil) == (index == busy))
            partitions.endPrefetch(index)
        }
    }

    @Test func `keys that a pipeline has written are found by single requests`() async throws {
        try await withNode { _, client in
            let keys = (0..<1_500).map { "{tag}\($0)" }
            try await pipeline(keys.map { ("SET \($0) \($0) EX 1000", ok) }, to: client)
            try await pipeline(keys.map { ("GET \($0)", bulk($0)) }, to: client)
            try await client.expect("GET", keys[700], is: bulk(keys[700]))
            try await pipeline(
                [
                    ("RENAME {tag}1 {tag}new", ok), ("GET {tag}1", "$-1\r\n"),
                    ("GET {tag}new", bulk(keys[1])),
                    ("MGET a b", "-CROSSSLOT Keys in request don't hash to the same slot\r\n"),
                    ("GET", "-ERR wrong number of arguments for 'get' command\r\n"),
                    ("MULTI", ok), ("DEL {tag}2", "+QUEUED\r\n"), ("EXEC", "*1\r\n:1\r\n"),
                    ("EXISTS " + keys.joined(separator: " "), ":1498\r\n"),
                    ("FLUSHALL", ok), ("GET {tag}3", "$-1\r\n"),
                ], to: client)
        }
    }

    @Test func `SELECT takes effect at its position in a pipeline`() async throws {
        try await withNode(.databases()) { _, client in
            try await pipeline(
                [
                    ("SET a 0", ok), ("SELECT 1", ok), ("GET a", "$-1\r\n"), ("SET a 1", ok),
                    ("SELECT 0", ok), ("GET a", bulk("0")),
                ], to: client)
            try await client.expect("SELECT", "1", is: ok)
            try await client.expect("GET", "a", is: bulk("1"))
        }
    }

    @Test func `a request that is cut or malformed ends the requests before it`() async throws {
        try await withNode { _, client in
            try await client.send(array("SET a 1") + array("INCR a") + "*2\r\n$3\r\nGET\r\n$1")
            try await client.expectReply(is: ok)
            try await client.expectReply(is: ":2\r\n")
            try await client.send("\r\na\r\n" + array("INCR a") + "*x\r\n" + array("INCR a"))
            try await client.expectReply(is: bulk("2"))
            try await client.expectReply(is: ":3\r\n")
            try await client.expectReply(is: "-ERR Protocol error: invalid multibulk length\r\n")
            try await client.waitForClose()
        }
    }
}
