import HTTPAdapter
import HTTPServer
import HostSystem
import Testing

/// More clients than the server has connections for, and clients that never finish.
@Suite struct HTTPCrowdTests {
    private func router() -> Router {
        var router = Router()
        router.on(.get, "/livez", "getLiveness") { _ in .text("alive") }
        router.on(.get, "/v1/ready", "getReady") { _ in .text("ready") }
        router.on(
            .get, "/v1/hold", "getHold", deadline: .seconds(10),
            deferred: { _ in
                let (stream, _) = AsyncStream<Never>.makeStream()
                for await _ in stream {}
                return .text("let go")
            })
        let long = String(repeating: "x", count: 16 << 20)
        router.on(.get, "/v1/long", "getLong") { _ in .text(long) }
        router.on(.post, "/v1/items", "createItem", body: .json()) { _ in .text("made") }
        return router
    }

    private func withServer(
        _ change: (inout HTTPServerConfiguration) -> Void,
        _ body: (MHDServer) async throws -> Void
    ) async throws {
        var configuration = HTTPServerConfiguration()
        configuration.vitalPaths = ["/livez"]
        change(&configuration)
        let server = try MHDServer.start(configuration, serving: router())
        do {
            try await body(server)
        } catch {
            await server.stop(draining: .zero)
            throw error
        }
        await server.stop(draining: .zero)
    }

    /// Has one request answered. The client has its reply a moment before the server counts the
    /// connection as idle.
    private func makeIdle(_ client: HTTPClient, at server: MHDServer) async throws {
        #expect(try await client.get("/v1/ready").status == 200)
        while server.requestsInFlight > 0 { await Task.yield() }
    }

    /// Asks on new connections until the server has room for one.
    private func isAnswered(_ path: String, by server: MHDServer) async throws -> Bool {
        let deadline = ContinuousClock.now + .seconds(30)
        while ContinuousClock.now < deadline {
            let reply = try? await HTTPClient(port: server.port).get(path)
            if reply?.status == 200 { return true }
            try await Task.sleep(for: .milliseconds(5))
        }
        return false
    }

    @Test func `at the limit the connection that is idle for longest makes room`() async throws {
        try await withServer({ $0.connectionLimit = 2 }) { server in
            let clients = try (0..<2).map { _ in try HTTPClient(port: server.port) }
            for client in clients { try await makeIdle(client, at: server) }
            let third = try HTTPClient(port: server.port)
            #expect(try await third.get("/v1/ready").status == 200)
            #expect(try await clients[0].isClosed())
            #expect(try await clients[1].get("/v1/ready").status == 200)
            #expect(server.cuts.idle == 1)
        }
    }

    @Test func `an address at its limit pushes out its own connections`() async throws {
        try await withServer({ $0.connectionsPerAddressLimit = 1 }) { server in
            let first = try HTTPClient(port: server.port)
            try await makeIdle(first, at: server)
            #expect(try await HTTPClient(port: server.port).get("/v1/ready").status == 200)
            #expect(try await first.isClosed())
        }
    }

    @Test(arguments: [false, true])
    func `further clients without a login are told to close`(isLoggedIn: Bool) async throws {
        let change = { (configuration: inout HTTPServerConfiguration) in
            configuration.anonymousConnectionLimit = 2
            configuration.isLoggedIn = { _ in isLoggedIn }
        }
        try await withServer(change) { server in
            let kept = try (0..<2).map { _ in try HTTPClient(port: server.port) }
            for client in kept { try await makeIdle(client, at: server) }
            for _ in 0..<5 {
                let client = try HTTPClient(port: server.port)
                let reply = try await client.get("/v1/ready")
                #expect(reply.status == 200)
                #expect((reply.fields["connection"] == "close") == !isLoggedIn)
                if !isLoggedIn { #expect(try await client.isClosed()) }
            }
            for client in kept { try await makeIdle(client, at: server) }
            #expect(server.cuts.idle == 0)
        }
    }

    @Test func `clients without a login that do not read push each other out`() async throws {
        try await withServer({
            $0.anonymousConnectionLimit = 1
            $0.isLoggedIn = { _ in false }
        }) { server in
            let kept = try HTTPClient(port: server.port)
            try await makeIdle(kept, at: server)
            let lazy = try (0..<3).map { _ in try HTTPClient(port: server.port) }
            for client in lazy {
                client.send(HTTPClient.request("GET", "/v1/long"))
                #expect(try await client.reply(isHead: true).status == 200)
            }
            #expect(server.cuts.idle == 2)
            #expect(try await kept.get("/v1/ready").status == 200)
            withExtendedLifetime(lazy) {}
        }
    }

    @Test func `after a rush of clients that stay, probes and others are answered`() async throws {
        try await withServer({ $0.connectionLimit = 32 }) { server in
            let crowd = try (0..<400).map { _ in try HTTPClient(port: server.port) }
            for client in crowd { client.send(HTTPClient.request("GET", "/livez")) }
            for _ in 0..<50 {
                // A busy server refuses some, because it waits only briefly for room.
                try #require(await isAnswered("/livez", by: server))
                try #require(await isAnswered("/v1/ready", by: server))
            }
            #expect(server.connections <= 40)
            withExtendedLifetime(crowd) {}
        }
    }

    @Test func `probes are answered while every connection waits for an answer`() async throws {
        try await withServer({ $0.connectionLimit = 2 }) { server in
            let busy = try (0..<2).map { _ in try HTTPClient(port: server.port) }
            for client in busy { client.send(HTTPClient.request("GET", "/v1/hold")) }
            while server.requestsSuspended < 2 { await Task.yield() }
            for _ in 0..<8 {
                let probe = try await HTTPClient(port: server.port).get("/livez")
                #expect(probe.status == 200 && probe.fields["connection"] == "close")
            }
            let other = try await HTTPClient(port: server.port).get("/v1/ready")
            #expect(other.status == 503 && other.member("code") == "not_ready")
        }
    }

    @Test func `clients that do not read their replies make room too`() async throws {
        try await withServer({
            $0.connectionLimit = 2
            $0.requestTimeout = 1
        }) { server in
            let lazy = try (0..<2).map { _ in try HTTPClient(port: server.port) }
            for client in lazy { client.send(HTTPClient.request("GET", "/v1/long")) }
            while server.requestsInFlight < 2 { await Task.yield() }
            var status = 0
            while status != 200 {
                status = try await HTTPClient(port: server.port).get("/v1/ready").status
                #expect(status == 200 || status == 503)
            }
            withExtendedLifetime(lazy) {}
        }
    }

    @Test func `a request that does not come to its end is cut off, an idle client is not`()
        async throws
    {
        try await withServer({ $0.requestTimeout = 3 }) { server in
            let idle = try HTTPClient(port: server.port)
            #expect(try await idle.get("/v1/ready").status == 200)
            let halves = [
                "GET /v1/ready HTTP/1.1\r\nHost: t",
                "POST /v1/items HTTP/1.1\r\nHost: t\r\nContent-Type: application/json\r\n"
                    + "Content-Length: 100\r\n\r\n{",
            ]
            let new = try halves.map { _ in try HTTPClient(port: server.port) }
            // One that was served before has its time from the first byte of its next request.
            let known = try halves.map { _ in try HTTPClient(port: server.port) }
            for client in known { try await makeIdle(client, at: server) }
            try await Task.sleep(for: .milliseconds(50))
            for (client, half) in zip(new + known, halves + halves) { client.send(half) }
            for client in new + known { #expect(try await client.isClosed()) }
            #expect(server.cuts.slow >= 4)
            #expect(try await idle.get("/v1/ready").status == 200)
        }
    }
}
