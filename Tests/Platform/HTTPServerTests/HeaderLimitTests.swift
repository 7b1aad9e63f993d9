import HTTPAdapter
import HTTPServer
import Synchronization
import Testing

/// A server that counts its changes.
private final class Counter: Sendable {
    private let count = Atomic(0)

    var changes: Int { count.load(ordering: .sequentiallyConsistent) }

    func serve(_ body: (_ port: UInt16) async throws -> Void) async throws {
        var router = Router()
        router.on(.post, "/change", "change", body: .json()) { request in
            self.count.add(1, ordering: .sequentiallyConsistent)
            // Real replies have less than 2 KiB of header.
            let filler = ("X-Filler", String(repeating: "x", count: 4_000))
            return HTTPResponse(
                status: 200, headers: [filler, ("X-Body", "\(request.body.count)")])
        }
        router.on(.post, "/plain", "plain") { _ in .text("done") }
        let server = try MHDServer.start(HTTPServerConfiguration(), serving: router)
        do { try await body(server.port) } catch { Issue.record(error) }
        await server.stop(draining: .zero)
    }
}

private func filler(_ count: Int) -> String { String(repeating: "x", count: count) }

/// A request for a change with these further lines in its header.
private func change(_ lines: String, body: String = "") -> String {
    "POST /change HTTP/1.1\r\nHost: test\r\nContent-Type: application/json\r\n"
        + "Content-Length: \(body.utf8.count)\r\n\(lines)\r\n\(body)"
}

private func chunked(_ path: String, _ chunks: String, trailer: String = "") -> String {
    "POST \(path) HTTP/1.1\r\nHost: test\r\nTransfer-Encoding: chunked\r\n\r\n"
        + "\(chunks)0\r\n\(trailer)\r\n"
}

@Suite struct HeaderLimitTests {
    private let counter = Counter()

    /// The fields of ``change(_:body:)`` itself.
    private static let ownFieldCount = 3

    private static let shapes = [
        "Cookie: a=\(filler(32 << 10))\r\n",
        "Cookie: \(String(repeating: "a=b;", count: 8 << 10))\r\n",
        String(repeating: "Cookie: a=\(filler(52))\r\n", count: 512),
        String(repeating: "X-Small: \(filler(22))\r\n", count: 997),
    ]

    @Test(arguments: shapes.indices)
    func `32 KiB of headers work in any shape, with a body, again and again`(shape: Int)
        async throws
    {
        try await counter.serve { port in
            let client = try HTTPClient(port: port)
            for length in [0, 100_000, 2] {
                client.send(change(Self.shapes[shape], body: filler(length)))
                let reply = try await client.reply()
                #expect(reply.status == 200 && reply.fields["x-body"] == "\(length)")
            }
            #expect(counter.changes == 3)
        }
    }

    @Test func `the reply has room when pipelined requests fill the buffer`() async throws {
        try await counter.serve { port in
            let client = try HTTPClient(port: port)
            client.send(String(repeating: change(Self.shapes[3]), count: 3))
            for _ in 0..<3 { #expect(try await client.reply().status == 200) }
        }
    }

    /// Around the limit, the end of the read buffer, and the end of the connection's memory, where
    /// libmicrohttpd has no room for a reply.
    @Test(arguments: ["Cookie: a=", "X-Long: "])
    func `each size is either served, or refused without an effect`(name: String) async throws {
        let limit = HeaderLimits.byteLimit
        let sizes =
            Array(limit - 2...limit + 2) + [7_900, 8_000, 16_000]
            + Array(stride(from: 67 << 10, to: 69 << 10, by: 256))
            + Array(stride(from: 134 << 10, to: 138_700, by: 128)) + [140_000]
        let overhead = change(name + "\r\n").utf8.count
        try await counter.serve { port in
            for size in sizes {
                let request = change(name + filler(size - overhead) + "\r\n")
                try await expect(request, on: port, isServed: size <= limit, "\(size) bytes")
            }
        }
    }

    @Test func `each count of fields is either served, or refused without an effect`() async throws
    {
        let limit = HeaderLimits.fieldLimit
        let counts = Array(limit - 1...limit + 1) + Array(stride(from: 1_900, to: 1_970, by: 3))
        try await counter.serve { port in
            for count in counts {
                let lines = String(repeating: "A: b\r\n", count: count - Self.ownFieldCount)
                try await expect(change(lines), on: port, isServed: count <= limit, "\(count)")
            }
        }
    }

    /// libmicrohttpd 1.0.10 parses cookies, and about 1,450 of these fill the connection's memory.
    @Test func `no count of cookies has an effect without a reply`() async throws {
        try await counter.serve { port in
            for count in [180, 800] + Array(stride(from: 1_300, to: 1_500, by: 10)) {
                let cookies = Array(repeating: "name=\(filler(9))", count: count)
                let before = counter.changes
                let client = try HTTPClient(port: port)
                client.send(change("Cookie: \(cookies.joined(separator: "; "))\r\n"))
                let status = try await client.reply().status
                #expect(status == 200 || status == 431 && count > 800, "\(count)")
                #expect(counter.changes - before == (status == 200 ? 1 : 0), "\(count)")
            }
        }
    }

    /// libmicrohttpd 0.9.75 closes the connection by itself if a header leaves about 100 bytes.
    @Test func `a header that just fills the connection's memory has no effect`() async throws {
        try await counter.serve { port in
            for length in stride(from: 138_600, to: 139_400, by: 16) {
                let client = try HTTPClient(port: port)
                client.send(change("X-Long: \(filler(length))\r\n"))
                let status = try? await client.reply().status
                #expect(status == nil || status == 431, "\(length) bytes")
            }
            #expect(counter.changes == 0)
        }
    }

    @Test func `trailers count, and a refused request may have a body`() async throws {
        let long = "X-Long: \(filler(HeaderLimits.byteLimit))\r\n"
        try await counter.serve { port in
            try await expect(chunked("/change", "", trailer: long), on: port, isServed: false)
            try await expect(change(long, body: filler(200_000)), on: port, isServed: false)
        }
    }

    @Test func `an empty chunked body is no body, and one byte is content`() async throws {
        try await counter.serve { port in
            let client = try HTTPClient(port: port)
            let cases = [
                ("/plain", "", 200), ("/plain", "1\r\nx\r\n", 400),
                ("/change", "", 200), ("/change", "1\r\nx\r\n", 415),
            ]
            for (path, chunks, status) in cases {
                client.send(chunked(path, chunks))
                #expect(try await client.reply().status == status, "\(path) \(chunks)")
            }
            #expect(counter.changes == 1)
        }
    }

    private func expect(
        _ request: String, on port: UInt16, isServed: Bool, _ comment: Comment? = nil
    ) async throws {
        let before = counter.changes
        let client = try HTTPClient(port: port)
        client.send(request)
        #expect(try await client.reply().status == (isServed ? 200 : 431), comment)
        #expect(counter.changes - before == (isServed ? 1 : 0), comment)
    }
}
