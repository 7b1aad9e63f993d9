import Foundation
import TestKit
import Testing

extension RealProcesses {
    @Suite struct RepeatedRequests {
        /// `Tests/System/Clients/test_contract.py` sets more.
        private let rounds =
            ProcessInfo.processInfo.environment["EMBER_TEST_ROUNDS"].flatMap { Int($0) } ?? 3

        /// A rebalance of an even cluster conflicts with nothing. So without a key, each request
        /// makes an operation.
        @Test func `a request whose node is killed is repeated elsewhere, and makes one operation`()
            async throws
        {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                var made: [String] = []
                var answered = 0
                var unanswered = 0
                for round in 0..<rounds {
                    let victim = nodes[round % 3]
                    let other = clients[(round + 1 + round % 2) % 3]
                    let victimID = try await victim.client.id
                    let fields = ["Idempotency-Key": "round \(round)", "X-Reason": "r\(round)"]
                    let request = Task { [client = victim.client] in
                        try? await client.send("POST", "/v1/rebalances", "{}", fields)
                    }
                    // From before the request has arrived to after its reply.
                    try await Task.sleep(for: .microseconds(round * 9_700 % 40_000))
                    try await victim.kill()
                    try await Cluster.wait([other], "--allow-down")
                    let reply = try await other.send("POST", "/v1/rebalances", "{}", fields)
                    try #require(reply.status < 300, "round \(round): \(reply.text)")
                    let id = try #require(try reply.json["id"].string)
                    made.append(id)
                    let first = await request.value.flatMap { try? $0.json["id"].string }
                    #expect(first ?? id == id, "round \(round)")
                    let record = try await audit(of: other)[0]
                    if record["node_id"].string == victimID {
                        if first == nil { unanswered += 1 } else { answered += 1 }
                    }
                    try await victim.start()
                    try await Cluster.wait(clients, "--healthy")
                }
                print("\(rounds) kills: \(unanswered) between commit and reply, \(answered) later")
                for client in clients { try await expectOnly(made, at: client) }
            }
        }

        private func expectOnly(_ made: [String], at client: NodeClient) async throws {
            let list = try await client.get(
                "/v1/operations?consistency=linearizable&page_size=1000")
            let ids = try list.json["operations"].list.filter { $0["kind"].string != "bootstrap" }
                .filter { $0["kind"].string != "failover" }.compactMap { $0["id"].string }
            #expect(ids.sorted() == made.sorted())
            #expect(Set(made).count == rounds)
            let reasons = try await audit(of: client).list.compactMap { $0["reason"].string }
            #expect(reasons.reversed() == [""] + (0..<rounds).map { "r\($0)" })
        }

        private func audit(of client: NodeClient) async throws -> JSON {
            try await client.get("/v1/audit?consistency=linearizable&page_size=1000").json[
                "records"]
        }

        @Test func `changes by both ports are in the audit and the log of every node`() async throws
        {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                var leaders: [String] = []
                for client in clients {
                    let reply = try await client.send(
                        "POST", "/v1/raft/transfer_leadership", "{}", ["Idempotency-Key": "once"])
                    #expect(reply.status == 200, "\(reply.text)")
                    leaders.append(reply.text)
                }
                #expect(Set(leaders).count == 1)
                #expect(try await clients[1].redis("cluster", "delslots", "7") == "OK")
                let name = "cluster-require-full-coverage"
                #expect(try await clients[2].redis("config", "set", name, "yes") == "OK")
                let expected = [
                    "CLUSTER DELSLOTS", "CONFIG SET", "POST /v1/cluster/bootstrap",
                    "POST /v1/raft/transfer_leadership",
                ]
                for node in nodes {
                    try await eventually(
                        "the audit has all changes",
                        holds: {
                            let records = try await audit(of: node.client).list
                            return records.compactMap { $0["action"].string }.sorted() == expected
                                && node.logText.contains("CLUSTER DELSLOTS")
                        })
                }
                try await eventually(
                    "the log has the setting",
                    holds: { nodes[2].logText.contains("\(name)=yes") })
            }
        }
    }
}
