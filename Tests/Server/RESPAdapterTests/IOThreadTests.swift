import EmberCluster
import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import HostSystem
@testable import RESPAdapter

/// Four I/O threads share one store.
@Suite struct IOThreadTests {
    /// Runs clients at the same time. They are spread over the threads.
    private func withClients(
        _ count: Int, _ body: @escaping @Sendable (Int, RESPClient) async throws -> Void
    ) async throws -> TestNode {
        let node = try await TestNode.start(configure: { $0.threads = 4 })
        do {
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<count {
                    let client = try await node.client()
                    group.addTask { try await body(number, client) }
                }
                try await group.waitForAll()
            }
        } catch {
            await node.stop()
            throw error
        }
        return node
    }

    @Test func `counters of many clients add up`() async throws {
        let rounds = 200
        let node = try await withClients(12) { number, client in
            let own = "own:\(number)"
            var request = "SET \(own) 0\r\n"
            for _ in 0..<rounds {
                request +=
                    "INCR shared\r\nINCR \(own)\r\nMULTI\r\n"
                    + "INCR {pair}a\r\nDECR {pair}b\r\nEXEC\r\n"
            }
            client.pour(request)
            try await client.expectReply(is: "+OK\r\n")
            var last = 0
            for round in 1...rounds {
                let shared = Int(try await client.reply().dropFirst().dropLast()) ?? 0
                #expect(shared > last)
                last = shared
                try await client.expectReply(is: ":\(round)\r\n")
                for reply in ["+OK\r\n", "+QUEUED\r\n", "+QUEUED\r\n"] {
                    try await client.expectReply(is: reply)
                }
                // Both counters change together, so nobody ever sees them differ.
                let pair = try await client.reply().split(separator: "\r\n").dropFirst()
                    .compactMap { Int($0.dropFirst()) }
                #expect(pair.count == 2 && pair.reduce(0, +) == 0, "\(pair)")
            }
        }
        let client = try await node.client()
        try await client.expect("GET", "shared", is: "$4\r\n2400\r\n")
        try await client.expect(
            "MGET", "{pair}a", "{pair}b", is: "*2\r\n$4\r\n2400\r\n$5\r\n-2400\r\n")
        try await client.expect("DBSIZE", is: ":15\r\n")
        await node.stop()
    }

    @Test func `no change of a watched key is lost`() async throws {
        let rounds = 40
        let node = try await withClients(8) { _, client in
            for _ in 0..<rounds {
                var isDone = false
                while !isDone {
                    // The second key is in another partition, so that `EXEC` holds two.
                    client.pour("WATCH k\r\nWATCH other\r\nGET k\r\n")
                    for _ in 0..<2 { try await client.expectReply(is: "+OK\r\n") }
                    let value = try await client.reply().split(separator: "\r\n").dropFirst()
                    let next = (value.first.flatMap { Int($0) } ?? 0) + 1
                    client.pour("MULTI\r\nSET k \(next)\r\nEXEC\r\n")
                    for _ in 0..<2 { _ = try await client.reply() }
                    isDone = try await client.reply() != "*-1\r\n"
                }
            }
        }
        let client = try await node.client()
        try await client.expect("GET", "k", is: "$3\r\n\(8 * rounds)\r\n")
        await node.stop()
    }

    @Test func `nobody sees half of a transaction, or a flush within one`() async throws {
        let rounds = 300
        let node = try await withClients(9) { number, client in
            let request =
                switch number % 3 {
                case 0: "MULTI\r\nSET {p}a \(number)\r\nSET {p}b \(number)\r\nDBSIZE\r\nEXEC\r\n"
                case 1: "MGET {p}a {p}b\r\n"
                default: "FLUSHALL\r\nSET q\(number) 1\r\nMULTI\r\nFLUSHALL\r\nDBSIZE\r\nEXEC\r\n"
                }
            client.pour(String(repeating: request, count: rounds))
            for _ in 0..<rounds {
                switch number % 3 {
                case 0:
                    for _ in 0..<4 { _ = try await client.reply() }
                    let reply = try await client.reply()
                    #expect(reply.hasPrefix("*3\r\n+OK\r\n+OK\r\n:") && !reply.hasSuffix(":0\r\n"))
                case 1:
                    let values = try await client.reply().split(separator: "\r\n").dropFirst()
                    #expect(values.prefix(values.count / 2) == values.suffix(values.count / 2))
                default:
                    for _ in 0..<5 { _ = try await client.reply() }
                    try await client.expectReply(is: "*2\r\n+OK\r\n:0\r\n")
                }
            }
        }
        await node.stop()
    }

    @Test func `a command ends the long pause of expiry on an idle thread`() async throws {
        try await withNode(configure: { $0.threads = 1 }) { node, client in
            let loop = node.server.context.acceptors.withLock { $0.loops[0] }
            func isIdle() async throws -> Bool {
                try await loop.submit { IOThread.current?.idleExpiry != nil }.get()
            }
            let end = ContinuousClock.now.advanced(by: .seconds(60))
            while try await !isIdle() { try #require(ContinuousClock.now < end) }
            try await client.expect("SET", "k", "v", "EX", "1000", is: "+OK\r\n")
            #expect(try await !isIdle())
        }
    }

    @Test func `a connection can end after the thread of its listener`() async throws {
        let own = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let accepted = own.next().makePromise(of: (any Channel).self)
        let listener = try await ServerBootstrap(
            group: own, childGroup: MultiThreadedEventLoopGroup.singleton
        )
        .childChannelInitializer { channel in
            accepted.succeed(channel)
            return channel.eventLoop.makeSucceededVoidFuture()
        }
        .bind(host: "127.0.0.1", port: 0).get()
        let count = try await listener.eventLoop.submit { () -> AcceptPause.Counter in
            let handler = AcceptPause()
            try listener.pipeline.syncOperations.addHandler(handler, position: .first)
            return handler.openCount
        }.get()
        _ = try await RESPClient.connect(port: UInt16(listener.localAddress?.port ?? 0))
        let connection = try await accepted.futureResult.get()
        // The listener closes a connection that it has not registered yet.
        let end = ContinuousClock.now.advanced(by: .seconds(60))
        while !connection.isActive, ContinuousClock.now < end { await Task.yield() }
        try await own.shutdownGracefully()
        let before = count.value.load(ordering: .relaxed)
        connection.close(promise: nil)
        try await connection.closeFuture.get()
        let after = count.value.load(ordering: .relaxed)
        #expect(before == 1 && after == 0)
    }
}
