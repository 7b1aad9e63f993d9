import EmberCluster
import Foundation
import NIOCore
import RESPAdapter
import Synchronization
import TestKit
import Testing
import TransportSecurity

@Suite struct TLSTests {
    private let ca: CertificateAuthority

    init() throws { ca = try CertificateAuthority() }

    /// The node has a plain port too.
    private func withTLSNode(
        _ settings: TLSSettings, _ fixture: ClusterFixture = .alone(),
        configure: (inout RESPServerSettings) -> Void = { _ in },
        _ body: (TestNode, TLSContext) async throws -> Void
    ) async throws {
        let context = try TLSContext(settings)
        let node = try await TestNode.start(
            fixture,
            configure: {
                $0.tls = TLSListening(context, separatePort: 0)
                configure(&$0)
            })
        do { try await body(node, context) } catch { Issue.record(error) }
        await node.stop()
    }

    private func connect(
        _ node: TestNode, as pair: CertificateAuthority.Pair? = nil, to host: String = "127.0.0.1",
        trusting file: String? = nil, tap: Tap? = nil
    ) async throws -> RESPClient {
        let context = try TLSContext(TLSSettings(showing: pair, trusting: file ?? ca.file))
        return try await RESPClient.connect(port: node.server.tlsPort ?? 0) { pipeline in
            if let tap { try pipeline.addHandler(tap) }
            try pipeline.addHandler(TLSHandler(connectingTo: [host], context))
        }
    }

    /// What `redis-cli` prints, which has another library of TLS.
    private func ping(_ node: TestNode, as pair: CertificateAuthority.Pair?) throws -> String {
        let shown = pair.map { ["--cert", $0.certificate, "--key", $0.key] } ?? []
        let server = ["--tls", "--cacert", ca.file, "-p", "\(node.server.tlsPort ?? 0)"]
        return try Tool(["redis-cli"] + server + shown + ["PING"]).finish().text
    }

    @Test func `a large string is sealed as it was read`() async throws {
        let settings = TLSSettings(showing: try ca.issue("node"), trusting: ca.file)
        try await withTLSNode(settings) { node, _ in
            let client = try await connect(node)
            let value = String(repeating: "0123456", count: 30_000)
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            try await client.send("GET k\r\nSETRANGE k 0 x\r\n")
            let isWhole = try await client.reply() == "$210000\r\n\(value)\r\n"
            #expect(isWhole)
            try await client.expectReply(is: ":210000\r\n")
        }
    }

    @Test func `a subscriber gets its messages`() async throws {
        let settings = TLSSettings(showing: try ca.issue("node"), trusting: ca.file)
        try await withTLSNode(settings) { node, _ in
            let subscriber = try await connect(node)
            let publisher = try await node.client()
            try await subscriber.run("SUBSCRIBE a")
            try await publisher.expectInline("PUBLISH a x", is: ":1\r\n")
            try await subscriber.expectReply(is: subscriber.request(["message", "a", "x"]))
        }
    }

    @Test func `a blocked client is served, and is not popped for when it has gone`() async throws {
        let settings = TLSSettings(showing: try ca.issue("node"), trusting: ca.file)
        try await withTLSNode(settings) { node, _ in
            let client = try await node.client()
            let worker = try await connect(node)
            try await worker.send("BLPOP k 0\r\nBLPOP k 0\r\nLPOP k\r\n")
            try await client.waitForInfo("blocked_clients", toBe: "1")
            try await client.expectInline("LPUSH k a", is: ":1\r\n")
            try await worker.expectReply(is: "*2\r\n$1\r\nk\r\n$1\r\na\r\n")
            try await worker.close()
            try await client.waitForInfo("connected_clients", toBe: "1")
            try await client.expectInline("LPUSH k b", is: ":1\r\n")
            try await client.expectInline("LLEN k", is: ":1\r\n")
        }
    }

    @Test func `a certificate that names a user logs its client in`() async throws {
        var settings = try ca.nodeSettings(clients: .optional)
        settings.userField = .commonName
        let tls = TLSListening(try TLSContext(settings), separatePort: 0)
        try await SecuredCluster.run(configure: { $0.tls = tls }) { cluster, admin in
            try await admin.setUser("app", "+acl|whoami")
            try await admin.expectInline("CONFIG SET requirepass x", is: "+OK\r\n")
            let other = try await connect(cluster.nodes[0], as: ca.issue("other"))
            try await other.expect("ACL", "WHOAMI", begins: "-NOAUTH")
            let app = try await connect(cluster.nodes[0], as: ca.issue("app"))
            try await app.expect("RESET", is: "+RESET\r\n")
            try await app.expect("ACL", "WHOAMI", is: "$3\r\napp\r\n")
            try await admin.expectInline("ACL SETUSER app off", is: "+OK\r\n")
            try await app.waitForClose()
        }
    }

    @Test func `a record full of guesses does not wait in the node`() async throws {
        let settings = try ca.nodeSettings()
        let tls = TLSListening(try TLSContext(settings), separatePort: 0)
        try await SecuredCluster.run(configure: { $0.tls = tls }) { cluster, admin in
            try await admin.expectInline("CONFIG SET requirepass x", is: "+OK\r\n")
            let guesser = try await connect(cluster.nodes[0])
            guesser.pour(String(repeating: "AUTH bad\r\n", count: 1_500))
            let wrong = "-WRONGPASS invalid username-password pair or user is disabled.\r\n"
            for _ in 0..<10 { try await guesser.expectReply(is: wrong) }
            let refusal =
                "too many failed logins; wait for the reply to AUTH before sending more commands"
            try await guesser.expectReply(is: "-ERR \(refusal)\r\n")
            try await guesser.waitForClose()
        }
    }

    @Test func `only records leave, one for each flush`() async throws {
        try await withTLSNode(ca.nodeSettings()) { node, _ in
            let tap = Tap()
            let client = try await connect(node, tap: tap)
            try await client.expect("SET", "k", "top secret", is: "+OK\r\n")
            let before = try #require(tap.recordLengths).count
            try await client.send(String(repeating: "GET k\r\n", count: 100))
            for _ in 0..<100 { try await client.expectReply(is: "$10\r\ntop secret\r\n") }
            #expect(tap.recordLengths?.count == before + 1)

            // A reply that the socket does not take at once, an error, and the end.
            let large = String(repeating: "top secret", count: 500_000)
            try await client.expect("SET", "k", large, is: "+OK\r\n")
            #expect(try await client.ask("GET", "k") == "$5000000\r\n\(large)\r\n")
            try await client.expectInline("*1\r\n$x", begins: "-ERR Protocol error")
            try await client.waitForClose()
            #expect(tap.recordLengths != nil)
            let wire = tap.bytes.withLock { Data($0) }
            for text in ["top secret", "+OK\r\n", "Protocol error"] {
                #expect(wire.range(of: Data(text.utf8)) == nil)
            }
        }
    }

    @Test func `a client that writes all before it reads, and then closes, gets all replies`()
        async throws
    {
        try await withTLSNode(ca.nodeSettings()) { node, _ in
            let client = try await connect(node)
            let value = String(repeating: "v", count: 10_000)
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            try await client.stopReading()
            try await client.send((0..<1_500).map { "GET k\r\nECHO \($0 + 1_000)\r\n" }.joined())
            try await client.closeOutput()
            // The node stops executing while its replies wait.
            try await node.client().wait { node.server.totals.outputBytes > 256 << 10 }
            #expect(node.server.totals.outputBytes < 15_000_000)
            try await client.read()
            for number in 1_000..<2_500 {
                #expect(try await client.reply().utf8.count == 10_010)
                try await client.expectReply(is: "$4\r\n\(number)\r\n")
            }
            try await client.waitForClose()
        }
    }

    @Test func `missing, foreign, expired and server certificates are refused`() async throws {
        let otherCA = try CertificateAuthority()
        try await withTLSNode(ca.nodeSettings(clients: .required)) { node, _ in
            #expect(try ping(node, as: ca.issue("alice")) == "PONG\n")
            for pair in [
                nil, try otherCA.issue("alice"), try ca.issue("alice", days: -1),
                try ca.issue("alice", purposes: "serverAuth"),
            ] {
                #expect(try !ping(node, as: pair).contains("PONG"))
            }
            #expect(node.server.totals.commands == 1)
        }
    }

    @Test func `our client sends nothing to another name, or under another CA`() async throws {
        let otherCA = try CertificateAuthority()
        try await withTLSNode(ca.nodeSettings()) { node, _ in
            for (host, file) in [
                ("example.com", ca.file), ("127.0.0.1", otherCA.file),
            ] {
                let client = try await connect(node, to: host, trusting: file)
                client.pour("PING\r\n")
                try await client.waitForClose()
            }
            #expect(node.server.totals.commands == 0)
            try await connect(node, to: "localhost").expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `connections outlive a reload, unless their CA is gone`() async throws {
        let next = try CertificateAuthority()
        let settings = try ca.nodeSettings(clients: .required)
        try ca.write("ca.crt", from: ca.file, next.file)
        try await withTLSNode(settings) { node, context in
            let old = try await connect(node, as: ca.issue("old"))
            let new = try await connect(node, as: next.issue("new"))
            for client in [old, new] { try await client.expect("PING", is: "+PONG\r\n") }
            try ca.install(next.issue("node"))
            try ca.write("ca.crt", from: next.file)
            #expect(context.reload() == .replaced(closed: 1))
            try await old.waitForClose()
            let serial = context.status.certificates[0].serial
            try await new.expect("INFO", "tls", shows: "tls_server_cert_serial:\(serial)\r\n")
            try await new.expect("INFO", shows: "tls_server_cert_expires_in_seconds:777")
            try await connect(node, as: next.issue("new"), trusting: next.file)
                .expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `a handshake that stops is closed in time`() async throws {
        var settings = try ca.nodeSettings()
        settings.handshakeTimeout = .milliseconds(50)
        try await withTLSNode(settings) { node, _ in
            for bytes in [[], [0x16, 3, 1, 2, 0, 1]] as [[UInt8]] {
                let client = try await RESPClient.connect(port: node.server.tlsPort ?? 0)
                try? await client.send(bytes)
                try await client.waitForClose()
            }
        }
    }

    @Test func `plain requests and a hello of megabytes are refused`() async throws {
        var settings = try ca.nodeSettings()
        settings.handshakeTimeout = .seconds(600)
        let record: [UInt8] =
            [0x16, 3, 1, 0x40, 0, 1, 0x7F, 0, 0] + repeatElement(0, count: 16_380)
        try await withTLSNode(settings) { node, context in
            for bytes in [Array("SET k v\r\n".utf8), record + record] {
                let client = try await RESPClient.connect(port: node.server.tlsPort ?? 0)
                try? await client.send(bytes)
                try await client.waitForClose()
            }
            #expect(node.server.totals.commands == 0)
            try await node.client().wait { context.status.handshakeFailures == 2 }
        }
    }

    @Test func `both ports count towards the limit, and the refusal is not sent in clear`()
        async throws
    {
        try await withTLSNode(ca.nodeSettings(), configure: { $0.connectionLimit = 1 }) {
            node, _ in
            try await node.client().expect("PING", is: "+PONG\r\n")
            let tap = Tap()
            let refused = try await connect(node, tap: tap)
            try await refused.expect("PING", is: "-ERR max number of clients reached\r\n")
            try await refused.waitForClose()
            #expect(tap.recordLengths?.isEmpty == false)
            #expect(node.server.totals.connectionsRejected == 1)
        }
    }

    @Test func `each client is shown the ports of its own kind`() async throws {
        var fixture = ClusterFixture()
        fixture.health = [:]
        // The second node has both ports, the third only the one with TLS.
        fixture.tls = [
            ClusterFixture.second: TLSPorts(resp: 7_102, http: 8_102),
            ClusterFixture.third: TLSPorts(resp: 7_003, http: 8_003),
        ]
        try await withTLSNode(ca.nodeSettings(), fixture) { node, _ in
            let plain = try await node.client()
            let secure = try await connect(node)
            for (client, port) in [(plain, 7_002), (secure, 7_102), (plain, 7_002)] {
                try await client.expect("GET", "c", is: "-MOVED 7365 127.0.0.1:\(port)\r\n")
                try await client.expect("GET", "a", is: "-MOVED 15495 127.0.0.1:7003\r\n")
                try await client.expect("CLUSTER", "SLOTS", shows: ":\(port)\r\n")
                try await client.expect("CLUSTER", "NODES", shows: "127.0.0.1:\(port)@17002 ")
                let shards = try await client.ask("CLUSTER", "SHARDS")
                #expect(shards.contains("$4\r\nport\r\n:7002\r\n$8\r\ntls-port\r\n:7102\r\n"))
                #expect(shards.contains("3\r\n$8\r\ntls-port\r\n:7003\r\n$2\r\nip"))
            }
            try await plain.expect(
                "CONFIG", "GET", "tls-port", shows: "\(node.server.tlsPort ?? 0)")
        }
    }
}

/// Keeps what arrives on the wire.
private final class Tap: ChannelInboundHandler, Sendable {
    typealias InboundIn = ByteBuffer
    let bytes = Mutex<[UInt8]>([])

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let buffer = Self.unwrapInboundIn(data)
        bytes.withLock { $0 += buffer.readableBytesView }
        context.fireChannelRead(data)
    }

    /// Nil unless all bytes belong to records of TLS (RFC 8446, section 5.1).
    var recordLengths: [Int]? {
        let bytes = bytes.withLock { $0 }
        var lengths: [Int] = []
        var offset = 0
        while offset + 5 <= bytes.count, (20...23).contains(bytes[offset]), bytes[offset + 1] == 3 {
            let length = Int(bytes[offset + 3]) << 8 | Int(bytes[offset + 4])
            lengths.append(length)
            offset += 5 + length
        }
        return offset == bytes.count ? lengths : nil
    }
}
