import EmberCluster
import HostSystem
import Keyspace
import NIOCore
import TestKit
import Synchronization
import Testing

@testable import RESPAdapter

@Suite struct AdminCommandTests {
    private let ok = "+OK\r\n"

    @Test(.enabled(if: RedisServer.isVersion70, "it needs Redis 7.0"))
    func `the table has every command of redis-server`() throws {
        let request = ["COMMAND", "LIST"].map { Array($0.utf8) }
        let reply = String(decoding: try RedisServer().replies(to: [request]), as: UTF8.self)
        let names = reply.split(separator: "\r\n").filter { $0.first?.isLetter == true }
        #expect(names.count > 300)
        let missing = Set(names.map(String.init))
            .subtracting(ServerCommand.table.all.map(\.fullName))
        #expect(missing == [])
    }

    /// Recorded from Redis 7.0.15 in cluster mode.
    @Test func `commands without a use in a cluster get the replies of Redis`() async throws {
        try await withNode { _, client in
            for (request, reply) in [
                ("REPLICAOF NO ONE", "-ERR REPLICAOF not allowed in cluster mode.\r\n"),
                ("SLAVEOF a 1", "-ERR REPLICAOF not allowed in cluster mode.\r\n"),
                ("FAILOVER ABORT", "-ERR FAILOVER not allowed in cluster mode."),
                ("SWAPDB 0 0", "-ERR SWAPDB is not allowed in cluster mode\r\n"),
                ("DEBUG SLEEP 0", "-ERR DEBUG command not allowed."),
                ("MODULE LOAD x", "-ERR MODULE command not allowed."), ("MODULE LIST", "*0\r\n"),
                ("LOLWUT", "$17\r\nRedis ver. 7.4.0\n\r\n"),
                ("LOLWUT VERSION x", "-ERR value is not an integer or out of range\r\n"),
            ] {
                try await client.expectInline(request, begins: reply)
            }
            try await client.expect("COMMAND", "LIST", shows: "\r\nconfig|rewrite\r\n")
        }
    }

    @Test func `SHUTDOWN stops the node, unless it is refused`() async throws {
        let stops = Stops()
        try await withNode(configure: { $0.stopNode = { stops.count.add(1, ordering: .relaxed) } })
        {
            _, client in
            try await client.expectInline("SHUTDOWN ABORT", begins: "-ERR No shutdown in progress")
            for options in ["x", "SAVE NOSAVE", "ABORT NOW"] {
                try await client.expectInline("SHUTDOWN \(options)", is: "-ERR syntax error\r\n")
            }
            // This node has no directory for the file.
            try await client.expectInline("SHUTDOWN SAVE", begins: "-ERR Errors trying to SHUTDOWN")
            #expect(stops.total == 0)
            try await client.send(words: ["SHUTDOWN", "NOSAVE"])
            try await client.waitForClose()
            #expect(stops.total == 1)
        }
    }

    private final class Stops: Sendable {
        let count = Atomic(0)
        var total: Int { count.load(ordering: .relaxed) }
    }

    @Test func `CONFIG SET refuses a parameter that is named twice`() async throws {
        try await withNode { _, client in
            try await client.expectInline(
                "CONFIG SET timeout 1 TIMEOUT 2", shows: "'TIMEOUT') - duplicate parameter")
            try await client.expectInline("CONFIG GET timeout", shows: "$1\r\n0\r\n")
        }
    }

    @Test func `timeout closes an idle client, but no subscriber and no blocked one`() async throws
    {
        try await withNode { node, idle in
            let subscriber = try await node.client()
            let blocked = try await node.client()
            try await subscriber.expect("SUBSCRIBE", "news", shows: "news")
            try await blocked.send(words: ["BLPOP", "list", "0"])
            try await idle.wait { node.server.blockedConnections == 1 }
            try await idle.expectInline("CONFIG SET timeout 60", is: ok)
            node.server.context.closeIdleClients(at: NodeClock.now().advanced(by: .seconds(30)))
            try await idle.expectInline("PING", is: "+PONG\r\n")
            node.server.context.closeIdleClients(at: NodeClock.now().advanced(by: .seconds(90)))
            try await idle.waitForClose()
            try await subscriber.expect("PING", shows: "pong")
            try await node.client().expectInline("LPUSH list a", is: ":1\r\n")
            try await blocked.expectReply(is: "*2\r\n$4\r\nlist\r\n$1\r\na\r\n")
        }
    }
}
