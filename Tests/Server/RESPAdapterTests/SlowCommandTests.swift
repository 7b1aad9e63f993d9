import ClusterService
import Keyspace
import TestKit
import Testing

@testable import RESPAdapter

/// `SLOWLOG` and `LATENCY`.
@Suite struct SlowCommandTests {
    /// The arguments of the entries in a reply of `SLOWLOG GET`.
    private func logged(_ reply: String) -> [String] {
        reply.split(separator: "*6\r\n:").dropFirst().map { entry in
            entry.split(separator: "\r\n", omittingEmptySubsequences: false).dropFirst(4).dropLast(
                5
            )
            .filter { !$0.hasPrefix("$") }.joined(separator: " ")
        }
    }

    @Test func `redis-server logs the same arguments`() async throws {
        let script = [
            "SLOWLOG RESET", "SET k " + String(repeating: "v", count: 200), "GET", "NOSUCH",
            "MGET" + String(repeating: " k", count: 31),
            "MGET" + String(repeating: " k", count: 40),
            "MULTI", "INCR k", "PING", "EXEC", "MIGRATE 127.0.0.1 1 none 0 1 AUTH secret",
            "MIGRATE 127.0.0.1 1 none 0 1 COPY AUTH2 user secret", "HELLO 2 AUTH user secret",
        ]
        let redis = try RedisServer(isCluster: false, options: ["--slowlog-log-slower-than", "0"])
        _ = try redis.replies(to: script.map { $0.split(separator: " ").map { Array($0.utf8) } })
        let text = try redis.replies(to: [["SLOWLOG", "GET", "-1"].map { Array($0.utf8) }])
        // The newest entry is the request that ends a call of `replies`.
        let expected = Array(logged(String(decoding: text, as: UTF8.self)).dropFirst())
        #expect(expected.count == 10)
        try await withNode(configure: { $0.slowLogMicroseconds = 0 }) { _, client in
            for line in script { try await client.run(line) }
            #expect(logged(try await client.askInline("SLOWLOG GET -1")) == expected)
        }
    }

    @Test(arguments: [
        "AUTH secret", "AUTH user secret", "HELLO 9 AUTH user secret", "HELLO AUTH user secret",
        "CONFIG SET maxmemory 1 requirepass secret", "CONFIG SET masterauth secret",
        "MIGRATE host 0 k 0 1 nonsense AUTH secret", "CONFIG SET requirepas secret",
        "CONFIG SET secret requirepass", "CONFIG SET maxmemory requirepass secret",
        "COMMAND GETKEYS MIGRATE host 0 k 0 1 AUTH2 user secret", "COMMAND GETKEYS AUHT secret",
    ])
    func `no secret is logged, even from a request that fails`(line: String) async throws {
        try await withNode(configure: { $0.slowLogMicroseconds = 0 }) { _, client in
            try await client.run(line)
            let log = try await client.askInline("SLOWLOG GET")
            #expect(log.contains("(redacted)") && !log.contains("secret"))
        }
    }

    @Test func `the log keeps the newest entries, and follows its settings`() async throws {
        try await withNode(configure: { $0.slowLogMicroseconds = 3_600_000_000 }) { node, client in
            try await client.run("CLIENT SETNAME me", "PING")
            try await client.expectInline("SLOWLOG LEN", is: ":0\r\n")
            try await client.run("CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 2")
            try await client.run("ECHO 1", "ECHO 2", "ECHO 3")
            try await client.run("CONFIG SET slowlog-log-slower-than -1")
            #expect(logged(try await client.askInline("SLOWLOG GET")) == ["ECHO 3", "ECHO 2"])
            let entry =
                /\*1\r\n\*6\r\n:2\r\n:\d{10}\r\n:\d+\r\n(?s:.*)127\.0\.0\.1:\d+\r\n\$2\r\nme/
            #expect(try await client.askInline("SLOWLOG GET 1").prefixMatch(of: entry) != nil)
            try await client.expectInline("CONFIG GET slowlog-max-len", shows: "\r\n2\r\n")
            try await client.expectInline("CONFIG SET slowlog-max-len -1", shows: "between 0 and")
            try await client.expectInline("CONFIG SET slowlog-max-len x", shows: "be parsed")
            try await client.expectInline("SLOWLOG GET -2", begins: "-ERR count should be greater")
            try await client.run("SLOWLOG RESET")
            try await client.expectInline("SLOWLOG GET", is: "*0\r\n")
            #expect(node.server.slowCommands == 3)
        }
    }

    /// The end of a measurement of hot keys relies on this.
    @Test func `work that times out behind a long command is still done, in order`() async throws {
        try await withNode { node, _ in
            let keyspace = node.keyspace
            let keys = KeyspaceSlotKeys(keyspace, following: node.control.published)
            _ = keyspace.partitions.lock(1)
            let begun = await keys.perform(within: .milliseconds(10), isShort: true) {
                keyspace.beginSampling(1)
            }
            let ended = await keys.perform(within: .zero, isShort: true) {
                keyspace.endSampling(1, limit: 1)
            }
            keyspace.partitions.unlock(1)
            #expect(begun == nil && ended == nil)
            let hasRoom = await keys.perform(within: .seconds(60), isShort: true) {
                (0..<HotKeys.samplerLimit).allSatisfy { keyspace.beginSampling(UInt64(2 + $0)) }
            }
            #expect(hasRoom == true)
        }
    }

    @Test func `a long command is an event of LATENCY once the monitor is on`() async throws {
        try await withNode { _, client in
            // No machine stores so many keys within a millisecond.
            let words = ["MSET"] + (0..<30_000).flatMap { ["{k}\($0)", "v"] }
            try await client.send(words: words)
            try await client.expectReply(is: "+OK\r\n")
            try await client.expectInline("LATENCY LATEST", is: "*0\r\n")
            try await client.expectInline("LATENCY DOCTOR", shows: "is off")
            try await client.run("FLUSHALL", "CONFIG SET latency-monitor-threshold 1")
            try await client.send(words: words)
            try await client.expectReply(is: "+OK\r\n")
            try await client.run("CONFIG SET latency-monitor-threshold 3600000")
            try await client.expectInline("LATENCY LATEST", shows: "*4\r\n$7\r\ncommand\r\n:")
            try await client.expectInline("LATENCY HISTORY command", shows: "\r\n*2\r\n:")
            try await client.expectInline("LATENCY GRAPH command", shows: "command - high ")
            try await client.expectInline("LATENCY DOCTOR", shows: "SLOWLOG GET")
            try await client.expectInline("LATENCY RESET command nosuch command", is: ":1\r\n")
            try await client.expectInline("LATENCY HISTORY command", is: "*0\r\n")
            try await client.expectInline("LATENCY GRAPH command", begins: "-ERR No samples")
        }
    }

    @Test func `many keys that expire at once are an event`() async throws {
        try await withNode(configure: { $0.latencyThreshold = .milliseconds(1) }) { _, client in
            // One transaction writes the keys, so that one cycle finds them all. No machine
            // removes so many within the cycle's millisecond.
            let writes = (0..<50_000).map { "SET {k}\($0) v PX 1\r\n" }.joined()
            try await client.send("CLIENT REPLY OFF\r\nMULTI\r\n" + writes + "EXEC\r\n")
            try await client.expectInline("CLIENT REPLY ON", is: "+OK\r\n")
            try await client.waitForInfo("expired_keys", toBe: "50000")
            try await client.expectInline("LATENCY LATEST", shows: "expire-cycle")
            #expect(try await client.info("stats")["expired_time_cap_reached_count"] != "0")
        }
    }

    @Test func `an event keeps the longest sample of each of 160 seconds`() throws {
        let monitor = LatencyMonitor(threshold: 1)
        for second: Int64 in 0..<200 {
            for milliseconds in [1, 500 - second, 2] {
                monitor.add(.init(unixSeconds: second, milliseconds: milliseconds), to: .command)
            }
        }
        let history = try #require(monitor.histories.first).history
        #expect(history.samples.count == 160 && history.maxMilliseconds == 500)
        #expect(history.samples.first == .init(unixSeconds: 40, milliseconds: 460))
    }

    @Test func `LATENCY HISTOGRAM names commands and containers`() async throws {
        try await withNode { _, client in
            try await client.run("GET k", "GET k", "CLIENT ID", "PING")
            try await client.expectInline("LATENCY HISTOGRAM nosuch set", is: "*0\r\n")
            let reply = try await client.askInline("LATENCY HISTOGRAM GET client get")
            #expect(
                reply.hasPrefix(
                    "*4\r\n$3\r\nget\r\n*4\r\n$5\r\ncalls\r\n:2\r\n$14\r\nhistogram_usec\r\n"))
            #expect(reply.contains(":2\r\n$9\r\nclient|id\r\n"))
        }
    }
}
