import ClusterService
import DataPath
import EmberCluster
import RESPAdapter
import Testing

/// Pub/Sub on one node. The replies are those of Redis 7.0.15.
@Suite struct PubSubTests {
    /// An array or a push. Numbers are integers, and `nil` is the null of RESP2.
    private func frame(_ line: String, as marker: String = "*") -> String {
        let words = line.split(separator: " ").map { word in
            word == "nil"
                ? "$-1\r\n" : Int(word) != nil ? ":\(word)\r\n" : "$\(word.count)\r\n\(word)\r\n"
        }
        return "\(marker)\(words.count)\r\n" + words.joined()
    }

    private func expect(
        _ client: RESPClient, as marker: String = "*", _ lines: String...,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        for line in lines {
            try await client.expectReply(
                is: frame(line, as: marker), sourceLocation: sourceLocation)
        }
    }

    // MARK: Commands

    @Test func `channels and patterns get their messages, also on other threads`() async throws {
        try await withNode(configure: { $0.threads = 2 }) { node, client in
            let subscriber = try await node.client()
            try await subscriber.send("SUBSCRIBE a b a\r\nPSUBSCRIBE a*\r\n")
            try await expect(
                subscriber, "subscribe a 1", "subscribe b 2", "subscribe a 2", "psubscribe a* 3")
            try await client.expectInline("PUBLISH a x", is: ":2\r\n")
            try await client.expectInline("PUBLISH c y", is: ":0\r\n")
            try await client.expectInline("SPUBLISH a z", is: ":0\r\n")
            try await client.expectInline("PUBSUB NUMSUB a c", is: frame("a 1 c 0"))
            try await client.expectInline("PUBSUB CHANNELS b*", is: frame("b"))
            try await client.expectInline("PUBSUB NUMPAT", is: ":1\r\n")
            try await client.expectInline("INFO stats", shows: "pubsub_channels:2\r\n")
            try await client.expectInline(
                "CLIENT LIST TYPE pubsub", shows: "flags=P db=0 sub=2 psub=1 ssub=0")
            try await subscriber.send("UNSUBSCRIBE\r\nUNSUBSCRIBE\r\nPUNSUBSCRIBE x a*\r\n")
            try await expect(
                subscriber, "message a x", "pmessage a* a x", "unsubscribe a 2", "unsubscribe b 1",
                "unsubscribe nil 1", "punsubscribe x 1", "punsubscribe a* 0")
            try await subscriber.expectInline("GET k", is: "$-1\r\n")
            try await client.expectInline("PUBSUB CHANNELS", is: "*0\r\n")
        }
    }

    @Test func `a large message fits each pattern and each protocol`() async throws {
        try await withNode { node, client in
            let old = try await node.client()
            let new = try await node.client()
            let large = String(repeating: "x", count: 2_000)
            try await old.run("SUBSCRIBE ab", "PSUBSCRIBE a*")
            try await new.run("HELLO 3", "PSUBSCRIBE a*", "PSUBSCRIBE *b")
            try await client.expect("PUBLISH", "ab", large, is: ":4\r\n")
            try await expect(old, "message ab \(large)", "pmessage a* ab \(large)")
            try await expect(new, as: ">", "pmessage a* ab \(large)", "pmessage *b ab \(large)")
        }
    }

    @Test func `a subscriber of RESP2 may send few commands, until RESET`() async throws {
        try await withNode { node, client in
            try await client.expectInline("SSUBSCRIBE a", is: frame("ssubscribe a 1"))
            try await client.expectInline("GET k", begins: "-ERR Can't execute 'get': only (P|S)")
            try await client.expectInline("PING", is: "*2\r\n$4\r\npong\r\n$0\r\n\r\n")
            try await client.expectInline("PING x", is: frame("pong x"))
            try await client.expectInline("RESET", is: "+RESET\r\n")
            try await client.expectInline("SPUBLISH a x", is: ":0\r\n")
            #expect(node.server.subscribers == 0)
        }
    }

    @Test func `SUNSUBSCRIBE needs no channel in a transaction, or in a script`() async throws {
        try await withNode { _, client in
            let script = "return type(redis.pcall('SUNSUBSCRIBE').err)"
            try await client.expect("EVAL", script, "0", is: "$6\r\nstring\r\n")
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("SUNSUBSCRIBE", is: "+QUEUED\r\n")
            try await client.expect("EXEC", is: "*1\r\n" + frame("sunsubscribe nil 0"))
        }
    }

    @Test func `RESP3 mixes pushes with replies, and CLIENT REPLY drops no push`() async throws {
        try await withNode { _, client in
            let large = String(repeating: "x", count: 2_000)
            try await client.run("HELLO 3")
            try await client.send("CLIENT REPLY OFF\r\nSUBSCRIBE a\r\nPUBLISH a x\r\n")
            try await client.send("PUBLISH a \(large)\r\nPUBLISH a y\r\nUNSUBSCRIBE a\r\n")
            try await expect(
                client, as: ">", "subscribe a 1", "message a x", "message a \(large)",
                "message a y", "unsubscribe a 0")
            try await client.expectInline("CLIENT REPLY ON", is: "+OK\r\n")
        }
    }

    @Test func `a message never lies inside the reply of a transaction`() async throws {
        try await withNode { _, client in
            try await client.run("MULTI", "SUBSCRIBE a", "PUBLISH a x", "SSUBSCRIBE a")
            try await client.expectInline(
                "EXEC",
                is: "*3\r\n" + frame("subscribe a 1")
                    + ":1\r\n-ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client\r\n")
            try await expect(client, "message a x")
        }
    }

    @Test(arguments: [1, 2_000])
    func `a message goes before a transaction that ends its subscription`(size: Int) async throws {
        try await withNode { _, client in
            let text = String(repeating: "x", count: size)
            try await client.run("HELLO 3", "SUBSCRIBE a", "SUBSCRIBE b", "MULTI")
            try await client.run("PUBLISH a \(text)", "UNSUBSCRIBE a", "PUBLISH b y")
            try await client.send("EXEC\r\n")
            try await expect(client, as: ">", "message a \(text)")
            try await client.expectReply(
                is: "*3\r\n:1\r\n" + frame("unsubscribe a 1", as: ">") + ":1\r\n")
            try await expect(client, as: ">", "message b y")
            try await client.send("CLIENT REPLY OFF\r\nMULTI\r\nPUBLISH b z\r\nUNSUBSCRIBE\r\n")
            try await client.send("EXEC\r\nCLIENT REPLY ON\r\n")
            try await expect(client, as: ">", "message b z")
            try await client.expectReply(is: "+OK\r\n")
        }
    }

    @Test func `a transaction that switches the protocol has each on its side`() async throws {
        try await withNode { _, client in
            try await client.run("HELLO 3", "SUBSCRIBE a", "MULTI")
            try await client.run("PUBLISH a x", "HELLO 2", "PUBLISH a y")
            try await client.expectInline("EXEC", is: frame("message a x", as: ">"))
            #expect(try await client.reply().hasPrefix("*3\r\n:1\r\n*14\r\n"))
            try await expect(client, "message a y")
        }
    }

    @Test func `a message is dropped if RESP2 would take it for a reply`() async throws {
        try await withNode { _, client in
            try await client.run("MULTI", "SUBSCRIBE a", "PUBLISH a x", "UNSUBSCRIBE")
            try await client.expectInline("EXEC", begins: "*3\r\n" + frame("subscribe a 1"))
            try await client.expectInline("GET k", is: "$-1\r\n")
        }
    }

    @Test func `no push overtakes the reads of a client that caches them`() async throws {
        try await withNode { _, client in
            try await client.run("HELLO 3", "CLIENT TRACKING ON", "SUBSCRIBE a", "MULTI")
            try await client.run("GET k", "PUBLISH a x", "UNSUBSCRIBE")
            try await client.expectInline("EXEC", begins: "*3\r\n_\r\n:1\r\n")
            try await expect(client, as: ">", "message a x")
        }
    }

    @Test func `the messages of a transaction and of its scripts keep their order`() async throws {
        try await withNode { node, client in
            let subscriber = try await node.client()
            try await subscriber.run("SUBSCRIBE a")
            try await client.run("MULTI")
            for (first, second) in [("v", "w"), ("x", "y")] {
                try await client.run(
                    "PUBLISH a \(first)", "EVAL \"redis.call('PUBLISH', 'a', '\(second)')\" 0")
            }
            try await client.run("EXEC")
            try await expect(subscriber, "message a v", "message a w", "message a x", "message a y")
        }
    }

    @Test func `the scripts of a transaction share the limit for messages`() async throws {
        try await withNode(configure: { $0.scriptEffectByteLimit = 5_000 }) { _, client in
            let line = "EVAL \"return redis.call('PUBLISH', 'a', string.rep('x', 3000))\" 0"
            try await client.run("MULTI", line, line)
            try await client.expectInline("EXEC", begins: "-EXECABORT")
            try await client.expectInline(line, is: ":0\r\n")
        }
    }

    @Test(arguments: ["UNSUBSCRIBE", "RESET", "QUIT"])
    func `subscriptions all end, also if that takes several turns`(line: String) async throws {
        try await withNode { node, client in
            let subscriber = try await node.client()
            let names = (0..<1_100).map { "c\($0)" }
            try await subscriber.send(words: ["SUBSCRIBE"] + names)
            for _ in names { _ = try await subscriber.reply() }
            try await subscriber.send(line + "\r\nPING\r\n")
            if line == "UNSUBSCRIBE" {
                for _ in 1..<names.count { _ = try await subscriber.reply() }
            }
            let last = try await subscriber.reply()
            #expect(line == "UNSUBSCRIBE" ? last.hasSuffix(":0\r\n") : last.hasPrefix("+"))
            if line != "QUIT" { try await subscriber.expectReply(is: "+PONG\r\n") }
            try await client.wait { node.server.subscribers == 0 }
            try await client.expectInline("PUBSUB CHANNELS", is: "*0\r\n")
        }
    }

    @Test func `many channels come and go in turns, and not within a transaction`() async throws {
        var fixture = ClusterFixture.alone()
        let names = (0...16 << 10).map { "{a}\($0)" }
        try await withNode(fixture) { node, client in
            func expectConfirmations(endingWith count: Int) async throws {
                var last = ""
                for _ in names { last = try await client.reply() }
                #expect(last.hasSuffix(":\(count)\r\n"))
            }
            _ = try await client.ask("HELLO", "3")
            try await client.send(words: ["SSUBSCRIBE"] + names)
            try await expectConfirmations(endingWith: names.count)
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("SUNSUBSCRIBE", is: "+QUEUED\r\n")
            try await client.expect("EXEC", shows: "send this command outside of MULTI")
            fixture.slots = []
            fixture.revision += 1
            node.publish(fixture)
            try await expectConfirmations(endingWith: 0)
        }
    }

    @Test func `the confirmations of long names need not fit into one reply`() async throws {
        try await withNode(configure: { $0.replyByteLimit = 1 << 20 }) { _, client in
            for number in 0..<40 {
                try await client.run(
                    "SUBSCRIBE \(number)" + String(repeating: "x", count: 32 << 10))
            }
            try await client.send("UNSUBSCRIBE\r\n")
            for left in (0..<40).reversed() {
                let isConfirmed = try await client.reply().hasSuffix(":\(left)\r\n")
                #expect(isConfirmed)
            }
        }
    }

    @Test func `a subscriber can be killed by its type, and leaves nothing`() async throws {
        try await withNode { node, client in
            let subscriber = try await node.client()
            try await subscriber.run("PSUBSCRIBE *")
            try await client.expectInline("CLIENT KILL TYPE normal", is: ":0\r\n")
            try await client.expectInline("CLIENT KILL TYPE pubsub", is: ":1\r\n")
            try await client.wait { node.server.subscribers == 0 }
            try await client.expectInline("PUBLISH a x", is: ":0\r\n")
        }
    }

    @Test func `a pause of writes holds PUBLISH back`() async throws {
        try await withNode { node, client in
            let publisher = try await node.client()
            try await client.run("CLIENT PAUSE 600000 WRITE")
            try await publisher.send("PUBLISH a x\r\n")
            try await client.wait { node.server.blockedConnections == 1 }
            try await client.run("CLIENT UNPAUSE")
            try await publisher.expectReply(is: ":0\r\n")
        }
    }

    // MARK: Slots

    @Test func `sharded channels follow their slot`() async throws {
        var fixture = ClusterFixture()
        fixture.selfID = ClusterFixture.replica
        fixture.selfAddress = ClusterFixture.address(3)
        try await withNode(fixture) { node, client in
            // The slots of `bar`, `b` and `c` are 5061, 3300 and 7365.
            try await client.expectInline("SSUBSCRIBE c", is: "-MOVED 7365 127.0.0.1:7002\r\n")
            try await client.expectInline("SPUBLISH c x", is: "-MOVED 7365 127.0.0.1:7002\r\n")
            try await client.expectInline("SSUBSCRIBE b bar", begins: "-CROSSSLOT")
            try await client.run("SSUBSCRIBE bar", "SSUBSCRIBE b")
            let publisher = try await node.client()
            try await publisher.expectInline("SPUBLISH bar x", is: ":1\r\n")
            fixture.slots[0] = (ClusterFixture.first, 0, 5_000)
            fixture.slots[1] = (ClusterFixture.second, 5_001, 10_922)
            fixture.revision += 1
            node.publish(fixture)
            try await expect(client, "smessage bar x", "sunsubscribe bar 1")
            try await publisher.expectInline("PUBSUB SHARDCHANNELS", is: frame("b"))
        }
    }

    // MARK: Waits

    @Test func `a confirmation waits for the other nodes, and messages behind it`() async throws {
        try await withNode { node, client in
            let relay = node.control.published.serving.messages
            relay.follow([MessagePeer(ClusterFixture.second)])
            let subscriber = try await node.client()
            try await subscriber.send("SUBSCRIBE a\r\nPING x\r\n")
            try await client.wait { node.server.subscribers == 1 }
            try await client.expectInline("PUBLISH a y", is: ":1\r\n")
            try await client.run("PING")
            #expect(subscriber.unreadByteCount == 0)
            _ = relay.poll(at: .distantFuture) { _ in false }
            try await expect(subscriber, "subscribe a 1", "pong x", "message a y")
        }
    }

    @Test func `a message stays behind a reply that waits for replicas`() async throws {
        try await withNode { node, client in
            let subscriber = try await node.client()
            let effects = node.control.published.effects
            try await subscriber.run("HELLO 3", "SUBSCRIBE a")
            effects.release(through: 0)
            effects.write(through: 1)
            try await subscriber.send("SET k v\r\n")
            try await client.wait { node.server.heldBytes == 5 }
            try await client.expectInline("PUBLISH a x", is: ":1\r\n")
            try await client.wait { node.server.heldBytes > 5 }
            effects.release(through: 1)
            try await subscriber.expectReply(is: "+OK\r\n")
            try await expect(subscriber, as: ">", "message a x")
        }
    }

    // MARK: Limits

    @Test func `a subscriber that does not read is cut off, and others are not`() async throws {
        try await withNode { node, client in
            let name = "client-output-buffer-limit"
            try await client.expect("CONFIG", "SET", name, "pubsub 1mb 0 0", is: "+OK\r\n")
            try await client.expect("CONFIG", "GET", name, shows: " pubsub 1048576 0 0")
            let slow = try await node.client(reads: false)
            let fast = try await node.client()
            try await slow.send("SUBSCRIBE a\r\n")
            try await fast.run("SUBSCRIBE a")
            try await client.wait { node.server.subscribers == 2 }
            let payload = String(repeating: "x", count: 400_000)
            for _ in 0..<200 where node.server.subscribers == 2 {
                try await client.expect("PUBLISH", "a", payload, begins: ":")
                #expect(try await fast.reply().utf8.count > 400_000)
            }
            #expect(node.server.disconnectedSubscribers == [.bufferLimit: 1])
            try await fast.expectInline("PING x", is: frame("pong x"))
        }
    }

    @Test func `messages of one transaction cannot pile up beyond the limit`() async throws {
        try await withNode { node, client in
            try await client.run("CONFIG SET client-output-buffer-limit \"pubsub 20kb 0 0\"")
            let subscriber = try await node.client()
            try await subscriber.run("SUBSCRIBE a")
            try await client.run("MULTI")
            for _ in 0..<50 {
                try await client.run("PUBLISH a " + String(repeating: "x", count: 900))
            }
            try await client.run("EXEC")
            try await subscriber.waitForClose()
            #expect(subscriber.unreadByteCount == 0)
        }
    }

    @Test(arguments: [
        ["EVAL \"for i = 1, 20 do redis.call('PUBLISH', 'channel', i) end\" 0"],
        ["MULTI"] + Array(repeating: "PUBLISH channel x", count: 20) + ["EXEC"],
        ["MULTI"] + Array(repeating: "EVAL \"redis.call('PUBLISH', 'channel', 1)\" 0", count: 20)
            + ["EXEC"],
    ])
    func `the messages of one request share the steps for patterns`(lines: [String]) async throws {
        try await withNode(configure: { $0.patternStepLimit = 1 << 14 }) { node, client in
            let subscriber = try await node.client()
            try await subscriber.run("PSUBSCRIBE \(costlyPattern)", "PSUBSCRIBE *")
            let relay = node.control.published.serving.messages
            try announce([costlyPattern, "*"], to: relay)
            // The next request has all steps again.
            for round in 1...2 {
                for line in lines { try await client.run(line) }
                try await subscriber.send("PING x\r\n")
                for _ in 0..<2 { #expect(try await subscriber.reply().contains("pmessage")) }
                try await expect(subscriber, "pong x")
                // The other node matches the rest itself.
                #expect(relay.totals.forwarded == 20 * round)
            }
        }
    }

    @Test func `a script counts only the subscribers that its steps reach`() async throws {
        try await withNode(configure: { $0.patternStepLimit = 1 << 14 }) { node, client in
            let subscriber = try await node.client()
            try await subscriber.run("PSUBSCRIBE \(costlyPattern)", "PSUBSCRIBE *")
            let script = """
                local sum = 0
                for i = 1, 20 do sum = sum + redis.call('PUBLISH', 'channel', i) end
                return sum
                """
            try await client.expect("EVAL", script, "0", is: ":2\r\n")
            for _ in 0..<3 { try await client.expectInline("PUBLISH channel x", is: ":1\r\n") }
        }
    }

    /// It takes 7,000 steps for `channel`.
    private var costlyPattern: String { "*[\(String(repeating: "b", count: 1_000))]" }

    /// Another node subscribes to the patterns.
    private func announce(_ patterns: [String], to relay: MessageRelay) throws {
        var other = MessageRouter()
        other.follow([MessagePeer(ClusterFixture.first)])
        relay.follow([MessagePeer(ClusterFixture.second)])
        let link = try #require(relay.accept(from: ClusterFixture.second))
        for pattern in patterns { other.subscribe(to: Topic(.pattern, pattern.utf8)) }
        for _ in 0..<2 {
            for case .send(let bytes, _) in other.poll(at: .zero, isWritable: { _ in true }).actions
            {
                _ = relay.receive(bytes, on: link, at: .zero)
            }
        }
    }

    @Test func `a name that is too long refuses the whole request`() async throws {
        try await withNode { _, client in
            let long = String(repeating: "x", count: 65_537)
            try await client.expect("SUBSCRIBE", "a", long, begins: "-ERR a channel name or")
            try await client.expect("PUBLISH", long, "x", is: ":0\r\n")
            try await client.expectInline("PUBLISH a x", is: ":0\r\n")
        }
    }

    @Test func `rules limit channels, and a subscriber that loses one is closed`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("app", "+@pubsub &a* &b")
            let first = try await cluster.client(of: "app")
            let second = try await cluster.client(of: "app")
            for line in ["SUBSCRIBE b c", "PSUBSCRIBE ab*", "SSUBSCRIBE c", "PUBLISH c x"] {
                try await first.expectInline(line, begins: "-NOPERM")
            }
            try await first.run("SSUBSCRIBE b")
            try await second.run("PSUBSCRIBE a*")
            try await admin.expectInline("ACL SETUSER app resetchannels &a*", is: "+OK\r\n")
            try await first.waitForClose()
            try await admin.expectInline("PUBLISH ab x", is: ":1\r\n")
            try await expect(second, "pmessage a* ab x")
        }
    }
}
