import TestKit

/// What several tests ask of a cluster.
enum Cluster {
    /// By default it has no spec and no replicas, because most tests shape their cluster by hand.
    static func manifest(
        _ clients: [NodeClient], replicas: Int = 0, hasSpec: Bool = false, keyspace: String? = nil
    ) -> String {
        let nodes = clients.map { "\"\($0.address)\"" }
        var option = #","replicas_per_shard":\#(replicas)"#
        if !hasSpec { option += #","write_spec":false"# }
        if let keyspace { option += #","keyspace":"\#(keyspace)""# }
        return #"{"addresses":[\#(nodes.joined(separator: ","))]\#(option)}"#
    }

    /// Joins the nodes to the first and spreads the slots. Each node is a primary, except in the
    /// keyspace `databases`, where all others are replicas of the first.
    static func bootstrap(_ clients: [NodeClient], keyspace: String? = nil) async throws {
        let replicas = keyspace == "databases" ? clients.count - 1 : 0
        let body = manifest(clients, replicas: replicas, keyspace: keyspace)
        let reply = try await clients[0].send("POST", "/v1/cluster/bootstrap?wait=30s", body)
        guard try reply.json["state"].string == "succeeded" else {
            throw TestFailure("bootstrap: \(reply.status) \(reply.text)")
        }
        try await wait(clients, "--healthy")
    }

    /// Waits until the cluster of these running nodes has settled.
    ///
    /// - Parameter flags: Further arguments of `emberctl wait`.
    static func wait(_ clients: [NodeClient], _ flags: String...) async throws {
        try await wait(at: clients[0].url, ["--nodes", "\(clients.count)"] + flags)
    }

    /// Runs `emberctl wait`, and throws with its reasons if it times out.
    ///
    /// - Parameter wrapper: A command that starts `emberctl`, such as `ip netns exec`.
    static func wait(at url: String, _ arguments: [String], under wrapper: [String] = [])
        async throws
    {
        let timeout = "\(testTimeout.components.seconds)s"
        let command = [Tool.built("emberctl"), "wait", "--endpoints", url, "--timeout", timeout]
        let output = try await run(wrapper + command + arguments, within: testTimeout * 2)
        guard output.succeeded else { throw TestFailure("emberctl wait at \(url): \(output)") }
    }

    /// The node's health as `client` sees it; nil for a node that it does not know.
    static func health(of id: String, seenFrom client: NodeClient) async throws -> String? {
        try await client.get("/v1/nodes").json["nodes"].list
            .first { $0["id"].string == id }?["health"].string
    }

    /// Ids of all nodes in the cluster that `client` belongs to.
    static func members(seenFrom client: NodeClient) async throws -> [String] {
        try await client.get("/v1/nodes").json["nodes"].list.compactMap(\.["id"].string).sorted()
    }

    static func shard(of id: String, seenFrom client: NodeClient) async throws -> String {
        let node = try await client.get("/v1/nodes/\(id)").json
        guard let shard = node["shard_id"].string else {
            throw TestFailure("node \(id) has no shard: \(node)")
        }
        return shard
    }
}
