import Foundation
import TestKit
import Testing

extension RealProcesses {
    /// Tools and libraries work with the users that `deploy/docs/acl.md` shows.
    @Suite struct SecuredClients {
        private static let token = "ember_0123456789abcdefghijklmnopqrstuvwxyzABCDEFG"
        private static let password = "s3cret-word"

        @Test func `a cluster that is closed from its start is formed, resharded and used`()
            async throws
        {
            try await withClosedNodes(3) { nodes in
                let clients = nodes.map(\.client)
                let entry = clients[0].address
                try await tool(
                    as: "bootstrap", Self.token,
                    ["create"] + clients.map(\.address) + ["--cluster-yes"])
                try await wait(at: clients[0], "--healthy", "--nodes", "3")
                for name in ["shop", "tool"] {
                    let rules = try Self.rules(of: name)
                    for client in clients {
                        let words = ["acl", "setuser", name, "on", ">\(Self.password)"] + rules
                        #expect(try await admin(client, words) == "OK")
                    }
                }
                try await useLibraries(at: clients[0])

                // The first node has another name here than the one that it announces.
                let source = try await admin(clients[1], ["cluster", "myid"])
                let target = try await admin(clients[0], ["cluster", "myid"])
                let before = try await admin(clients[0], ["dbsize"])
                try await tool(
                    as: "tool", Self.password,
                    [
                        "reshard", "localhost:\(clients[0].port)", "--cluster-from", source,
                        "--cluster-to", target, "--cluster-slots", "22", "--cluster-yes",
                    ])
                try await wait(at: clients[0])
                #expect(try await admin(clients[0], ["dbsize"]) != before)
                let check = try await tool(as: "tool", Self.password, ["check", entry])
                #expect(check.contains("2000 keys in 3 masters"))

                try await importKeys(into: clients)
                for node in nodes {
                    #expect(!node.logText.contains(Self.password))
                    #expect(!node.logText.contains(Self.token))
                }
            }
        }

        /// B42
        @Test func `a thousand hostile clients take little memory`() async throws {
            try await withClosedNodes(1) { nodes in
                let script = try await runPython(
                    "attacks", ["resp", "\(nodes[0].client.port)", Self.token])
                let megabytes = try #require(Int(script.line), "\(script)")
                #expect(megabytes <= 50)
                print("anonymous clients: \(megabytes) MB")
            }
        }

        /// B46
        @Test func `the exporter is refused nothing`() async throws {
            try await withClosedNodes(1) { nodes in
                let client = nodes[0].client
                let port = try Ports.base(for: 1)
                let words = ["acl", "setuser", "exporter", "on", ">\(Self.password)"]
                let made = try await admin(client, words + Self.rules(of: "exporter"))
                #expect(made == "OK")
                let null = try #require(FileHandle(forWritingAtPath: "/dev/null"))
                let exporter = try ChildProcess(
                    [
                        "prometheus-redis-exporter", "-web.listen-address", "127.0.0.1:\(port)",
                        "-redis.addr", client.address, "-redis.user", "exporter", "-redis.password",
                        Self.password,
                    ], in: "/", output: null, errors: null)
                defer { exporter.destroy() }
                try await eventually(
                    "a scrape",
                    holds: {
                        try await run(["curl", "-sf", "127.0.0.1:\(port)/metrics"]).text
                            .contains("\nredis_up 1\n")
                    })
                #expect(try await admin(client, ["acl", "log"]) == "")
            }
        }

        // MARK: Steps

        /// B46
        private func useLibraries(at client: NodeClient) async throws {
            let script = try await run(
                [Environment.python, "-c", Self.libraries, "\(client.port)", Self.password])
            #expect(script.succeeded, "\(script)")
            let login = ["--user", "shop", "--pass", Self.password, "--no-auth-warning"]
            for key in ["shop:1", "shop:2", "shop:3"] {
                let command = ["redis-cli", "-c", "-p", "\(client.port)"] + login + ["get", key]
                #expect(try await run(command).line == "v")
            }
        }

        /// The import has no credentials of a client.
        private func importKeys(into clients: [NodeClient]) async throws {
            let redis = try RedisServer(isCluster: false)
            _ = try redis.replies(
                to: (0..<100).map { ["SET", "\($0)", "v"].map { Array($0.utf8) } })
            for client in clients { #expect(try await admin(client, ["flushall"]) == "OK") }
            let started = try await clients[0].send(
                "POST", "/v1/imports", #"{"source":"127.0.0.1:\#(redis.port)"}"#,
                ["Authorization": "Bearer \(Self.token)"])
            try #require(started.status == 202, "\(started.text)")
            try await eventually(
                "the keys have arrived",
                holds: {
                    var count = 0
                    for client in clients { count += Int(try await admin(client, ["dbsize"])) ?? 0 }
                    return count == 100
                })
        }

        private func withClosedNodes(
            _ count: Int, _ body: ([TestNode]) async throws -> Void
        ) async throws {
            try await withFolder { folder in
                var options: [String] = []
                for name in ["cluster-secret", "bootstrap-token"] {
                    let text = name == "cluster-secret" ? "0123456789abcdefghijklmn" : Self.token
                    _ = FileManager.default.createFile(
                        atPath: "\(folder)/\(name)", contents: Data(text.utf8),
                        attributes: [.posixPermissions: 0o600])
                    options += ["--\(name)-file", "\(folder)/\(name)"]
                }
                let base = try Ports.base(for: count)
                let nodes = (base..<base + count).map {
                    TestNode(port: $0, in: folder, options: options)
                }
                defer { nodes.forEach { $0.destroy() } }
                for node in nodes {
                    try await node.start()
                    try await wait(at: node.client)
                    #expect(try await node.client.redis("ping").hasPrefix("NOAUTH"))
                }
                try await body(nodes)
            }
        }

        private func wait(at client: NodeClient, _ flags: String...) async throws {
            try await Cluster.wait(
                at: client.url, flags, under: ["env", "EMBER_TOKEN=\(Self.token)"])
        }

        private func admin(_ client: NodeClient, _ words: [String]) async throws -> String {
            let login = ["--user", "bootstrap", "--pass", Self.token, "--no-auth-warning"]
            return try await run(["redis-cli", "-p", "\(client.port)"] + login + words).line
        }

        @discardableResult
        private func tool(
            as user: String, _ password: String, _ arguments: [String]
        ) async throws -> String {
            let output = try await run(
                ["redis-cli", "--user", user, "--pass", password, "--cluster"] + arguments)
            guard output.succeeded, !output.text.contains("NOPERM") else {
                throw TestFailure("\(output)")
            }
            return output.text
        }

        /// The rules that the manual gives the user, without its password.
        private static func rules(of name: String) throws -> [String] {
            let path = Repository.root + "/deploy/docs/acl.md"
            let page = try String(contentsOfFile: path, encoding: .utf8).replacing("\\\n", with: "")
            let line = try #require(
                page.split(separator: "\n").first { $0.contains("setuser \(name) on") })
            return line.replacing("'", with: "").split(separator: " ").map(String.init)
                .filter { "+-~%".contains($0.prefix(1)) || $0.hasPrefix("role=") }
        }

        private static let libraries = """
            import asyncio, sys, redis
            from glide import (
                GlideClusterClient, GlideClusterClientConfiguration, NodeAddress, ServerCredentials,
                AdvancedGlideClusterClientConfiguration as Advanced)

            port, password = int(sys.argv[1]), sys.argv[2]
            for protocol in (2, 3):
                client = redis.RedisCluster(
                    "127.0.0.1", port, username="shop", password=password, protocol=protocol)
                pipeline = client.pipeline()
                for number in range(2000):
                    pipeline.set(f"shop:{number}", "v")
                assert all(pipeline.execute())
                try:
                    client.get("other")
                    sys.exit("a key of somebody else was read")
                except redis.exceptions.NoPermissionError:
                    pass

            async def main():
                settings = GlideClusterClientConfiguration(
                    [NodeAddress("127.0.0.1", port)], request_timeout=30_000,
                    credentials=ServerCredentials(password, "shop"),
                    advanced_config=Advanced(connection_timeout=30_000))
                client = await GlideClusterClient.create(settings)
                assert await client.mget(["shop:1", "shop:2", "shop:3"]) == [b"v"] * 3

            asyncio.run(main())
            """
    }
}
