import TestKit
import Testing

extension RealProcesses {
    /// Joins as people bring them about: too early, all at once, to the wrong address.
    @Suite struct Meetings {
        @Test func `redis-cli creates a cluster straight after the first PONG`() async throws {
            try await withFolder { folder in
                let base = try Ports.base(for: 3)
                let nodes = (base..<base + 3).map { TestNode(port: $0, in: folder) }
                defer { nodes.forEach { $0.destroy() } }
                for node in nodes { try node.launch() }
                for node in nodes {
                    try await eventually(
                        "PONG",
                        holds: {
                            try await Loopback.resp("PING", port: node.client.port) == "+PONG"
                        })
                }
                let created = try await run(
                    ["redis-cli", "--cluster", "create"] + nodes.map(\.client.address)
                        + ["--cluster-yes"])
                #expect(created.succeeded, "\(created)")
                let cluster = try await nodes[0].client.get("/v1/cluster").json
                #expect(cluster["slots_assigned"].int == 16_384)
            }
        }

        @Test func `nodes that meet the next one all at once end as serving members`()
            async throws
        {
            try await withNodes(4) { nodes in
                let clients = nodes.map(\.client)
                await withTaskGroup { group in
                    for (first, second) in zip(clients, clients.dropFirst()) {
                        group.addTask {
                            _ = try? await first.redis(
                                "cluster", "meet", "127.0.0.1", "\(second.port)")
                        }
                    }
                }
                for client in clients {
                    try await Cluster.wait([client])
                }
            }
        }

        @Test func `every node may be asked to form the same cluster`() async throws {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                let states = try await withThrowingTaskGroup(of: String.self) { group in
                    for client in clients {
                        group.addTask {
                            let reply = try await client.send(
                                "POST", "/v1/cluster/bootstrap?wait=30s", Cluster.manifest(clients))
                            return try reply.json["state"].string ?? reply.text
                        }
                    }
                    return try await group.reduce(into: []) { $0.append($1) }
                }
                #expect(states == ["succeeded", "succeeded", "succeeded"])
                try await Cluster.wait(clients, "--healthy")
            }
        }

        @Test func `a request that names an unreachable address fails in seconds`() async throws {
            try await withNodes(1) { nodes in
                let client = nodes[0].client
                let free = try Ports.base(for: 1)
                let bus = "127.0.0.1:\(free + 10_000)"
                let met = try await client.redis("cluster", "meet", "127.0.0.1", "\(free)")
                #expect(met.contains("connection refused by \(bus) (cluster bus)"), "\(met)")

                let job = try await client.send(
                    "POST", "/v1/nodes", #"{"address":"127.0.0.1:\#(free)"}"#)
                let location = try #require(job.fields["location"])
                try await eventually(
                    "the job names what it tried",
                    holds: {
                        try await client.get(location).json["blockers"][0]["message"].string
                            == "connection refused by \(bus) (cluster bus)"
                    })
                let cancelled = try await client.send("POST", location + "/cancel")
                #expect(try cancelled.json["state"].string == "cancelled", "\(cancelled.text)")
            }
        }

        @Test func `a new node at a lost one's address needs a confirmation`() async throws {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                try await nodes[2].kill()
                let newcomer = TestNode(port: clients[2].port, data: nodes[2].data + "-new")
                defer { newcomer.destroy() }
                try await newcomer.start()
                try await Cluster.wait([newcomer.client])

                let body = #"{"address":"\#(clients[2].address)"}"#
                let refused = try await clients[0].send("POST", "/v1/nodes?wait=30s", body)
                #expect(
                    try refused.json["blockers"][0]["code"].string == "address_taken",
                    "\(refused.text)")
                let taking = #"{"address":"\#(clients[2].address)","take_over_address":true}"#
                let taken = try await clients[0].send("POST", "/v1/nodes?wait=30s", taking)
                #expect(try taken.json["state"].string == "succeeded", "\(taken.text)")
                // The slot of foo is still the lost node's, and nobody is sent in a circle.
                try await Cluster.wait(clients, "--allow-down")
                for client in clients {
                    let answer = try await client.redis("get", "foo")
                    #expect(
                        answer == "CLUSTERDOWN The cluster is down", "\(client.port): \(answer)")
                }
            }
        }
    }
}
