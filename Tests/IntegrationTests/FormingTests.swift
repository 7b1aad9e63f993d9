import Foundation
import TestKit
import Testing

extension RealProcesses {
    /// Four founders with a secret, a bootstrap token and TLS, which know each other by a name.
    @Suite struct Forming {
        private static let token = "forming-0123456789abcdef0123456789abcdef"
        private let ca: CertificateAuthority

        init() throws { ca = try CertificateAuthority() }

        private func options(base: Int, in folder: String) throws -> [String] {
            let pair = try ca.install(ca.issue("node", names: "DNS:localhost"))
            for (name, text) in ["secret": String(Self.token.reversed()), "token": Self.token] {
                _ = FileManager.default.createFile(
                    atPath: "\(folder)/\(name)", contents: Data(text.utf8),
                    attributes: [.posixPermissions: 0o600])
            }
            return [
                "--founders", (base..<base + 4).map { "localhost:\($0)" }.joined(separator: ","),
                "--replicas-per-shard", "1", "--announce-host", "localhost",
                "--cluster-secret-file", "\(folder)/secret",
                "--bootstrap-token-file", "\(folder)/token",
                "--tls-cert-file", pair.certificate, "--tls-key-file", pair.key,
            ]
        }

        private func get(_ path: String, of node: TestNode) async throws -> String {
            try await run([
                "curl", "-s", "-w", " %{http_code}", "--cacert", ca.file,
                "--oauth2-bearer", Self.token, "https://localhost:\(node.client.httpPort)\(path)",
            ]).text
        }

        private func redis(_ node: TestNode, _ words: String...) async throws -> String {
            try await run(
                ["redis-cli", "--tls", "--cacert", ca.file, "-h", "localhost", "-c"]
                    + ["--user", "bootstrap", "--pass", Self.token, "--no-auth-warning"]
                    + ["-p", "\(node.client.port)"] + words
            ).line
        }

        private func expect(_ text: String, in path: String, of node: TestNode) async throws {
            try await eventually(
                "\(path) has '\(text)': \(node.logText)",
                holds: { try await get(path, of: node).contains(text) })
        }

        private func waitForCluster(of node: TestNode, in folder: String) async throws {
            let login = ["--ca-file", ca.file, "--token-file", folder + "/token"]
            try await Cluster.wait(
                at: "https://localhost:\(node.client.httpPort)",
                ["--healthy", "--nodes", "4"] + login)
        }

        @Test func `founders that all restart at new addresses find each other`() async throws {
            try await withFolder { folder in
                let base = try Ports.base(for: 6)
                func nodes(from first: Int) -> [TestNode] {
                    let ports = first..<first + 3
                    let list = ports.map { "127.0.0.1:\($0)" }.joined(separator: ",")
                    let options = ["--founders", list, "--replicas-per-shard", "0"]
                    return ports.map { TestNode(port: $0, in: folder, options: options) }
                }
                let old = nodes(from: base)
                let new = nodes(from: base + 3)
                defer { (old + new).forEach { $0.destroy() } }
                for node in old { try node.launch() }
                for node in old { try await waitForThreeNodes(at: node) }
                let keys = ["a", "b", "c"]
                for key in keys { #expect(try await plain(old[0], "SET", key, key) == "OK") }
                for node in old { try await node.kill() }
                for (former, node) in zip(old, new) {
                    try FileManager.default.moveItem(atPath: former.data, toPath: node.data)
                    try node.launch()
                }
                for node in new { try await waitForThreeNodes(at: node) }
                for key in keys {
                    try await eventually(
                        "\(key) is served", holds: { try await plain(new[0], "GET", key) == key })
                }
            }
        }

        private func plain(_ node: TestNode, _ words: String...) async throws -> String {
            try await run(["redis-cli", "-c", "-p", "\(node.client.port)"] + words).line
        }

        private func waitForThreeNodes(at node: TestNode) async throws {
            try await Cluster.wait(at: "127.0.0.1:\(node.client.httpPort)", ["--nodes", "3"])
        }

        @Test func `secured founders form, and a wiped one goes back to its shard`() async throws {
            try await withFolder { folder in
                let base = try Ports.base(for: 4)
                let options = try options(base: base, in: folder)
                let nodes = (base..<base + 4).map {
                    TestNode(port: $0, in: folder, options: options)
                }
                defer { nodes.forEach { $0.destroy() } }
                for node in nodes.dropFirst() { try node.launch() }
                let silence = "founder localhost:\(base) is not responding"
                for path in ["/readyz", "/v1/cluster", "/v1/cluster/findings"] {
                    try await expect(silence, in: path, of: nodes[1])
                }
                #expect(try await get("/readyz", of: nodes[1]).hasSuffix(" 503"))
                try await eventually("a log line", holds: { nodes[1].logText.contains(silence) })

                try nodes[0].launch()
                try await waitForCluster(of: nodes[0], in: folder)
                try await expect(#""shape":"auto""#, in: "/v1/cluster/spec", of: nodes[0])
                // The first node is the coordinator, and the primary of this key's slot.
                let key = "{06S}k"
                #expect(try await redis(nodes[0], "SET", key, "v") == "OK")
                try await waitForCluster(of: nodes[0], in: folder)
                var counts: [String] = []
                for node in nodes { counts.append(try await redis(node, "DBSIZE")) }
                #expect(counts.sorted() == ["0", "0", "1", "1"])
                let shard = try await redis(nodes[0], "CLUSTER", "MYSHARDID")

                try await nodes[0].kill()
                try FileManager.default.removeItem(atPath: nodes[0].data)
                try nodes[0].launch()
                // A rolling replacement needs this probe to fail until the node has its role.
                try await eventually("the node is ready: \(nodes[0].logText)") {
                    try await get("/readyz", of: nodes[0]).hasSuffix(" 200")
                }
                #expect(try await redis(nodes[0], "CLUSTER", "MYSHARDID") == shard)
                #expect(try await redis(nodes[0], "ROLE").hasPrefix("slave"))
                try await waitForCluster(of: nodes[0], in: folder)
                #expect(try await redis(nodes[0], "GET", key) == "v")
                let members = try await redis(nodes[0], "CLUSTER", "NODES").split(separator: "\n")
                #expect(members.count == 4)
            }
        }
    }
}
