import HTTPAdapter
import HTTPServer
import Synchronization
import TestKit
import Testing
import TransportSecurity

/// Admits everybody, and notes who lacks a certificate.
private final class ObservingApplication: HTTPApplication {
    let router = Router()
    let lacks = Mutex<[Bool]>([])

    func endpoint(_ method: HTTPMethod, path: String) -> HTTPEndpoint.Match {
        router.endpoint(method, path: path)
    }

    func response(to refusal: HTTPRefusal, _ requestID: RequestID) -> HTTPResponse {
        router.response(to: refusal, requestID)
    }

    func admit(_ head: HTTPRequestHead, to endpoint: HTTPEndpoint) -> HTTPAdmission {
        let isLacking = head.lacksCertificate
        lacks.withLock { $0.append(isLacking) }
        return .granted(nil)
    }
}

/// The client is `curl`, which has another library of TLS.
@Suite struct HTTPSTests {
    private let ca: CertificateAuthority

    init() throws { ca = try CertificateAuthority() }

    private func withServer(
        _ settings: TLSSettings, hasPlainPort: Bool = false, requestTimeout: Int = 30,
        _ body: (MHDServer, TLSContext) async throws -> Void
    ) async throws {
        var router = Router()
        router.on(.get, "/livez", "getLiveness") { _ in .text("alive") }
        router.on(.get, "/name", "getName") { .text($0.certificateName ?? "nobody") }
        router.on(.post, "/count", "count", body: .json()) { .text("\($0.body.count)") }
        router.on(
            .get, "/never", "getNever",
            deferred: { _ in
                for await _ in AsyncStream<Never>(bufferingPolicy: .unbounded, { _ in }) {}
                return .text("cancelled")
            })
        let context = try TLSContext(settings)
        var configuration = HTTPServerConfiguration()
        configuration.tls = TLSListening(context, separatePort: hasPlainPort ? 0 : nil)
        configuration.anonymousPaths = ["/livez"]
        configuration.requestTimeout = requestTimeout
        let server = try MHDServer.start(configuration, serving: router)
        do { try await body(server, context) } catch { Issue.record(error) }
        await server.stop(draining: .zero)
    }

    private func start(
        _ server: MHDServer, _ path: String, as pair: CertificateAuthority.Pair? = nil,
        _ options: [String] = []
    ) throws -> Tool {
        let url = "https://127.0.0.1:\(server.tlsPort ?? 0)\(path)"
        let shown = pair.map { ["--cert", $0.certificate, "--key", $0.key] } ?? []
        return try Tool(["curl", "-s", "--cacert", ca.file, url] + shown + options)
    }

    /// Nil if there is no reply.
    private func get(
        _ server: MHDServer, _ path: String, as pair: CertificateAuthority.Pair? = nil,
        _ options: [String] = []
    ) throws -> String? {
        let (status, text) = try start(server, path, as: pair, options).finish()
        return status == 0 ? text : nil
    }

    @Test func `a port with TLS speaks versions 1_2 and 1_3, and nothing else`() async throws {
        try await withServer(ca.nodeSettings()) { server, _ in
            #expect(server.tlsPort == server.port)
            for (version, isSpoken) in [("1_1", false), ("1_2", true), ("1_3", true)] {
                let client = try Tool([
                    "openssl", "s_client", "-connect", "127.0.0.1:\(server.port)", "-tls\(version)",
                    "-cipher", "DEFAULT@SECLEVEL=0",
                ]).finish()
                #expect((client.status == 0) == isSpoken, "\(client.text)")
            }
            let plain = try HTTPClient(port: server.port)
            await #expect(throws: SocketFailure.self) { try await plain.get("/livez") }
        }
    }

    @Test func `a plain port stands beside it, and large bodies pass`() async throws {
        try await withServer(ca.nodeSettings(), hasPlainPort: true) { server, _ in
            let plain = try await HTTPClient(port: server.port).get("/livez")
            #expect(plain.body == "alive")
            let body = String(repeating: "1", count: 100_000)
            #expect(try get(server, "/count", ["--json", body]) == "100000")
        }
    }

    @Test func `32 KiB of cookies pass, and more are refused with a reply`() async throws {
        try await withServer(ca.nodeSettings()) { server, _ in
            let cookie = { ["-H", "Cookie: a=" + String(repeating: "x", count: $0)] }
            let body = ["--json", String(repeating: "1", count: 100_000)]
            #expect(try get(server, "/count", cookie(32 << 10) + body) == "100000")
            let refusal = try get(server, "/livez", cookie(40 << 10))
            #expect(refusal?.contains("exceed the limit of 36864 bytes") == true)
        }
    }

    @Test(arguments: [["--tlsv1.3"], ["--tls-max", "1.2"]])
    func `only a valid certificate names a client, and probes need none`(
        version: [String]
    ) async throws {
        var settings = try ca.nodeSettings(clients: .required)
        settings.userField = .commonName
        let otherCA = try CertificateAuthority()
        try await withServer(settings) { server, context in
            #expect(try get(server, "/name", as: ca.issue("alice"), version) == "alice")
            #expect(try get(server, "/livez", version) == "alive")
            #expect(try get(server, "/name", version)?.contains("client certificate") == true)
            let refused = [
                try otherCA.issue("admin"), otherCA.root,
                try ca.issue("old", days: -1),
                try ca.issue("server", purposes: "serverAuth"),
            ]
            for pair in refused { #expect(try get(server, "/name", as: pair, version) == nil) }
            try await eventually { context.status.handshakeFailures == refused.count }
        }
    }

    @Test func `the application learns of a missing certificate, for its audit`() async throws {
        let application = ObservingApplication()
        let context = try TLSContext(ca.nodeSettings(clients: .required))
        var configuration = HTTPServerConfiguration()
        configuration.tls = TLSListening(context, separatePort: nil)
        let server = try MHDServer.start(configuration, serving: application)
        _ = try? get(server, "/name")
        _ = try? get(server, "/name", as: ca.issue("alice"))
        await server.stop(draining: .zero)
        let lacks = application.lacks.withLock { $0 }
        #expect(lacks == [true, false])
    }

    @Test func `an optional certificate names its client by URI, through an intermediate`()
        async throws
    {
        var settings = try ca.nodeSettings(clients: .optional)
        settings.userField = .uri
        let intermediate = try CertificateAuthority(below: ca)
        let pair = try intermediate.issue("x", names: "DNS:a.example,URI:spiffe://example/app")
        let chain = try intermediate.write("chain.crt", from: pair.certificate, intermediate.file)
        try await withServer(settings) { server, _ in
            #expect(try get(server, "/name") == "nobody")
            #expect(try get(server, "/name", as: ca.issue("alice")) == "nobody")
            let name = try get(server, "/name", ["--cert", chain, "--key", pair.key])
            #expect(name == "spiffe://example/app")
        }
    }

    @Test func `a CA is replaced in two steps, and its clients are closed`() async throws {
        let next = try CertificateAuthority()
        let old = try ca.issue("old")
        let new = try next.issue("new")
        try await withServer(ca.nodeSettings(clients: .required)) { server, context in
            let waiting = try start(server, "/never", as: old)
            try await eventually { server.requestsSuspended == 1 }
            #expect(try get(server, "/name", as: new) == nil)
            try ca.write("ca.crt", from: ca.file, next.file)
            #expect(context.reload() == .replaced(closed: 0))
            #expect(try get(server, "/name", as: new) == "nobody")

            try ca.write("ca.crt", from: next.file)
            #expect(context.reload() == .replaced(closed: 1))
            #expect(waiting.finish().text == "")
            #expect(try get(server, "/name", as: old) == nil)

            try ca.install(next.issue("node"))
            context.reload()
            #expect(try get(server, "/name", as: new) == nil)
            #expect(try get(server, "/name", as: new, ["--cacert", next.file]) == "nobody")
        }
    }

    @Test func `a handshake that stops is closed in time`() async throws {
        try await withServer(ca.nodeSettings(), requestTimeout: 1) { server, _ in
            let client = try HTTPClient(port: server.port)
            client.send("\u{16}\u{3}\u{1}\u{2}\u{0}\u{1}")
            #expect(try await client.isClosed())
        }
    }

    @Test func `a hello of megabytes is not read`() async throws {
        try await withServer(ca.nodeSettings()) { server, context in
            let client = try HTTPClient(port: server.port)
            let header = "\u{16}\u{3}\u{1}\u{40}\u{0}"
            let filling = String(repeating: "a", count: 16_380)
            for _ in 0..<4 { client.send(header + "\u{1}\u{7F}\u{0}\u{0}" + filling) }
            #expect(try await client.isClosed())
            try await eventually { context.status.handshakeFailures == 1 }
        }
    }
}
