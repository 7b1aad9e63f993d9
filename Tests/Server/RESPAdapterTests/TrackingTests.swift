import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import RESPAdapter
import RESPCodec
import Testing

/// Client-side caching and keyspace notifications over connections.
@Suite struct TrackingTests {
    private let ok = "+OK\r\n"
    private let flush = ">2\r\n$10\r\ninvalidate\r\n_\r\n"

    private func invalidation(_ key: String) -> String {
        ">2\r\n$10\r\ninvalidate\r\n*1\r\n$\(key.count)\r\n\(key)\r\n"
    }

    /// The reader speaks RESP3 and tracks. The writer is on another I/O thread.
    private func withReader(
        _ options: String = "",
        _ body: (TestNode, _ reader: RESPClient, _ writer: RESPClient) async throws -> Void
    ) async throws {
        try await withNode(configure: { $0.threads = 2 }) { node, reader in
            let writer = try await node.client()
            _ = try await reader.ask("HELLO", "3")
            try await reader.expectInline("CLIENT TRACKING ON \(options)", is: ok)
            try await body(node, reader, writer)
        }
    }

    /// Sends the requests at once, and skips their replies.
    private func run(_ lines: String..., on client: RESPClient) async throws {
        try await client.send(lines.map { $0 + "\r\n" }.joined())
        for _ in lines { _ = try await client.reply() }
    }

    /// The pushes that come before the reply to a `PING`.
    private func pushes(of client: RESPClient) async throws -> [String] {
        var pushes = [try await client.ask("PING")]
        while pushes.last != "+PONG\r\n" { pushes.append(try await client.reply()) }
        return pushes.dropLast()
    }

    @Test func `a cache is never old after a write is acknowledged, however threads race`()
        async throws
    {
        try await withReader { _, reader, writer in
            for round in 1...100 {
                try await reader.send("GET k\r\n")
                try await writer.expect("INCR", "k", is: ":\(round)\r\n")
                var cached: String?
                // The invalidation of the round before may lie before the reply.
                for message in try await pushes(of: reader) {
                    cached = message == invalidation("k") ? nil : message
                }
                #expect(cached == nil || cached == "$\("\(round)".count)\r\n\(round)\r\n")
            }
        }
    }

    @Test func `an invalidation waits behind the held reply that it invalidates`() async throws {
        try await withReader { node, reader, writer in
            let effects = node.control.published.effects
            effects.release(through: 0)
            effects.write(through: 1)
            let other = try await node.client()
            try await reader.send("GET k\r\n")
            try await other.wait { effects.hasWaiting }
            try await writer.send("SET k 1\r\n")
            try await other.wait { node.keyspace.totalKeyCount() == 1 }
            try await other.expectInline("INFO stats", shows: "tracking_total_keys:0")
            effects.release(through: 1)
            try await reader.expectReply(is: "_\r\n")
            try await reader.expectReply(is: invalidation("k"))
        }
    }

    @Test(arguments: [
        ("c b a ab bc", "'b' overlaps with another provided prefix 'bc'"),
        ("abc abd a", "'abc' overlaps with another provided prefix 'a'"),
        ("b a a", "'a' overlaps with another provided prefix 'a'"),
        ("a x xy1", "'x' overlaps with an existing prefix 'xy'"),
        ("a xz xy1", "'xy1' overlaps with an existing prefix 'xy'"),
    ])
    func `the first prefix that overlaps is named`(prefixes: String, error: String) async throws {
        try await withReader("BCAST PREFIX xy") { _, reader, _ in
            let options = prefixes.split(separator: " ").map { " PREFIX \($0)" }.joined()
            try await reader.expectInline(
                "CLIENT TRACKING ON BCAST" + options, begins: "-ERR Prefix \(error).")
        }
    }

    @Test func `a prefix is compared with those of all earlier requests`() async throws {
        try await withReader("BCAST PREFIX m PREFIX xy") { _, reader, _ in
            func refuse(_ prefix: String, because existing: String) async throws {
                try await reader.expectInline(
                    "CLIENT TRACKING ON BCAST PREFIX \(prefix)",
                    begins: "-ERR Prefix '\(prefix)' overlaps with an existing prefix '\(existing)'"
                )
            }
            try await run("CLIENT TRACKING ON BCAST PREFIX pq PREFIX c", on: reader)
            try await refuse("p", because: "pq")
            try await refuse("mn", because: "m")
            try await refuse("xy", because: "xy")
            try await run("CLIENT TRACKING ON BCAST", on: reader)
            try await refuse("z", because: "")
        }
    }

    /// If all pairs of prefixes are compared byte by byte, this takes minutes.
    @Test func `a thousand long prefixes that begin alike are added again and again`() async throws
    {
        let start = String(repeating: "p", count: 990)
        let options = (1_000..<2_024).flatMap { ["PREFIX", "\(start)\($0)"] }
        try await withNode { _, client in
            let on = client.request(["CLIENT", "TRACKING", "ON", "BCAST"] + options)
            client.pour(
                "CLIENT REPLY OFF\r\n"
                    + String(repeating: on + "CLIENT TRACKING OFF\r\n", count: 60)
                    + "CLIENT REPLY ON\r\n" + on)
            for _ in 0..<2 { try await client.expectReply(is: ok) }
        }
    }

    @Test func `OPTIN tracks the next command or transaction`() async throws {
        try await withReader("OPTIN") { _, reader, writer in
            try await run("GET {t}a", "CLIENT CACHING YES", "GET {t}b", "GET {t}c", on: reader)
            try await run("CLIENT CACHING YES", "MULTI", "TTL {t}d", "GET {t}e", "EXEC", on: reader)
            try await run("MULTI", "GET {t}f", "CLIENT CACHING YES", "GET {t}g", "EXEC", on: reader)
            try await run("GET {t}h", on: reader)
            let pairs = "abcdefgh".map { "{t}\($0) 1" }.joined(separator: " ")
            try await run("MSET \(pairs)", on: writer)
            #expect(try await pushes(of: reader) == "bdeg".map { invalidation("{t}\($0)") })
        }
    }

    @Test func `a script that reads tracks its declared keys, and those that it reads`()
        async throws
    {
        try await withReader { _, reader, writer in
            try await run("EVAL 'return 1' 1 {t}a", on: reader)
            try await run(#"EVAL "return redis.call('get', '{t}c')" 1 {t}b"#, on: reader)
            try await run("MSET {t}a 1 {t}b 1 {t}c 1", on: writer)
            #expect(try await pushes(of: reader) == "bc".map { invalidation("{t}\($0)") })
        }
    }

    @Test func `OPTOUT skips one command, even one that is refused`() async throws {
        try await withReader("OPTOUT") { _, reader, writer in
            try await run("CLIENT CACHING NO", "GET {t}a", "GET {t}b", on: reader)
            try await run("CLIENT CACHING NO", "NONSENSE", "GET {t}c", on: reader)
            try await run("MSET {t}a 1 {t}b 1 {t}c 1", on: writer)
            #expect(try await pushes(of: reader) == "bc".map { invalidation("{t}\($0)") })
        }
    }

    @Test func `tracking that begins in a transaction invalidates its reads`() async throws {
        try await withReader { _, reader, _ in
            try await run("CLIENT TRACKING OFF", on: reader)
            try await run("MULTI", "CLIENT TRACKING ON", "GET k", "EXEC", on: reader)
            try await reader.expectReply(is: flush)
        }
    }

    @Test func `a slot that leaves is invalidated, also for a read that comes late`() async throws {
        try await withReader { node, reader, _ in
            try await run("GET bar", "GET foo", on: reader)
            let id = try await reader.ask("CLIENT", "ID").dropFirst().dropLast()
            var fixture = ClusterFixture.alone(slots: [(0, 5_060), (5_062, 16_383)])
            fixture.revision += 1
            node.publish(fixture)
            try await reader.expectReply(is: invalidation("bar"))
            // A thread with the former routing executes this read.
            var reply = ReplyWriter()
            withCommandFrame([Array("GET".utf8), Array("{bar}2".utf8)]) { frame in
                let command = CommandTable.standard.command(named: frame[0])!
                var call = KeyspaceCall(command, frame, slot: HashSlot(5_061)!, now: 1)
                call.tracker = Tracker(client: UInt64(id)!, cachesReads: true)
                node.keyspace.execute(call, into: &reply)
            }
            try await reader.expectReply(is: invalidation("{bar}2"))
            try await reader.expectInline("INFO stats", shows: "tracking_total_keys:1")
        }
    }

    @Test func `an evicted key is invalidated`() async throws {
        try await withReader { _, reader, writer in
            try await run("SET k 1", "CONFIG SET maxmemory-policy allkeys-random", on: writer)
            try await run("GET k", on: reader)
            try await run("CONFIG SET maxmemory 1", on: writer)
            try await reader.expectReply(is: invalidation("k"))
        }
    }

    @Test func `a primary that loses its lease invalidates everything`() async throws {
        try await withReader { node, reader, _ in
            try await run("GET k", on: reader)
            node.control.published.publishLease(until: .zero)
            try await reader.expectReply(is: flush)
            #expect(try await pushes(of: reader) == [])
        }
    }

    @Test func `a reader whose invalidation would wait long for a lease is closed`() async throws {
        try await withReader { node, reader, writer in
            let published = node.control.published
            published.effects.release(through: 0)
            published.effects.write(through: 1)
            try await reader.send("GET k\r\n")
            try await writer.wait { published.effects.hasWaiting }
            published.publishLease(until: NodeClock.now(), orWaitUntil: .distantFuture)
            try await reader.waitForClose()
        }
    }

    @Test func `a subscriber of RESP2 gets redirected invalidations until it quits`() async throws {
        try await withReader { node, reader, writer in
            let target = try await node.client()
            let id = try await target.ask("CLIENT", "ID").dropFirst().dropLast()
            try await run("SUBSCRIBE __redis__:invalidate", on: target)
            try await run("CLIENT TRACKING ON REDIRECT \(id)", "MGET {t}a {t}b", on: reader)
            try await run("SET {t}a 1", on: writer)
            try await target.expectReply(
                is: "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n*1\r\n$4\r\n{t}a\r\n")
            try await run("QUIT", on: target)
            try await run("SET {t}b 1", on: writer)
            try await reader.expectReply(is: ">2\r\n$21\r\ntracking-redir-broken\r\n:\(id)\r\n")
            try await reader.expectInline("CLIENT INFO", shows: "flags=tR ")
            try await run("RESET", on: reader)
            try await writer.expectInline("INFO clients", shows: "tracking_clients:0")
        }
    }

    @Test func `no invalidation follows the reply that ends pushes, however threads race`()
        async throws
    {
        try await withReader("BCAST") { _, reader, writer in
            for _ in 0..<20 {
                try await writer.send(String(repeating: "SET k 1\r\n", count: 8))
                var reply = try await reader.ask("HELLO", "2")
                while reply == invalidation("k") { reply = try await reader.reply() }
                for _ in 0..<8 { try await writer.expectReply(is: ok) }
                #expect(try await pushes(of: reader) == [])
                try await run("HELLO 3", on: reader)
            }
        }
    }

    @Test func `notifications go to both kinds of channel, before later messages`() async throws {
        try await withNode { node, client in
            let subscriber = try await node.client()
            try await run("PSUBSCRIBE *", on: subscriber)
            try await client.expectInline(
                "CONFIG SET notify-keyspace-events q", shows: "Invalid event class character")
            try await run("CONFIG SET notify-keyspace-events KE$x", on: client)
            try await run("LPUSH l a", "SET k v PX 60000", "PUBLISH c m", on: client)
            for end in ["__keyspace@0__:k\r\n$3\r\nset", "__keyevent@0__:set\r\n$1\r\nk", "m"] {
                #expect(try await subscriber.reply().hasSuffix(end + "\r\n"))
            }
            // No command finds this key.
            try await run("PEXPIRE k 1", on: client)
            #expect(try await subscriber.reply().hasSuffix("expired\r\n"))
        }
    }
}
