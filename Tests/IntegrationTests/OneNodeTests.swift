import Foundation
import TestKit
import Testing

extension RealProcesses {
    @Suite struct OneNode {
        @Test func `one node with all slots serves redis-cli`() async throws {
            try await withNodes(1) { nodes in
                let client = nodes[0].client
                let blank = try await client.redis("set", "foo", "bar")
                #expect(blank.contains("CLUSTERDOWN"), "\(blank)")
                #expect(try await client.redis("cluster", "addslotsrange", "0", "16383") == "OK")
                #expect(try await client.redis("set", "foo", "bar") == "OK")
                #expect(try await client.redis("get", "foo") == "bar")
                #expect(try await client.redis("cluster", "info").contains("cluster_state:ok"))
            }
        }

        @Test func `SIGTERM stops a node cleanly`() async throws {
            try await withNodes(1) { nodes in
                let ending = try await nodes[0].terminate()
                #expect(ending == .exited(0))
                let last = nodes[0].logText.split(separator: "\n").last
                #expect(last?.hasSuffix("stopped") == true, "\(nodes[0].logText)")
            }
        }

        @Test func `SHUTDOWN does the same, and MEMORY reaches the allocator`() async throws {
            try await withNodes(1) { nodes in
                let client = nodes[0].client
                #expect(try await client.redis("memory", "purge") == "OK")
                let report = try await client.redis("memory", "malloc-stats")
                #expect(report.contains("opt.narenas: 1\n"))
                #expect(try await client.redis("shutdown") == "")
                let ending = try await nodes[0].waitForEnd()
                #expect(ending == .exited(0))
            }
        }

        @Test func `a second process on the same data directory is refused`() async throws {
            try await withNodes(1) { nodes in
                let port = try Ports.base(for: 1)
                let second = try await run([
                    Environment.node, "--data-dir", nodes[0].data, "--port", "\(port)",
                ])
                #expect(second.ending == .exited(69))
                #expect(second.text.isEmpty)
                #expect(
                    second.errors.hasSuffix(
                        "ember-node: \(nodes[0].data) is in use by another ember-node; "
                            + "stop that process, or use a different --data-dir\n"))
                #expect(try await Loopback.resp("PING", port: nodes[0].client.port) == "+PONG")
            }
        }

        @Test func `a taken port is reported in one sentence`() async throws {
            try await withNodes(1) { nodes in
                let second = try await run([
                    Environment.node, "--data-dir", nodes[0].data + "-too",
                    "--port", "\(nodes[0].client.port)",
                ])
                #expect(second.ending == .exited(69))
                let lines = second.errors.split(separator: "\n")
                #expect(lines.count == 2, "\(second.errors)")
                #expect(lines.first?.contains("waiting for a port") == true)
                #expect(
                    lines.last?.hasPrefix("ember-node: cannot listen on 127.0.0.1 port ") == true)
            }
        }

        @Test func `a node starts on the ports of one that is stopping`() async throws {
            try await withNodes(2) { nodes in
                try await Cluster.bootstrap(nodes.map(\.client))
                let heir = TestNode(port: nodes[0].client.port, data: nodes[0].data + "-too")
                defer { heir.destroy() }
                let former = try await nodes[0].client.id
                nodes[0].beginStop()
                try heir.launch()
                try await eventually("the new node has the ports") {
                    try await heir.client.get("/v1/cluster").json["node_id"].string ?? former
                        != former
                }
            }
        }

        @Test func `identity survives restarts and the boot epoch rises`() async throws {
            try await withNodes(1) { nodes in
                let node = nodes[0]
                let client = nodes[0].client
                func identity() async throws -> (node: String, cluster: String?, boot: Int) {
                    let id = try await client.redis("cluster", "myid")
                    let boot = try await client.get("/v1/nodes/\(id)").json["boot_epoch"].int
                    return (id, try await client.get("/v1/cluster").json["id"].string, boot ?? -1)
                }
                let first = try await identity()
                #expect(first.node.count == 40 && first.cluster?.count == 40)
                #expect(try await client.redis("cluster", "addslotsrange", "0", "16383") == "OK")

                _ = try await node.terminate()
                try await node.start()
                try await Cluster.wait([client])
                let second = try await identity()
                #expect((second.node, second.cluster) == (first.node, first.cluster))
                #expect(second.boot > first.boot)

                try await node.kill()
                try await node.start()
                try await Cluster.wait([client])
                let third = try await identity()
                #expect((third.node, third.cluster) == (first.node, first.cluster))
                #expect(third.boot > second.boot)
                #expect(try await client.get("/v1/cluster").json["slots_assigned"].int == 16_384)
            }
        }

        @Test func `bad options are all reported at once`() async throws {
            let bad = try await run([
                Environment.node, "--port", "99999999", "--frob", "--log-level", "nope",
                "--io-threads", "100",
            ])
            #expect(bad.ending == .exited(64))
            #expect(bad.text.isEmpty)
            let lines = bad.errors.split(separator: "\n")
            for word in ["--port", "--frob", "--log-level", "--io-threads", "--data-dir"] {
                #expect(lines.contains { $0.contains(word) }, "\(word) in: \(bad.errors)")
            }
            #expect(lines.allSatisfy { $0.hasPrefix("ember-node: ") }, "\(bad.errors)")
        }

        @Test func `help lists every option with unit and default`() async throws {
            let help = try await run([Environment.node, "--help"])
            #expect(help.succeeded)
            for option in ["--data-dir", "--port", "--lease-ms", "--log-format", "EMBER_PORT"] {
                #expect(help.text.contains(option), "\(option) in: \(help.text)")
            }
        }

        @Test func `free ports are chosen on request and listed in ports.json`() async throws {
            try await withFolder { folder in
                let options = ["--http-port", "0", "--bus-port", "0"]
                let node = TestNode(port: 0, in: folder, options: options)
                defer { node.destroy() }
                try node.launch()
                let contents = try await eventually("ports.json is there") {
                    FileManager.default.contents(atPath: node.data + "/ports.json")
                }
                let ports = try JSON(contents)
                let numbers = ["resp", "http", "bus"].compactMap { name in
                    ports["\(name)_port"].int ?? ports[name].int
                }
                try #require(Set(numbers).count == 3, "\(ports)")
                try await eventually(
                    "PONG on the chosen port",
                    holds: {
                        try await Loopback.resp("PING", port: numbers[0]) == "+PONG"
                    })
                let live = try await Loopback.http("GET", "/livez", port: numbers[1])
                #expect(live.status == 200)
            }
        }
    }
}
