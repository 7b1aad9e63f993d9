import TestKit

/// What several tests ask of a cluster.
enum Cluster {
    /// By default it has no spec, because most tests shape their cluster by hand.
    static func manifest(_ clients: [NodeClient], hasSpec: Bool = false, keyspace: String? = nil)
        -> String
    {
        let nodes = clients.map { #"{"address":"\#($0.address)"}"# }
        var option = hasSpec ? "" : #","write_spec":false"#
        if let keyspace { option += #","keyspace":"\#(keyspace)""# }
        return #"{"nodes":[\#(nodes.joined(separator: ","))]\#(option)}"#
    }

    /// Joins the nodes to the first and spreads the slots.
    static func bootstrap(_ clients: [NodeClient], keyspace: String? = nil) async throws {
        let reply = try await clients[0].send(
            "POST", "/v1/cluster/bootstrap?wait=30s", manifest(clients, keyspace: keyspace))
        let state = try reply.json["state"].string
        guard reply.status == 200 || reply.status == 202 else {
            throw TestFailure("bootstrap: \(reply.status) \(reply.text)")
        }
        if state != "succeeded" {
            let id = try reply.json["id"].string ?? ""
            try await eventually(
                "the bootstrap succeeds",
                holds: {
                    try await clients[0].get("/v1/operations/\(id)").json["state"].string
                        == "succeeded"
                })
        }
        try await waitUntilHealthy(clients)
    }

    /// Until each of them has applied all earlier changes, and sees a healthy cluster.
    static func waitUntilHealthy(_ clients: [NodeClient]) async throws {
        for client in clients {
            try await eventually(
                "node \(client.port) sees a healthy cluster",
                holds: {
                    let cluster = try await client.get("/v1/cluster?consistency=linearizable").json
                    guard cluster["health"].string == "healthy" else {
                        throw TestFailure("\(cluster["conditions"])")
                    }
                    return true
                })
        }
    }

    /// Until each of them sees all nodes alive.
    static func waitUntilAllAlive(_ clients: [NodeClient]) async throws {
        for client in clients {
            try await eventually(
                "node \(client.port) sees \(clients.count) nodes alive",
                holds: {
                    try await client.get("/v1/cluster").json["nodes"]["alive"].int == clients.count
                })
        }
    }

    /// Until the node has a leader and has applied what that leader had committed.
    static func waitUntilLed(_ client: NodeClient) async throws {
        try await eventually(
            "node \(client.port) has a leader",
            holds: {
                try await client.get("/v1/cluster?consistency=linearizable").status == 200
            })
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
