import Foundation
import Testing

/// Three shards of two: primaries first, then the replica of each.
func withReplicas(_ body: ([TestNode]) async throws -> Void) async throws {
    try await withNodes(6) { nodes in
        let doors = nodes.map(\.door)
        try await Cluster.bootstrap(Array(doors[..<3]))
        for (door, primary) in zip(doors[3...], doors) { try await add(door, asReplicaOf: primary) }
        try await body(nodes)
    }
}

/// One shard that has all slots: its primary, then its replicas in sync. Three nodes vote.
func withShard(
    replicaCount: Int = 2, options: [String] = [], _ body: ([TestNode]) async throws -> Void
) async throws {
    try await withNodes(3, options: options) { nodes in
        let doors = nodes.map(\.door)
        #expect(try await doors[0].redis("CLUSTER", "ADDSLOTSRANGE", "0", "16383") == "OK")
        for door in doors[1...replicaCount] { try await add(door, asReplicaOf: doors[0]) }
        for door in doors.dropFirst(1 + replicaCount) { try await add(door, through: doors[0]) }
        try await Cluster.waitUntilHealthy(doors)
        for door in doors { try await waitUntilReady(door) }
        try await eventually(
            "one node may fail",
            holds: { try await doors[0].get("/v1/cluster").json["failure_tolerance"].int == 1 })
        try await body(nodes)
    }
}

private func add(_ door: NodeDoor, through member: NodeDoor) async throws {
    let body = #"{"address":"\#(door.address)"}"#
    let reply = try await member.send("POST", "/v1/nodes?wait=30s", body)
    #expect(reply.status == 200, "\(reply.text)")
}

private func add(_ door: NodeDoor, asReplicaOf primary: NodeDoor) async throws {
    try await add(door, through: primary)
    let id = try await primary.id
    try await eventually(
        "node \(door.port) becomes a replica",
        holds: { try await door.redis("CLUSTER", "REPLICATE", id) == "OK" })
}

/// The one of these nodes that serves the only shard, as soon as one does.
@discardableResult
func waitForPrimary(among nodes: some Collection<TestNode>) async throws -> TestNode {
    try await eventually("a node serves the shard") { () -> TestNode? in
        for node in nodes where try await node.door.redis("EXISTS", "no such key") == "0" {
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
func waitUntilReady(_ door: NodeDoor) async throws {
    try await eventually(
        "node \(door.port) is ready",
        holds: {
            let reply = try await door.get("/readyz")
            guard reply.status == 200 else { throw Loopback.Failure(description: reply.text) }
            return true
        })
}
