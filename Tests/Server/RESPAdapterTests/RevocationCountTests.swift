import ClusterService
import EmberCluster
import SecretHashing
import TestKit
import Testing

/// A node's preview of a change of users agrees with what the change then closes.
@Suite struct RevocationCountTests {
    private let first = SecretHash(hashing: SecuredCluster.password.utf8)
    private let second = SecretHash(hashing: "second".utf8)

    @Test(arguments: [
        ("off", [0, 1, 2, 3]), ("<second", [3]), ("<\(SecuredCluster.password)", [0, 1, 2]),
        ("resetchannels", [1]), ("-client|tracking", [2]), ("-get >third", []), ("nopass", []),
    ])
    func `the count is that of the connections that close`(rules: String, closed: [Int])
        async throws
    {
        try await SecuredCluster.run { cluster, admin in
            let published = cluster.nodes[0].control.published
            let counter = try #require(published.clients)
            // The user `wanted` shows what the rules make of `u`.
            try await admin.setUser("u", ">second ~* &* +@all")
            try await admin.setUser("wanted", ">second ~* &* +@all \(rules)")
            var clients: [RESPClient] = []
            for line in ["PING", "SUBSCRIBE c", "CLIENT TRACKING ON", "AUTH u second"] {
                let client = try await cluster.client(of: "u")
                #expect(try await !client.askInline(line).hasPrefix("-"))
                clients.append(client)
            }
            #expect(counter.countLogins(of: "u", with: [first, second]) == [3, 1])

            var user = try #require(published.access.table.user(named: "u"))
            let wanted = try #require(published.access.table.user(named: "wanted"))
            user.isEnabled = wanted.isEnabled
            user.needsNoPassword = wanted.needsNoPassword
            user.passwordHashes = wanted.passwordHashes
            user.rules = wanted.rules
            let table = try published.access.table(after: .setUsers([user]))
            try await eventually("the count is \(closed.count)") {
                await counter.countRevoked(by: table) == closed.count
            }
            for client in clients { #expect(try await client.askInline("PING") != "") }

            cluster.apply(.changeAccess(.setUsers([user])))
            for (position, client) in clients.enumerated() {
                if closed.contains(position) {
                    try await client.waitForClose()
                } else {
                    #expect(try await !client.askInline("PING").hasPrefix("-"))
                }
            }
        }
    }

    @Test func `a connection of default counts for its password, and outlives it`() async throws {
        try await SecuredCluster.run { cluster, admin in
            let published = cluster.nodes[0].control.published
            let counter = try #require(published.clients)
            try await admin.expectInline(
                "ACL SETUSER default >\(SecuredCluster.password)", begins: "+")
            let client = try await cluster.client(of: "default")
            try await client.expectInline("ACL SETUSER default >second", begins: "+OK")
            try await client.expectInline("PING", is: "+PONG\r\n")
            #expect(counter.countLogins(of: "default", with: [first, second]) == [1, 0])

            var user = try #require(published.access.table.user(named: "default"))
            user.passwordHashes = [second]
            let table = try published.access.table(after: .setUsers([user]))
            try await eventually("nothing closes") { await counter.countRevoked(by: table) == 0 }
        }
    }
}
