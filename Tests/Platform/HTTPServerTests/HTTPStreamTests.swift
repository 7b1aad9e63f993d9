import HTTPAdapter
import HTTPServer
import HostSystem
import Synchronization
import TestKit
import Testing

/// What the producers of a server do.
private final class Producers: Sendable {
    private let running = Mutex(0)
    private let written = Mutex(0)

    var runningCount: Int { running.withLock { $0 } }
    /// Bytes that were handed over.
    var writtenCount: Int { written.withLock { $0 } }

    func run(_ work: () async -> Void) async {
        running.withLock { $0 += 1 }
        await work()
        running.withLock { $0 -= 1 }
    }

    func note(_ count: Int) { written.withLock { $0 += count } }
}

@Suite struct HTTPStreamTests {
    private static let piece = ByteBlock([UInt8](repeating: 0x78, count: 10_000))

    private func router(_ producers: Producers) -> Router {
        var router = Router()
        router.on(.get, "/livez", "getLiveness") { _ in .text("alive") }
        router.on(.get, "/ready", "getReady") { _ in .text("ready") }
        // Ends by itself, after a hundred lines.
        router.on(.get, "/lines", "getLines") { _ in
            let body = HTTPStreamBody { stream in
                for number in 1...100 { await stream.write(ByteBlock("\(number)\n".utf8)) }
            }
            return .streaming(body, contentType: "text/plain")
        }
        // Fails after its first line.
        router.on(.get, "/broken", "getBroken") { _ in
            let body = HTTPStreamBody { stream in
                await stream.write(ByteBlock("hello\n".utf8))
                stream.abort()
            }
            return .streaming(body, contentType: "text/plain")
        }
        // Says hello, and then nothing but heartbeats.
        router.on(.get, "/quiet", "getQuiet") { _ in
            let body = HTTPStreamBody(heartbeat: ByteBlock("beat\n".utf8)) { stream in
                await producers.run {
                    await stream.write(ByteBlock("hello\n".utf8))
                    let (end, _) = AsyncStream<Never>.makeStream()
                    for await _ in end {}
                }
            }
            return .streaming(body, contentType: "text/plain")
        }
        // Writes as fast as it may, for ever.
        router.on(.get, "/flood", "getFlood") { _ in
            let body = HTTPStreamBody { stream in
                await producers.run {
                    while await stream.write(Self.piece) { producers.note(Self.piece.count) }
                }
            }
            return .streaming(body, contentType: "text/plain")
        }
        return router
    }

    private func withServer(
        _ change: (inout HTTPServerConfiguration) -> Void = { _ in },
        _ body: (MHDServer, Producers) async throws -> Void
    ) async throws {
        var configuration = HTTPServerConfiguration()
        configuration.vitalPaths = ["/livez"]
        change(&configuration)
        let producers = Producers()
        let server = try MHDServer.start(configuration, serving: router(producers))
        do { try await body(server, producers) } catch {
            await server.stop(draining: .zero)
            throw error
        }
        await server.stop(draining: .seconds(5))
        #expect(server.openStreams == 0 && server.requestsInFlight == 0)
        try await eventually { producers.runningCount == 0 }
    }

    @Test func `a stream arrives whole, and the connection stays open`() async throws {
        try await withServer { server, _ in
            let client = try HTTPClient(port: server.port)
            let expected = (1...100).map { "\($0)\n" }.joined()
            for _ in 0..<3 {
                let reply = try await client.get("/lines")
                #expect(reply.fields["transfer-encoding"] == "chunked")
                #expect(try await client.chunks() == expected)
            }
            #expect(try await client.get("/ready").body == "ready")
            #expect(server.connections == 1)
        }
    }

    @Test func `an aborted stream sends what it has, and no last chunk`() async throws {
        try await withServer { server, _ in
            let client = try HTTPClient(port: server.port)
            _ = try await client.get("/broken")
            #expect(try await client.chunk() == "hello\n")
            await #expect(throws: (any Error).self) { try await client.chunk() }
        }
    }

    @Test func `HEAD gets no body, and nobody makes one`() async throws {
        try await withServer { server, producers in
            let client = try HTTPClient(port: server.port)
            client.send(HTTPClient.request("HEAD", "/flood"))
            let reply = try await client.reply(isHead: true)
            #expect(reply.status == 200 && reply.fields["connection"] == "close")
            #expect(try await client.isClosed())
            #expect(producers.writtenCount == 0)
        }
    }

    @Test func `a quiet stream sends heartbeats`() async throws {
        try await withServer({ $0.heartbeatInterval = .seconds(1) }) { server, _ in
            let client = try HTTPClient(port: server.port)
            _ = try await client.get("/quiet")
            #expect(try await client.chunk() == "hello\n")
            #expect(try await client.chunk() == "beat\n")
            #expect(try await client.chunk() == "beat\n")
        }
    }

    @Test func `the producer of a client that has gone is cancelled`() async throws {
        try await withServer({ $0.heartbeatInterval = .seconds(1) }) { server, producers in
            var client: HTTPClient? = try HTTPClient(port: server.port)
            _ = try await client?.get("/quiet")
            #expect(try await client?.chunk() == "hello\n")
            #expect(producers.runningCount == 1 && server.openStreams == 1)
            client = nil
            try await eventually { producers.runningCount == 0 && server.openStreams == 0 }
        }
    }

    @Test func `a client that does not read holds the producer up, and is cut off`() async throws {
        try await withServer({ $0.idleTimeout = 2 }) { server, producers in
            let client = try HTTPClient(port: server.port)
            client.send(HTTPClient.request("GET", "/flood"))
            try await eventually { producers.runningCount == 1 }
            try await eventually { producers.runningCount == 0 && server.openStreams == 0 }
            // The rest is what the kernel takes for both ends of the connection.
            #expect(producers.writtenCount < 32 << 20, "\(producers.writtenCount)")
            withExtendedLifetime(client) {}
        }
    }

    @Test func `streams leave room for other requests`() async throws {
        func limit(_ configuration: inout HTTPServerConfiguration) {
            configuration.connectionLimit = 8
            configuration.waitingShare = { _, _ in 0.25 }
        }
        try await withServer(limit) { server, _ in
            let clients = try (0..<2).map { _ in try HTTPClient(port: server.port) }
            for client in clients { #expect(try await client.get("/quiet").status == 200) }
            let third = try HTTPClient(port: server.port)
            let refused = try await third.get("/quiet")
            #expect(refused.status == 429 && refused.member("code") == "rate_limited")
            // Others push each other out, and never a stream.
            let crowd = try (0..<16).map { _ in try HTTPClient(port: server.port) }
            for client in crowd { _ = try? await client.get("/livez") }
            #expect(try await HTTPClient(port: server.port).get("/livez").status == 200)
            #expect(server.openStreams == 2)
            for client in clients { #expect(try await client.chunk() == "hello\n") }
            withExtendedLifetime(crowd) {}
        }
    }

    @Test func `a server that stops ends its streams and cuts what has no end`() async throws {
        let producers = Producers()
        let server = try MHDServer.start(HTTPServerConfiguration(), serving: router(producers))
        let quiet = try HTTPClient(port: server.port)
        _ = try await quiet.get("/quiet")
        #expect(try await quiet.chunk() == "hello\n")
        let flood = try HTTPClient(port: server.port)
        flood.send(HTTPClient.request("GET", "/flood"))
        try await eventually { producers.runningCount == 2 }

        async let stopped: Void = server.stop(draining: .milliseconds(200))
        // The regular end: the last chunk, which is empty.
        #expect(try await quiet.chunk() == "")
        #expect(try await quiet.isClosed())
        await stopped
        #expect(server.openStreams == 0)
        try await eventually { producers.runningCount == 0 }
        withExtendedLifetime(flood) {}
    }
}
