import TestKit
import Testing

@Suite struct ACLCommandTests {
    private let ok = "+OK\r\n"

    @Test(.enabled(if: RedisServer.isVersion70, "it needs Redis 7.0"), arguments: ["2", "3"])
    func `the replies are those of redis-server`(version: String) async throws {
        let lines = [
            "ACL LIST", "ACL GETUSER default", "ACL GETUSER none", "ACL WHOAMI", "ACL SETUSER new",
            "ACL GETUSER new", "ACL SETUSER u on >a >b <a %R~a %W~a ~b* &x -@all +get (+set ~x)",
            "ACL GETUSER u", "ACL LIST", "ACL USERS", "ACL SETUSER u off +nosuch", "ACL GETUSER u",
            "ACL SETUSER u (+get ~x", "ACL SETUSER u nopass clearselectors allkeys", "ACL LIST",
            "ACL SETUSER u ~a", "ACL DRYRUN u get", "ACL DRYRUN u nosuch", "ACL DRYRUN none get a",
            "ACL DRYRUN u config nosuch", "ACL DRYRUN u config", "ACL DRYRUN u config set a b",
            "ACL DRYRUN u auth x", "ACL DELUSER u new none", "ACL DELUSER default", "ACL CAT x",
            "ACL CAT a b", "ACL GENPASS 0", "ACL GENPASS 4097", "ACL GENPASS x", "ACL GENPASS 1 2",
            "ACL LOG", "ACL LOG x", "ACL LOG -1", "ACL LOG 1 2", "ACL LOG RESET", "ACL NOSUCH",
            "AUTH", "AUTH x", "AUTH default x", "AUTH a b c", "AUTH u b",
        ]
        let redis = try RedisServer()
        _ = try redis.replies(to: [["HELLO", version].map { Array($0.utf8) }])
        try await SecuredCluster.run { _, client in
            _ = try await client.ask("HELLO", version)
            for line in lines {
                let words = line.split(separator: " ").map { Array($0.utf8) }
                let expected = String(decoding: try redis.replies(to: [words]), as: UTF8.self)
                #expect(try await client.askInline(line) == expected, "\(line)")
            }
        }
    }

    @Test(arguments: [
        "on >new <\(SecuredCluster.password)", "~a* allkeys &a allchannels", "(+get ~a) (+set ~b)",
        "+get -@read +config|get +select|0", "reset on >new +@all role=operator",
    ])
    func `the same SETUSER gets OK from every node, and is one change`(rules: String) async throws {
        try await SecuredCluster.run(nodes: 3) { cluster, admin in
            try await admin.setUser("u", "")
            let index = cluster.index
            for node in cluster.nodes {
                try await node.client().expectInline("ACL SETUSER u \(rules)", is: ok)
            }
            #expect(cluster.index == index + 1)
            try await admin.expectInline("ACL SETUSER u <mistyped", shows: "does not exist")
        }
    }

    @Test func `only an admin sees hashes, and reset keeps the role`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("u", "role=operator")
            try await admin.setUser("u", "+acl")
            try await admin.expectInline("ACL LIST", shows: "user u on role=operator #")
            try await admin.expectInline("ACL SETUSER u role=root", shows: "valid roles are")
            let user = try await cluster.client(of: "u")
            try await user.expectInline("ACL LIST", shows: "user u on role=operator resetchannels")
            try await user.expectInline("ACL GETUSER u", shows: "passwords\r\n*0\r\n")
        }
    }

    @Test func `restricting an open default takes its role, unless the request names one`()
        async throws
    {
        try await SecuredCluster.run { cluster, anonymous in
            try await anonymous.setUser("root", "+@all role=admin")
            let root = try await cluster.client(of: "root")
            for (rules, shown) in [
                ("reset on nopass +ping", "on nopass role=none"),
                ("+echo role=admin", "on nopass role=admin"),
                (">word -echo", "on role=admin"), ("nopass", "on nopass role=none"),
            ] {
                try await root.expectInline("ACL SETUSER default \(rules)", is: ok)
                try await root.expectInline("ACL LIST", shows: "user default \(shown) ")
            }
        }
    }

    @Test func `the log groups refusals, shows the latest first, and stays small`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("u", "+get")
            let user = try await cluster.client(of: "u")
            for line in ["GET k", "AUTH u wrong", "PING", "GET k"] {
                try await user.expectInline(line, begins: "-")
            }
            let words = try await admin.ask("ACL", "LOG").split(separator: "\r\n")
                .filter { !$0.hasPrefix("$") }
            func column(_ name: Substring) -> [Substring] {
                words.indices.filter { words[$0] == name }.map { words[$0 + 1] }
            }
            #expect(column("count") == [":2", ":1", ":1"])
            #expect(column("reason") == ["key", "command", "auth"])
            #expect(column("object") == ["k", "ping", "AUTH"])
            #expect(column("client-info").allSatisfy { $0.contains(" user=u ") })
            for number in 0..<200 { try await user.expectInline("GET \(number)", begins: "-") }
            try await admin.expectInline("ACL LOG 1000", begins: "*128\r\n")
            try await admin.expectInline("ACL LOG RESET", is: ok)
            try await admin.expectInline("ACL LOG", is: "*0\r\n")
        }
    }

    @Test func `the other subcommands answer`() async throws {
        try await withNode { _, client in
            let password = try await client.ask("ACL", "GENPASS")
            #expect(password.hasPrefix("$64\r\n") && password.count(where: \.isHexDigit) == 66)
            #expect(try await client.ask("ACL", "GENPASS") != password)
            try await client.expectInline("ACL GENPASS 5", begins: "$2\r\n")
            try await client.expectInline("ACL CAT", begins: "*22\r\n$8\r\nkeyspace")
            try await client.expectInline("ACL CAT Transaction", begins: "*5\r\n$5\r\nmulti")
            try await client.expectInline("ACL CAT handshake", shows: "command|docs")
            try await client.expectInline("ACL SAVE", is: ok)
            try await client.expectInline("ACL LOAD", begins: "-ERR There is no ACL file")
            try await client.expectInline("ACL HELP", shows: "role=")
            try await client.expect("ACL", "SETUSER", "a b", begins: "-ERR Usernames can't")
        }
    }
}
