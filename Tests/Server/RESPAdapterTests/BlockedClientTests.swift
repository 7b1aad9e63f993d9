import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import RESPAdapter
import Testing

/// Connections that wait for keys (see "Blocked clients" in Keyspace/DESIGN.md).
@Suite struct BlockedClientTests {
    /// A new client that has sent these lines, and is blocked with `count - 1` others.
    private func block(
        _ lines: String, on node: TestNode, seenBy client: RESPClient, count: Int = 1
    ) async throws -> RESPClient {
        let worker = try await node.client()
        try await worker.send(lines + "\r\n")
        try await client.waitForInfo("blocked_clients", toBe: "\(count)")
        return worker
    }

    private func popped(_ item: String) -> String { "*2\r\n$1\r\nk\r\n$1\r\n\(item)\r\n" }

    private func waiterCount(_ node: TestNode) -> Int {
        (0..<node.keyspace.layout.partitionCount).reduce(0) { count, index in
            count + node.keyspace.partitions.withPartition(index) { $0.waiterCount }
        }
    }

    @Test func `clients of all threads are served in order, and their pipelines go on`()
        async throws
    {
        try await withNode(configure: { $0.threads = 3 }) { node, client in
            var workers: [RESPClient] = []
            for count in 1...4 {
                workers.append(
                    try await block(
                        "PING\r\nBLPOP k 600\r\nECHO x", on: node, seenBy: client, count: count))
            }
            try await client.expect("CLIENT", "LIST", shows: "flags=b")
            try await client.expectInline("RPUSH k a b c d", is: ":4\r\n")
            for (worker, item) in zip(workers, ["a", "b", "c", "d"]) {
                for reply in ["+PONG\r\n", popped(item), "$1\r\nx\r\n"] {
                    try await worker.expectReply(is: reply)
                }
            }
            try await client.expectInline("INFO commandstats", shows: "cmdstat_blpop:calls=4,")
            try await client.waitForInfo("blocked_clients", toBe: "0")
        }
    }

    @Test func `a timeout answers null, also during a pause, and a transaction does not wait`()
        async throws
    {
        try await withNode { node, client in
            try await client.expectInline("BLMOVE k k LEFT LEFT 0.001", is: "*-1\r\n")
            try await client.run("MULTI", "BLPOP k 0", "BLMOVE k k LEFT LEFT 0")
            try await client.expectInline("EXEC", is: "*2\r\n*-1\r\n$-1\r\n")
            try await client.expectInline(
                "BLMPOP 0 0 k LEFT", is: "-ERR numkeys should be greater than 0\r\n")
            let worker = try await node.client()
            try await worker.send("PING\r\nBLPOP k 0.05\r\n")
            try await worker.expectReply(is: "+PONG\r\n")
            try await client.run("CLIENT PAUSE 3600000 WRITE")
            try await worker.expectReply(is: "*-1\r\n")
            #expect(waiterCount(node) == 0)
        }
    }

    @Test(arguments: [false, true])
    func `nothing is popped for a client that has gone, nor by its later requests`(isHalf: Bool)
        async throws
    {
        try await withNode(configure: { $0.threads = 2 }) { node, client in
            let pipeline = String(repeating: "\r\nLPOP k", count: 20_000)
            let worker = try await block("BLPOP k 0" + pipeline, on: node, seenBy: client)
            if isHalf { try await worker.closeOutput() } else { try await worker.close() }
            try await client.waitForInfo("connected_clients", toBe: "1")
            try await client.expectInline("LPUSH k a", is: ":1\r\n")
            try await client.expectInline("LLEN k", is: ":1\r\n")
            #expect(waiterCount(node) == 0)
            #expect(try await client.info("all")["cmdstat_lpop"] == nil)
        }
    }

    @Test func `a client that piles up requests behind a blocked one is closed`() async throws {
        try await withNode(configure: { $0.heldInputLimit = 100_000 }) { node, client in
            let worker = try await block("BLPOP k 0", on: node, seenBy: client)
            worker.pour(String(repeating: "PING\r\n", count: 30_000))
            try await worker.waitForClose()
            try await client.wait { waiterCount(node) == 0 }
        }
    }

    @Test func `the reply waits until the replicas know of the pop`() async throws {
        try await withNode { node, client in
            let effects = node.control.published.effects
            let worker = try await block("BLPOP k 0", on: node, seenBy: client)
            effects.release(through: 0)
            effects.write(through: 1)
            let producer = try await node.client()
            try await producer.send("LPUSH k a\r\n")
            let held = ":1\r\n".utf8.count + popped("a").utf8.count
            try await client.waitForInfo("mem_clients_normal", toBe: "\(held)")
            effects.release(through: 1)
            try await worker.expectReply(is: popped("a"))
        }
    }

    @Test func `a moved slot and a lost lease end the wait`() async throws {
        var fixture = ClusterFixture()
        try await withNode(fixture) { node, client in
            let moved = try await block("BLPOP b 0", on: node, seenBy: client)
            fixture.slots[0] = (ClusterFixture.first, 4_000, 5_460)
            fixture.slots.append((ClusterFixture.second, 0, 3_999))
            let staying = try await block("BLPOP bar 0", on: node, seenBy: client, count: 2)
            fixture.revision += 1
            fixture.applied += 1
            node.publish(fixture)
            try await moved.expectReply(is: "-MOVED 3300 127.0.0.1:7002\r\n")
            try await client.waitForInfo("blocked_clients", toBe: "1")
            node.control.published.publishLease(until: .zero)
            try await staying.expectReply(is: "-CLUSTERDOWN The cluster is down\r\n")
            #expect(waiterCount(node) == 0)
        }
    }

    @Test func `waiters keep their order through a handover that is given up`() async throws {
        try await withNode { node, client in
            let published = node.control.published
            let second = try await node.client()
            let first = try await block("BLPOP k 0", on: node, seenBy: client)
            try await second.send("BLPOP k 0\r\n")
            try await client.waitForInfo("blocked_clients", toBe: "2")
            // The thread checks its blocked clients before this timeout.
            let timed = try await node.client()
            try await timed.send("PING\r\nBLPOP x 0.25\r\n")
            try await timed.expectReply(is: "+PONG\r\n")
            published.publishLease(until: .zero, orWaitUntil: .distantFuture)
            try await client.send("RPUSH k a b\r\n")
            try await timed.expectReply(is: "*-1\r\n")
            published.publishLease(until: .distantFuture)
            try await first.expectReply(is: popped("a"))
            try await second.expectReply(is: popped("b"))
        }
    }

    @Test func `a served reply has no lease after another primary`() {
        var fixture = ClusterFixture.alone()
        let published = PublishedState(view: fixture.view)
        var gate = ServingGate(published.serving)
        var blocked = BlockedClients<String>()
        func refresh(leaseUntil deadline: Instant) {
            published.publishLease(until: deadline)
            gate.refresh(published.serving, clock: { .zero }, follow: { _, _ in })
        }
        refresh(leaseUntil: .distantFuture)
        blocked.add("a", id: 1, in: keySlot("k"), readsCopy: false, gate)
        #expect(blocked.displaced(by: gate) == [])
        refresh(leaseUntil: .zero)
        #expect(blocked.replyLease(id: 1, gate)?.until == .distantFuture)
        fixture.revision += 1
        fixture.primarySince = 41
        published.publish(fixture.view, at: .zero)
        refresh(leaseUntil: .distantFuture)
        #expect(blocked.replyLease(id: 1, gate) == nil)
        #expect(blocked.displaced(by: gate) == ["a"])
    }

    @Test(arguments: ["BLPOP k 0", "WAIT 1 0"])
    func `CLIENT UNBLOCK ends a wait with its timeout or with an error`(line: String) async throws {
        let node = try await TestNode.start(
            replicas: AbsentReplicas(), configure: { $0.threads = 2 })
        let client = try await node.client()
        let worker = try await node.client()
        let id = try await worker.ask("CLIENT", "ID").filter(\.isNumber)
        let replies = [
            "": line == "WAIT 1 0" ? ":0\r\n" : "*-1\r\n",
            "ERROR": "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n",
        ]
        for (reason, reply) in replies {
            try await worker.send(line + "\r\n")
            try await client.waitForInfo("blocked_clients", toBe: "1")
            try await client.expectInline("CLIENT UNBLOCK \(id) \(reason)", is: ":1\r\n")
            try await worker.expectReply(is: reply)
        }
        try await client.expectInline("CLIENT UNBLOCK \(id)", is: ":0\r\n")
        await node.stop()
    }

    @Test func `a user who loses the key is refused, and a node that stops closes`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("u", "~* +@all")
            let user = try await cluster.client(of: "u")
            try await user.send("BLPOP k 0\r\n")
            try await admin.waitForInfo("blocked_clients", toBe: "1")
            try await admin.setUser("u", "resetkeys")
            #expect(try await user.reply().hasPrefix("-NOPERM"))
            #expect(waiterCount(cluster.nodes[0]) == 0)
        }
        let node = try await TestNode.start()
        let worker = try await block("BLPOP k 0", on: node, seenBy: node.client())
        // The test would not end if the node waited for the client.
        await node.server.stop(draining: .seconds(3_600))
        try await worker.waitForClose()
    }
}
