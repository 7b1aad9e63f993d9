import Foundation
import TestKit
import Testing

extension RealProcesses {
    /// Nothing listens at the host for clients, so the nodes must not use it among themselves.
    @Suite struct ClientAddresses {
        private static let host = "outside.invalid"
        private static let options = ["--announce-client-host", host]

        private func expectHost(in words: String..., at client: NodeClient) async throws {
            let text = try await run(["redis-cli", "-p", "\(client.port)"] + words).text
            #expect(text.contains(Self.host) && !text.contains("127.0.0.1"), "\(words): \(text)")
        }

        @Test func `redirects and the topology name the host for clients`() async throws {
            try await withReplicas(options: Self.options) { nodes in
                let client = nodes[0].client
                try await expectHost(in: "GET", "foo", at: client)
                for subcommand in ["SLOTS", "SHARDS", "NODES"] {
                    try await expectHost(in: "CLUSTER", subcommand, at: client)
                }
                for node in [nodes[0], nodes[3]] {
                    try await expectHost(in: "ROLE", at: node.client)
                    try await expectHost(in: "INFO", "replication", at: node.client)
                }
                let node = try await client.get("/v1/nodes/\(Self.host):\(client.port)").json
                #expect(node["address"].string == client.address)
                #expect(node["client_address"].string == "\(Self.host):\(client.port)")

                #expect(try await nodes[2].client.redis("SET", "foo", "bar") == "OK")
                let move = #"{"slots":[12182],"target_shard_id":"\#(client.address)"}"#
                let reply = try await client.send("POST", "/v1/migrations?wait=30s", move)
                #expect(try reply.json["state"].string == "succeeded", "\(reply.text)")
                #expect(try await client.redis("GET", "foo") == "bar")
            }
        }

        @Test func `a cluster is not healthy while nodes share an address`() async throws {
            try await withShard { nodes in
                func expect(_ health: String) async throws {
                    try await eventually("the cluster is \(health)") {
                        let cluster = try await nodes[0].client.get("/v1/cluster").json
                        let findings = try await nodes[0].client.get("/v1/cluster/findings").text
                        return cluster["health"].string == health
                            && findings.contains("client_address_shared") == (health != "healthy")
                    }
                }
                for node in nodes.suffix(2) {
                    try await node.kill()
                    try await node.start(with: Self.options + ["--announce-client-port", "6379"])
                }
                try await expect("degraded")
                try await nodes[2].kill()
                try await nodes[2].start(with: Self.options + ["--announce-client-port", "6380"])
                try await expect("healthy")
            }
        }

        @Test func `the Sentinel port names the host for clients`() async throws {
            try await withDatabases(options: Self.options + ["--sentinel-port", "0"]) { nodes in
                let file = URL(fileURLWithPath: nodes[0].data + "/ports.json")
                let port = try #require(JSON(Data(contentsOf: file))["sentinel_port"].int)
                let sentinel = NodeClient(port: port)
                try await eventually("it knows the other sentinels") {
                    try await sentinel.redis("SENTINEL", "SENTINELS", "mymaster").contains("ip")
                }
                for subcommand in ["GET-MASTER-ADDR-BY-NAME", "MASTER", "REPLICAS", "SENTINELS"] {
                    try await expectHost(in: "SENTINEL", subcommand, "mymaster", at: sentinel)
                }
                try await expectHost(in: "INFO", "sentinel", at: sentinel)
            }
        }
    }
}
