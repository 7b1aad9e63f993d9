import TestKit
import Testing

extension RealProcesses {
    @Suite struct Membership {
        @Test func `a fourth node joins, gives up its slots and leaves`() async throws {
            try await withNodes(4) { nodes in
                let clients = nodes.map(\.client)
                let entry = clients[0]
                let last = clients[3]
                try await Cluster.bootstrap(Array(clients[..<3]))
                try await joins(last, through: clients[1], members: clients)

                // A node cannot be removed while it serves slots, so these are taken first.
                let leaving = try await clients[2].id
                let blocked = try await entry.send("DELETE", "/v1/nodes/\(leaving)")
                #expect(blocked.status == 422, "\(blocked.text)")
                let problem = try blocked.json
                #expect(problem["code"].string == "blocked")
                #expect(problem["blockers"][0]["code"].string == "serves_slots")

                #expect(try await entry.redis("cluster", "delslotsrange", "10922", "16383") == "OK")
                try await assign(10922...16383, to: last, through: entry)
                let removed = try await clients[1].send("DELETE", "/v1/nodes/\(leaving)")
                #expect(removed.status == 200, "\(removed.text)")
                try await isAlone(clients[2])

                let others = [clients[0], clients[1], clients[3]]
                try await Cluster.wait(others, "--healthy")
                #expect(try await Cluster.members(seenFrom: last).count == 3)
                #expect(try await entry.redisCluster("set", "foo", "bar") == "OK")
                #expect(try await last.redis("get", "foo") == "bar")
            }
        }

        @Test func `a node forgotten by CLUSTER FORGET is alone, and MEET brings it back`()
            async throws
        {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(Array(clients[..<2]))
                try await joins(clients[2], through: clients[0], members: clients)
                let id = try await clients[2].id
                #expect(try await clients[1].redis("cluster", "forget", id) == "OK")
                try await isAlone(clients[2])
                try await Cluster.wait([clients[0]])
                #expect(try await Cluster.members(seenFrom: clients[0]).count == 2)

                let port = "\(clients[2].port)"
                #expect(try await clients[0].redis("cluster", "meet", "127.0.0.1", port) == "OK")
                try await Cluster.wait(clients)
                for client in clients {
                    #expect(try await Cluster.members(seenFrom: client).count == 3)
                }
            }
        }

        @Test func `two nodes that own the same slots do not become one cluster`() async throws {
            try await withNodes(2) { nodes in
                let clients = nodes.map(\.client)
                #expect(try await clients[0].redis("cluster", "addslotsrange", "0", "99") == "OK")
                #expect(try await clients[1].redis("cluster", "addslotsrange", "50", "60") == "OK")
                let refused = try await clients[0].send(
                    "POST", "/v1/nodes?wait=30s", #"{"address":"\#(clients[1].address)"}"#)
                let json = try refused.json
                // The request is refused at once, or its job fails for this reason.
                let blockers = json["blockers"].list.compactMap(\.["code"].string)
                #expect(blockers.contains("slots_overlap"), "\(refused.status) \(refused.text)")
                #expect(refused.status >= 400 || json["state"].string == "failed")
                #expect(refused.text.contains("50-60"), "\(refused.text)")
                for client in clients {
                    #expect(try await Cluster.members(seenFrom: client).count == 1)
                }
                // Without the overlap the slots come along.
                #expect(try await clients[1].redis("cluster", "delslotsrange", "50", "60") == "OK")
                #expect(
                    try await clients[1].redis("cluster", "addslotsrange", "100", "199") == "OK")
                try await joins(clients[1], through: clients[0], members: clients)
                #expect(try await clients[0].get("/v1/cluster").json["slots_assigned"].int == 200)
            }
        }

        private func joins(
            _ client: NodeClient, through entry: NodeClient, members: [NodeClient]
        ) async throws {
            let reply = try await entry.send(
                "POST", "/v1/nodes?wait=30s", #"{"address":"\#(client.address)"}"#)
            #expect(reply.status == 200, "\(reply.text)")
            #expect(try reply.json["state"].string == "succeeded", "\(reply.text)")
            try await Cluster.wait(members)
            for member in members {
                #expect(try await Cluster.members(seenFrom: member).count == members.count)
            }
        }

        private func assign(
            _ slots: ClosedRange<Int>, to client: NodeClient, through entry: NodeClient
        ) async throws {
            let shard = try await Cluster.shard(of: client.id, seenFrom: entry)
            let range = #"{"start":\#(slots.lowerBound),"end":\#(slots.upperBound)}"#
            let body = #"{"assignments":[{"shard_id":"\#(shard)","slots":[\#(range)]}]}"#
            try await Cluster.wait([entry, client])
            let reply = try await entry.send(
                "PUT", "/v1/slots/assignments?override=loses_keys", body)
            #expect(reply.status == 200, "\(reply.text)")
        }

        private func isAlone(_ client: NodeClient) async throws {
            try await eventually(
                "node \(client.port) is a cluster of one",
                holds: {
                    let cluster = try await client.get("/v1/cluster").json
                    return cluster["node_count"].int == 1 && cluster["slots_assigned"].int == 0
                })
            #expect(try await client.redis("cluster", "nodes").split(separator: "\n").count == 1)
        }
    }
}
