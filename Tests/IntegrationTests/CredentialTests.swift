import Foundation
import Glibc
import TestKit
import Testing

extension RealProcesses {
    /// Tokens on real nodes. `deploy/docs/security.md` is a test too.
    @Suite struct Credentials {
        private static let bootstrap = "bootstrap-0123456789abcdef"
        private static let password = "the-password-of-app"

        private func bearer(_ token: String) -> [String: String] {
            ["Authorization": "Bearer \(token)"]
        }

        private func write(_ text: String, to file: String) {
            _ = FileManager.default.createFile(
                atPath: file, contents: Data(text.utf8), attributes: [.posixPermissions: 0o600])
        }

        private func status(_ node: TestNode, as token: String?) async throws -> Int {
            try await node.client.get("/v1/whoami", token.map(bearer) ?? [:]).status
        }

        /// Starts the node, and checks that no anonymous client is served before it knows its
        /// users.
        private func start(_ node: TestNode) async throws {
            try node.launch()
            try await eventually("node \(node.client.port) knows its users") { () -> Bool? in
                let code = try await status(node, as: nil)
                #expect(code == 401 || code == 503)
                return code == 401 ? true : nil
            }
        }

        @discardableResult
        private func call(
            _ node: TestNode, _ method: String, _ target: String, _ body: String? = nil
        ) async throws -> JSON {
            let reply = try await node.client.send(method, target, body, bearer(Self.bootstrap))
            guard reply.status < 300 else { throw TestFailure(reply.text) }
            return try reply.json
        }

        /// B48 of the field reports.
        @Test func `tokens hold on every node, and a node alone goes by its disk`() async throws {
            try await withFolder { folder in
                write("0123456789abcdef0123456789abcdef", to: folder + "/secret")
                write(Self.bootstrap, to: folder + "/token")
                let secret = ["--cluster-secret-file", folder + "/secret", "--log-level", "debug"]
                let base = try Ports.base(for: 3)
                // The third node has no token file. It is closed by what the log says.
                let nodes = (0..<3).map { index in
                    let token = index < 2 ? ["--bootstrap-token-file", folder + "/token"] : []
                    return TestNode(port: base + index, in: folder, options: secret + token)
                }
                defer { nodes.forEach { $0.destroy() } }
                for node in nodes[..<2] { try await start(node) }
                try await nodes[2].start()
                let tokens = try await form(nodes, tokenFile: folder + "/token")
                try await revoke(tokens.old, keeping: tokens.new, on: nodes)
                try await restartAlone(nodes, old: tokens.old, new: tokens.new)

                let secrets = [tokens.old, tokens.new, Self.bootstrap, Self.password]
                var hidden = secrets
                for text in secrets {
                    let sum = try await run(["sh", "-c", "printf %s '\(text)' | sha256sum"])
                    hidden.append(String(sum.line.prefix(16)))
                }
                for node in nodes { #expect(hidden.filter { node.logText.contains($0) } == []) }
                let patterns = secrets.flatMap { ["-e", $0] }
                #expect(try await run(["grep", "-rlF"] + patterns + nodes.map(\.data)).text == "")
            }
        }

        @Test func `three files replace insecure-bind, and a certificate names a user`()
            async throws
        {
            let ca = try CertificateAuthority()
            let pair = try ca.install(ca.issue("app", names: "IP:127.0.0.1"))
            try await withFolder { folder in
                write("0123456789abcdef0123456789abcdef", to: folder + "/secret")
                write(Self.bootstrap, to: folder + "/token")
                let files = [
                    "--cluster-secret-file", folder + "/secret", "--tls-cert-file",
                    pair.certificate, "--tls-key-file", pair.key, "--tls-ca-cert-file",
                    ca.file, "--tls-auth-clients", "optional", "--tls-auth-clients-user",
                    "CN",
                ]
                let token = ["--bootstrap-token-file", folder + "/token"]
                let port = try Ports.base(for: 1)
                // No machine has this address, so the node ends in every case.
                let command = try [Environment.node, "--data-dir", folder + "/far"]
                let far = command + ["--port", "\(port)", "--bind", "192.0.2.1"] + files
                let plain = token + ["--tls-port", "\(port + 500)"]
                for (more, isRefused) in [([], true), (plain, true), (token, false)] {
                    let output = try await run(far + more)
                    #expect("\(output)".contains("--insecure-bind") == isRefused, "\(output)")
                }

                let node = TestNode(port: port, in: folder, options: files + token)
                defer { node.destroy() }
                try node.launch()
                func curl(_ path: String, _ more: [String]) async throws -> String {
                    let url = "https://127.0.0.1:\(port + 1_000)/v1/\(path)"
                    return try await run(["curl", "-s", "--cacert", ca.file, url] + more)
                        .text
                }
                let certificate = ["--cert", pair.certificate, "--key", pair.key]
                let login = ["--ca-file", ca.file, "--token-file", folder + "/token"]
                try await Cluster.wait(at: "https://127.0.0.1:\(port + 1_000)", login)
                // A name without a user is nobody.
                let unknown = try await curl("whoami", certificate)
                #expect(unknown.contains("unauthenticated"))
                let put = [
                    "-XPUT", "--oauth2-bearer", Self.bootstrap, "--json", #"{"role":"viewer"}"#,
                ]
                let made = try await curl("users/app", put)
                let identity = try await curl("whoami", certificate)
                #expect(
                    identity.contains(#""role":"viewer","credential":"certificate""#), "\(made)")
                let refusal = try await curl("users", certificate)
                #expect(refusal.contains("forbidden"))
            }
        }

        /// B42 of the field reports.
        @Test
        func `a thousand anonymous clients on the HTTP port cost little, and others are served`()
            async throws
        {
            try await withFolder { folder in
                let node = TestNode(port: try Ports.base(for: 1), in: folder)
                defer { node.destroy() }
                mkdir(node.data, 0o700)
                write(Self.bootstrap, to: node.data + "/bootstrap-token")
                try await start(node)
                let output = try await runPython(
                    "attacks", ["http", "\(node.client.httpPort)", Self.bootstrap])
                let megabytes = try #require(Int(output.line), "\(output)")
                #expect(megabytes <= 50)
            }
        }

        private func form(_ nodes: [TestNode], tokenFile: String) async throws -> (
            old: String, new: String
        ) {
            func wait(for members: ArraySlice<TestNode>) async throws {
                try await Cluster.wait(members.map(\.client), "--token-file", tokenFile)
            }
            for node in nodes[..<2] { try await wait(for: [node]) }
            try await Cluster.wait([nodes[2].client])
            let manifest = Cluster.manifest(nodes[..<2].map(\.client))
            try await call(nodes[0], "POST", "/v1/cluster/bootstrap?wait=30s", manifest)
            try await wait(for: nodes[..<2])
            let user = #"{"role":"admin","passwords":["\#(Self.password)"]}"#
            try await call(nodes[1], "PUT", "/v1/users/app", user)
            try await wait(for: nodes[..<2])
            var secrets: [String] = []
            for name in ["old", "new"] {
                let body = #"{"name":"\#(name)","user":"app"}"#
                let made = try await call(nodes[0], "POST", "/v1/tokens", body)
                secrets.append(try #require(made["secret"].string))
                guard made["pending_node_ids"].list.isEmpty else { continue }
                #expect(try await status(nodes[1], as: secrets.last) == 200)
            }
            let late = #"{"address":"\#(nodes[2].client.address)"}"#
            try await call(nodes[0], "POST", "/v1/nodes?wait=30s", late)
            try await wait(for: nodes[...])
            #expect(try await status(nodes[2], as: secrets[0]) == 200)
            #expect(try await status(nodes[2], as: nil) == 401)
            return (secrets[0], secrets[1])
        }

        private func revoke(_ old: String, keeping new: String, on nodes: [TestNode]) async throws {
            let client = nodes[2].client
            let fields = bearer(old)
            async let stream = client.get("/v1/events", fields)
            try await eventually(
                "the stream is open",
                holds: {
                    try await client.get("/metrics", bearer(new)).text
                        .contains("\nember_http_streams 1\n")
                })
            try await call(nodes[0], "DELETE", "/v1/tokens/old")
            let ended = try await stream
            #expect(ended.status == 200)
            #expect(try await status(nodes[2], as: old) == 401)
        }

        /// Without a leader the node applies no entry again.
        private func restartAlone(_ nodes: [TestNode], old: String, new: String) async throws {
            try await killAtOnce(nodes)
            let node = nodes[2]
            let bare = TestNode(port: node.client.port, data: node.data)
            defer { bare.destroy() }
            try bare.launch()
            try await eventually(
                "it does not start without a secret", holds: { bare.ending != nil })
            #expect(bare.logText.contains("has users, so the cluster bus must be encrypted"))

            try await start(node)
            #expect(try await status(node, as: old) == 401)
            #expect(try await status(node, as: new) == 200)
            let rescue = "rescue-0123456789abcdef0123"
            for isThere in [true, false] {
                let file = node.data + "/bootstrap-token"
                if isThere { write(rescue, to: file) } else { unlink(file) }
                try await eventually(
                    "the token file counts while it is there",
                    holds: { try await (status(node, as: rescue) == 200) == isThere })
            }
        }
    }
}
