import Glibc
import TestKit
import Testing

extension RealProcesses {
    @Suite struct Witness {
        /// Kills the primary, which has a write that its replicas lack if `losesWrite`.
        ///
        /// - Returns: The lost bytes in the record of the failover.
        private func lossOfKill(in nodes: [TestNode], losesWrite: Bool) async throws -> Int? {
            #expect(try await nodes[0].client.redis("SET", "kept", "1") == "OK")
            #expect(try await nodes[0].client.redis("WAIT", "2", "30000") == "2")
            if losesWrite {
                // The upload comes first, because the lease runs out while the voters are stopped.
                let socket = try RawSocket(to: nodes[0].client.port, within: testTimeout)
                let head = "*3\r\n$3\r\nSET\r\n$4\r\nlost\r\n$\(Self.valueLength)\r\n"
                #expect(socket.send(head.utf8))
                let piece = [UInt8](repeating: UInt8(ascii: "v"), count: Self.valueLength / 100)
                for _ in 0..<100 { try #require(socket.send(piece)) }
                // The sockets to the stopped replicas take only a part of this value.
                for node in nodes[1...] { try await node.suspend() }
                #expect(socket.send("\r\n".utf8))
                let reply = try socket.receive { $0.last == UInt8(ascii: "\n") }
                try #require(String(decoding: reply, as: UTF8.self) == "+OK\r\n")
            }
            try await nodes[0].kill()
            for node in nodes[1...] { node.send(SIGCONT) }
            let client = try await currentPrimary(among: nodes[1...]).client
            #expect(try await client.redis("EXISTS", "kept") == "1")
            #expect(try await client.redis("EXISTS", "lost") == "0")
            let records = try await client.get("/v1/failovers").json["operations"].list
            let record = records.first { $0["state"].string == "succeeded" }?["failover"]
            return record?["lost_bytes_accuracy"].string == "exact"
                ? record?["lost_bytes"].int : nil
        }

        private static let valueLength = 48_000_000
        /// These tests stop the other two voters, and the primary must serve on without a renewal.
        private let longLease = ["--lease-ms", "30000", "--persistence", "none"]

        @Test func `the record of a failover names the exact loss`() async throws {
            try await withShard(options: longLease) { nodes in
                let loss = try #require(try await lossOfKill(in: nodes, losesWrite: true))
                // A few bytes stand around the value.
                #expect((1..<100).contains(loss - Self.valueLength))
            }
        }

        /// Its value waits at the primary while the replicas are stopped.
        private func appendWhileStopped(_ byteCount: Int, in nodes: [TestNode]) async throws {
            for node in nodes[1...] { try await node.suspend() }
            let command = ["redis-cli", "-p", "\(nodes[0].client.port)", "-x", "APPEND", "long"]
            let reply = try await run(command, input: String(repeating: "v", count: byteCount))
            #expect(Int(reply.line) != nil, "\(reply.line)")
        }

        /// The stopped replicas have no room for the value, so it waits in the primary's kernel.
        /// Their first acknowledgements would reset a connection that nobody holds.
        @Test(arguments: [false, true])
        func `the replicas get what a dead primary has left in its sockets`(isSealed: Bool)
            async throws
        {
            try await withSecret("secret+secret+secret+secret+secr") { secret, _ in
                try await withShard(options: (isSealed ? secret : []) + longLease) { nodes in
                    try await appendWhileStopped(500_000, in: nodes)
                    try await nodes[0].kill()
                    for node in nodes[1...] { node.send(SIGCONT) }
                    let successor = try await currentPrimary(among: nodes[1...]).client
                    #expect(try await successor.redis("STRLEN", "long") == "500000")
                }
            }
        }

        @Test func `a sealed link that was full goes on in order`() async throws {
            try await withSecret("secret+secret+secret+secret+secr") { secret, _ in
                try await withShard(options: secret + longLease) { nodes in
                    for _ in 0..<2 {
                        try await appendWhileStopped(6_000_000, in: nodes)
                        for node in nodes[1...] { node.send(SIGCONT) }
                        let commands = "SET mark 1\nWAIT 2 30000\n"
                        let client = ["redis-cli", "-p", "\(nodes[0].client.port)"]
                        let replies = try await run(client, input: commands).line
                        #expect(replies == "OK\n2")
                    }
                    let statistics = try await nodes[0].client.redis("INFO", "stats")
                    #expect(statistics.contains("sync_partial_ok:0"))
                    #expect(try await lossOfKill(in: nodes, losesWrite: false) == 0)
                }
            }
        }

        @Test func `a lost witness is replaced, and the new one seals its message`() async throws {
            try await withSecret("secret+secret+secret+secret+secr") { options, _ in
                try await withShard(options: options) { nodes in
                    let first = try #require(nodes[0].children.first)
                    kill(first, SIGKILL)
                    try await eventually(
                        "another witness is the only child",
                        holds: { nodes[0].children.map { $0 != first } == [true] })
                    #expect(try await lossOfKill(in: nodes, losesWrite: false) == 0)
                }
            }
        }
    }
}
