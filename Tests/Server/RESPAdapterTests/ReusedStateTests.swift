import ClusterService
import DataPath
import EmberCluster
import RESPAdapter
import Testing

/// Buffers, savepoints and replies serve many requests. None may show anything of an earlier one.
@Suite struct ReusedStateTests {
    private func exec(_ commands: [[String]], on client: RESPClient) async throws -> String {
        try await client.expect("MULTI", is: "+OK\r\n")
        for words in commands {
            try await client.send(words: words)
            let reply = try await client.reply()
            #expect(reply == "+QUEUED\r\n")
        }
        return try await client.ask("EXEC")
    }

    @Test func `a transaction executes nothing of the one before`() async throws {
        try await withNode { _, client in
            let first = try await exec([["SET", "{a}n", "7"], ["INCR", "{a}n"]], on: client)
            #expect(first == "*2\r\n+OK\r\n:8\r\n")
            let empty = try await exec([], on: client)
            #expect(empty == "*0\r\n")
            let ofOtherSlot = try await exec([["INCR", "b"], ["ECHO", "x"]], on: client)
            #expect(ofOtherSlot == "*2\r\n:1\r\n$1\r\nx\r\n")
            try await client.expect("GET", "{a}n", is: "$1\r\n8\r\n")
        }
    }

    @Test func `a transaction keeps its writes after another was undone`() async throws {
        try await withNode { _, client in
            let script = "redis.call('incr', KEYS[1]) return #string.rep('x', 2^30)"
            let undone = try await exec([["INCR", "n"], ["EVAL", script, "1", "n"]], on: client)
            #expect(undone.hasPrefix("-EXECABORT "))
            let kept = try await exec([["INCR", "n"], ["INCR", "n"]], on: client)
            #expect(kept == "*2\r\n:1\r\n:2\r\n")
        }
    }

    @Test func `the watches of one transaction do not count for the next`() async throws {
        try await withNode { _, client in
            try await client.expect("WATCH", "a", is: "+OK\r\n")
            let first = try await exec([], on: client)
            #expect(first == "*0\r\n")
            try await client.expect("WATCH", "b", is: "+OK\r\n")
            try await client.expect("SET", "a", "1", is: "+OK\r\n")
            let second = try await exec([], on: client)
            #expect(second == "*0\r\n")
            try await client.expect("WATCH", "b", is: "+OK\r\n")
            try await client.expect("SET", "b", "1", is: "+OK\r\n")
            let third = try await exec([], on: client)
            #expect(third == "*-1\r\n")
        }
    }

    @Test func `a repeated EVAL keeps its flags, and enters the cache after a flush`() async throws
    {
        try await withNode { _, client in
            let reader = "#!lua flags=no-writes\nreturn redis.call('incr', KEYS[1])"
            let digest = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
            for _ in 0..<3 {
                try await client.expect("EVAL", "return 1", "0", is: ":1\r\n")
                try await client.expect("EVAL", "return 2", "0", is: ":2\r\n")
                try await client.expect("EVAL", reader, "1", "n", shows: "read-only scripts")
            }
            try await client.expect("SCRIPT", "FLUSH", is: "+OK\r\n")
            try await client.expect("EVALSHA", digest, "0", begins: "-NOSCRIPT ")
            try await client.expect("EVAL", "return 1", "0", is: ":1\r\n")
            try await client.expect("EVALSHA", digest, "0", is: ":1\r\n")
        }
    }

    /// The replicas of the test node never answer, so each count comes from the offsets.
    @Test func `WAIT answers from the published offsets if they are enough`() async throws {
        try await withNode { node, client in
            let effects = node.control.published.effects
            var offsets = ReplicaOffsets()
            offsets.add(10)
            offsets.add(20)
            effects.noteAcknowledged(offsets)
            effects.write(through: 10)
            try await client.expect("WAIT", "1", "0", is: ":2\r\n")
            try await client.expect("WAIT", "2", "0", is: ":2\r\n")
            try await client.expect("WAIT", "3", "1", is: ":0\r\n")
            effects.write(through: 11)
            try await client.expect("WAIT", "2", "1", is: ":0\r\n")
            effects.write(through: 21)
            try await client.expect("WAIT", "1", "1", is: ":0\r\n")
        }
    }

    private struct OneReplica: ShardReplicas {
        var status: ReplicationStatus? { nil }
        func compare() async -> ReplicaComparison? { nil }
        func wait(for count: Int, until deadline: Instant) async -> Int { 1 }
    }

    @Test func `WAIT 0 asks the data thread about a replica that seems behind`() async throws {
        let node = try await TestNode.start(replicas: OneReplica())
        var offsets = ReplicaOffsets()
        offsets.add(10)
        node.control.published.effects.noteAcknowledged(offsets)
        node.control.published.effects.write(through: 11)
        try await node.client().expect("WAIT", "0", "0", is: ":1\r\n")
        await node.stop()
    }

    @Test func `COMMAND is composed for each protocol version`() async throws {
        try await withNode { _, client in
            let two = try await client.ask("COMMAND")
            _ = try await client.ask("HELLO", "3")
            let three = try await client.ask("COMMAND")
            _ = try await client.ask("HELLO", "2")
            let again = try await client.ask("COMMAND")
            #expect(three != two)
            #expect(again == two)
        }
    }

    @Test func `CONFIG GET shows a parameter once, by its name or a pattern`() async throws {
        try await withNode { _, client in
            try await client.expect(
                "CONFIG", "GET", "SAVE", "daemoniz?", "save", "Daemonize", "sav",
                is: "*4\r\n$9\r\ndaemonize\r\n$2\r\nno\r\n$4\r\nsave\r\n$0\r\n\r\n")
        }
    }
}
