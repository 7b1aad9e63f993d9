import ClusterService
import EmberCluster
import Keyspace
import RESPAdapter
import Testing

/// Eviction as clients see it, and the parameters that the log has for all nodes.
@Suite struct CacheTests {
    private let value = String(repeating: "v", count: 100_000)

    @Test func `writes and transactions evict, and a lower limit does so by itself`() async throws {
        try await withNode(configure: { $0.memoryLimit = 2_000_000 }) { node, client in
            try await client.expectInline("CONFIG SET maxmemory-policy ALLKEYS-lru", is: "+OK\r\n")
            for number in 0..<12 {
                try await client.expect("SET", "k\(number)", value, is: "+OK\r\n")
            }
            try await client.run("MULTI")
            try await client.expect("SET", "{t}a", value, is: "+QUEUED\r\n")
            try await client.expect("COPY", "{t}a", "{t}b", is: "+QUEUED\r\n")
            try await client.expectInline("EXEC", is: "*2\r\n+OK\r\n:1\r\n")
            try await client.expectInline("INFO memory", shows: "maxmemory_policy:allkeys-lru")
            try await client.run("CONFIG SET maxmemory 1")
            for _ in 0..<1_000 where node.keyspace.storedKeyCount() > 0 {
                try await client.run("PING")
            }
            #expect(try await client.info("stats")["evicted_keys"] == "14")
            try await client.expectInline("SET k v", begins: "-OOM")
        }
    }

    @Test func `after NO-TOUCH only TOUCH counts as an access`() async throws {
        try await withNode(configure: { $0.evictionPolicy = .allKeysLFU }) { _, client in
            try await client.run("CONFIG SET lfu-log-factor 0 lfu-decay-time 0")
            for line in ["SET k v", "GET k", "CLIENT NO-TOUCH ON", "GET k", "GET k", "TOUCH k"] {
                try await client.run(line)
            }
            try await client.expectInline("OBJECT FREQ k", is: ":7\r\n")
        }
    }

    @Test func `a node without a lease evicts nothing`() async throws {
        try await withNode(configure: { $0.evictionPolicy = .allKeysRandom }) { node, client in
            try await client.run("SET k v")
            node.control.published.publishLease(until: .zero)
            try await client.run("CONFIG SET maxmemory 1")
            for _ in 0..<3 { try await client.run("PING") }
            #expect(node.keyspace.storedKeyCount() == 1)
        }
    }

    @Test func `the cluster overrides an option, and CONFIG SET overrides the cluster`()
        async throws
    {
        var fixture = ClusterFixture.alone()
        fixture.parameters = ["maxmemory": "5000000", "maxmemory-samples": "7"]
        try await withNode(fixture, configure: { $0.memoryLimit = 9_000_000 }) { node, client in
            func expect(_ name: String, _ value: String, differs: Bool) async throws {
                try await client.expectInline("CONFIG GET \(name)", shows: "\r\n\(value)\r\n")
                #expect(node.control.published.condition(.parameters)?.isWell == !differs)
            }
            func publish(_ parameters: [String: String]) {
                fixture.parameters = parameters
                fixture.revision += 1
                node.publish(fixture)
            }
            try await expect("maxmemory", "5000000", differs: false)
            try await client.run("CONFIG SET maxmemory 6m")
            publish(["maxmemory": "5000000", "maxmemory-samples": "8"])
            try await expect("maxmemory-samples", "8", differs: true)
            try await expect("maxmemory", "6000000", differs: true)
            let message = node.control.published.condition(.parameters)?.message
            #expect(message == "maxmemory is '6000000' on this node but '5000000' cluster-wide")
            publish(["maxmemory": "7000000"])
            try await expect("maxmemory", "7000000", differs: false)
            try await expect("maxmemory-samples", "5", differs: false)
            publish([:])
            try await expect("maxmemory", "9000000", differs: false)
        }
    }
}
