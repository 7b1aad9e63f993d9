import ClusterService
import EmberCluster
import Keyspace
import TestKit
import Testing

@testable import RESPAdapter

/// `COMMANDLOG`, and what the log knows beyond its replies. The expected replies are those of
/// Valkey 9.1.
@Suite struct CommandLogTests {
    private func latest(_ kind: CommandLog.Kind, at node: TestNode) -> [LoggedCommand] {
        node.control.published.commandLog.latest(of: kind).map(\.entry.command)
    }

    @Test func `requests and replies are logged from their thresholds on`() async throws {
        try await withNode { node, client in
            try await client.run(
                "CONFIG SET commandlog-request-larger-than 29 commandlog-reply-larger-than 9",
                "COMMANDLOG RESET large-request")
            for value in ["12", "123", "1234"] {
                _ = try await client.ask("SET", "a", value)
                _ = try await client.ask("GET", "a")
            }
            let writes = latest(.largeRequest, at: node).filter { $0.name == "set" }
            #expect(writes.map(\.requestByteCount) == [30, 29])
            #expect(latest(.largeReply, at: node).map(\.replyByteCount) == [10, 9])
            let entry = /\*1\r\n\*6\r\n:1\r\n:\d{10}\r\n:10\r\n\*2\r\n\$3\r\nGET\r\n\$1\r\na\r\n/
            let reply = try await client.askInline("COMMANDLOG GET 1 Large-Reply")
            #expect(reply.prefixMatch(of: entry) != nil)
            try await client.run("COMMANDLOG RESET large-reply")
            try await client.expectInline("COMMANDLOG LEN large-reply", is: ":0\r\n")
            #expect(!latest(.largeRequest, at: node).isEmpty)
        }
    }

    @Test func `by default a mebibyte is large, also in a transaction`() async throws {
        try await withNode { node, client in
            let value = String(repeating: "v", count: 1 << 20)
            _ = try await client.ask("SET", "smaller", String(value.dropFirst(100)))
            try await client.run("GET smaller", "MULTI")
            _ = try await client.ask("SET", "k", value)
            try await client.run(
                "GET k", "EXEC", "GET k", #"EVAL "return #redis.call('get','k')" 1 k"#)
            #expect(latest(.largeRequest, at: node).map(\.name) == ["set"])
            let replies = latest(.largeReply, at: node)
            #expect(replies.map(\.name) == ["get", "get"])
            #expect(replies.allSatisfy { $0.replyByteCount == (1 << 20) + 12 })
        }
    }

    @Test func `the type slow is the slow log, and bad arguments are refused`() async throws {
        try await withNode { _, client in
            try await client.run("CONFIG SET commandlog-execution-slower-than 0", "PING")
            try await client.run("CONFIG SET slowlog-log-slower-than -1")
            let slowLog = try await client.askInline("SLOWLOG GET")
            #expect(slowLog.contains("PING"))
            try await client.expectInline("COMMANDLOG GET -1 slow", is: slowLog)
            let badCount = "-ERR count should be greater than or equal to -1\r\n"
            try await client.expectInline("COMMANDLOG GET x y", is: badCount)
            let badType =
                "-ERR type should be one of the following: slow, large-request, large-reply"
            for line in ["GET 1 other", "LEN other", "RESET other"] {
                try await client.expectInline("COMMANDLOG \(line)", is: badType + "\r\n")
            }
        }
    }

    @Test func `an entry names its client, its script and its first key`() async throws {
        try await withNode(configure: { $0.slowLogMicroseconds = 0 }) { node, client in
            let digest = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
            try await client.run("CLIENT SETNAME me", #"EVAL "return 1" 1 k argument"#)
            try await client.run("EVALSHA \(digest.uppercased()) 0")
            let commands = latest(.slow, at: node)
            #expect(commands.map(\.name) == ["evalsha", "eval", "client|setname"])
            #expect(commands.map(\.script) == [digest, digest, nil])
            #expect(commands.map(\.key) == [nil, Array("k".utf8), nil])
            #expect(commands[1].slot == keySlot("k") && commands[1].replyByteCount == 4)
            #expect(commands[1].clientName == "me" && commands[1].user == "default")
            try await client.expectInline("CLIENT ID", is: ":\(commands[1].clientID)\r\n")
        }
    }

    /// Operators see the name of a script, but must not see arguments.
    @Test(arguments: ["EVALSHA", "FCALL"])
    func `an argument that names no script is not taken for a name`(command: String) async throws {
        try await withNode(configure: { $0.slowLogMicroseconds = 0 }) { node, client in
            _ = try await client.ask(command, "return 'a secret of exactly forty bytes'", "0")
            #expect(latest(.slow, at: node).map(\.script) == [nil])
        }
    }
}
