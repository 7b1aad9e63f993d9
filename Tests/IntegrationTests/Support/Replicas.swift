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
        try await Cluster.wait(clients, "--healthy")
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
        try await Cluster.wait(clients, "--healthy")
        try await body(nodes)
    }
}

/// The keyspace `databases` without a spec: the primary, then two replicas in sync. All vote.
func withDatabases(options: [String] = [], _ body: ([TestNode]) async throws -> Void) async throws {
    try await withNodes(3, options: options) { nodes in
        let clients = nodes.map(\.client)
        try await Cluster.bootstrap(clients, keyspace: "databases")
        try await body(nodes)
    }
}

private func add(_ client: NodeClient, through member: NodeClient) async throws {
    let body = #"{"address":"\#(client.address)"}"#
    let reply = try await member.send("POST", "/v1/nodes?wait=30s", body)
    #expect(reply.status == 200, "\(reply.text)")
}

private func add(_ client: NodeClient, asReplicaOf primary: NodeClient) async throws {
    try await add(client, through: primary)
    try await Cluster.wait([primary, client])
    #expect(try await client.redis("CLUSTER", "REPLICATE", primary.id) == "OK")
}

/// Waits until the cluster has settled, and returns the primary of its only shard.
///
/// - Parameter nodes: The members that run. The others may be down.
func currentPrimary(among nodes: some Collection<TestNode>) async throws -> TestNode {
    try await Cluster.wait(nodes.map(\.client), "--allow-down")
    for node in nodes where try await node.client.redis("DEL", "no such key") == "0" { return node }
    throw TestFailure("the cluster has settled, but none of these nodes takes writes")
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
