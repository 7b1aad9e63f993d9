import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPAdapter
import Synchronization
import Testing

/// Which writes a reply or a message waits for (see "A reply waits only for what it depends on" in
/// DataPath/DESIGN.md).
@Suite struct ReplyDependencyTests {
    /// A stream that only counts its bytes.
    private final class Stream: EffectSink {
        private let effects: EffectProgress
        private let end = Mutex<UInt64>(0)

        init(_ effects: EffectProgress) { self.effects = effects }

        var offset: UInt64 { end.withLock { $0 } }

        func append(_ unit: EffectUnit) -> UInt64 {
            let byteCount = UInt64(unit.byteCount)
            return end.withLock { end in
                end += byteCount
                effects.write(through: end)
                return end
            }
        }
    }

    enum Laggard: CaseIterable {
        case replica, disk
    }

    /// A node on which the keys `{a}old` and `{a}calm` are safe, and no later write is.
    private struct Scene {
        let node: TestNode
        /// It never waits.
        let client: RESPClient
        let laggard: Laggard

        var effects: EffectProgress { node.control.published.effects }

        /// Returns when the request is executed, and the node holds its replies.
        @discardableResult
        func hold(_ request: String, on known: RESPClient? = nil) async throws -> RESPClient {
            let sender = if let known { known } else { try await node.client() }
            let before = node.server.heldBytes
            try await sender.send(request + "\r\n")
            try await client.wait { node.server.heldBytes > before }
            #expect(sender.unreadByteCount == 0)
            return sender
        }

        /// Returns when the first write of the requests is held. Earlier replies may have left.
        @discardableResult
        func holdWrite(in requests: String) async throws -> RESPClient {
            let sender = try await node.client()
            try await sender.send(requests + "\r\n")
            try await client.wait { effects.hasWaiting }
            return sender
        }

        func release(through offset: UInt64? = nil) {
            let offset = offset ?? effects.writtenOffset
            switch laggard {
            case .replica: effects.release(through: offset)
            case .disk: effects.flush(through: offset)
            }
        }

        /// The writes that are not safe yet cannot become so.
        func abandon() {
            switch laggard {
            case .replica:
                node.keyspace.setLacksReplicas(true)
                effects.releaseReads(abandoningAfter: effects.safeOffset)
            case .disk: effects.admit(.stalled)
            }
        }

        func subscriber(_ channel: String) async throws -> RESPClient {
            let subscriber = try await node.client()
            try await subscriber.expectInline("SUBSCRIBE \(channel)", shows: "subscribe")
            return subscriber
        }
    }

    private func withScene(
        _ laggard: Laggard = .replica, _ body: (Scene) async throws -> Void
    ) async throws {
        try await withNode { node, client in
            let scene = Scene(node: node, client: client, laggard: laggard)
            node.keyspace.setSink(Stream(scene.effects))
            try await client.expectInline("MSET {a}old 1 {a}calm 2", is: "+OK\r\n")
            scene.release()
            try await body(scene)
        }
    }

    // MARK: Replies

    @Test(arguments: Laggard.allCases)
    func `other keys are answered while a write is held`(_ laggard: Laggard) async throws {
        try await withScene(laggard) { scene in
            let writer = try await scene.hold("SET {a}new 1")
            let client = scene.client
            try await client.expectInline("GET {a}calm", is: "$1\r\n2\r\n")
            try await client.expectInline("EXISTS {a}absent", is: ":0\r\n")
            try await client.expectInline("SETNX {a}calm 3", is: ":0\r\n")
            try await client.expectInline("WATCH {a}calm", is: "+OK\r\n")
            try await client.expectInline("MULTI", is: "+OK\r\n")
            try await client.expectInline("GET {a}old", is: "+QUEUED\r\n")
            try await client.expectInline("EXEC", is: "*1\r\n$1\r\n1\r\n")
            try await client.expectInline("PING", is: "+PONG\r\n")
            #expect(writer.unreadByteCount == 0)
            scene.release()
            try await writer.expectReply(is: "+OK\r\n")
        }
    }

    @Test(arguments: [
        ("SET {a}new 1", "GET {a}new", "$1\r\n1\r\n"),
        ("SET {a}new 1", "MGET {a}calm {a}new", "*2\r\n$1\r\n2\r\n$1\r\n1\r\n"),
        ("SET {a}new 1", "SETNX {a}new 2", ":0\r\n"),
        ("SET {a}new 1", "LLEN {a}new", "-WRONGTYPE"),
        ("SET {a}new 1", "WATCH {a}new", "+OK"),
        ("SET {a}new 1", "DBSIZE", ":3"),
        ("SET {a}new 1", "EVAL \"return redis.call('GET', KEYS[1])\" 1 {a}calm", "$1\r\n2"),
        ("MSET {a}x 1 {a}y 2 {a}z 3", "GET {a}z", "$1\r\n3"),
        ("DEL {a}old", "GET {a}old", "$-1"),
        ("RENAME {a}old {a}new", "EXISTS {a}old", ":0"),
        ("EXPIRE {a}old 1000", "TTL {a}old", ":"),
        ("FLUSHALL", "GET {a}calm", "$-1"),
        ("EVAL \"return redis.call('INCR', '{a}old')\" 0", "GET {a}old", "$1\r\n2"),
    ])
    func `a reply waits for the writes of its keys`(
        write: String, read: String, reply: String
    ) async throws {
        try await withScene { scene in
            try await scene.hold(write)
            let reader = try await scene.hold(read)
            scene.release()
            #expect(try await reader.reply().hasPrefix(reply))
        }
    }

    @Test func `a transaction that a held write has aborted waits for it`() async throws {
        try await withScene { scene in
            let watcher = try await scene.node.client()
            try await watcher.expectInline("WATCH {a}old", is: "+OK\r\n")
            try await watcher.expectInline("MULTI", is: "+OK\r\n")
            try await scene.hold("SET {a}old 2")
            // The memory of the watch is freed, and only the two replies are left.
            try await watcher.send("EXEC\r\n")
            try await scene.client.wait { scene.node.server.heldBytes == 10 }
            #expect(watcher.unreadByteCount == 0)
            scene.release()
            try await watcher.expectReply(is: "*-1\r\n")
        }
    }

    @Test func `a timeout that shows a held pop waits for it`() async throws {
        try await withScene { scene in
            try await scene.hold("RPUSH {a}list x")
            try await scene.hold("LPOP {a}list")
            let worker = try await scene.hold("BLPOP {a}list 0.01")
            scene.release()
            try await worker.expectReply(is: "*-1\r\n")
        }
    }

    @Test func `replies keep their order only within a connection`() async throws {
        try await withScene { scene in
            let first = try await scene.hold("SET {a}first 1")
            let middle = scene.effects.writtenOffset
            let second = try await scene.hold("SET {a}second 2")
            let reader = try await scene.hold("GET {a}first")
            try await scene.hold("GET {a}first", on: second)
            try await scene.hold("PING", on: first)
            scene.release(through: middle)
            try await first.expectReply(is: "+OK\r\n")
            try await first.expectReply(is: "+PONG\r\n")
            try await reader.expectReply(is: "$1\r\n1\r\n")
            #expect(second.unreadByteCount == 0)
            scene.release()
            try await second.expectReply(is: "+OK\r\n")
            try await second.expectReply(is: "$1\r\n1\r\n")
        }
    }

    @Test func `a new primary shows no key before the end of its stream is safe`() async throws {
        try await withScene { scene in
            let stream = Stream(scene.effects)
            scene.node.keyspace.setSink(stream)
            try await scene.client.expectInline("SET {a}new 1", is: "+OK\r\n")
            scene.node.keyspace.setSink(nil)
            _ = scene.effects.holdAll()
            scene.node.keyspace.setSink(stream)
            let reader = try await scene.hold("GET {a}calm")
            scene.release()
            try await reader.expectReply(is: "$1\r\n2\r\n")
        }
    }

    @Test(arguments: Laggard.allCases)
    func `a write that cannot become durable closes its readers, and no others`(
        _ laggard: Laggard
    ) async throws {
        try await withScene(laggard) { scene in
            let writer = try await scene.hold("SET {a}old 2")
            let early = try await scene.hold("GET {a}old")
            scene.abandon()
            let late = try await scene.node.client()
            try await late.send("GET {a}old\r\n")
            for closed in [writer, early, late] {
                try await closed.waitForClose()
                #expect(closed.unreadByteCount == 0)
            }
            try await scene.client.expectInline("GET {a}calm", is: "$1\r\n2\r\n")
        }
    }

    @Test(arguments: Laggard.allCases)
    func `an expired key is absent while its removal could not become durable`(
        _ laggard: Laggard
    ) async throws {
        try await withScene(laggard) { scene in
            scene.node.keyspace.setExpiryPaused(true)
            let writer = try await scene.hold("SET {a}old 1 PX 1")
            scene.release()
            try await writer.expectReply(is: "+OK\r\n")
            scene.abandon()
            try await Task.sleep(for: .milliseconds(5))
            scene.node.keyspace.setExpiryPaused(false)
            try await scene.client.expectInline("GET {a}old", is: "$-1\r\n")
        }
    }

    // MARK: Messages

    private static let publishingRequests = [
        "SET {a}new 1\r\nPUBLISH news paid",
        "MULTI\r\nPUBLISH news paid\r\nSET {a}new 1\r\nEXEC",
        "EVAL \"redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', 'news', 'paid')\" 1 {a}new",
        "CLIENT REPLY SKIP\r\nSET {a}new 1\r\nPUBLISH news paid",
    ]

    @Test(arguments: publishingRequests)
    func `a message waits for the earlier writes of its connection`(request: String) async throws {
        try await withScene { scene in
            let subscriber = try await scene.subscriber("news")
            let publisher = try await scene.holdWrite(in: request)
            try await publisher.send("PUBLISH news later\r\n")
            try await scene.client.expectInline("PUBLISH news other", is: ":1\r\n")
            #expect(try await subscriber.reply().hasSuffix("other\r\n"))
            scene.release()
            #expect(try await subscriber.reply().hasSuffix("paid\r\n"))
            #expect(try await subscriber.reply().hasSuffix("later\r\n"))
        }
    }

    @Test func `a message waits for a write whose reply was left out`() async throws {
        try await withScene { scene in
            let subscriber = try await scene.subscriber("news")
            let publisher = try await scene.holdWrite(in: "CLIENT REPLY SKIP\r\nSET {a}new 1")
            try await scene.hold("PUBLISH news paid", on: publisher)
            try await subscriber.expectInline("PING", shows: "pong")
            scene.release()
            #expect(try await subscriber.reply().hasSuffix("paid\r\n"))
        }
    }

    @Test(arguments: publishingRequests)
    func `no message announces a write that is given up`(request: String) async throws {
        try await withScene { scene in
            let subscriber = try await scene.subscriber("news")
            try await scene.holdWrite(in: request)
            scene.abandon()
            try await scene.client.wait { !scene.effects.hasWaiting }
            scene.release()
            try await scene.client.expectInline("PUBLISH news other", is: ":1\r\n")
            #expect(try await subscriber.reply().hasSuffix("other\r\n"))
        }
    }

    @Test(arguments: [false, true])
    func `a notification waits for its write, and a failover drops it`(failsOver: Bool)
        async throws
    {
        try await withScene { scene in
            let channel = "__keyevent@0__:set"
            try await scene.client.expectInline(
                "CONFIG SET notify-keyspace-events E$", is: "+OK\r\n")
            let subscriber = try await scene.subscriber(channel)
            try await scene.hold("SET {a}new 1")
            try await subscriber.expectInline("PING", shows: "pong")
            if failsOver {
                var fixture = ClusterFixture.alone()
                fixture.revision += 1
                fixture.primarySince = 99
                scene.node.publish(fixture)
            }
            scene.release()
            try await scene.client.wait { !scene.effects.hasWaiting }
            try await scene.client.expectInline("PUBLISH \(channel) end", is: ":1\r\n")
            #expect(try await subscriber.reply().hasSuffix(failsOver ? "end\r\n" : "{a}new\r\n"))
        }
    }
}
