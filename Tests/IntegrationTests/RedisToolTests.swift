import Foundation
import TestKit
import Testing

extension RealProcesses {
    @Suite struct RedisTool {
        @Test func `redis-cli creates, checks and asks a cluster`() async throws {
            try await withNodes(4) { nodes in
                let clients = nodes.map(\.client)
                let entry = clients[0].address
                try await create(Array(clients[..<3]))
                try await checkAgrees(entry)

                let info = try await tool("info", entry)
                #expect(info.succeeded && info.text.contains("0 keys in 3 masters"), "\(info)")
                let call = try await tool("call", entry, "ping")
                #expect(call.succeeded, "\(call)")
                #expect(call.text.components(separatedBy: "PONG").count == 4, "\(call)")

                try await followsRedirections(Array(clients[..<3]))
                try await savesKeys(clients)
                try await addsNode(clients[3], to: clients)
            }
        }

        private func tool(_ arguments: String..., input: String = "") async throws -> Output {
            try await run(
                ["redis-cli", "--cluster"] + arguments, input: input)
        }

        private func create(_ clients: [NodeClient]) async throws {
            let created = try await run(
                ["redis-cli", "--cluster", "create"] + clients.map(\.address), input: "yes\n")
            #expect(created.succeeded, "\(created)")
            #expect(created.text.contains("[OK] All 16384 slots covered."), "\(created)")
            try await Cluster.wait(clients, "--healthy")
        }

        private func checkAgrees(_ entry: String) async throws {
            let check = try await tool("check", entry)
            #expect(check.succeeded, "\(check)")
            #expect(check.text.contains("[OK] All nodes agree about slots configuration."))
            #expect(check.text.contains("[OK] All 16384 slots covered."), "\(check)")
        }

        private func followsRedirections(_ clients: [NodeClient]) async throws {
            // foo is in slot 12182, which create gave to the third.
            let moved = try await clients[0].redis("set", "foo", "bar")
            #expect(moved == "MOVED 12182 \(clients[2].address)")
            #expect(try await clients[0].redisCluster("set", "foo", "bar") == "OK")
            for client in clients {
                #expect(try await client.redisCluster("get", "foo") == "bar")
            }
            let crossed = try await clients[2].redisCluster("mget", "foo", "hello")
            #expect(crossed == "CROSSSLOT Keys in request don't hash to the same slot")
        }

        /// `foo` is at the third node.
        private func savesKeys(_ clients: [NodeClient]) async throws {
            let folder = FileManager.default.temporaryDirectory
                .appendingPathComponent("ember-backup-\(UUID().uuidString)")
            try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
            defer { try? FileManager.default.removeItem(at: folder) }
            let backup = try await tool("backup", clients[0].address, folder.path)
            #expect(backup.succeeded && backup.text.contains("[OK] Backup created"), "\(backup)")
            let files = try FileManager.default.contentsOfDirectory(atPath: folder.path)
                .filter { $0.hasSuffix(".rdb") }
            #expect(files.count == 3, "\(files)")
            for file in files {
                let path = folder.appendingPathComponent(file).path
                let check = try await run(["redis-check-rdb", path])
                let count = file.contains("-\(clients[2].port)-") ? 1 : 0
                #expect(check.succeeded && check.text.contains("] \(count) keys read"), "\(check)")
            }
            #expect(try await clients[2].redis("save") == "OK")
        }

        private func addsNode(_ client: NodeClient, to clients: [NodeClient]) async throws {
            let added = try await tool("add-node", client.address, clients[0].address)
            #expect(added.succeeded, "\(added)")
            #expect(added.text.contains("[OK] New node added correctly."), "\(added)")
            try await Cluster.wait(clients)
            for client in clients {
                #expect(try await Cluster.members(seenFrom: client).count == 4)
            }
            try await checkAgrees(client.address)
        }
    }
}
