import TestKit
import Testing

extension RealProcesses {
    @Suite struct Crashes {
        /// Slots that have no owner at first, so that a test can assign them.
        static let free = [0..<1_500, 5_461..<6_961, 10_922..<12_422]

        @Test func `no acknowledged change is lost when each node is killed in turn`() async throws
        {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                try await release(Self.free, on: clients)
                let changes = SlotChanges(
                    clients: clients, shards: try await shards(of: clients),
                    slots: Self.free.flatMap { $0 })
                let worker = Task { try await changes.run() }
                defer { worker.cancel() }

                for node in nodes {
                    try await kill(node, of: nodes, during: changes)
                }
                await changes.stop()
                try await worker.value
                try await expectKept(changes, on: clients)

                // All nodes are killed at once, so no node can copy keys from another.
                try await killAtOnce(nodes)
                for node in nodes { try await node.start() }
                try await expectKept(changes, on: clients)
            }
        }

        @Test func `a rolling restart keeps the cluster serving`() async throws {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                // One key for each node, in slots 0-5460, 5461-10921 and 10922-16383.
                let keys = ["bar", "c", "foo"]
                for (index, node) in nodes.enumerated() {
                    let ending = try await node.terminate()
                    #expect(ending == .exited(0), "\(node.logText)")
                    try await Cluster.wait(
                        nodes.filter { $0 !== node }.map(\.client), "--allow-down")
                    for other in nodes.indices where other != index {
                        try await serves(keys[other], through: clients[other])
                    }
                    // The two that are left change the topology, too.
                    let survivor = clients[(index + 1) % 3]
                    let reply = try await survivor.redis("cluster", "bumpepoch")
                    #expect(reply.hasPrefix("BUMPED") || reply.hasPrefix("STILL"), "\(reply)")
                    try await node.start()
                    try await Cluster.wait(clients, "--healthy")
                    for client in clients { try await serves(keys[index], through: client) }
                }
            }
        }

        private func serves(_ key: String, through client: NodeClient) async throws {
            #expect(try await client.redisCluster("set", key, "\(client.port)") == "OK")
            #expect(try await client.redisCluster("get", key) == "\(client.port)")
        }

        private func shards(of clients: [NodeClient]) async throws -> [String] {
            var shards: [String] = []
            for client in clients {
                shards.append(try await Cluster.shard(of: client.id, seenFrom: clients[0]))
            }
            return shards
        }

        /// Takes the slots from their owners, and waits until these have let go.
        private func release(_ ranges: [Range<Int>], on clients: [NodeClient]) async throws {
            for range in ranges {
                let reply = try await clients[0].redis(
                    "cluster", "delslotsrange", "\(range.lowerBound)", "\(range.upperBound - 1)")
                #expect(reply == "OK")
            }
            try await Cluster.wait(clients)
        }

        private func kill(
            _ node: TestNode, of nodes: [TestNode], during changes: SlotChanges
        ) async throws {
            let id = try await node.client.id
            let survivors = nodes.map(\.client).filter { $0.port != node.client.port }
            let before = await changes.acknowledged.count
            try await eventually(
                "changes flow",
                holds: {
                    await changes.acknowledged.count >= before + 20
                })
            try await node.kill()
            for client in survivors { try await sees(id, dead: true, from: client) }

            let after = await changes.acknowledged.count
            try await eventually(
                "two nodes go on changing the topology",
                holds: {
                    await changes.acknowledged.count >= after + 20
                })
            try await node.start()
            for client in nodes.map(\.client) { try await sees(id, dead: false, from: client) }
            let newest = await changes.acknowledged.last?.revision ?? 0
            try await eventually(
                "node \(node.client.port) has caught up",
                holds: {
                    try await node.client.get("/v1/topology").json["revision"].int ?? 0 >= newest
                })
        }

        /// Both APIs show it: REST by its health, RESP by the flags of CLUSTER NODES.
        private func sees(_ id: String, dead isDead: Bool, from client: NodeClient) async throws {
            try await eventually(
                "node \(client.port) sees \(isDead ? "it dead" : "it alive")",
                holds: {
                    let health = try await Cluster.health(of: id, seenFrom: client)
                    guard health == (isDead ? "dead" : "alive") else { return false }
                    let line = try await client.redis("cluster", "nodes").split(separator: "\n")
                        .first { $0.hasPrefix(id) }
                    let flags = line?.split(separator: " ")[2].split(separator: ",") ?? []
                    return flags.contains("fail") == isDead
                })
        }

        /// The slots are read from every node.
        private func expectKept(_ changes: SlotChanges, on clients: [NodeClient]) async throws {
            try await Cluster.wait(clients)
            let acknowledged = await changes.acknowledged
            print("\(acknowledged.count) acknowledged changes")
            let revisions = acknowledged.map(\.revision)
            #expect(zip(revisions, revisions.dropFirst()).allSatisfy(<))
            for client in clients {
                let slots = try await client.get("/v1/slots").json
                #expect(slots["revision"].int ?? 0 >= revisions.last ?? 0)
                var owners = [String?](repeating: nil, count: 16_384)
                for range in try await client.all("ranges", of: "/v1/slots") {
                    guard let start = range["start"].int, let end = range["end"].int else {
                        continue
                    }
                    for slot in start...end { owners[slot] = range["shard_id"].string }
                }
                let lost = acknowledged.filter { owners[$0.slot] != $0.shard }
                #expect(lost.isEmpty, "lost, as node \(client.port) sees it: \(lost)")
            }
        }
    }
}

/// Gives one free slot after the other to a shard, through whichever node answers.
private actor SlotChanges {
    struct Change {
        var slot: Int
        var shard: String
        var revision: Int
    }

    /// In the order of their acknowledgement.
    private(set) var acknowledged: [Change] = []
    private var isStopped = false
    private let clients: [NodeClient]
    private let shards: [String]
    private let slots: [Int]

    init(clients: [NodeClient], shards: [String], slots: [Int]) {
        self.clients = clients
        self.shards = shards
        self.slots = slots
    }

    func stop() {
        isStopped = true
    }

    func run() async throws {
        for (turn, slot) in slots.enumerated() where !isStopped {
            let shard = shards[turn % shards.count]
            let body = #"{"assignments":[{"shard_id":"\#(shard)","slots":["\#(slot)"]}]}"#
            // What was not acknowledged may have happened or not: the slot is not used again.
            let client = clients[(turn / shards.count) % clients.count]
            guard let reply = try? await client.send("PUT", "/v1/slots/assignments", body),
                reply.status == 200, let revision = try? reply.json["revision"].int
            else { continue }
            acknowledged.append(Change(slot: slot, shard: shard, revision: revision))
            try await Task.sleep(for: .milliseconds(10))
        }
    }
}
