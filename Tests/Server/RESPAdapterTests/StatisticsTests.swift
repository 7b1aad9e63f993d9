import EmberCluster
import HostSystem
import Keyspace
import TestKit
import Testing

@testable import RESPAdapter

extension RESPClient {
    /// The fields of some sections of `INFO`.
    func info(_ sections: String) async throws -> [String: String] {
        infoFields(try await askInline("INFO \(sections)"))
    }

    /// Sends inline requests one by one, and drops their replies.
    func run(_ lines: String...) async throws {
        for line in lines { _ = try await askInline(line) }
    }

    /// Returns when a field of `INFO` has the value.
    func waitForInfo(_ name: String, toBe value: String) async throws {
        let deadline = ContinuousClock.now.advanced(by: .seconds(60))
        while try await info("all")[name] != value {
            guard ContinuousClock.now < deadline else {
                throw Failure(description: "\(name) does not become \(value)")
            }
        }
    }
}

private func infoFields(_ text: String) -> [String: String] {
    var fields: [String: String] = [:]
    for line in text.split(separator: "\r\n") {
        let parts = line.split(separator: ":", maxSplits: 1).map(String.init)
        if parts.count == 2 { fields[parts[0]] = parts[1] }
    }
    return fields
}

/// A value of `commandstats` without its times: calls, rejected calls, failed calls.
private func counts(_ value: String?) -> [Int] {
    (value ?? "").matches(of: /calls=(\d+)/).compactMap { Int($0.1) }
}

@Suite struct StatisticsTests {
    private static let script = [
        "SET k 1", "GET k", "GET {k}none", "MGET k {k}none k", "EXISTS k {k}none", "TYPE k",
        "TTL {k}none", "STRLEN k", "DUMP k", "GETSET k a", "SET k b GET", "SET k c NX",
        "APPEND k x",
        "GETDEL {k}none", "EXPIRE k 100", "DEL {k}none", "MEMORY USAGE k", "MEMORY USAGE {k}none",
        "INCR k", "SET k v EX", "GET", "NOSUCH", "CLIENT NOSUCH", "CLIENT SETNAME", "CLIENT",
        "HELLO 9", "EXEC", "MULTI", "SET k v", "INCR k", "PING", "MULTI", "GET k", "EXEC", "MULTI",
        "GET k", "GET", "SAVE", "EXEC", "MULTI", "GET k", "DISCARD", "WAIT 0 1", "SCAN 0", "KEYS *",
    ]

    @Test(arguments: [["SET k v"], ["MULTI", "SET k v", "EXEC"], ["EVAL return 1 k"]])
    func `the time of a request counts for the slot of its keys`(lines: [String]) async throws {
        try await withNode { node, client in
            for line in lines + ["PING"] { try await client.run(line) }
            // The last sample is later than any that the node has taken by itself.
            let statistics = node.server.context.statistics
            let keyspace = node.keyspace
            statistics.sample(keyspace, at: NodeClock.now().advanced(by: .seconds(1_000)))
            for line in lines + ["PING"] { try await client.run(line) }
            statistics.sample(keyspace, at: NodeClock.now().advanced(by: .seconds(1_010)))
            #expect(keyspace.weights(of: .all, by: .cpu).loaded.description == "7629")
        }
    }

    @Test func `redis-server counts the same calls, errors, hits and misses`() async throws {
        let redis = try RedisServer(isCluster: false)
        let requests = Self.script.map { $0.split(separator: " ").map { Array($0.utf8) } }
        _ = try redis.replies(to: requests)
        let text = try redis.replies(to: [["INFO", "all"].map { Array($0.utf8) }])
        func comparable(_ fields: [String: String]) -> Set<String> {
            Set(
                fields.compactMap { name, value in
                    if name.hasPrefix("cmdstat_"), name != "cmdstat_eval" {
                        return "\(name) \(counts(value))"
                    }
                    let prefixes = ["errorstat_", "keyspace_", "total_error_replies"]
                    return prefixes.contains(where: name.hasPrefix) ? "\(name) \(value)" : nil
                })
        }
        let expected = comparable(infoFields(String(decoding: text, as: UTF8.self)))
        #expect(expected.count > 25)
        try await withNode { _, client in
            for line in Self.script { try await client.run(line) }
            #expect(comparable(try await client.info("all")).symmetricDifference(expected) == [])
        }
    }

    @Test func `the sections have the formats of Redis, and two are not shown by default`()
        async throws
    {
        try await withNode { _, client in
            try await client.run("GET k", "GET")
            let all = try await client.info("everything")
            let calls = /calls=1,usec=\d+,usec_per_call=\d+\.\d\d,rejected_calls=1,failed_calls=0/
            #expect(all["cmdstat_get"]?.wholeMatch(of: calls) != nil)
            let times = /p50=\d+\.\d{3},p99=\d+\.\d{3},p99\.9=\d+\.\d{3}/
            #expect(all["latency_percentiles_usec_get"]?.wholeMatch(of: times) != nil)
            let usual = try await client.info("")
            #expect(usual["errorstat_ERR"] == "count=1")
            #expect(usual["cmdstat_get"] == nil && usual["latency_percentiles_usec_get"] == nil)
            #expect(try await client.info("default commandstats")["cmdstat_get"] != nil)
        }
    }

    @Test func `a redirect and a lack of memory reject a call`() async throws {
        try await withNode(ClusterFixture(), configure: { $0.memoryLimit = 2 << 20 }) { _, client in
            try await client.expectInline("GET c", begins: "-MOVED")
            try await client.expectInline("MGET a b", begins: "-CROSSSLOT")
            let value = String(repeating: "v", count: 3 << 20)
            try await client.expect("SET", "b", value, begins: "-OOM")
            let fields = try await client.info("all")
            for name in ["get", "mget", "set"] {
                #expect(counts(fields["cmdstat_\(name)"]) == [0, 1, 0])
            }
            #expect(fields["errorstat_MOVED"] == "count=1" && fields["errorstat_OOM"] == "count=1")
        }
    }

    @Test func `commands that answer later count with their outcome`() async throws {
        try await withNode(.alone(slots: [])) { _, client in
            try await client.run("CONFIG SET slowlog-log-slower-than 0")
            try await client.expectInline("CLUSTER ADDSLOTS 1", is: "+OK\r\n")
            try await client.expectInline("SLOWLOG GET 1", shows: "ADDSLOTS\r\n$1\r\n1\r\n")
            try await client.expectInline("SAVE", begins: "-ERR Cannot write the snapshot")
            try await client.run("MULTI", "CLUSTER ADDSLOTS 2", "CLUSTER ADDSLOTS 3", "EXEC")
            let fields = try await client.info("all")
            #expect(counts(fields["cmdstat_cluster|addslots"]) == [3, 0, 0])
            #expect(counts(fields["cmdstat_exec"]) == [1, 0, 0])
            #expect(counts(fields["cmdstat_save"]) == [1, 0, 1])
            #expect(fields["errorstat_ERR"] == "count=1")
        }
    }

    @Test func `RESETSTAT starts INFO again, and not the totals of the metrics`() async throws {
        try await withNode(configure: { $0.threads = 2 }) { node, client in
            let other = try await node.client()
            try await client.run("GET k", "GET", "SET e v PX 1")
            try await other.run("GET k")
            try await client.waitForInfo("expired_keys", toBe: "1")
            #expect(counts(try await client.info("commandstats")["cmdstat_get"]) == [2, 1, 0])
            try await client.run("CONFIG RESETSTAT")
            let fields = try await client.info("all")
            #expect(fields["cmdstat_get"] == nil && fields["errorstat_ERR"] == nil)
            #expect(fields["keyspace_misses"] == "0" && fields["expired_keys"] == "0")
            try await other.run("GET k")
            #expect(counts(try await client.info("commandstats")["cmdstat_get"]) == [1, 0, 0])
            try await client.expectInline("LATENCY HISTOGRAM get", shows: "calls\r\n:1\r\n")
            let get = try #require(node.server.commands.first { $0.name == "get" })
            #expect(get.calls == 3 && get.histogram.total == 3 && get.kind == .read)
            let totals = node.server.totals
            #expect(totals.keyspace.misses == 3 && totals.keyspace.expiredKeys == 1)
            #expect(totals.errors.byServerCode == ["ERR": 1])
        }
    }

    @Test func `INFO shows changes, buffers and the peak of the memory`() async throws {
        try await withNode { _, client in
            try await client.expect(
                "SET", "k", String(repeating: "v", count: 50_000), is: "+OK\r\n")
            try await client.run("GET k", "INFO memory", "DEL k")
            let numbers = try await client.info("all").compactMapValues { Int($0) }
            #expect(numbers["rdb_changes_since_last_save"] == 2)
            #expect(numbers["client_recent_max_input_buffer", default: 0] > 50_000)
            #expect(numbers["client_recent_max_output_buffer", default: 0] > 50_000)
            let used = try #require(numbers["used_memory"])
            #expect(numbers["used_memory_peak", default: 0] > used + 50_000)
        }
    }

    @Test func `MEMORY USAGE follows the value, and STATS and DOCTOR the store`() async throws {
        try await withNode(configure: { $0.memoryLimit = 8 << 20 }) { _, client in
            try await client.expectInline("MEMORY USAGE k", is: "$-1\r\n")
            try await client.run("SET k v")
            try await client.expectInline("MEMORY USAGE k", is: ":32\r\n")
            try await client.run("EXPIRE k 100")
            try await client.expectInline("MEMORY USAGE k SAMPLES 0", is: ":48\r\n")
            try await client.expectInline("MEMORY USAGE k SAMPLES", is: "-ERR syntax error\r\n")
            try await client.expectInline("MEMORY STATS", shows: "keys.count\r\n:1\r\n")
            #expect(try await !client.askInline("MEMORY DOCTOR").contains("--max-memory"))
            let room = try #require(Int(await client.info("memory")["used_memory"] ?? ""))
            let value = String(repeating: "v", count: (8 << 20) - room - 4_096)
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            try await client.expectInline("MEMORY DOCTOR", shows: "--max-memory")
        }
        try await withNode(ClusterFixture()) { _, client in
            try await client.expectInline("MEMORY USAGE c", begins: "-MOVED 7365 ")
        }
    }

    // MARK: Clock and buckets

    @Test(arguments: [true, false])
    func `a lap lies between two readings of the node's clock`(usesCycles: Bool) {
        var timer = CommandTimer(usesCycles: usesCycles)
        let outerStart = NodeClock.now()
        timer.restart()
        let end = NodeClock.now().advanced(by: .milliseconds(5))
        while NodeClock.now() < end {}
        let lap = timer.lap()
        let outer = outerStart.duration(to: NodeClock.now()).wholeNanoseconds
        #expect(lap > 4_750_000 && lap < outer + outer / 20)
    }

    @Test func `a percentile is at most an eighth too high`() {
        for nanoseconds: Int64 in [32, 100, 1_023, 1_024, 999_999, 5_000_000_000] {
            var histogram = LatencyHistogram()
            histogram.counts[LatencyHistogram.bucket(of: 0)] += 99
            histogram.counts[LatencyHistogram.bucket(of: nanoseconds)] += 1
            #expect(histogram.percentile(permille: 990) == 36)
            let found = histogram.percentile(permille: 999)
            #expect(found > nanoseconds && found <= nanoseconds + nanoseconds / 8)
            #expect(histogram.count(belowPowerOfTwo: 10) == (nanoseconds < 1_024 ? 100 : 99))
        }
        #expect(LatencyHistogram.bucket(of: .max) == LatencyHistogram.bucketCount - 1)
    }

    @Test func `durations are counted by powers of two, up to the longest`() {
        var histogram = LatencyHistogram()
        #expect(histogram.countsByPowerOfTwo == [])
        for nanoseconds: Int64 in [0, 1_023, 1_024, 8_191] {
            histogram.counts[LatencyHistogram.bucket(of: nanoseconds)] += 1
        }
        #expect(histogram.countsByPowerOfTwo == [2, 1, 0, 1])
    }

    @Test(arguments: [true, false])
    func `the hold of a script counts if holds are measured`(isMeasured: Bool) {
        let seed = HashSeed(low: 1, high: 2)
        let partitions = LockedPartitions(seed: seed, measuresHolds: isMeasured)
        let unit = ScriptUnit(partitions)
        unit.hold(.slot(keySlot("k")))
        let start = NodeClock.threadNanoseconds()
        while NodeClock.threadNanoseconds() - start < 50_000 {}
        unit.release()
        #expect((partitions.longestHoldMicroseconds >= 50) == isMeasured)
    }
}
