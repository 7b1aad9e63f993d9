import ClusterService
import EmberCluster
import HostSystem
import Keyspace
import RESPAdapter
import RESPCodec
import Testing

/// What a node serves, and until when.
@Suite struct ServedSlotTests {
    @Test func `keys of slots that are not served are not shown`() async throws {
        try await withNode { node, client in
            try await client.expect("SET", "bar", "1", is: "+OK\r\n")
            try await client.expect("SET", "foo", "1", is: "+OK\r\n")
            var fixture = ClusterFixture.alone(slots: [(0, 5_060), (5_062, 16_383)])
            fixture.revision += 1
            node.publish(fixture)
            try await client.expect("GET", "bar", is: "-CLUSTERDOWN Hash slot not served\r\n")
            try await client.expect("KEYS", "*", is: "*1\r\n$3\r\nfoo\r\n")
            try await client.expect("DBSIZE", is: ":1\r\n")
            try await client.expectInline("INFO keyspace", shows: "db0:keys=1,expires=0")
            try await client.expect("CLUSTER", "COUNTKEYSINSLOT", "5061", is: ":1\r\n")
            try await client.expect("CLUSTER", "INFO", shows: "cluster_state:ok")
        }
    }

    @Test func `a topology that was repaired at its revision reaches clients`() async throws {
        try await withNode { node, client in
            try await client.expect("SET", "bar", "1", is: "+OK\r\n")
            let before = try await client.ask("CLUSTER", "SLOTS")
            var repaired = ClusterFixture.alone(slots: [(0, 5_060)])
            repaired.topologyHash = 1
            node.publish(repaired)
            try await client.expect("GET", "bar", is: "-CLUSTERDOWN Hash slot not served\r\n")
            #expect(try await client.ask("CLUSTER", "SLOTS") != before)
        }
    }

    @Test func `commands that touch keys without naming them need the lease`() async throws {
        try await withNode { node, client in
            try await client.expect("SET", "foo", "1", is: "+OK\r\n")
            node.control.published.publishLease(until: .zero)
            let down = "-CLUSTERDOWN The cluster is down\r\n"
            for words in [["FLUSHALL"], ["FLUSHDB"], ["KEYS", "*"], ["SCAN", "0"], ["RANDOMKEY"]] {
                try await client.send(words: words)
                try await client.expectReply(is: down)
            }
            try await client.expect("DBSIZE", is: ":1\r\n")
            node.control.published.publishLease(until: .distantFuture)
            try await client.expect("FLUSHALL", is: "+OK\r\n")
            try await client.expect("DBSIZE", is: ":0\r\n")
        }
    }

    /// One batch: what stands behind slow commands was let in with them once.
    @Test func `a write behind slow commands is not made when the lease is over`() async throws {
        try await withNode { node, client in
            let keys = (0..<20_000).flatMap { ["{foo}\($0)", "v"] }
            try await client.send(words: ["MSET"] + keys)
            try await client.expectReply(is: "+OK\r\n")
            let scan = "SCAN 0 MATCH zzz* COUNT 1000000000\r\n"
            // Until the machine needs more time than the lease lasts.
            for round in 0..<8 {
                let count = 100 << round
                let lease = NodeClock.now().advanced(by: .milliseconds(60))
                node.control.published.publishLease(until: lease)
                try await client.send(String(repeating: scan, count: count) + "SET foo late\r\n")
                var last = "the connection is closed"
                do {
                    for _ in 0...count { last = try await client.reply() }
                } catch { last = "\(error)" }
                node.control.published.publishLease(until: .distantFuture)
                guard last == "+OK\r\n" else {
                    return try await node.client().expect("GET", "foo", is: "$-1\r\n")
                }
                try await client.expect("DEL", "foo", is: ":1\r\n")
            }
            Issue.record("no batch took longer than the lease")
        }
    }

    @Test func `reads without a lease are answered only if operators ask for them`() async throws {
        let name = "cluster-allow-reads-when-down"
        try await withNode { node, client in
            let down = "-CLUSTERDOWN The cluster is down\r\n"
            try await client.expect("SET", "bar", "1", is: "+OK\r\n")
            node.control.published.publishLease(until: .zero)
            try await client.expect("CONFIG", "GET", name, shows: "\r\nno\r\n")
            try await client.expect("GET", "bar", is: down)
            try await client.expect("CONFIG", "SET", name, "yes", is: "+OK\r\n")
            try await client.expect("CONFIG", "GET", name, shows: "\r\nyes\r\n")
            try await client.expect("GET", "bar", is: "$1\r\n1\r\n")
            try await client.expect("KEYS", "*", is: "*1\r\n$3\r\nbar\r\n")
            try await client.expect("SET", "bar", "2", is: down)
            try await client.expect("FLUSHALL", is: down)
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("GET", "bar", is: "+QUEUED\r\n")
            try await client.expect("EXEC", is: "*1\r\n$1\r\n1\r\n")
            var moved = ClusterFixture.alone(slots: [(0, 5_060)])
            moved.revision += 1
            node.publish(moved)
            try await client.expect("GET", "bar", is: "-CLUSTERDOWN Hash slot not served\r\n")
            try await client.expect("CONFIG", "SET", name, "no", is: "+OK\r\n")
            try await client.expect("KEYS", "*", is: down)
        }
    }

    @Test func `a store at its limit refuses what needs memory, and nothing else`() async throws {
        let limit = 9 << 19
        let refusal = "OOM command not allowed when used memory > 'maxmemory'."
        try await withNode(configure: { $0.memoryLimit = limit }) { node, client in
            try await client.expect("CONFIG", "GET", "maxmemory", shows: "\(limit)")
            try await client.expect("INFO", "memory", shows: "maxmemory:\(limit)\r\n")
            let value = String(repeating: "v", count: 1 << 20)
            var count = 0
            while count < 4 {
                try await client.send(words: ["SET", "k\(count)", value])
                let reply = try await client.reply()
                if reply != "+OK\r\n" {
                    #expect(reply == "-\(refusal)\r\n")
                    break
                }
                count += 1
            }
            #expect(count == 3)
            try await client.expect("STRLEN", "k0", is: ":\(value.utf8.count)\r\n")
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("SET", "k9", value, is: "+QUEUED\r\n")
            try await client.expect(
                "EXEC", is: "-EXECABORT Transaction discarded because of: \(refusal)\r\n")
            try await client.wait { node.control.published.condition(.memory) != nil }
            try await client.expect("DEL", "k0", is: ":1\r\n")
            try await client.expect("SET", "k9", value, is: "+OK\r\n")
        }
    }

    @Test func `full coverage can be asked for while the node runs`() async throws {
        let name = "cluster-require-full-coverage"
        try await withNode(.alone(slots: [(0, 16_000)])) { _, client in
            try await client.expect("CLUSTER", "INFO", shows: "cluster_state:ok")
            try await client.expect(
                "CONFIG", "SET", name, "maybe", begins: "-ERR CONFIG SET failed")
            try await client.expect("CONFIG", "SET", name, "yes", is: "+OK\r\n")
            try await client.expect("CONFIG", "GET", name, shows: "yes")
            try await client.expect("CLUSTER", "INFO", shows: "cluster_state:fail")
            try await client.expect("SET", "bar", "1", is: "-CLUSTERDOWN The cluster is down\r\n")
            try await client.expect("CONFIG", "SET", name, "no", is: "+OK\r\n")
            try await client.expect("SET", "bar", "1", is: "+OK\r\n")
        }
    }

    @Test func `a client that sends no more gets also what waits for it to read`() async throws {
        try await withNode { node, client in
            let value = String(repeating: "v", count: 1 << 20)
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            let reader = try await node.client(reads: false)
            // More than the buffers of both sides hold.
            reader.pour(String(repeating: "GET k\r\n", count: 40) + "ECHO end\r\n")
            try await reader.closeOutput()
            try await client.expect("PING", is: "+PONG\r\n")
            try await reader.read()
            for _ in 0..<40 {
                #expect(try await reader.reply().utf8.count == value.utf8.count + 12)
            }
            try await reader.expectReply(is: "$3\r\nend\r\n")
            try await reader.waitForClose()
        }
    }
}

/// Several threads over one store, as `--io-threads` has them.
@Suite struct ThreadTests {
    @Test func `clients of several threads share the store`() async throws {
        try await withNode(configure: { $0.threads = 4 }) { node, client in
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<8 {
                    group.addTask {
                        let counter = try await node.client()
                        for _ in 0..<10 {
                            let batch = (0..<100).map { "INCR counter\($0 % 10)\r\n" }.joined()
                            try await counter.send(batch)
                            for _ in 0..<100 { _ = try await counter.reply() }
                        }
                    }
                }
                // What spans all partitions, and a topology that changes, run beside them.
                for round in 1...20 {
                    var fixture = ClusterFixture.alone()
                    fixture.revision += UInt64(round)
                    node.publish(fixture)
                    for words in [["DBSIZE"], ["KEYS", "*"], ["SCAN", "0"], ["RANDOMKEY"]] {
                        try await client.send(words: words)
                        #expect(try await !client.reply().hasPrefix("-"))
                    }
                }
                try await group.waitForAll()
            }
            for counter in 0..<10 {
                try await client.expect("GET", "counter\(counter)", is: "$3\r\n800\r\n")
            }
            try await client.expect("DBSIZE", is: ":10\r\n")
            for index in 0..<node.keyspace.layout.partitionCount {
                node.keyspace.partitions.withPartition(index) { $0.checkInvariants() }
            }
            try await client.expect("FLUSHALL", is: "+OK\r\n")
            try await client.expect("DBSIZE", is: ":0\r\n")
        }
    }
}
