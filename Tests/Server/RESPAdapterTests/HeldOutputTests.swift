import ClusterService
import DataPath
import EmberCluster
import Glibc
import HostSystem
import Keyspace
import RESPAdapter
import Testing

/// Connections whose replies wait for replicas.
@Suite struct HeldOutputTests {
    /// A node whose replicas have nothing yet, with one effect written.
    private func withReplicas(
        configure: (inout RESPServerSettings) -> Void = { _ in },
        _ body: (TestNode, RESPClient, EffectProgress) async throws -> Void
    ) async throws {
        try await withNode(configure: configure) { node, client in
            let effects = node.control.published.effects
            effects.release(through: 0)
            effects.write(through: 1)
            try await body(node, client, effects)
        }
    }

    /// Returns when so many bytes are held for clients. `INFO` itself never waits for replicas.
    private func wait(_ node: TestNode, until isSo: (Int) -> Bool) async throws {
        let other = try await node.client()
        let end = NodeClock.now().advanced(by: .seconds(20))
        while true {
            let lines = try await other.ask("INFO", "memory").split(separator: "\r\n")
            let line = try #require(lines.first { $0.hasPrefix("mem_clients_normal:") })
            let count = try #require(Int(line.dropFirst("mem_clients_normal:".count)))
            if isSo(count) { return }
            try #require(NodeClock.now() < end, "\(count) bytes wait")
        }
    }

    @Test func `SYNC is refused behind replies that wait`() async throws {
        try await withReplicas { node, client, effects in
            try await client.send("SET k 1\r\nSYNC\r\n")
            try await wait(node) { $0 > 0 }
            effects.release(through: 1)
            try await client.expectReply(is: "+OK\r\n")
            try await client.expectReply(
                is: "-ERR SYNC and PSYNC are invalid with pending output\r\n")
        }
    }

    @Test func `a pipeline waits once and keeps its order`() async throws {
        try await withReplicas { node, client, effects in
            try await client.send(
                "SET k 1\r\nINCR k\r\nFOO\r\nCLIENT REPLY SKIP\r\nINCR k\r\nGET k\r\nPING\r\n")
            let replies = [
                "+OK\r\n", ":2\r\n", "-ERR unknown command 'FOO', with args beginning with: \r\n",
                "$1\r\n3\r\n", "+PONG\r\n",
            ]
            try await wait(node) { $0 == replies.joined().utf8.count }
            // All of it is executed, and others see it, but only when it is safe.
            #expect(node.keyspace.totalKeyCount() == 1)
            effects.release(through: 1)
            for reply in replies { try await client.expectReply(is: reply) }
            try await wait(node) { $0 == 0 }
            try await client.expect("GET", "k", is: "$1\r\n3\r\n")
        }
    }

    @Test func `a reply that waits alone leaves without its thread`() async throws {
        try await withReplicas { node, client, effects in
            let other = try await node.client()
            try await client.send("INCR k\r\n")
            try await wait(node) { $0 == 4 }
            let arrivedCount = node.keyspace.partitions.withPartition(0) { _ in
                other.pour("KEYS *\r\n")
                usleep(50_000)
                effects.release(through: 1)
                for _ in 0..<2_000 where client.unreadByteCount == 0 { usleep(5_000) }
                return client.unreadByteCount
            }
            #expect(arrivedCount == 4)
            try await client.expectReply(is: ":1\r\n")
            try await client.expect("INCR", "k", is: ":2\r\n")
            try await wait(node) { $0 == 0 }
        }
    }

    /// Returns when another thread has sent the client a reply.
    private func sendLentReply(
        _ node: TestNode, _ client: RESPClient, _ effects: EffectProgress
    ) async throws {
        try await client.send("INCR k\r\n")
        try await wait(node) { $0 == 4 }
        // The turn that has answered INFO has to end.
        try await Task.sleep(for: .milliseconds(10))
        effects.release(through: 1)
        try await client.expectReply(is: ":1\r\n")
    }

    @Test func `a reply that has left without its thread holds up no later one`() async throws {
        try await withReplicas { node, client, effects in
            try await sendLentReply(node, client, effects)
            node.control.published.publishLease(until: .zero)
            try await client.expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `a client whose reply has left without its thread can kill a script`() async throws {
        try await withReplicas(configure: {
            $0.scripts.busyMilliseconds = 2
            $0.scripts.limitMilliseconds = 120_000
        }) { node, client, effects in
            let other = try await node.client()
            try await sendLentReply(node, client, effects)
            try await other.send(words: ["EVAL", "while true do end", "0"])
            let scripts = node.control.published.serving.scripts
            for _ in 0..<10_000
            where scripts.slow.busy(at: node.control.now(), scripts.settings) == nil {
                try await Task.sleep(for: .milliseconds(1))
            }
            try await client.expect("SCRIPT", "KILL", is: "+OK\r\n")
            #expect(try await other.reply().hasPrefix("-ERR"))
        }
    }

    @Test func `replies that wait alone stay whole while the socket fills`() async throws {
        try await withReplicas { node, client, effects in
            effects.release(through: 1)
            let value = String(repeating: "0123456789", count: 20_000)
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            try await client.stopReading()
            let offsets: ClosedRange<UInt64> = 2...81
            for offset in offsets {
                effects.write(through: offset)
                try await client.send("GET k\r\n")
                try await Task.sleep(for: .milliseconds(5))
                effects.release(through: offset)
            }
            try await client.read()
            for _ in offsets { #expect(try await client.reply() == "$200000\r\n\(value)\r\n") }
            try await client.expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `a client that is killed gets no reply that waits`() async throws {
        try await withReplicas { node, client, effects in
            try await client.send("INCR k\r\n")
            try await wait(node) { $0 == 4 }
            try await node.client().expect("CLIENT", "KILL", "TYPE", "normal", begins: ":")
            try await client.waitForClose()
            effects.release(through: 1)
            #expect(client.unreadByteCount == 0)
            try await wait(node) { $0 == 0 }
        }
    }

    @Test func `what depends on no key does not wait, but behind what does`() async throws {
        try await withReplicas { node, client, effects in
            try await client.expect("PING", is: "+PONG\r\n")
            try await client.send("GET k\r\n")
            try await wait(node) { $0 == 5 }
            try await client.send("PING\r\n")
            try await wait(node) { $0 == 12 }
            effects.release(through: EffectProgress.unlimited)
            try await client.expectReply(is: "$-1\r\n")
            try await client.expectReply(is: "+PONG\r\n")
        }
    }

    @Test func `a client that sends no more gets its replies, and then the end`() async throws {
        try await withReplicas { node, client, effects in
            let leaver = try await node.client()
            try await leaver.send("SET k 1\r\nQUIT\r\n")
            try await client.send("SET k 2\r\n")
            try await client.closeOutput()
            try await wait(node) { $0 == 15 }
            #expect(node.server.connections == 3)
            effects.release(through: 1)
            for waiting in [leaver, client] {
                try await waiting.expectReply(is: "+OK\r\n")
                if waiting === leaver { try await waiting.expectReply(is: "+OK\r\n") }
                try await waiting.waitForClose()
            }
        }
    }

    @Test func `a reply that may not leave any more closes its connection`() async throws {
        try await withReplicas { node, client, effects in
            try await client.send("INCR k\r\n")
            try await wait(node) { $0 == 4 }
            var fixture = ClusterFixture()
            fixture.slots = [(ClusterFixture.second, 0, 16_383)]
            fixture.primarySince = 99
            node.publish(fixture)
            try await client.waitForClose()
            await #expect(throws: (any Error).self) { try await client.reply() }
        }
    }

    @Test func `replies survive a lost lease for a moment`() async throws {
        try await withReplicas { node, client, effects in
            try await client.send("INCR k\r\n")
            try await wait(node) { $0 == 4 }
            node.control.published.publishLease(until: .zero)
            effects.release(through: 1)
            let other = try await node.client()
            try await other.expect("GET", "k", is: "-CLUSTERDOWN The cluster is down\r\n")
            node.control.published.publishLease(until: .distantFuture)
            try await client.expectReply(is: ":1\r\n")

            effects.write(through: 2)
            try await client.send("INCR k\r\n")
            try await wait(node) { $0 == 4 }
            node.control.published.publishLease(until: .zero)
            effects.release(through: 2)
            try await client.waitForClose()
        }
    }

    @Test func `held replies take the room of the client's buffer`() async throws {
        try await withReplicas(configure: { $0.outputPauseBytes = 64 << 10 }) {
            node, client, effects in
            effects.release(through: 1)
            let value = String(repeating: "x", count: 10_000)
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            effects.write(through: 2)
            let count = 100
            for _ in 0..<count { client.pour(client.request(["GET", "k"])) }
            try await wait(node) { $0 > 64 << 10 }
            try await wait(node) { _ in true }
            #expect(node.server.totals.commands < UInt64(count))
            effects.release(through: 2)
            for _ in 0..<count {
                #expect(try await client.reply().utf8.count == value.utf8.count + 10)
            }
            try await wait(node) { $0 == 0 }
        }
    }

    @Test func `without a replica writes are refused, and their clients hear it`() async throws {
        try await withReplicas { node, client, effects in
            try await client.send("SET k 1\r\n")
            try await wait(node) { $0 == 5 }
            let reader = try await node.client()
            node.keyspace.setLacksReplicas(true)
            effects.releaseReads(abandoningAfter: 0)
            try await client.waitForClose()

            let refusal = "NOREPLICAS Not enough good replicas to write.\r\n"
            try await reader.expect("SET", "k", "2", is: "-" + refusal)
            try await reader.expect("FLUSHALL", is: "-" + refusal)
            try await reader.send("MULTI\r\nGET k\r\nSET k 2\r\nEXEC\r\n")
            for reply in ["+OK\r\n", "+QUEUED\r\n", "+QUEUED\r\n"] {
                try await reader.expectReply(is: reply)
            }
            try await reader.expectReply(
                is: "-EXECABORT Transaction discarded because of: " + refusal)
            node.keyspace.setLacksReplicas(false)
            effects.release(through: EffectProgress.unlimited)
            try await reader.expect("SET", "k", "2", is: "+OK\r\n")
        }
    }
}
