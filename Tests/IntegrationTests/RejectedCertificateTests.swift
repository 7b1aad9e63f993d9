import Foundation
import Glibc
import TestKit
import Testing

extension RealProcesses {
    @Suite struct RejectedCertificates {
        private static let rejected = "TLS: clients cannot connect with TLS"
        private static let accepted = "TLS: the certificate is valid for new connections"
        private let ca: CertificateAuthority

        init() throws { ca = try CertificateAuthority() }

        /// Nodes that speak only TLS, and read their files only on SIGHUP.
        private func withTLSNodes(
            _ count: Int, showing pair: CertificateAuthority.Pair, options: [String] = [],
            _ body: ([TestNode]) async throws -> Void
        ) async throws {
            let pair = try ca.install(pair)
            let files = [
                "--tls-cert-file", pair.certificate, "--tls-key-file", pair.key,
                "--tls-auto-reload-interval", "0",
            ]
            try await withFolder { folder in
                let base = try Ports.base(for: count)
                let nodes = (base..<base + count).map {
                    TestNode(port: $0, in: folder, options: files + options)
                }
                defer { nodes.forEach { $0.destroy() } }
                for node in nodes { try node.launch() }
                for node in nodes { try await expect(#""ok""#, in: "/readyz", of: node) }
                try await body(nodes)
            }
        }

        private func url(_ node: TestNode) -> String { "https://127.0.0.1:\(node.client.httpPort)" }

        private func emberctl(_ node: TestNode, _ words: String) async throws -> Output {
            let command = [Tool.built("emberctl")] + words.split(separator: " ").map(String.init)
            return try await run(command + ["-e", url(node), "--ca-file", ca.file])
        }

        private func get(_ path: String, of node: TestNode) async throws -> String {
            try await run(["curl", "-skf", url(node) + path]).text
        }

        private func expect(_ text: String, in path: String, of node: TestNode) async throws {
            try await eventually("\(path) has '\(text)': \(node.logText)") {
                try await get(path, of: node).contains(text)
            }
        }

        private func expectLog(_ text: String, of node: TestNode) async throws {
            try await eventually("the log has '\(text)': \(node.logText)") {
                node.logText.contains(text)
            }
        }

        private func renew(_ nodes: [TestNode], with pair: CertificateAuthority.Pair) throws {
            try ca.install(pair)
            for node in nodes { node.send(SIGHUP) }
        }

        /// The findings about certificates, as `severity code`.
        private func findings(at node: TestNode) async throws -> [String] {
            let json = try await JSON(Data(get("/v1/cluster/findings", of: node).utf8))
            return json["findings"].list
                .map { "\($0["severity"].string ?? "") \($0["code"].string ?? "")" }
                .filter { $0.contains("certificate") }
        }

        @Test func `an expired certificate is critical, and a node still restarts`() async throws {
            try await withTLSNodes(3, showing: ca.issue("node")) { nodes in
                let addresses = nodes.map(\.client.address).joined(separator: " ")
                let created = try await emberctl(
                    nodes[0], "cluster create \(addresses) --replicas-per-shard 0 --yes")
                try #require(created.succeeded, "\(created)")
                try await Cluster.wait(at: url(nodes[0]), ["--healthy", "--ca-file", ca.file])
                let backup = ca.folder + "/backup"
                #expect(try await emberctl(nodes[0], "backup create \(backup)").succeeded)

                try renew(nodes, with: ca.issue("node", seconds: -100..<8))
                try await eventually("each node has one finding") {
                    try await findings(at: nodes[0])
                        == Array(repeating: "critical certificate_rejected", count: 3)
                }
                try await expectLog(Self.rejected + ": the certificate expired at", of: nodes[0])
                try await expect(#"{check="certificate_accepted"} 0"#, in: "/metrics", of: nodes[0])
                try await expect(#""status":"ok""#, in: "/readyz", of: nodes[0])
                try await eventually("the cluster is not healthy") {
                    try await emberctl(nodes[0], "status --insecure").ending == .exited(3)
                }
                let refused = try await emberctl(nodes[0], "status")
                #expect(refused.errors.contains("the certificate expired at 20"), "\(refused)")
                let shown = try await emberctl(nodes[0], "findings --insecure")
                #expect(shown.text.contains("the certificate expired at 20"), "\(shown)")
                let restore = try await emberctl(nodes[0], "restore \(backup) --insecure --yes")
                #expect(restore.errors.contains("replace them first"), "\(restore)")

                _ = try await nodes[1].terminate()
                try nodes[1].launch()
                try await Cluster.wait(at: url(nodes[1]), ["--nodes", "3", "--insecure"])

                try renew(nodes, with: ca.issue("node"))
                try await Cluster.wait(at: url(nodes[1]), ["--healthy", "--ca-file", ca.file])
                try await eventually { try await findings(at: nodes[0]).isEmpty }
                try await expectLog(Self.accepted, of: nodes[0])
            }
        }

        @Test func `a renewal for another name is refused, until the node restarts`() async throws {
            try await withTLSNodes(1, showing: ca.issue("node")) { nodes in
                let node = nodes[0]
                let cause = "the certificate is not valid for 127.0.0.1"
                try renew(nodes, with: ca.issue("node", names: "DNS:other"))
                try await expectLog(cause, of: node)
                try await expect("\nember_tls_reload_failed 1", in: "/metrics", of: node)
                try await eventually {
                    try await findings(at: node) == ["warning certificate_expiring"]
                }
                #expect(try await emberctl(node, "findings").text.contains(cause))
                try await expectLog("a restart would load these files", of: node)
                try await expect(
                    "a restart would load these files", in: "/v1/cluster/findings", of: node)

                _ = try await node.terminate()
                try node.launch()
                try await expect(#""ok""#, in: "/readyz", of: node)
                try await eventually {
                    try await findings(at: node) == ["critical certificate_rejected"]
                }
                #expect(try await emberctl(node, "status").errors.contains(cause))
            }
        }

        /// Runs `emberctl rolling-restart`, and restarts the first `count` nodes that it names.
        ///
        /// - Parameter faulty: A certificate that only the restarting node gets to see.
        private func roll(
            _ nodes: [TestNode], count: Int, loading faulty: CertificateAuthority.Pair? = nil,
            _ options: [String]
        ) async throws -> Output {
            let file = try ca.write("ports")
            let command =
                [Tool.built("emberctl"), "rolling-restart", "--yes", "--insecure"]
                + ["-e", url(nodes[0]), "--timeout", "60s", "--exec", "echo $NODE_PORT >>\(file)"]
            async let output = run(command + options)
            for index in 0..<count {
                try await eventually("restart \(index + 1) is asked for") {
                    try Self.ports(in: file).count > index
                }
                let port = try Self.ports(in: file)[index]
                let node = try #require(nodes.first { $0.client.port == port })
                _ = try await node.terminate()
                if let faulty { try ca.install(faulty) }
                try node.launch()
                guard faulty != nil else { continue }
                try await expect(#"{check="certificate_accepted"} 0"#, in: "/metrics", of: node)
                try ca.install(ca.issue("node"))
            }
            let result = try await output
            #expect(try Self.ports(in: file).count == count, "\(result)")
            return result
        }

        private static func ports(in file: String) throws -> [Int] {
            try String(contentsOfFile: file, encoding: .utf8).split(separator: "\n")
                .compactMap { Int($0) }
        }

        private func createShard(of nodes: [TestNode]) async throws {
            let addresses = nodes.map(\.client.address).joined(separator: " ")
            let created = try await emberctl(
                nodes[0], "cluster create \(addresses) --replicas-per-shard 2 --yes")
            try #require(created.succeeded, "\(created)")
            try await Cluster.wait(at: url(nodes[0]), ["--healthy", "--ca-file", ca.file])
        }

        @Test func `a node with faulty files gets no window, even before a reload`() async throws {
            try await withTLSNodes(3, showing: ca.issue("node")) { nodes in
                try await createShard(of: nodes)
                try ca.install(ca.issue("node", key: "rsa:1024"))
                let address = nodes[2].client.address
                let start =
                    "maintenance start \(address) --override stops_serving --owner a -y --timeout"
                let blocked = try await emberctl(nodes[0], "maintenance check \(address)")
                #expect(blocked.text.contains("TLS files that it refuses"), "\(blocked)")
                #expect(try await !emberctl(nodes[0], "\(start) 2s").succeeded)

                try renew(nodes, with: ca.issue("node"))
                let granted = try await emberctl(nodes[0], "\(start) 60s")
                #expect(granted.succeeded, "\(granted)")
            }
        }

        @Test func `a rolling restart stops at a node that has loaded bad files`() async throws {
            try await withTLSNodes(3, showing: ca.issue("node")) { nodes in
                try await createShard(of: nodes)
                let faulty = try ca.issue("node", names: "DNS:other")
                let stopped = try await roll(nodes, count: 1, loading: faulty, [])
                #expect(stopped.ending == .exited(3), "\(stopped)")
                #expect(stopped.errors.contains("not valid for 127.0.0.1"), "\(stopped)")

                // The first node fails already, so only the second one stops this run.
                let again = try await roll(nodes, count: 2, loading: faulty, ["--resume"])
                #expect(again.ending == .exited(3), "\(again)")

                try renew(nodes, with: ca.issue("node"))
                let finished = try await roll(nodes, count: 2, ["--resume"])
                #expect(finished.succeeded, "\(finished)")
            }
        }

        @Test func `a renewal that is not valid yet is taken when it becomes valid`() async throws {
            try await withTLSNodes(1, showing: ca.issue("node")) { nodes in
                try renew(nodes, with: ca.issue("node", seconds: 8..<86_400))
                try await expectLog("the certificate is not valid until", of: nodes[0])
                try await expectLog("TLS certificates replaced", of: nodes[0])
                try await expect("\nember_tls_reload_failed 0", in: "/metrics", of: nodes[0])
                #expect(!nodes[0].logText.contains(Self.rejected))
            }
        }

        @Test func `an expired CA for clients, or an expired client, is named`() async throws {
            let expired = try CertificateAuthority(seconds: -100 ..< -10)
            let options = ["--tls-ca-cert-file", try ca.write("ca.crt", from: expired.file)]
            try await withTLSNodes(1, showing: ca.issue("node"), options: options) { nodes in
                func errors(as pair: CertificateAuthority.Pair) async throws -> String {
                    let files = "--cert-file \(pair.certificate) --key-file \(pair.key)"
                    return try await emberctl(nodes[0], "findings \(files)").errors
                }
                try await expectLog(
                    Self.rejected + ": the CA for client certificates", of: nodes[0])
                #expect(try await errors(as: expired.issue("app")).contains("CA for client"))

                try ca.write("ca.crt", from: ca.file)
                nodes[0].send(SIGHUP)
                try await expectLog(Self.accepted, of: nodes[0])
                #expect(try await errors(as: ca.issue("app")) == "")
                let old = try await errors(as: ca.issue("app", days: -1))
                #expect(old.contains("the client certificate expired at 20"))
            }
        }
    }
}
