import TestKit
import Testing

extension RealProcesses {
    /// A cluster while links, routes and addresses fail or change.
    @Suite struct Network {
        @Test(.needsRootForNetworks)
        func `three hosts find back after a lost link and after a cut`() async throws {
            try await withHosts(3) { nodes in
                let last = nodes[2]
                try await form(nodes)
                let key = try await ownKey(of: last)

                // While the link is down, every datagram of this host fails at once.
                try await last.setLink(isUp: false)
                try await sees(last, "dead", on: nodes[0])
                try await last.setLink(isUp: true)
                for node in nodes { try await seesAllAlive(node) }
                #expect(try await failedDatagrams(of: last) > 0)

                // Streams that lived through a cut would wait for the kernel's next try.
                try await last.cutOff()
                try await eventually(
                    "streams to the lost host are given up",
                    holds: {
                        let streams = try await nodes[0].run(
                            ["ss", "-tnH", "state", "established", "dst", last.ip])
                        return streams.succeeded && streams.line.isEmpty
                    })
                // Until the end it can be reached by streams alone.
                try await last.setDatagrams(areAllowed: false)
                try await last.heal()
                try await last.waitForCluster()
                #expect(try await last.redis("set", key, "x") == "OK")
                try await sees(last, "alive", on: nodes[0])
                try await sees(nodes[0], "alive", on: last)
                try await last.setDatagrams(areAllowed: true)
                for node in nodes { try await seesAllAlive(node) }
            }
        }

        @Test func `a member of the other address family is reached, and risks nobody`()
            async throws
        {
            try await withNodes(2) { nodes in
                try await withFolder { folder in
                    let port = try Ports.base(for: 1)
                    let ipv6Node = TestNode(port: port, in: folder, options: ["--bind", "::1"])
                    defer { ipv6Node.destroy() }
                    try ipv6Node.launch()
                    try await Cluster.wait(at: "http://[::1]:\(ipv6Node.client.httpPort)", [])
                    let entry = nodes[0].client
                    let other = nodes[1].client
                    for (host, port) in [("127.0.0.1", other.port), ("::1", port)] {
                        #expect(try await entry.redis("cluster", "meet", host, "\(port)") == "OK")
                    }
                    for client in [entry, other] {
                        try await eventually(
                            "node \(client.port) reaches both by datagrams",
                            holds: {
                                let members = try await client.get("/v1/gossip/members").json
                                let ways = members["members"].list.map(\.["reached_by"].string)
                                return ways == ["direct", "direct"]
                            })
                        let checks = try await client.get("/readyz?verbose").json["checks"].list
                        let socket = checks.first { $0["name"].string == "gossip_socket" }
                        #expect(socket?["is_ok"].bool == true)
                    }
                }
            }
        }

        // MARK: Steps

        private func form(_ nodes: [HostedNode]) async throws {
            let listed = nodes.map { "\"\($0.address)\"" }.joined(separator: ",")
            let body = #"{"addresses":[\#(listed)],"replicas_per_shard":0}"#
            let job = try await nodes[0].send("POST", "/v1/cluster/bootstrap?wait=30s", body)
            #expect(job["state"].string == "succeeded", "\(job)")
            try await nodes[0].waitForCluster()
            for node in nodes { try await seesAllAlive(node) }
        }

        /// A key that the node serves.
        private func ownKey(of node: HostedNode) async throws -> String {
            for number in 0..<100 where try await node.redis("set", "k\(number)", "x") == "OK" {
                return "k\(number)"
            }
            throw TestFailure("node \(node.number) serves none of 100 keys")
        }

        private func seesAllAlive(_ node: HostedNode) async throws {
            try await eventually(
                "node \(node.number) reaches all by datagrams",
                holds: {
                    try await node.get("/v1/gossip/members")["members"].list.allSatisfy {
                        $0["health"].string == "alive" && $0["reached_by"].string == "direct"
                    }
                })
        }

        private func sees(
            _ subject: HostedNode, _ health: String, on node: HostedNode
        ) async throws {
            try await eventually(
                "node \(node.number) takes node \(subject.number) for \(health)",
                holds: {
                    try await node.get("/v1/nodes")["nodes"].list.contains {
                        $0["address"].string == subject.address && $0["health"].string == health
                    }
                })
        }

        private func failedDatagrams(of node: HostedNode) async throws -> Int {
            let page = try await node.run(["curl", "-sS", "http://\(node.ip):8501/metrics"]).text
            return page.split(separator: "\n")
                .filter { $0.hasPrefix("ember_bus_datagrams_failed_total{") }
                .compactMap { $0.split(separator: " ").last.flatMap { Int($0) } }
                .reduce(0, +)
        }
    }
}
