import ClusterService
import EmberCluster
import Keyspace
import SecretHashing
import TestKit
import Testing

@testable import RESPAdapter

/// `AUTH`, and what a client can do before it.
@Suite struct AuthenticationTests {
    private let password = SecuredCluster.password
    private let ok = "+OK\r\n"
    private let noAuth = "-NOAUTH Authentication required.\r\n"
    private let wrongPass = "-WRONGPASS invalid username-password pair or user is disabled.\r\n"

    /// Runs the body with a cluster that has `requirepass`.
    private func withPassword(
        configure: (inout RESPServerSettings) -> Void = { _ in },
        _ body: (SecuredCluster, RESPClient) async throws -> Void
    ) async throws {
        try await SecuredCluster.run(configure: { settings in
            // A slow machine must not close the connections.
            settings.authenticationTimeout = .seconds(600)
            configure(&settings)
        }) { cluster, admin in
            try await admin.expect("CONFIG", "SET", "requirepass", password, is: ok)
            try await body(cluster, admin)
        }
    }

    // MARK: B49

    @Test func `AUTH takes effect at its position in a pipeline, and RESET ends it`() async throws {
        try await withPassword { cluster, _ in
            let client = try await cluster.nodes[0].client()
            let large = client.request(["SET", "x", String(repeating: "v", count: 100_000)])
            client.pour(
                "CLUSTER SLOTS\r\nAUTH bad\r\nGET x\r\nAUTH \(password)\r\nGET x\r\n\(large)"
                    + "AUTH bad\r\nSTRLEN x\r\nRESET\r\nSTRLEN x\r\nEXEC\r\n")
            let expected = [
                noAuth, wrongPass, noAuth, ok, "$-1\r\n", ok, wrongPass, ":100000\r\n",
                "+RESET\r\n", noAuth,
                "-EXECABORT Transaction discarded because of: \(noAuth.dropFirst())",
            ]
            for reply in expected { try await client.expectReply(is: reply) }
        }
    }

    @Test func `the same AUTH logs in again after RESET and after another user`() async throws {
        try await withPassword { cluster, admin in
            try await admin.expectInline("ACL SETUSER other on >\(password) +@all", is: ok)
            let client = try await cluster.nodes[0].client()
            for between in ["PING", "RESET", "AUTH other \(password)", "AUTH bad"] {
                try await client.expectInline("AUTH \(password)", is: ok)
                _ = try await client.askInline(between)
                try await client.expectInline("AUTH \(password)", is: ok)
                try await client.expectInline("ACL WHOAMI", is: "$7\r\ndefault\r\n")
            }
        }
    }

    @Test func `HELLO logs in, and changes nothing if that fails`() async throws {
        try await withPassword { cluster, admin in
            try await admin.setUser("app", "+@all")
            let client = try await cluster.nodes[0].client()
            try await client.expectInline("HELLO 3", begins: "-NOAUTH HELLO must be called with")
            try await client.expectInline("HELLO 3 AUTH app bad SETNAME m", is: wrongPass)
            try await admin.expectInline("CLIENT LIST ID 2", shows: "name= ")
            try await admin.expectInline("CLIENT LIST ID 2", shows: "user=default redir=-1 resp=2")
            try await client.expectInline("HELLO 3 AUTH app \(password) SETNAME n", begins: "%7")
            try await client.expectInline("CLIENT INFO", shows: "user=app redir=-1 resp=3")
            try await client.expectInline("ACL WHOAMI", is: "$3\r\napp\r\n")
            try await client.expectInline("MULTI", is: ok)
            try await client.expectInline("HELLO 2 AUTH default \(password)", is: "+QUEUED\r\n")
            try await client.expectInline("EXEC", shows: "-ERR AUTH is not allowed inside")
            try await client.expectInline("CLIENT INFO", shows: "user=app redir=-1 resp=3")
        }
    }

    @Test func `without a password AUTH answers as in Redis`() async throws {
        try await withNode { _, client in
            try await client.expectInline("AUTH x", begins: "-ERR AUTH <password> called without")
            try await client.expectInline("AUTH default x", is: ok)
            try await client.expectInline("AUTH other x", is: wrongPass)
            try await client.expectInline("AUTH a b c", is: "-ERR syntax error\r\n")
            try await client.expectInline("HELLO 3 AUTH default x", begins: "%7")
            try await client.expectInline("CONFIG SET requirepass \"\"", is: ok)
            try await client.expectInline("CONFIG SET requirepass x", shows: "cluster-secret-file")
        }
    }

    @Test func `after ten failures a host gets one guess a second`() async throws {
        try await withPassword { cluster, admin in
            let guesser = try await cluster.nodes[0].client()
            let start = ContinuousClock.now
            guesser.pour(String(repeating: "AUTH bad\r\n", count: 10_000))
            for _ in 0..<13 { try await guesser.expectReply(is: wrongPass) }
            #expect(start.duration(to: .now) > .milliseconds(2_700))
            #expect(!hasLoginLatency(cluster.nodes[0]))
            try await guesser.close()
            try await admin.setUser("app", "+ping")
            try await cluster.client(of: "app").expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `the right password waits for its turn, and is not refused`() async throws {
        try await withPassword { cluster, _ in
            let client = try await cluster.nodes[0].client()
            client.pour(String(repeating: "AUTH bad\r\n", count: 10) + "AUTH \(password)\r\n")
            for _ in 0..<10 { try await client.expectReply(is: wrongPass) }
            try await client.expectReply(is: ok)
            try await eventually("the wait counts as latency") { hasLoginLatency(cluster.nodes[0]) }
        }
    }

    private func hasLoginLatency(_ node: TestNode) -> Bool {
        node.control.published.latency.slowness?.causes.contains { $0.kind == .login } == true
    }

    @Test func `no reply and no record shows a password`() async throws {
        try await withPassword { cluster, admin in
            let client = try await cluster.nodes[0].client()
            var replies = ""
            for line in ["AUTH \(password) default", "HELLO 3 AUTH default my \(password)"] {
                replies += try await client.askInline(line)
            }
            for line in [
                "ACL SETUSER u <\(password)", "ACL SETUSER u (>\(password))",
                "ACL SETUSER u (+get >\(password) )", "ACL SETUSER u #\(password)",
                "CONFIG GET *", "CLIENT LIST", "ACL LOG", "ACL LIST", "INFO everything",
            ] {
                replies += try await admin.askInline(line)
            }
            #expect(replies.contains("(unknown)") && !replies.contains(password), "\(replies)")
        }
    }

    // MARK: requirepass

    @Test func `requirepass holds on every node, and open connections stay`() async throws {
        try await SecuredCluster.run(nodes: 2) { cluster, first in
            let second = try await cluster.nodes[1].client()
            try await second.expect("PING", is: "+PONG\r\n")
            for value in ["Old", "New"] {
                for client in [first, second] {
                    try await client.expect("CONFIG", "SET", "requirepass", value, is: ok)
                }
            }
            try await first.expect("CONFIG", "GET", "requirepass", shows: "(redacted)")
            try await first.expect("CONFIG", "SET", "requirepass", "(redacted)", is: ok)
            let client = try await cluster.nodes[1].client()
            let waiting = try await cluster.nodes[1].client()
            try await waiting.expect("PING", is: noAuth)
            for wrong in ["Old", "new"] { try await client.expect("AUTH", wrong, is: wrongPass) }
            try await client.expect("AUTH", "New", is: ok)
            try await client.expect("CONFIG", "SET", "requirepass", "", is: ok)
            try await waiting.expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `the bootstrap token and the password of imports are logins`() async throws {
        try await SecuredCluster.run { cluster, anonymous in
            let gate = cluster.nodes[0].control.published.access
            gate.setBootstrapTokens([SecretHash(hashing: password.utf8)])
            gate.setImportPasswords(["first", "second"])
            try await anonymous.waitForClose()
            let admin = try await cluster.client(of: "bootstrap")
            try await admin.expectInline("ACL SETUSER ember-import", shows: "is reserved")

            let writer = try await cluster.nodes[0].client()
            try await writer.expectInline("AUTH default second", is: wrongPass)
            try await writer.expectInline("AUTH ember-import second", is: ok)
            try await writer.expectInline("DEL k", is: ":0\r\n")
            // A large value comes in pieces.
            try await writer.expectInline("APPEND k piece", is: ":5\r\n")
            try await writer.expectInline("RPUSH list piece", is: ":1\r\n")
            try await writer.expectInline("MULTI", is: ok)
            try await writer.expectInline("EXEC", is: "*0\r\n")
            try await writer.expectInline("GET k", begins: "-NOPERM")
            try await writer.expectInline("MIGRATE h 1 k 0 1", begins: "-NOPERM")
            gate.setImportPasswords(["first"])
            try await writer.waitForClose()
        }
    }

    @Test func `a token with a lower role than its user is no password`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("ops", "~* +@all role=viewer")
            let token = Token(
                name: "t", user: "ops", role: .viewer, hash: SecretHash(hashing: "token".utf8),
                createdAt: 0, createdBy: "ops", expiresAt: nil)
            cluster.apply(.changeAccess(.createToken(token)))
            let client = try await cluster.nodes[0].client()
            try await client.expectInline("AUTH ops token", is: ok)
            try await admin.expectInline("ACL SETUSER ops role=admin", is: ok)
            try await client.waitForClose()
            try await admin.expectInline("AUTH ops token", is: wrongPass)
        }
    }

    // MARK: B42

    @Test func `the limits of an anonymous client hold behind RESET in a pipeline`() async throws {
        try await withPassword { _, admin in
            let eleven = ["DEL"] + Array(repeating: "k", count: 10)
            try await admin.send([eleven, ["RESET"], eleven].map(admin.request).joined())
            try await admin.expectReply(is: ":0\r\n")
            try await admin.expectReply(is: "+RESET\r\n")
            try await admin.expectReply(
                is: "-ERR Protocol error: unauthenticated multibulk length\r\n")
        }
    }

    @Test func `an anonymous client sends only small requests`() async throws {
        let long = String(repeating: "x", count: 16_000)
        try await withPassword { cluster, _ in
            for (request, error) in [
                ("*1000000\r\n", "unauthenticated multibulk length"),
                ("*11\r\n", "unauthenticated multibulk length"),
                ("*1\r\n$500000000\r\n", "unauthenticated bulk length"),
                ("*1\r\n$16385\r\n", "unauthenticated bulk length"),
                ("*2\r\n$16000\r\n\(long)\r\n$16000\r\n", "too big request"),
                (String(long.prefix(4_097)), "too big inline request"),
            ] {
                let client = try await cluster.nodes[0].client()
                try await client.send(request)
                try await client.expectReply(is: "-ERR Protocol error: \(error)\r\n")
                try await client.waitForClose()
            }
        }
    }

    @Test func `an anonymous client gets few replies`() async throws {
        try await withPassword { cluster, _ in
            let client = try await cluster.nodes[0].client(reads: false)
            client.pour(String(repeating: "PING\r\n", count: 1_000_000))
            let server = cluster.nodes[0].server
            let other = try await cluster.client(of: "default")
            try await other.wait { server.totals.commands > 900 && server.connections == 2 }
            #expect(server.totals.errorReplies < 1_200)
        }
    }

    @Test func `an anonymous client has little time, also after RESET`() async throws {
        try await withPassword(configure: { $0.authenticationTimeout = .milliseconds(200) }) {
            cluster, admin in
            let user = try await cluster.nodes[0].client()
            user.pour("AUTH \(password)\r\n")
            try await user.expectReply(is: ok)
            try await cluster.nodes[0].client().waitForClose()
            try await user.expect("PING", is: "+PONG\r\n")
            try await admin.expect("RESET", is: "+RESET\r\n")
            try await admin.waitForClose()
        }
    }

    @Test func `anonymous clients cannot take the last connections`() async throws {
        try await withPassword(configure: { $0.connectionLimit = 20 }) { cluster, admin in
            var anonymousClients: [RESPClient] = []
            for _ in 0..<40 {
                anonymousClients.append(try await cluster.nodes[0].client())
                try await anonymousClients.last?.expect("PING", is: noAuth)
            }
            try await anonymousClients[0].waitForClose()
            try await cluster.client(of: "default").expect("PING", is: "+PONG\r\n")
            try await admin.expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `an anonymous client makes room when users have most connections`() async throws {
        try await withPassword(configure: { $0.connectionLimit = 6 }) { cluster, _ in
            var clients: [RESPClient] = []
            for _ in 0..<3 { clients.append(try await cluster.client(of: "default")) }
            for _ in 0..<2 {
                clients.append(try await cluster.nodes[0].client())
                try await clients.last?.expect("PING", is: noAuth)
            }
            clients.append(try await cluster.client(of: "default"))
            try await clients[3].waitForClose()
            try await clients[4].expect("AUTH", password, is: ok)
            try await cluster.nodes[0].client().expectReply(
                is: "-ERR max number of clients reached\r\n")
            try await clients[0].expect("PING", is: "+PONG\r\n")
        }
    }

    /// Requests of the whole table with random arguments, some of them damaged.
    @Test func `no bytes of an anonymous client execute anything`() async throws {
        try await withPassword { cluster, admin in
            var random = SplitMix64(seed: 42)
            func below(_ bound: Int) -> Int { Int(random.next() % UInt64(bound)) }
            let names = ServerCommand.table.all.map(\.fullName).filter { $0 != "quit" }
            let words = ["k", "0", "3", "-1", "", "AUTH", "SETNAME", "nopass", "on", "\r\n", "*9"]
            let calls = cluster.nodes[0].control.calls.count
            let index = cluster.index
            var replyCount = 0
            for round in 0..<300 {
                let client = try await cluster.nodes[0].client()
                var bytes: [UInt8] = []
                for _ in 0..<20 {
                    let name = below(4) == 0 ? "hello|3|AUTH|u\(round)" : names[below(names.count)]
                    let request =
                        name.split(separator: "|").map(String.init)
                        + (0..<below(5)).map { _ in words[below(words.count)] }
                    // Ten failures of one user would slow the test down.
                    if name != "auth" { bytes += client.request(request).utf8 }
                }
                for _ in 0..<below(3) { bytes[below(bytes.count)] = UInt8(below(256)) }
                try await client.send(bytes)
                try? await client.closeOutput()
                while let reply = try? await client.reply() {
                    #expect(reply.hasPrefix("-") || reply == "+RESET\r\n", "round \(round)")
                    replyCount += 1
                }
            }
            #expect(replyCount > 2_000)
            #expect(cluster.nodes[0].control.calls.count == calls && cluster.index == index)
            try await admin.expect("DBSIZE", is: ":0\r\n")
        }
    }
}
