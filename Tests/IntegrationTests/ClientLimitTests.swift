import Foundation
import TestKit
import Testing

/// The finding with this code, as the node reports it.
func finding(_ code: String, at client: NodeClient) async throws -> JSON? {
    try await client.get("/v1/cluster/findings?code=\(code)").json["findings"].list.first
}

extension RealProcesses {
    /// Clients that a node refuses or disconnects.
    @Suite struct ClientLimits {
        private static let refusal = "-ERR max number of clients reached"

        private func ask(_ request: String, on socket: RawSocket) throws -> String {
            socket.send((request + "\r\n").utf8)
            let bytes = try socket.receive { $0.last == UInt8(ascii: "\n") }
            return String(decoding: bytes, as: UTF8.self).trimmingCharacters(in: .newlines)
        }

        /// Connects until the node refuses, like an application that leaks connections.
        private func fill(_ client: NodeClient, by request: String = "PING") throws -> [RawSocket] {
            var held: [RawSocket] = []
            for _ in 0..<500 {
                let socket = try RawSocket(to: client.port)
                if try ask(request, on: socket) == Self.refusal { return held }
                held.append(socket)
            }
            throw TestFailure("the node refuses nobody")
        }

        private func setLimit(_ count: Int, at client: NodeClient) async throws {
            let body = #"{"parameters":{"maxclients":"\#(count)"}}"#
            let reply = try await client.send("PATCH", "/v1/cluster/config", body)
            #expect(reply.status == 200, "\(reply.text)")
        }

        private func limitFiles(of node: TestNode, to count: Int) async throws {
            let pid = try #require(node.pid)
            let output = try await run(["prlimit", "--pid", "\(pid)", "--nofile=\(count)"])
            #expect(output.succeeded, "\(output)")
        }

        private func waitForFinding(
            _ code: String, at client: NodeClient, saying text: String
        ) async throws {
            try await eventually("\(code) says '\(text)'") {
                let found = try await finding(code, at: client)
                if found?.description.contains(text) == true { return true }
                throw NotYet(found?.description ?? "no finding")
            }
        }

        @Test func `a full node says so, and its limit is raised without a restart`() async throws {
            try await withShard(options: ["--max-clients", "20"]) { nodes in
                let held = try fill(nodes[0].client)
                try await waitForFinding(
                    "clients_rejected", at: nodes[1].client, saying: "maxclients (20)")
                let found = try await finding("clients_rejected", at: nodes[2].client)
                #expect(found?["severity"].string == "critical")
                try await eventually("the cluster is not healthy") {
                    try await nodes[2].client.get("/v1/cluster").json["health"].string == "degraded"
                }
                let leak = try #require(found?["requests"][0]["path"].string)
                let groups = try await nodes[1].client.get(leak).json["groups"]
                #expect(groups[0]["connection_count"].int == held.count)
                for _ in 0..<50 { #expect(try fill(nodes[0].client).isEmpty) }

                try await setLimit(40, at: nodes[1].client)
                try await eventually("the node accepts a client") {
                    try await Loopback.resp("PING", port: nodes[0].client.port) == "+PONG"
                }
                try await eventually("the finding ends") {
                    try await finding("clients_rejected", at: nodes[1].client) == nil
                }
                let log = nodes[0].logText
                #expect(log.ranges(of: "new clients are refused").count == 1)
                try await eventually("the log has the end") {
                    nodes[0].logText.contains("accepts new clients again")
                }
                #expect(try ask("PING", on: held[0]) == "+PONG")
            }
        }

        @Test func `a full node says so while a script keeps its thread busy`() async throws {
            try await withNodes(1, options: ["--max-clients", "3"]) { nodes in
                let client = nodes[0].client
                try await Cluster.bootstrap([client])
                let limits = ["script-time-limit": "600000", "busy-reply-threshold": "100"]
                for (name, value) in limits {
                    #expect(try await client.redis("CONFIG", "SET", name, value) == "OK")
                }
                let busy = try RawSocket(to: client.port)
                let observer = try RawSocket(to: client.port)
                for socket in [busy, observer] { #expect(try ask("PING", on: socket) == "+PONG") }
                busy.send("EVAL \"while true do end\" 0\r\n".utf8)
                // A connection that is accepted just as the script begins waits until its end.
                try await eventually("the script keeps the node busy") {
                    try ask("PING", on: observer).hasPrefix("-BUSY")
                }
                let others = try (0..<3).map { _ in try RawSocket(to: client.port) } + [observer]
                try await waitForFinding("clients_rejected", at: client, saying: "maxclients (3)")
                #expect(busy.isIdle)
                withExtendedLifetime(others) {}
            }
        }

        @Test func `a limit above the open file limit is refused or reported`() async throws {
            try await withNodes(1, options: ["--max-clients", "20"]) { nodes in
                let client = nodes[0].client
                try await limitFiles(of: nodes[0], to: 256)
                let reply = try await client.redis("CONFIG", "SET", "maxclients", "600")
                #expect(reply.contains("open file limit allows only"), "\(reply)")
                #expect(try await client.redis("CONFIG", "SET", "maxclients", "30") == "OK")
                try await setLimit(600, at: client)
                try await waitForFinding("node_check_failed", at: client, saying: "prlimit")
                let held = try fill(client)
                #expect((31..<256).contains(held.count))
                try await waitForFinding("clients_rejected", at: client, saying: "open file limit")
            }
        }

        @Test func `a node without file descriptors says so`() async throws {
            try await withNodes(1) { nodes in
                try await limitFiles(of: nodes[0], to: 8)
                let waiting = RawSocket(connectingTo: nodes[0].client.port)
                try await eventually("the log names the cause") {
                    nodes[0].logText.contains("has no file descriptors left")
                }
                withExtendedLifetime(waiting) {}
            }
        }

        @Test(arguments: [false, true])
        func `a backup and a restore work while the node is full`(hasUsers: Bool) async throws {
            let token = "a+bootstrap+token+for+this+test+0123456789"
            try await withSecret("a+secret+for+this+test+0123456789") { secret, _ in
                try await withSecret(token) { _, tokenFile in
                    let access = hasUsers ? secret + ["--bootstrap-token-file", tokenFile] : []
                    try await withFolder { folder in
                        let node = TestNode(
                            port: try Ports.base(for: 1), in: folder,
                            options: access + ["--max-clients", "5"])
                        defer { node.destroy() }
                        try await node.start()
                        try await restoreWhileFull(
                            node, login: hasUsers ? "AUTH bootstrap \(token)" : "PING",
                            options: hasUsers ? ["--token-file", tokenFile] : [])
                    }
                }
            }
        }

        private func restoreWhileFull(
            _ node: TestNode, login: String, options: [String]
        ) async throws {
            func emberctl(_ words: String...) async throws {
                let tool = [Tool.built("emberctl")]
                let output = try await run(
                    tool + words + ["--endpoints", node.client.url] + options)
                try #require(output.succeeded, "\(output)")
            }
            try await emberctl("cluster", "create", node.client.address, "--yes")
            let held = try fill(node.client, by: login)
            try #require(held.count == 5)
            #expect(try ask("SET k saved", on: held[0]) == "+OK")
            try await emberctl("backup", "create", node.data + "-backup")
            #expect(try ask("DEL k", on: held[0]) == ":1")
            // Silent connections take the whole reserve.
            let silent = (0..<100).map { _ in RawSocket(connectingTo: node.client.port) }
            try await emberctl("restore", node.data + "-backup", "--yes")
            #expect(try ask("STRLEN k", on: held[0]) == ":5")
            withExtendedLifetime(silent) {}
            guard !options.isEmpty else { return }
            for greeting in [
                "*3\r\n$4\r\nAUTH\r\n$12\r\nember-import\r\n$5\r\nguess",
                "*3\r\n$6\r\nCLIENT\r\n$7\r\nSETNAME\r\n$12\r\nember-import",
            ] {
                #expect(try ask(greeting, on: RawSocket(to: node.client.port)) == Self.refusal)
            }
        }

        private func disconnections(_ reason: String, at client: NodeClient) async throws -> Int? {
            let prefix = #"ember_pubsub_disconnections_total{reason="\#(reason)"} "#
            return try await client.get("/metrics").text.split(separator: "\n")
                .first { $0.hasPrefix(prefix) }.flatMap { Int($0.dropFirst(prefix.count)) }
        }

        @Test func `every subscriber that the node disconnects is counted`() async throws {
            let options = ["--max-memory-clients", "4mb", "--client-buffer-limit", "4mb"]
            try await withNodes(1, options: options) { nodes in
                let client = nodes[0].client
                try await Cluster.bootstrap([client])
                func subscriber(of channel: String) throws -> RawSocket {
                    let socket = try RawSocket(to: client.port)
                    #expect(try ask("SUBSCRIBE \(channel)", on: socket).hasSuffix(":1"))
                    return socket
                }
                // These two leave by themselves.
                _ = try subscriber(of: "other")
                #expect(try ask("QUIT", on: subscriber(of: "other")) == "+OK")
                let killed = try subscriber(of: "other")
                let stuck = try (0..<20).map { _ in try subscriber(of: "news") }
                let publisher = try RawSocket(to: client.port)
                let request = "PUBLISH news " + String(repeating: "x", count: 50_000)
                for _ in 0..<2_000 {
                    if try ask(request, on: publisher) == ":0" { break }
                }
                #expect(try ask("CLIENT KILL TYPE pubsub", on: publisher) == ":1")
                #expect(killed.isClosedByPeer)
                try await eventually("the killed subscriber is counted") {
                    try await disconnections("other", at: client) == 1
                }
                #expect(try await disconnections("buffer_limit", at: client) == stuck.count)
            }
        }
    }
}
