import Foundation
import TestKit
import Testing

/// A client of `CHANGEDKEYS`.
private struct Feed {
    private(set) var origin = ""
    private(set) var position = "-"

    /// The names behind the position; nil if the primary does not have that position.
    mutating func drain(_ client: NodeClient) async throws -> Set<String>? {
        var names: Set<String> = []
        for _ in 0..<1_000 {
            let text = try await client.redis("--json", "CHANGEDKEYS", position)
            let reply = try JSON(Data(text.utf8))
            origin = try #require(reply[0].string, "\(text)")
            position = try #require(reply[1].string)
            names.formUnion(reply[5].list.flatMap { $0[1].list.compactMap(\.string) })
            if reply[2].int != 0 { return reply[2].int == 1 ? names : nil }
        }
        throw TestFailure("the feed has no end")
    }
}

extension RealProcesses {
    /// The feed of an export (see "One copier, in both directions" in KeyImport/DESIGN.md).
    @Suite struct ChangedKeys {
        @Test func `a feed continues after a kill of the primary, and a restart of all members`()
            async throws
        {
            try await withShard { nodes in
                var feed = Feed()
                #expect(try await feed.drain(nodes[0].client) == nil)
                let origin = feed.origin
                let refusal = try await nodes[1].client.redis("CHANGEDKEYS", feed.position)
                #expect(refusal.hasPrefix("TRYAGAIN "))
                let names = (0..<10_000).map { "key\($0)" }
                _ = try await run(
                    ["redis-cli", "-p", "\(nodes[0].client.port)", "--pipe"],
                    input: names.map { "SET \($0) v\r\n" }.joined() + "WAIT 2 30000\r\n")

                try await nodes[0].kill()
                var primary = try await currentPrimary(among: nodes[1...]).client
                #expect(try await primary.redis("SET", "brief", "v", "PX", "1") == "OK")
                #expect(try await feed.drain(primary) == Set(names + ["brief"]))
                #expect(try await primary.redis("PEXPIRE", "key1", "2000") == "1")
                #expect(try await feed.drain(primary)?.contains("key1") == true)
                try await eventually("the expiry is named") {
                    try await feed.drain(primary)?.contains("key1") == true
                }

                try await killAtOnce(nodes[1...])
                for node in nodes { try await node.start() }
                primary = try await currentPrimary(among: nodes).client
                _ = try await feed.drain(primary)
                #expect(feed.origin == origin)
            }
        }

        @Test func `a primary without replicas or disk answers while an export runs`() async throws
        {
            let target = try RedisServer(isCluster: false)
            defer { target.crash() }
            try await withNodes(1, options: ["--persistence", "none"]) { nodes in
                let client = nodes[0].client
                func answers() async throws -> Bool {
                    try await !client.redis("CHANGEDKEYS", "-").hasPrefix("TRYAGAIN ")
                }
                func beginExport() async throws -> String {
                    let body = #"{"target":"127.0.0.1:\#(target.port)"}"#
                    let reply = try await client.send(
                        "POST", "/v1/exports?override=loses_keys", body)
                    let id = try #require(reply.json["id"].string, "\(reply.text)")
                    try await eventually("it keeps a backlog") { try await answers() }
                    return id
                }
                try await Cluster.bootstrap([client])
                #expect(try await !answers())
                let id = try await beginExport()
                var feed = Feed()
                #expect(try await feed.drain(client) == nil)
                let origin = feed.origin
                #expect(try await client.redis("SET", "key", "v") == "OK")
                #expect(try await feed.drain(client) == ["key"])
                #expect(try await client.send("POST", "/v1/operations/\(id)/cancel").status < 300)
                try await eventually("it keeps none") { try await !answers() }

                try await eventually("the cluster knows that the shard has keys") {
                    nodes[0].logText.contains("report_keys")
                }
                try await nodes[0].kill()
                try await nodes[0].start()
                try await Cluster.wait([client])
                // A loss of keys blocks exports until an admin accepts it.
                let loss = try await eventually("the node shows the loss") {
                    try await finding("shard_restarted_empty", at: client)?["id"].string
                }
                let dismissal = try await client.send("DELETE", "/v1/cluster/findings/\(loss)")
                #expect(dismissal.status == 200, "\(dismissal.text)")
                _ = try await beginExport()
                #expect(try await feed.drain(client) == nil)
                #expect(feed.origin != origin)
            }
        }

        @Test func `only an admin who may read all keys gets names`() async throws {
            let token = "a+bootstrap+token+for+this+test+0123456789"
            try await withSecret("a+secret+for+this+test+0123456789") { secret, _ in
                try await withSecret(token) { _, tokenFile in
                    try await withFolder { folder in
                        let node = TestNode(
                            port: try Ports.base(for: 1), in: folder,
                            options: secret + ["--bootstrap-token-file", tokenFile])
                        defer { node.destroy() }
                        try await node.start()
                        try await Cluster.wait(at: node.client.url, ["--token-file", tokenFile])
                        try await checkRights(at: node.client, token: token)
                    }
                }
            }
        }

        private func checkRights(at client: NodeClient, token: String) async throws {
            // An admin passes the check, and then learns that no export runs.
            for (name, role, keys, answer) in [
                ("a", "operator", "~*", "NOPERM "), ("b", "admin", "~b:*", "NOPERM "),
                ("c", "admin", "~*", "TRYAGAIN "),
            ] {
                let body = """
                    {"role":"\(role)","rules":["\(keys)","+@all"],"passwords":["secret"]}
                    """
                let created = try await client.send(
                    "PUT", "/v1/users/\(name)", body, ["Authorization": "Bearer \(token)"])
                try #require(created.status < 300, "\(created.text)")
                let text = try await client.redis(
                    "--user", name, "--pass", "secret", "--no-auth-warning", "CHANGEDKEYS", "-")
                #expect(text.hasPrefix(answer), "\(text)")
            }
        }
    }
}
