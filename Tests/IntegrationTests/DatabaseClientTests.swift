import Foundation
import TestKit
import Testing

/// A plain client of real nodes in the keyspace `databases` (see "Databases" in
/// Keyspace/DESIGN.md).
@Suite struct DatabaseClientTests {
    /// What `redis-cli` prints for these lines in database 3, joined by spaces.
    private func ask(_ node: TestNode, _ lines: String...) async throws -> String {
        let script = #"printf '%s\n' "$@" | redis-cli -n 3 -p \#(node.client.port)"#
        let words = try await run(["sh", "-c", script, "sh"] + lines).line.split(separator: "\n")
        return words.joined(separator: " ")
    }

    private func block(at node: TestNode) async throws -> RawSocket {
        let socket = try RawSocket(to: node.client.port)
        socket.send("SELECT 3\r\nBRPOP urgent later 0\r\n".utf8)
        #expect(try socket.receive { $0.count >= 5 } == Array("+OK\r\n".utf8))
        try await eventually(
            "the client blocks",
            holds: { try await ask(node, "INFO clients").contains("blocked_clients:1") })
        return socket
    }

    @Test func `its keys outlive a restart, a handover and a kill`() async throws {
        try await withDatabases(options: ["--persistence", "everysec"]) { nodes in
            let first = nodes[0]
            let reply = try await ask(first, "MULTI", "MSET a 1 b 2", "SELECT 0", "GET a", "EXEC")
            #expect(reply == "OK QUEUED QUEUED QUEUED OK OK")
            let worker = try await block(at: first)
            #expect(try await ask(first, "LPUSH later job", "WAIT 2 0") == "1 2")
            let popped = Array("*2\r\n$5\r\nlater\r\n$3\r\njob\r\n".utf8)
            #expect(try worker.receive { $0.count >= popped.count } == popped)

            // The primary's clients do not notice that a replica restarts.
            let waiting = try await block(at: first)
            try await nodes[1].kill()
            try await nodes[1].start()
            try await Cluster.wait(nodes.map(\.client), "--healthy")
            #expect(try await ask(nodes[1], "MGET a b", "DBSIZE") == "1 2 2")
            #expect(try await ask(nodes[1], "INCR a").hasPrefix("READONLY "))
            #expect(waiting.isIdle)

            let shard = try await first.client.get("/v1/shards").json["shards"][0]["id"].string
            let handover = try await first.client.send(
                "POST", "/v1/failovers?wait=30s", #"{"shard_id":"\#(shard ?? "")"}"#)
            #expect(handover.status == 200, "\(handover.text)")
            #expect(try waiting.receive().isEmpty)
            #expect(try await ask(first, "INCR a").hasPrefix("READONLY "))
            #expect(try await ask(first, "ROLE").hasPrefix("slave "))

            let second = try await currentPrimary(among: nodes)
            #expect(try await ask(second, "INCR a", "WAIT 2 0") == "2 2")
            try await second.kill()
            let third = try await currentPrimary(among: nodes.filter { $0 !== second })
            #expect(try await ask(third, "MGET a b", "SELECT 0", "DBSIZE") == "2 2 OK 0")

            // Without a majority the lease ends.
            let last = try await block(at: third)
            for node in nodes where node !== second && node !== third { try await node.kill() }
            try await eventually("the client is closed", holds: { !last.isIdle })
            #expect(try last.receive().isEmpty)
            #expect(try await ask(third, "GET a").hasPrefix("READONLY "))
        }
    }
}
