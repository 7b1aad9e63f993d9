import Foundation
import TestKit
import Testing

/// Three shards of two: primaries first, then the replica of each, in sync.
func withReplicas(options: [String] = [], _ body: ([TestNode]) async throws -> Void) async throws {
    try await withNodes(6, options: options) { nodes in
        let clients = nodes.map(\.client)
        try await Cluster.bootstrap(Array(clients[..<3]))
        for (client, primary) in zip(clients[3...], clients) {
            try await add(client, asReplicaOf: primary)
        }
        try await Cluster.waitUntilHealthy(clients)
        try await body(nodes)
    }
}

/// One shard that has all slots: its primary, then its replicas in sync. Three nodes vote.
func withShard(
    replicaCount: Int = 2, options: [String] = [], _ body: ([TestNode]) async throws -> Void
) async throws {
    try await withNodes(3, options: options) { nodes in
        let clients = nodes.map(\.client)
        #expect(try await clients[0].redis("CLUSTER", "ADDSLOTSRANGE", "0", "16383") == "OK")
        for client in clients[1...replicaCount] { try await add(client, asReplicaOf: clients[0]) }
        for client in clients.dropFirst(1 + replicaCount) {
            try await add(client, through: clients[0])
        }
        try await Cluster.waitUntilHealthy(clients)
        try await waitUntilOneMayFail(clients)
        try await body(nodes)
    }
}

/// The keyspace `databases` without a spec: the primary, then two replicas in sync. All vote.
func withDatabases(options: [String] = [], _ body: ([TestNode]) async throws -> Void) async throws {
    try await withNodes(3, options: options) { nodes in
        let clients = nodes.map(\.client)
        try await Cluster.bootstrap(clients, keyspace: "databases")
        try await waitUntilOneMayFail(clients)
        try await body(nodes)
    }
}

/// Until each node is ready, and knows enough voters to go on without any one of them.
func waitUntilOneMayFail(_ clients: [NodeClient]) async throws {
    for client in clients {
        try await waitUntilReady(client)
        try await eventually(
            "node \(client.port) knows that one node may fail",
            holds: {
                let cluster = try await client.get("/v1/cluster?consistency=linearizable").json
                guard (cluster["failure_tolerance"].int ?? 0) >= 1 else { return false }
                // A joint configuration still needs the first node, which was the only voter.
                return try await client.get("/v1/raft").json["is_joint"].bool == false
            })
    }
}

private func add(_ client: NodeClient, through member: NodeClient) async throws {
    let body = #"{"address":"\#(client.address)"}"#
    let reply = try await member.send("POST", "/v1/nodes?wait=30s", body)
    #expect(reply.status == 200, "\(reply.text)")
}

private func add(_ client: NodeClient, asReplicaOf primary: NodeClient) async throws {
    try await add(client, through: primary)
    let id = try await primary.id
    try await eventually(
        "node \(client.port) becomes a replica",
        holds: { try await client.redis("CLUSTER", "REPLICATE", id) == "OK" })
}

/// The one of these nodes that serves the only shard, as soon as one does.
@discardableResult
func waitForPrimary(among nodes: some Collection<TestNode>) async throws -> TestNode {
    try await eventually("a node serves the shard") { () -> TestNode? in
        for node in nodes where try await node.client.redis("EXISTS", "no such key") == "0" {
            return node
        }
        return nil
    }
}

/// Runs the body with the options that give a node this secret, and with the path of its file.
func withSecret(_ secret: String, _ body: ([String], String) async throws -> Void) async throws {
    try await withFolder { folder in
        let path = folder + "/secret"
        try secret.write(toFile: path, atomically: false, encoding: .utf8)
        chmod(path, 0o600)
        try await body(["--cluster-secret-file", path], path)
    }
}

/// What a script waits for before it stops the next node.
func waitUntilReady(_ client: NodeClient) async throws {
    try await eventually(
        "node \(client.port) is ready",
        holds: {
            let reply = try await client.get("/readyz")
            guard reply.status == 200 else { throw TestFailure(reply.text) }
            return true
        })
}
