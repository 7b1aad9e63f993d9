import ClusterService
import EmberCluster
import Keyspace
import Synchronization
import Testing

@testable import RESPAdapter

/// What streams to a client follows the rights of its present user.
@Suite struct StreamAccessTests {
    private let ok = "+OK\r\n"
    private let password = SecuredCluster.password
    private let everything = ">2\r\n$10\r\ninvalidate\r\n_\r\n"

    private func invalidation(of key: String) -> String {
        ">2\r\n$10\r\ninvalidate\r\n*1\r\n$\(key.utf8.count)\r\n\(key)\r\n"
    }

    private func client(of user: String, in cluster: SecuredCluster) async throws -> RESPClient {
        let client = try await cluster.client(of: user)
        try await client.expectInline("HELLO 3", begins: "%")
        return client
    }

    @Test(arguments: [
        ("MONITOR", "-monitor"), ("CLIENT TRACKING ON BCAST", "-client|tracking"),
        ("CLIENT TRACKING ON", "-client"), ("SUBSCRIBE c", "-subscribe"),
        ("PSUBSCRIBE __key*", "-@pubsub"), ("SSUBSCRIBE c", "resetchannels"),
    ])
    func `a stream ends with the right to it, and with a login that lacks it`(
        request: String, loss: String
    ) async throws {
        try await SecuredCluster.run { cluster, admin in
            for name in ["u", "peer"] { try await admin.setUser(name, "~* &* +@all -save") }
            try await admin.setUser("weak", "~* &* +@all \(loss)")
            func listener() async throws -> RESPClient {
                let client = try await client(of: "u", in: cluster)
                #expect(try await !client.askInline(request).hasPrefix("-"))
                return client
            }
            for login in ["AUTH weak \(password)", "HELLO 3 AUTH weak \(password)"] {
                let client = try await listener()
                #expect(try await !client.askInline(login).hasPrefix("-"))
                try await client.waitForClose()
            }
            let moved = try await listener()
            let idle = try await listener()
            moved.pour("AUTH peer \(password)\r\n")
            while try await moved.reply() != ok {}
            try await admin.expectInline("ACL SETUSER u \(loss)", is: ok)
            try await idle.waitForClose()
            try await admin.expectInline("CLIENT KILL USER peer", is: ":1\r\n")
        }
    }

    @Test func `invalidations name only the keys that the user has now`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("u", "~a* ~b* +@all")
            let client = try await client(of: "u", in: cluster)
            try await client.expectInline("CLIENT TRACKING ON BCAST", is: ok)
            for key in ["secret", "a1"] { try await admin.expectInline("SET \(key) v", is: ok) }
            try await client.expectReply(is: invalidation(of: "a1"))
            try await admin.expectInline("ACL SETUSER u resetkeys ~b*", is: ok)
            try await client.expectReply(is: everything)
            for key in ["a2", "b1"] { try await admin.expectInline("SET \(key) v", is: ok) }
            try await client.expectReply(is: invalidation(of: "b1"))
        }
    }

    @Test func `redirected invalidations need the rights of both connections`() async throws {
        try await SecuredCluster.run { cluster, admin in
            for name in ["u", "reader"] { try await admin.setUser(name, "~* +@all") }
            let source = try await client(of: "u", in: cluster)
            let target = try await client(of: "reader", in: cluster)
            let id = try await target.askInline("CLIENT ID").filter(\.isNumber)
            try await source.expectInline("CLIENT TRACKING ON BCAST REDIRECT \(id)", is: ok)
            try await admin.expectInline("SET a v", is: ok)
            try await target.expectReply(is: invalidation(of: "a"))

            try await admin.expectInline("ACL SETUSER reader -client", is: ok)
            try await target.expectInline("PING", is: "+PONG\r\n")
            try await admin.expectInline("SET b v", is: ok)
            #expect(try await source.reply().contains("tracking-redir-broken"))

            try await admin.expectInline("ACL SETUSER u -client", is: ok)
            try await source.waitForClose()
            try await admin.expectInline("ACL SETUSER reader +client", is: ok)
            try await admin.expectInline("SET c v", is: ok)
            try await target.expectInline("PING", is: "+PONG\r\n")
        }
    }

    /// The server is stopped from notifying its connections, as if their thread were slow.
    @Test func `nothing reaches a client before its connection hears of a revocation`() async throws
    {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("u", "~* +@all")
            let monitor = try await cluster.client(of: "u")
            let popper = try await cluster.client(of: "u")
            popper.pour("PING\r\nBLPOP q 0\r\n")
            try await popper.expectReply(is: "+PONG\r\n")
            try await monitor.expectInline("MONITOR", is: ok)
            cluster.nodes[0].server.context.access.stop()
            try await admin.expectInline("ACL SETUSER u -@all", is: ok)
            try await admin.expectInline("RPUSH q secret", is: ":1\r\n")
            #expect(try await popper.reply().hasPrefix("-NOPERM"))
            try await admin.expectInline("LLEN q", is: ":1\r\n")
            #expect(try await monitor.askInline("PING").hasPrefix("-NOPERM"))
        }
    }
}
