import ClusterService
import Dispatch
import EmberCluster
import Glibc
import HostSystem
import Keyspace
import RESPAdapter
import TestKit
import Testing

/// What clients see while their node loses a shard, or gets one (see "Leases" in
/// ClusterEngine/DESIGN.md and "Replicas and failover" in ShardReplication/DESIGN.md).
@Suite struct HandoverTests {
    /// An instant that no test reaches.
    private var later: Instant { NodeClock.now().advanced(by: .seconds(600)) }

    /// The lease has just lapsed, and the node expects a new one.
    private func lapse(_ published: PublishedState) {
        published.publishLease(until: NodeClock.now(), orWaitUntil: later)
    }

    @Test(arguments: [false, true], [1, 50_000])
    func `commands that wait for a new lease are dropped if their client leaves`(
        isFailingOver: Bool, count: Int
    ) async throws {
        try await withNode { node, client in
            let leaver = try await node.client()
            try await leaver.expect("PING", is: "+PONG\r\n")
            lapse(node.control.published)
            if isFailingOver {
                node.control.published.publishLease(until: .zero, orWaitUntil: later)
            }
            try await client.send("INCR k\r\n")
            try await leaver.send(String(repeating: "INCRBY k 100\r\n", count: count))
            try await leaver.closeOutput()
            try await leaver.waitForClose()
            node.control.published.publishLease(until: .distantFuture)
            try await client.expectReply(is: ":1\r\n")
            try await client.expect("GET", "k", is: "$1\r\n1\r\n")
        }
    }

    @Test(arguments: [true, false])
    func `the reply to a command that ran before a stall waits for the next lease`(
        isRenewed: Bool
    ) async throws {
        try await withNode { node, client in
            let published = node.control.published
            // The script begins under the lease, and outlasts it.
            let script = """
                local function now() local t = redis.call('TIME') return t[1] + t[2] / 1e6 end
                local count, start = redis.call('INCR', KEYS[1]), now()
                while now() < start + 1.2 do end
                return count
                """
            let other = try await node.client()
            let end = NodeClock.now().advanced(by: .seconds(1))
            published.publishLease(until: end, orWaitUntil: later)
            let request = ["EVAL", script, "1", "k"].map { "$\($0.utf8.count)\r\n\($0)\r\n" }
            try await client.send("*4\r\n" + request.joined() + "PING\r\nINCR k\r\n")
            try await eventually("the lease lapses") {
                NodeClock.now() > end.advanced(by: .seconds(1))
            }
            try await other.expect("PING", is: "+PONG\r\n")
            published.publishLease(until: isRenewed ? .distantFuture : end)
            guard isRenewed else { return try await client.waitForClose() }
            for reply in [":1\r\n", "+PONG\r\n", ":2\r\n"] {
                try await client.expectReply(is: reply)
            }
        }
    }

    @Test func `commands wait while the primary is being decided`() async throws {
        try await withNode { node, client in
            let published = node.control.published
            try await client.expect("SET", "k", "1", is: "+OK\r\n")
            let reader = try await node.client()
            try await reader.expect("READONLY", is: "+OK\r\n")
            published.publishLease(until: .zero, orWaitUntil: later)
            try await client.send("INCR k\r\nINCR k\r\n")
            // A client that reads from replicas waits too: this node has the slot, and no copy.
            try await reader.send("GET k\r\n")
            published.publishLease(until: .distantFuture)
            for reply in [":2\r\n", ":3\r\n"] { try await client.expectReply(is: reply) }
            #expect(try await reader.reply().hasPrefix("$1\r\n"))
        }
    }

    @Test func `commands that need no keys are answered meanwhile, in their order`() async throws {
        try await withNode { node, client in
            let published = node.control.published
            published.publishLease(until: .zero, orWaitUntil: later)
            let other = try await node.client()
            try await client.send("PING\r\nCLUSTER KEYSLOT k\r\nINCR k\r\nECHO a\r\nINCR k\r\n")
            try await client.expectReply(is: "+PONG\r\n")
            try await client.expectReply(is: ":7629\r\n")
            try await other.expect("PING", is: "+PONG\r\n")
            #expect(try await other.ask("INFO", "server").contains("redis_version"))
            try await other.send("MULTI\r\nPING\r\nINCR j\r\nEXEC\r\n")
            for reply in ["+OK\r\n", "+QUEUED\r\n"] { try await other.expectReply(is: reply) }
            let scanner = try await node.client()
            try await scanner.send("WATCH k\r\nSCAN 0\r\n")
            #expect(node.keyspace.totalKeyCount() == 0)
            published.publishLease(until: .distantFuture)
            for reply in [":1\r\n", "$1\r\na\r\n", ":2\r\n"] {
                try await client.expectReply(is: reply)
            }
            try await other.expectReply(is: "+QUEUED\r\n")
            #expect(try await other.reply().hasPrefix("*2\r\n+PONG\r\n:"))
            try await scanner.expectReply(is: "+OK\r\n")
            #expect(try await scanner.reply().hasPrefix("*2\r\n"))
        }
    }

    @Test func `then they are redirected to it`() async throws {
        try await withNode { node, client in
            node.control.published.publishLease(until: .zero, orWaitUntil: later)
            try await client.send("GET foo\r\n")
            var fixture = ClusterFixture()
            fixture.revision += 1
            fixture.health = [:]
            fixture.slots = [(ClusterFixture.second, 0, 16_383)]
            node.publish(fixture)
            node.control.published.publishLease(until: .zero)
            try await client.expectReply(is: "-MOVED 12182 127.0.0.1:7002\r\n")
        }
    }

    @Test func `nobody waits longer than was said`() async throws {
        try await withNode { node, client in
            let end = NodeClock.now().advanced(by: .milliseconds(50))
            node.control.published.publishLease(until: .zero, orWaitUntil: end)
            try await client.expect("GET", "k", is: "-CLUSTERDOWN The cluster is down\r\n")
            #expect(NodeClock.now() >= end)
        }
    }
}

/// The request must reach the node within the one second that the lease lasts.
@Suite struct LateReplyTimingTests {
    /// Stands for a process that is stopped between a command and its reply: the thread waits for
    /// the partition's lock until the lease is over.
    @Test func `a reply that comes after the lease does not leave`() async throws {
        try await withNode { node, client in
            try await client.expect("PING", is: "+PONG\r\n")
            let keyspace = node.keyspace
            let partition = keyspace.layout.partition(of: keySlot("k"))
            let end = NodeClock.now().advanced(by: .seconds(1))
            let thread: pthread_t = await withCheckedContinuation { continuation in
                let isHeld = DispatchSemaphore(value: 0)
                let thread = startThread {
                    keyspace.partitions.withPartition(partition) { _ in
                        isHeld.signal()
                        while NodeClock.now() < end { usleep(1_000) }
                    }
                }
                isHeld.wait()
                continuation.resume(returning: thread)
            }
            node.control.published.publishLease(until: end)
            try await client.send("INCR k\r\n")
            try await client.waitForClose()
            await #expect(throws: (any Error).self) { try await client.reply() }
            pthread_join(thread, nil)
            #expect(keyspace.totalKeyCount() == 1)
        }
    }
}
