import Foundation
import TestKit
import Testing

extension RealProcesses {
    @Suite struct TLSCluster {
        private let ca: CertificateAuthority
        private let pair: CertificateAuthority.Pair
        /// Both `ember-node` and `redis-server` take them. They require client certificates.
        private let files: [String]

        init() throws {
            ca = try CertificateAuthority()
            pair = try ca.install(ca.issue("node", names: "IP:127.0.0.1"))
            files = [
                "--tls-cert-file", pair.certificate, "--tls-key-file", pair.key,
                "--tls-ca-cert-file", ca.file,
            ]
        }

        private var credentials: [String] {
            ["--cacert", ca.file, "--cert", pair.certificate, "--key", pair.key]
        }

        private func redis(_ port: Int, _ words: String) async throws -> String {
            let words = words.split(separator: " ").map(String.init)
            return try await run(["redis-cli", "--tls", "-p", "\(port)"] + credentials + words).line
        }

        private func api(_ port: Int, _ path: String, _ body: String? = nil) async throws -> String
        {
            let url = "https://127.0.0.1:\(port + 1_000)\(path)"
            let sent = body.map { ["--json", $0] } ?? []
            return try await run(["curl", "-s", url] + credentials + sent).text
        }

        /// Blank nodes that speak only TLS.
        private func withTLSNodes(_ count: Int, _ body: ([TestNode]) async throws -> Void)
            async throws
        {
            try await withFolder { folder in
                let base = try Ports.base(for: count)
                let nodes = (base..<base + count).map {
                    TestNode(port: $0, in: folder, options: files)
                }
                defer { nodes.forEach { $0.destroy() } }
                for node in nodes { try node.launch() }
                for node in nodes { try await waitForCluster(at: node.client.port) }
                try await body(nodes)
            }
        }

        /// - Parameter port: The Redis port with TLS of any member.
        private func waitForCluster(at port: Int, _ flags: String...) async throws {
            let url = "https://127.0.0.1:\(port + 1_000)"
            let login = [
                "--ca-file", ca.file, "--cert-file", pair.certificate, "--key-file",
                pair.key,
            ]
            try await Cluster.wait(at: url, login + flags)
            // A probe needs no client certificate.
            let probe = try await run(["curl", "-sf", "--cacert", ca.file, url + "/readyz"])
            #expect(probe.succeeded, "\(probe)")
        }

        @Test func `redis-cli forms and reshards a cluster that speaks only TLS`() async throws {
            try await withTLSNodes(3) { nodes in
                let ports = nodes.map(\.client.port)
                let addresses = nodes.map(\.client.address).joined(separator: " ")
                let created = try await redis(
                    ports[0], "--cluster create \(addresses) --cluster-yes")
                try #require(created.contains("All 16384 slots covered"), "\(created)")
                try await waitForCluster(at: ports[0], "--healthy")
                #expect(try await redis(ports[2], "-c SET {06S}k v") == "OK")
                let from = try await redis(ports[0], "CLUSTER MYID")
                let to = try await redis(ports[1], "CLUSTER MYID")
                let moved = try await redis(
                    ports[0],
                    "--cluster reshard \(nodes[0].client.address) --cluster-from \(from) "
                        + "--cluster-to \(to) --cluster-slots 1 --cluster-yes")
                #expect(try await redis(ports[1], "GET {06S}k") == "v", "\(moved)")
                let copy = try await redis(ports[1], "--rdb -")
                #expect(copy.contains("{06S}k"))
                #expect(try await nodes[0].client.redis("PING") != "PONG")
                let metrics = try await api(ports[0], "/metrics")
                #expect(metrics.contains("# TYPE ember_tls_certificate_expires_in_seconds "))
                #expect(
                    try await api(ports[0], "/v1/topology").contains(
                        "\"resp_tls_port\":\(ports[2])"))
            }
        }

        @Test func `keys come and go over TLS, and only with the right name`() async throws {
            let there = try Ports.base(for: 1) + 500
            let server = try RedisServer(
                isCluster: false, options: files + ["--tls-port", "\(there)"])
            defer { withExtendedLifetime(server) {} }
            #expect(try await redis(there, "MSET a 1 b 2") == "OK")
            try await withTLSNodes(1) { nodes in
                let here = nodes[0].client.port
                #expect(try await redis(here, "CLUSTER ADDSLOTSRANGE 0 16383") == "OK")
                let refusal = try await api(
                    here, Self.imports + "?dry_run=true",
                    #"{"source":"localhost:\#(there)","tls":true}"#)
                #expect(refusal.contains("certificate is not valid for localhost"), "\(refusal)")
                let begun = try await api(
                    here, Self.imports, #"{"source":"127.0.0.1:\#(there)","tls":true}"#)
                let id = try JSON(Data(begun.utf8))["id"].string ?? begun
                try await eventually("the import follows its source") {
                    try await api(here, "/v1/operations/\(id)").contains(#""phase":"following""#)
                }
                #expect(try await redis(here, "DBSIZE") == "2")
                #expect(try await redis(there, "SET c 3") == "OK")
                let url = "https://127.0.0.1:\(here + 1_000)/v1/operations/\(id)/cutover?wait=30s"
                let cutover = try await run(["curl", "-s", "-XPOST", url] + credentials)
                #expect(cutover.text.contains("succeeded"), "\(cutover)")
                #expect(try await redis(here, "GET c") == "3")

                #expect(try await redis(there, "CLIENT UNPAUSE") == "OK")
                #expect(try await redis(here, "SET d 4") == "OK")
                let refused = try await redis(here, "MIGRATE localhost \(there) d 0 30000")
                #expect(refused.contains("certificate is not valid for localhost"), "\(refused)")
                #expect(try await redis(here, "MIGRATE 127.0.0.1 \(there) d 0 30000") == "OK")
                #expect(try await redis(there, "GET d") == "4")
            }
        }

        /// Opens a slot of the second node, and asks for a key that it lacks.
        private func expectAskOfOwnKind(_ nodes: [TestNode]) async throws {
            let source = nodes[1].client
            let target = nodes[0].client
            let from = try await source.id
            let to = try await target.id
            #expect(
                try await target.redis("CLUSTER", "SETSLOT", "15495", "IMPORTING", from) == "OK")
            #expect(try await source.redis("CLUSTER", "SETSLOT", "15495", "MIGRATING", to) == "OK")
            #expect(try await source.redis("GET", "{a}b") == "ASK 15495 \(target.address)")
            let redirect = try await redis(source.port + 500, "GET {a}b")
            #expect(redirect == "ASK 15495 127.0.0.1:\(target.port + 500)")
            #expect(try await source.redis("CLUSTER", "SETSLOT", "15495", "STABLE") == "OK")
        }

        private static let imports = "/v1/imports"

        @Test func `a running cluster changes to TLS node by node, and follows its files`()
            async throws
        {
            try await withNodes(2) { nodes in
                let ports = nodes.map(\.client.port)
                try await Cluster.bootstrap(nodes.map(\.client))
                #expect(try await nodes[0].client.redisCluster("SET", "a", "1") == "OK")
                func expectRedirect(to port: Int, _ ask: () async throws -> String) async throws {
                    try await eventually(
                        "MOVED to \(port)",
                        holds: { try await ask() == "MOVED 15495 127.0.0.1:\(port)" })
                }
                for round in 1...2 {
                    for (node, port) in zip(nodes, ports) {
                        _ = try await node.terminate()
                        // In the second round the plain ports close, as in Redis.
                        try node.launch(
                            with: files + [
                                "--tls-port", "\(port + 500)", "--http-tls-port", "\(port + 1_500)",
                                "--port", round == 1 ? "\(port)" : "0",
                                "--http-port", round == 1 ? "\(port + 1_000)" : "0",
                                "--bus-port", "\(port + 10_000)", "--tls-auto-reload-interval", "1",
                            ])
                        try await waitForCluster(at: port + 500)
                    }
                    try await expectRedirect(to: ports[1] + 500) {
                        try await redis(ports[0] + 500, "GET a")
                    }
                    guard round == 1 else { continue }
                    try await expectRedirect(to: ports[1]) {
                        try await nodes[0].client.redis("GET", "a")
                    }
                    try await expectAskOfOwnKind(nodes)
                }
                #expect(try await redis(ports[0] + 500, "-c GET a") == "1")
                try ca.install(ca.issue("node"))
                try await eventually(
                    "the node polls its files",
                    holds: {
                        try await api(ports[0] + 500, "/metrics").contains(
                            "ember_tls_reloads_total 1")
                    })
            }
        }
    }
}
