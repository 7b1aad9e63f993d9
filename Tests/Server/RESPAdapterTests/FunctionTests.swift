import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RDBFormat
import TestKit
import Testing

@Suite struct FunctionTests {
    private let ok = "+OK\r\n"

    private static func code(_ name: String, _ function: String = "f") -> String {
        "#!lua name=\(name)\nredis.register_function('\(function)', function() return 1 end)"
    }

    private func run(
        nodes: Int = 1, _ body: (SecuredCluster, RESPClient) async throws -> Void
    ) async throws {
        var fixture = ClusterFixture.alone()
        if nodes > 1 { fixture.nodes.append(ClusterFixture.second) }
        try await SecuredCluster.run(nodes: nodes, in: fixture, body)
    }

    private func ask(_ redis: RedisServer, _ words: [[UInt8]]) throws -> String {
        String(decoding: try redis.replies(to: [words]), as: UTF8.self)
    }

    private func restore(_ payload: [UInt8], _ policy: String, at client: RESPClient) async throws
        -> String
    {
        let head = "*4\r\n$8\r\nFUNCTION\r\n$7\r\nRESTORE\r\n$\(payload.count)\r\n"
        let tail = "\r\n$\(policy.count)\r\n\(policy)\r\n"
        try await client.send(Array(head.utf8) + payload + Array(tail.utf8))
        return try await client.reply()
    }

    @Test(.enabled(if: RedisServer.isVersion70, "it needs Redis 7.0"), arguments: ["2", "3"])
    func `the replies are those of redis-server`(version: String) async throws {
        let described = """
            #!LUA name="Two"
            redis.register_function{function_name = 'g', callback = function() end,
                description = 'some words', flags = {'allow-stale', 'no-writes'}}
            """
        let requests: [[String]] = [
            ["LIST"], ["FLUSH"], ["DELETE", "one"], ["LOAD", Self.code("one")],
            ["LOAD", Self.code("one")], ["LOAD", Self.code("one", "h")],
            ["LOAD", "REPLACE", Self.code("one")], ["LOAD", Self.code("ONE", "F")],
            ["LIST", "WITHCODE"], ["LOAD", described], ["LIST", "LIBRARYNAME", "t*"],
            ["LOAD", "NOW", described], ["LOAD", "REPLACE"], ["LOAD", "#!lua name=x\nreturn 1"],
            ["LOAD", "#!lua name=one\nnonsense"], ["LOAD", "#!js name=x\n"], ["LOAD"],
            ["LIST", "LIBRARYNAME"], ["LIST", "WITHCODE", "withcode"], ["LIST", "a\r\nb"],
            ["DELETE", "ONE"], ["DELETE", "one"], ["DELETE", "one"], ["DELETE", "a b"], ["LIST"],
            ["RESTORE", "x"], ["RESTORE", "x", "SOON"], ["RESTORE", "x", "FLUSH", "y"],
            ["FLUSH", "NOW"], ["FLUSH", "SYNC", "x"], ["FLUSH", "async"], ["LIST"], ["DUMP"],
        ]
        let redis = try RedisServer()
        _ = try redis.replies(to: [["HELLO", version].map { Array($0.utf8) }])
        try await run { _, client in
            _ = try await client.ask("HELLO", version)
            for words in requests.map({ ["FUNCTION"] + $0 }) {
                try await client.send(words: words)
                let expected = try ask(redis, words.map { Array($0.utf8) })
                #expect(try await client.reply() == expected, "\(words)")
            }
        }
    }

    @Test func `payloads go to redis-server and back`() async throws {
        // Redis compresses this one.
        let code = Self.code("one") + String(repeating: " ", count: 200)
        let redis = try RedisServer()
        let function = Array("FUNCTION".utf8)
        let ours = FunctionPayload.dump([Array(code.utf8)])
        #expect(try ask(redis, [function, Array("RESTORE".utf8), ours]) == ok)
        let reply = try redis.replies(to: [[function, Array("DUMP".utf8)]])
        let theirs = Array(reply.drop { $0 != 0x0A }.dropFirst().dropLast(2))
        #expect(theirs.count < ours.count)
        try await run { _, client in
            try await client.expect("FUNCTION", "LOAD", Self.code("old", "g"), shows: "old")
            #expect(try await restore(theirs, "APPEND", at: client) == ok)
            let exists = "-ERR Library one already exists\r\n"
            #expect(try await restore(theirs, "APPEND", at: client) == exists)
            #expect(try await restore(theirs, "REPLACE", at: client) == ok)
            try await client.expect("FUNCTION", "LIST", shows: "old")
            #expect(try await restore(theirs, "FLUSH", at: client) == ok)
            let dumped = "$\(ours.count)\r\n" + String(decoding: ours + [13, 10], as: UTF8.self)
            #expect(try await client.ask("FUNCTION", "DUMP") == dumped)
        }
    }

    @Test func `each node answers a change once, and the log has it once`() async throws {
        let payload = FunctionPayload.dump([Array(Self.code("two", "g").utf8)])
        try await run(nodes: 3) { cluster, _ in
            var clients: [RESPClient] = []
            for node in cluster.nodes { clients.append(try await node.client()) }
            let start = cluster.index
            for client in clients {
                try await client.expect("FUNCTION", "FLUSH", is: ok)
                try await client.expect("FUNCTION", "DELETE", "one", shows: "not found")
            }
            #expect(cluster.index == start)
            for client in clients {
                try await client.expect("FUNCTION", "LOAD", Self.code("one"), is: "$3\r\none\r\n")
                try await client.expect("FUNCTION", "LOAD", Self.code("one"), shows: "exists")
                #expect(try await restore(payload, "APPEND", at: client) == ok)
            }
            for client in clients {
                try await client.expect("FUNCTION", "DELETE", "one", is: ok)
                try await client.expect("FUNCTION", "DELETE", "one", shows: "not found")
                try await client.expect("FUNCTION", "LOAD", Self.code("two"), shows: "exists")
            }
            #expect(cluster.index == start + 3)
            // A flush ends the repeats of earlier deletions.
            try await clients[0].expect("FUNCTION", "DELETE", "two", is: ok)
            try await clients[1].expect("FUNCTION", "FLUSH", is: ok)
            try await clients[1].expect("FUNCTION", "DELETE", "two", shows: "not found")
        }
    }

    @Test func `a change needs its rule and the role admin`() async throws {
        try await run { cluster, admin in
            try await admin.setUser("app", "+function|load role=operator")
            let client = try await cluster.client(of: "app")
            try await client.expect("FUNCTION", "LOAD", Self.code("one"), shows: "the role admin")
            try await admin.expectInline("ACL SETUSER app role=admin", is: ok)
            try await client.expect("FUNCTION", "LOAD", Self.code("one"), is: "$3\r\none\r\n")
            try await client.expect("FUNCTION", "FLUSH", begins: "-NOPERM")
            let record = cluster.nodes[0].control.published.view.state.audit.changes.last
            #expect(record?.user == "app" && record?.subject == "library:one")
        }
    }

    @Test func `a transaction takes no change, and a library has limits`() async throws {
        try await run { cluster, client in
            let start = cluster.index
            try await client.expect("MULTI", is: ok)
            try await client.expect("FUNCTION", "LOAD", Self.code("one"), shows: "not allowed")
            try await client.expect("EXEC", begins: "-EXECABORT")
            let large = Self.code("one") + String(repeating: " ", count: 1 << 20)
            try await client.expect("FUNCTION", "LOAD", large, shows: "not exceed 1048576 bytes")
            let long = String(repeating: "n", count: 201)
            for code in [Self.code(long), Self.code("one", long)] {
                try await client.expect("FUNCTION", "LOAD", code, shows: "names must be 1 to 200")
            }
            // One compressed byte claims to be 256 MiB.
            var bomb: [UInt8] = [0xF5, 0xC3, 1, 0x80, 0x10, 0, 0, 0, 0, 10, 0]
            bomb += bomb.withUnsafeBytes { withUnsafeBytes(of: CRC64(of: $0).value, Array.init) }
            #expect(try await restore(bomb, "APPEND", at: client).hasPrefix("-ERR"))
            #expect(cluster.index == start)
        }
    }

    @Test func `a node whose scripts are off compiles no library`() async throws {
        try await run { cluster, client in
            cluster.nodes[0].control.published.serving.scripts.settings.isEnabled = false
            try await client.expect("FUNCTION", "LOAD", Self.code("one"), shows: "disabled")
        }
    }

    @Test func `a node that has not read its log does not claim to have no functions`() async throws
    {
        var fixture = ClusterFixture.alone()
        fixture.selfID = ClusterFixture.second
        try await withNode(fixture) { _, client in
            for line in ["FUNCTION LIST", "FUNCTION DUMP", "FCALL f 0"] {
                try await client.expectInline(line, begins: "-LOADING")
            }
        }
    }
}
