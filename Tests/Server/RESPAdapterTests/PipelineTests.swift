import ClusterEngine
import EmberCluster
import HostSystem
import RESPAdapter
import Synchronization
import Testing

/// A gate that the test opens.
private final class Gate: Sendable {
    private let waiting = Mutex<(isOpen: Bool, continuations: [CheckedContinuation<Void, Never>])>(
        (false, []))

    func pass() async {
        await withCheckedContinuation { continuation in
            let isOpen = waiting.withLock { state in
                if !state.isOpen { state.continuations.append(continuation) }
                return state.isOpen
            }
            if isOpen { continuation.resume() }
        }
    }

    func open() {
        let continuations = waiting.withLock { state in
            defer { state = (true, []) }
            return state.continuations
        }
        for continuation in continuations { continuation.resume() }
    }
}

@Suite struct PipelineTests {
    @Test func `replies keep the order of requests around one that answers later`() async throws {
        let gate = Gate()
        let fixture = ClusterFixture.alone(slots: [(0, 16_000)])
        try await withNode(
            fixture,
            script: { (call) throws(ClusterError) -> EngineAnswer in
                await gate.pass()
                return .applied(.changed, revision: 0)
            }
        ) { node, client in
            try await client.send(
                "SET {foo} 1\r\nCLUSTER ADDSLOTS 16001\r\nGET {foo}\r\n"
                    + "CLUSTER BUMPEPOCH\r\nPING\r\n"
            )
            try await client.expectReply(is: "+OK\r\n")
            // Nothing behind the change may have run: another connection is served meanwhile.
            let other = try await node.client()
            try await other.expect("SET", "{foo}", "2", is: "+OK\r\n")
            gate.open()
            try await client.expectReply(is: "+OK\r\n")
            try await client.expectReply(is: "$1\r\n2\r\n")
            try await client.expectReply(is: "+BUMPED 11\r\n")
            try await client.expectReply(is: "+PONG\r\n")
        }
    }

    /// Whether a client that sends no more is gone shows when it is answered.
    @Test func `the result of a change is dropped when the connection is gone`() async throws {
        let gate = Gate()
        try await withNode(
            .alone(slots: []),
            script: { (call) throws(ClusterError) -> EngineAnswer in
                await gate.pass()
                return .applied(.changed, revision: 0)
            }
        ) { node, client in
            let leaver = try await node.client()
            try await leaver.send("PING\r\nCLUSTER ADDSLOTS 1\r\n")
            try await leaver.expectReply(is: "+PONG\r\n")
            try await leaver.close()
            gate.open()
            try await client.wait { node.server.connections == 1 }
            try await client.expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `a pipeline of twenty thousand requests is answered completely`() async throws {
        try await withNode { node, client in
            let count = 10_000
            var requests = ""
            for index in 0..<count {
                requests += client.request(["SET", "key:\(index)", "value:\(index)"])
                requests += client.request(["GET", "key:\(index)"])
            }
            client.pour(requests)
            for index in 0..<count {
                let value = "value:\(index)"
                try await client.expectReply(is: "+OK\r\n")
                try await client.expectReply(is: "$\(value.utf8.count)\r\n\(value)\r\n")
            }
            #expect(node.server.totals.commands == UInt64(2 * count))
        }
    }

    @Test func `a request may arrive byte by byte`() async throws {
        try await withNode { _, client in
            for byte in client.request(["SET", "key", "value"]) + "GET key\r\n" {
                try await client.send(String(byte))
            }
            try await client.expectReply(is: "+OK\r\n")
            try await client.expectReply(is: "$5\r\nvalue\r\n")
        }
    }

    @Test func `a value of megabytes goes in and comes out`() async throws {
        try await withNode { _, client in
            let value = String(repeating: "0123456789abcdef", count: 512 << 10)
            try await client.expect("SET", "big", value, is: "+OK\r\n")
            try await client.expect("STRLEN", "big", is: ":\(value.utf8.count)\r\n")
            let reply = try await client.ask("GET", "big")
            #expect(reply == "$\(value.utf8.count)\r\n\(value)\r\n")
        }
    }

    @Test func `the requests of a client that does not read wait until it does`() async throws {
        try await withNode(configure: { $0.outputPauseBytes = 64 << 10 }) { node, client in
            let value = String(repeating: "x", count: 100_000)
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            let slow = try await node.client(reads: false)
            let count = 400
            slow.pour(String(repeating: slow.request(["GET", "k"]), count: count))
            // 40 MB of replies do not fit the socket buffers: the server stops executing.
            var executed: UInt64 = 0
            for _ in 0..<50 {
                try await client.expect("PING", is: "+PONG\r\n")
                executed = node.server.totals.commands
            }
            #expect(executed < UInt64(count), "\(executed) commands ran")
            try await slow.read()
            for _ in 0..<count {
                let reply = try await slow.reply()
                #expect(reply.utf8.count == value.utf8.count + 11)
            }
        }
    }

    @Test func `a pipeline that is written whole before it is read is served`() async throws {
        try await withNode(configure: { $0.outputPauseBytes = 64 << 10 }) { node, client in
            let value = String(repeating: "x", count: 100_000)
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            let slow = try await node.client(reads: false)
            // Long requests, whose bytes do not fit into the buffers of both sockets.
            let padding = String(repeating: "p", count: 100_000)
            let pair = slow.request(["GET", "k"]) + slow.request(["EXISTS", padding])
            let count = 300
            try await slow.send(String(repeating: pair, count: count))
            #expect(try await client.ask("INFO", "memory").contains("mem_clients_normal:"))
            try await slow.read()
            for _ in 0..<count {
                #expect(try await slow.reply().utf8.count == value.utf8.count + 11)
                #expect(try await slow.reply() == ":0\r\n")
            }
            #expect(try await client.ask("INFO", "memory").contains("mem_clients_normal:0\r\n"))
        }
    }

    @Test func `who sends beyond the limit and never reads is cut off`() async throws {
        try await withNode(
            configure: {
                $0.outputPauseBytes = 64 << 10
                $0.heldInputLimit = 1 << 20
                $0.stallLimit = .milliseconds(100)
            }
        ) { node, client in
            let value = String(repeating: "x", count: 1_000_000)
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            let slow = try await node.client(reads: false)
            slow.pour(String(repeating: slow.request(["GET", "k"]), count: 100_000))
            try await client.wait { node.server.connections == 1 }
            try await client.expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `a client that waits for the room of others is read again`() async throws {
        try await withNode(
            configure: {
                $0.outputPauseBytes = 64 << 10
                $0.heldInputLimit = 2 << 20
                $0.totalHeldInputLimit = 2 << 20
            }
        ) { node, client in
            try await client.expect("SET", "k", Self.value, is: "+OK\r\n")
            let first = try await node.client(reads: false)
            first.pour(Self.unreadRequests(first, bytes: 6 << 20))
            try await wait(client) { $0 >= 2 << 20 }
            let second = try await node.client(reads: false)
            second.pour(Self.unreadRequests(second, bytes: 3 << 19))
            try await client.wait { node.server.connections == 3 }
            try await first.read()
            // The first one's requests are gone from memory, and all of the second one's are there.
            try await wait(client) { $0 > 1 << 20 && $0 < 2 << 20 }
            try await second.read()
            try await wait(client) { $0 == 0 }
            #expect(node.server.connections == 3)
        }
    }

    @Test func `who stalls below its limit is cut off when others need the room`() async throws {
        let stall = Duration.milliseconds(800)
        try await withNode(
            configure: {
                $0.outputPauseBytes = 64 << 10
                $0.heldInputLimit = 4 << 20
                $0.totalHeldInputLimit = 4 << 20
                $0.stallLimit = stall
            }
        ) { node, client in
            try await client.expect("SET", "k", Self.value, is: "+OK\r\n")
            let stalled = try await node.client(reads: false)
            stalled.pour(Self.unreadRequests(stalled, bytes: 3 << 20))
            try await wait(client) { $0 > 2 << 20 }
            let end = NodeClock.now().advanced(by: stall)
            try await client.wait { NodeClock.now() > end }
            #expect(node.server.connections == 2, "nobody needs the room")
            let other = try await node.client(reads: false)
            other.pour(Self.unreadRequests(other, bytes: 3 << 20))
            try await client.wait { node.server.connections == 2 }
            // The other one is still served.
            try await other.read()
            for _ in 0..<300 { _ = try await other.reply() }
            try await other.expectReply(is: ":0\r\n")
        }
    }

    @Test func `a client with NO-EVICT is not cut off for the memory of others`() async throws {
        try await withNode(
            configure: {
                $0.outputPauseBytes = 64 << 10
                $0.heldInputLimit = 4 << 20
                $0.totalHeldInputLimit = 4 << 20
                $0.stallLimit = .milliseconds(40)
            }
        ) { node, client in
            try await client.expect("SET", "k", Self.value, is: "+OK\r\n")
            let kept = try await node.client()
            try await kept.expectInline("CLIENT NO-EVICT ON", is: "+OK\r\n")
            try await kept.stopReading()
            kept.pour(Self.unreadRequests(kept, bytes: 3 << 20))
            try await wait(client) { $0 > 2 << 20 }
            // This client stalls later, so it would be the second to go.
            let other = try await node.client(reads: false)
            other.pour(Self.unreadRequests(other, bytes: 3 << 20))
            try await client.wait { node.server.totals.connectionsReceived == 3 }
            try await client.wait { node.server.connections < 3 }
            try await client.expectInline("CLIENT LIST", shows: "flags=e ")
        }
    }

    @Test func `a long backlog lets other clients in between`() async throws {
        try await withNode(configure: { $0.outputPauseBytes = 64 << 10 }) { node, client in
            try await client.expect("SET", "k", Self.value, is: "+OK\r\n")
            let slow = try await node.client(reads: false)
            let gets = 300
            let count = 50_000
            slow.pour(
                String(repeating: slow.request(["GET", "k"]), count: gets)
                    + "CLIENT REPLY OFF\r\n"
                    + String(repeating: slow.request(["APPEND", "n", "x"]), count: count)
                    + "CLIENT REPLY ON\r\nSTRLEN n\r\n")
            try await wait(client) { $0 > count * 30 }
            try await slow.read()
            var last = node.server.totals.commands
            var steps = 0
            while try await client.ask("STRLEN", "n") != ":\(count)\r\n" {
                let commands = node.server.totals.commands
                if commands > last + 100 { steps += 1 }
                last = commands
            }
            #expect(steps > 3, "the backlog was executed in \(steps) steps")
            for _ in 0..<gets { _ = try await slow.reply() }
            try await slow.expectReply(is: "+OK\r\n")
            try await slow.expectReply(is: ":\(count)\r\n")
        }
    }

    private static let value = String(repeating: "x", count: 100_000)

    /// Requests whose first replies fill the buffers of both sockets. The others wait.
    private static func unreadRequests(_ client: RESPClient, bytes: Int) -> String {
        let padding = String(repeating: "p", count: 50_000)
        return String(repeating: client.request(["GET", "k"]), count: 300)
            + String(repeating: client.request(["EXISTS", padding]), count: bytes / 50_000)
    }

    /// Returns when the size of all requests that wait in memory satisfies the claim.
    private func wait(_ client: RESPClient, until isSo: (Int) -> Bool) async throws {
        let end = NodeClock.now().advanced(by: .seconds(20))
        while true {
            let lines = try await client.ask("INFO", "memory").split(separator: "\r\n")
            let line = try #require(lines.first { $0.hasPrefix("mem_clients_normal:") })
            let count = try #require(Int(line.dropFirst("mem_clients_normal:".count)))
            if isSo(count) { return }
            try #require(NodeClock.now() < end, "\(count) bytes wait")
        }
    }

    @Test func `a reply beyond the output limit closes the connection`() async throws {
        try await withNode(
            configure: {
                $0.outputPauseBytes = 64 << 10
                $0.outputByteLimit = 1 << 20
            }
        ) { node, client in
            let value = String(repeating: "x", count: 8 << 20)
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            let slow = try await node.client(reads: false)
            slow.pour(slow.request(["MGET", "k", "k", "k", "k"]))
            try await client.wait { node.server.connections == 1 }
            try await client.expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `stopping lets a change finish and closes the rest`() async throws {
        let gate = Gate()
        let node = try await TestNode.start(
            .alone(slots: []),
            script: { (call) throws(ClusterError) -> EngineAnswer in
                await gate.pass()
                return .applied(.changed, revision: 0)
            })
        let idle = try await node.client()
        let busy = try await node.client()
        try await idle.expect("PING", is: "+PONG\r\n")
        try await busy.send("PING\r\nCLUSTER ADDSLOTS 1\r\nPING\r\n")
        try await busy.expectReply(is: "+PONG\r\n")
        async let stopped: Void = node.stop()
        try await idle.waitForClose()
        gate.open()
        try await busy.expectReply(is: "+OK\r\n")
        try await busy.waitForClose()
        await stopped
        await #expect(throws: (any Error).self) { try await node.client() }
    }
}
