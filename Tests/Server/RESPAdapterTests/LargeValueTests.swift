import ClusterService
import DataPath
import EmberCluster
import Keyspace
import Synchronization
import Testing

@testable import RESPAdapter

/// Requests and replies that are too large for NIO's reads and for the pool of buffers.
@Suite struct LargeValueTests {
    /// The period is a prime, so bytes at a wrong position show.
    private static func value(_ count: Int, from first: UInt8 = 33) -> String {
        let period = String(decoding: first..<first + 61, as: UTF8.self)
        return String(repeating: period, count: count / 61) + period.prefix(count % 61)
    }

    private func bulk(_ value: String) -> String { "$\(value.utf8.count)\r\n\(value)\r\n" }

    /// A failure does not print megabytes.
    private func expect(
        _ client: RESPClient, gets expected: String,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        let reply = try await client.reply()
        let isEqual = reply == expected
        #expect(isEqual, "\(reply.utf8.count) bytes", sourceLocation: sourceLocation)
    }

    @Test func `a pipeline of all sizes is answered in order`() async throws {
        try await withNode { _, client in
            let values = [16_380, 3, 32_769, 70_000, 300_000, 3_000_000, 20_000].map {
                Self.value($0)
            }
            let requests = values.map {
                client.request(["SET", "k", $0, "EX", "1000"]) + "GET k\r\n"
                    + client.request(["HSET", "{k}h", "f", $0]) + "HGET {k}h f\r\nDEL {k}h\r\n"
            }
            client.pour(requests.joined())
            for value in values {
                for reply in ["+OK\r\n", bulk(value), ":1\r\n", bulk(value), ":1\r\n"] {
                    try await expect(client, gets: reply)
                }
            }
        }
    }

    @Test func `earlier lent strings do not count against the limit of a reply`() async throws {
        try await withNode(configure: { $0.replyByteLimit = 1 << 20 }) { _, client in
            let value = Self.value(200_000)
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            try await client.send(String(repeating: "MGET k k k k\r\n", count: 6))
            for _ in 0..<6 {
                try await expect(client, gets: "*4\r\n" + String(repeating: bulk(value), count: 4))
            }
        }
    }

    @Test func `a transaction shows each state of a string`() async throws {
        try await withNode { _, client in
            let value = Self.value(100_000)
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            try await client.send(
                "GET k\r\nMULTI\r\nPING\r\nGET k\r\nSETRANGE k 0 x\r\nGET k\r\nEXEC\r\n")
            try await expect(client, gets: bulk(value))
            try await client.expectReply(is: "+OK\r\n")
            for _ in 0..<4 { try await client.expectReply(is: "+QUEUED\r\n") }
            let changed = bulk("x" + value.dropFirst())
            try await expect(client, gets: "*4\r\n+PONG\r\n\(bulk(value)):100000\r\n\(changed)")
        }
    }

    @Test(arguments: ["SETRANGE k 7999999 x", "FLUSHALL", "CONFIG SET maxmemory 1"])
    func `slow readers on other threads get the string that they have read`(
        change: String
    ) async throws {
        try await withNode(configure: { $0.threads = 2 }) { node, client in
            let value = Self.value(8_000_000)
            try await client.expectInline("CONFIG SET maxmemory-policy allkeys-lru", is: "+OK\r\n")
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            let readers = [
                try await node.client(reads: false), try await node.client(reads: false),
            ]
            for reader in readers { try await reader.send("GET k\r\n") }
            try await waitForGets(2, client)
            try await client.run(change)
            // With a limit of one byte, this evicts the key.
            _ = try await client.ask("SET", "next", Self.value(8_000_000, from: 40))
            try await readers[0].close()
            try await readers[1].read()
            try await expect(readers[1], gets: bulk(value))
            let unread = { node.server.context.memory.unreadBytes.load(ordering: .relaxed) }
            try await client.wait { unread() == 0 }
        }
    }

    private func waitForGets(_ count: Int, _ client: RESPClient) async throws {
        for _ in 0..<100_000 {
            let text = try await client.ask("INFO", "commandstats")
            if text.contains("cmdstat_get:calls=\(count),") { return }
        }
        Issue.record("the node has not executed \(count) GETs")
    }

    @Test func `a lent string waits until its write is safe`() async throws {
        try await withNode { node, client in
            let value = Self.value(100_000)
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            let effects = node.control.published.effects
            effects.release(through: 0)
            effects.write(through: 1)
            try await client.send("GET k\r\nSETRANGE k 0 x\r\n")
            let held = { node.server.context.memory.heldBytes.load(ordering: .relaxed) }
            let byteCount = (bulk(value) + ":100000\r\n").utf8.count
            let other = try await node.client()
            try await other.wait { held() == byteCount }
            effects.release(through: 1)
            try await expect(client, gets: bulk(value))
            try await client.expectReply(is: ":100000\r\n")
            try await client.wait { held() == 0 }
        }
    }

    @Test func `free pages stay while large values come and go`() {
        let usage = AllocatorUsage(allocated: 100 << 20, active: 100 << 20, dirty: 200 << 20)
        var policy = DefragmentationPolicy()
        let transfers = [(0, 0), (64, 100), (1, 900), (1, 1_200)]
        let purges = transfers.map { megabytes, milliseconds in
            let now = Instant.zero.advanced(by: .milliseconds(milliseconds))
            policy.noteTransfer(of: megabytes << 20, at: now)
            return policy.purges(usage)
        }
        #expect(purges == [true, false, false, true])
    }
}
