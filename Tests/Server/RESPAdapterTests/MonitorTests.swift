import RESPAdapter
import Testing

@Suite struct MonitorTests {
    /// The body gets a client, and a function that returns the next line without time and address.
    private func withMonitor(
        _ body: (RESPClient, _ next: () async throws -> Substring) async throws -> Void
    ) async throws {
        try await withNode(configure: { $0.threads = 2 }) { node, monitor in
            try await monitor.expect("MONITOR", is: "+OK\r\n")
            try await body(try await node.client()) {
                try await monitor.reply().drop { $0 != "]" }.dropFirst(2).dropLast()
            }
        }
    }

    @Test func `commands are shown in the order of execution, without secrets`() async throws {
        try await withMonitor { client, next in
            _ = try await client.ask("SET", "k", "a\"\\\n\u{1}é")
            #expect(try await next() == #""SET" "k" "a\"\\\n\x01\xc3\xa9""#)
            for line in ["CONFIG GET port", "MGET a b", "NONSENSE", "AUTH user secret", "MULTI"] {
                _ = try await client.askInline(line)
            }
            for line in ["GET k", "EXEC"] { _ = try await client.askInline(line) }
            let shown = [#""AUTH" "(redacted)" "(redacted)""#, #""MULTI""#, #""GET" "k""#]
            for line in shown + [#""EXEC""#] { #expect(try await next() == line[...]) }
        }
    }

    @Test func `a command that blocks is shown at once, and only once`() async throws {
        try await withMonitor { client, next in
            try await client.send("BLPOP l 0.01\r\nPING\r\n")
            #expect(try await next() == #""BLPOP" "l" "0.01""#)
            #expect(try await next() == #""PING""#)
        }
    }

    @Test func `a large request is cut`() async throws {
        try await withMonitor { client, next in
            _ = try await client.ask("MSET", "k", String(repeating: "v", count: 1 << 20), "k", "v")
            #expect(try await next().hasSuffix(#"v... (11 more bytes)" "... (2 more arguments)""#))
        }
    }
}
