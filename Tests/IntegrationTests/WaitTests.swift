import Foundation
import Glibc
import TestKit
import Testing

extension RealProcesses {
    /// `emberctl wait`. These tests read everything once, so they fail if it returns too early.
    @Suite struct Wait {
        /// The error of a wait that must time out.
        private func timeoutError(at client: NodeClient, _ flags: String...) async throws -> String
        {
            let command = [Tool.built("emberctl"), "wait", "-e", client.url, "--timeout", "100ms"]
            let output = try await run(command + flags)
            #expect(output.ending == .exited(6), "\(output)")
            #expect(output.errors.contains("the cluster is not stable after"), "\(output)")
            return output.errors
        }

        @Test func `afterwards all nodes vote, are ready, and have all writes`() async throws {
            try await withShard { nodes in
                let clients = nodes.map(\.client)
                for client in clients {
                    let raft = try await client.get("/v1/raft").json
                    #expect(raft["is_joint"].bool == false)
                    #expect(raft["voter_status"]["voter_count"].int == 3)
                    #expect(try await client.get("/readyz").status == 200)
                }
                #expect(try await clients[0].redis("SET", "k", "v") == "OK")
                try await Cluster.wait(clients)
                for client in clients { #expect(try await client.redis("DBSIZE") == "1") }
            }
        }

        @Test func `it names a node that is silent or dead, and can wait for a failover`()
            async throws
        {
            try await withShard(replicaCount: 1) { nodes in
                let clients = nodes.map(\.client)
                let id = try await clients[2].id
                try await nodes[2].suspend()
                let silence = try await timeoutError(at: clients[0])
                #expect(silence.contains(id) || silence.contains(clients[2].address), "\(silence)")
                nodes[2].send(SIGCONT)
                try await Cluster.wait(clients)

                try await nodes[0].kill()
                try await Cluster.wait([clients[1], clients[2]], "--allow-down")
                #expect(try await clients[2].redisCluster("SET", "k", "v") == "OK")
                let death = try await timeoutError(at: clients[1])
                #expect(death.contains("\(clients[0].address) is dead"), "\(death)")
            }
        }

        @Test func `a new node does not answer for members that are down`() async throws {
            try await withNodes(2) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap([clients[0]])
                try await nodes[0].kill()
                let endpoints = "\(clients[1].url),\(clients[0].url)"
                let wait = [Tool.built("emberctl"), "wait", "-e", endpoints]
                let early = try await run(wait + ["--timeout", "500ms"])
                #expect(early.ending == .exited(6), "\(early)")

                async let waiting = run(wait + ["--healthy"])
                try await nodes[0].start()
                let output = try await waiting
                #expect(output.ending == .exited(0), "\(output)")
            }
        }

        @Test func `it names a running operation, unless operations are allowed`() async throws {
            try await withNodes(2) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                let shard = try await Cluster.shard(of: clients[1].id, seenFrom: clients[0])
                let body =
                    #"{"slots":["0-9"],"target_shard_id":"\#(shard)","#
                    + #""options":{"cutover":"manual"}}"#
                let started = try await clients[0].send("POST", "/v1/migrations", body).json
                let id = try #require(started["id"].string)
                try await eventually("the migration waits for its cutover") {
                    try await clients[0].get("/v1/operations/\(id)").json["phase"].string == "ready"
                }
                try await Cluster.wait(clients, "--allow-operations")
                let error = try await timeoutError(at: clients[0])
                #expect(error.contains("the migration \(id) is still running"), "\(error)")
            }
        }
    }
}
