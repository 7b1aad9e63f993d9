import Foundation
import Glibc
import TestKit
import Testing

extension RealProcesses {
    /// Key files that are damaged, and disks that fill up.
    @Suite struct KeyDisks {
        private func shell(_ line: String) async throws -> String {
            try await run(["bash", "-c", line]).line
        }

        /// - Returns: The number of writes that got `+OK`.
        @discardableResult
        private func fill(_ client: NodeClient, count: Int, size: Int) async throws -> Int {
            let lines = #"seq \#(count) | awk '{printf "SET k%d %0\#(size)d\n",$1,$1}'"#
            return Int(try await shell("\(lines) | redis-cli -p \(client.port) | grep -c ^OK")) ?? 0
        }

        /// Flips a byte in the middle of the last segment.
        private func damage(_ node: TestNode) async throws {
            _ = try await shell(
                """
                f=$(ls \(node.data)/keys/keys-* | tail -1)
                printf X | dd of=$f bs=1 seek=$(($(stat -c %s $f) / 2)) conv=notrunc
                """)
        }

        /// Each node has so many keys once the cluster has settled.
        private func expectKeys(_ count: Int, at nodes: [TestNode]) async throws {
            try await Cluster.wait(nodes.map(\.client))
            for node in nodes { #expect(try await node.client.redis("DBSIZE") == "\(count)") }
        }

        @Test func `a lone node stops at damage, and goes on when its operator says so`()
            async throws
        {
            try await withNodes(1) { nodes in
                let node = nodes[0]
                let client = nodes[0].client
                try await Cluster.bootstrap([client])
                try await fill(client, count: 100, size: 20_000)
                #expect(try await node.terminate() == .exited(0))
                try await damage(node)
                try node.launch()
                #expect(try await eventually("the node ends") { node.ending } != .exited(0))
                #expect(node.logText.contains("keys-0000000000000001 is damaged"))
                try await node.start(with: ["--repair-keys"])
                try await Cluster.wait([client], "--healthy")
                #expect((30...60).contains(Int(try await client.redis("DBSIZE")) ?? 0))
                let items = try await client.get("/v1/set_aside").json["set_aside"].list
                #expect(items.map(\.["reason"].string) == ["damaged"])
                let id = try #require(items.first?["id"].string)
                _ = try await shell(
                    "\(Tool.built("ember-node")) --data-dir \(node.data) --export-set-aside \(id) "
                        + "| redis-cli -p \(client.port) --pipe")
                #expect(try await client.redis("DBSIZE") == "99")
                let path = "/v1/set_aside/\(id)"
                #expect(try await client.send("DELETE", path).status == 200)
                #expect(try await client.send("DELETE", path).status == 404)
            }
        }

        @Test func `a lone node without its keys directory stops until the loss is accepted`()
            async throws
        {
            try await withNodes(1) { nodes in
                let node = nodes[0]
                try await Cluster.bootstrap([node.client])
                try await fill(node.client, count: 10, size: 10)
                #expect(try await node.terminate() == .exited(0))
                try FileManager.default.removeItem(atPath: node.data + "/keys")
                try node.launch()
                #expect(try await eventually("the node ends") { node.ending } != .exited(0))
                #expect(node.logText.contains("damaged or missing"))
                try await node.start(with: ["--repair-keys"])
                try await expectKeys(0, at: nodes)
            }
        }

        @Test func `in sync a stale replica waits until the primary's volume is back`()
            async throws
        {
            try await withShard(replicaCount: 1, options: ["--restart-wait-ms", "100"]) { nodes in
                let primary = nodes[0]
                let settings = #"{"durability":"sync","sync_without_replicas":"degrade"}"#
                let reply = try await primary.client.send("PATCH", "/v1/cluster/config", settings)
                try #require(reply.status == 200, "\(reply.text)")
                #expect(try await primary.client.redis("SET", "shared", "1") == "OK")
                try await nodes[1].kill()
                try await eventually("the primary writes alone") {
                    try await primary.client.redis("SET", "alone", "2") == "OK"
                }
                try await primary.kill()
                let keys = primary.data + "/keys"
                try FileManager.default.moveItem(atPath: keys, toPath: primary.data + "/volume")
                try await primary.start()
                try await nodes[1].start()
                try await eventually("the leader has heard both, and waits") {
                    let text = try await nodes[2].client.get("/v1/failovers").text
                    return text.contains("not_in_sync") && text.contains("incomplete")
                }
                let found = try await finding("slots_unserved", at: nodes[2].client)
                #expect(found?["remedy"].string?.contains("log is permanently lost") == true)
                try await primary.kill()
                try FileManager.default.removeItem(atPath: keys)
                try FileManager.default.moveItem(atPath: primary.data + "/volume", toPath: keys)
                try await primary.start()
                try await Cluster.wait(nodes.map(\.client))
                #expect(try await primary.client.redis("GET", "alone") == "2")
            }
        }

        @Test func `an unsafe failover succeeds when the damaged primary has the most data`()
            async throws
        {
            try await withShard(replicaCount: 1, options: ["--restart-wait-ms", "100"]) { nodes in
                let primary = nodes[0]
                let client = nodes[2].client
                let settings = #"{"durability":"sync","sync_without_replicas":"degrade"}"#
                try #require(
                    try await client.send("PATCH", "/v1/cluster/config", settings).status == 200)
                try await nodes[1].kill()
                try await eventually("the primary writes alone") {
                    try await fill(primary.client, count: 100, size: 20_000) == 100
                }
                #expect(try await primary.terminate() == .exited(0))
                try await damage(primary)
                try await primary.start()
                try await nodes[1].start()
                try await eventually("the outage explains why the replica is behind") {
                    let all = try await client.get("/v1/cluster/findings").json["findings"].list
                    let found = all.first { $0["code"].string == "slots_unserved" }
                    return found?["remedy"].string?.contains("--mode unsafe") == true
                        && found?["evidence"].string?.contains("is not in sync") == true
                }
                let shard = try await primary.client.redis("CLUSTER", "MYSHARDID")
                let request = #"{"shard_id":"\#(shard)","mode":"unsafe"}"#
                let reply = try await client.send("POST", "/v1/failovers?wait=60s", request)
                #expect(reply.text.contains(#""succeeded""#), "\(reply.text)")
                try await Cluster.wait(nodes.map(\.client))
                #expect((30...60).contains(Int(try await primary.client.redis("DBSIZE")) ?? 0))
            }
        }

        @Test func `a damaged primary waits for its replicas, and gets its keys from them`()
            async throws
        {
            // In `sync`, the replica that stops first leaves the set, and may not take over.
            let options = ["--restart-wait-ms", "100", "--durability", "async"]
            try await withShard(options: options) { nodes in
                try await fill(nodes[0].client, count: 100, size: 1_000)
                try await expectKeys(100, at: nodes)
                for node in nodes.reversed() { _ = try await node.terminate() }
                try await damage(nodes[0])
                // The second node only makes a quorum.
                try FileManager.default.removeItem(atPath: nodes[1].data + "/keys")
                for node in nodes[..<2] { try await node.start() }
                try await eventually(
                    "the shard says that it waits",
                    holds: {
                        try await nodes[0].client.get("/v1/failovers").text.contains("no_candidate")
                    })
                try await eventually(
                    "the node names its damage",
                    holds: { try await nodes[0].client.get("/readyz").text.contains("damaged") })
                try await nodes[2].start()
                #expect(try await currentPrimary(among: nodes) === nodes[2])
                try await expectKeys(100, at: nodes)
            }
        }

        @Test func `a primary with an older copy of its key files waits for its replicas`()
            async throws
        {
            // Files that were flushed before each reply are trusted wherever they are.
            let options = ["--restart-wait-ms", "600000", "--persistence", "everysec"]
            try await withShard(options: options) { nodes in
                let client = nodes[0].client
                let data = nodes[0].data
                try await fill(client, count: 10, size: 1_000)
                _ = try await shell("cp -a \(data)/keys \(data)/backup")
                try await fill(client, count: 100, size: 1_000)
                try await expectKeys(100, at: nodes)
                try await killAtOnce(nodes)
                // The second node only makes a quorum.
                _ = try await shell(
                    "rm -r \(data)/keys \(nodes[1].data)/keys; cp -a \(data)/backup \(data)/keys")
                for node in nodes[..<2] { try await node.start() }
                try await eventually(
                    "the shard says that it waits",
                    holds: { try await client.get("/v1/failovers").text.contains("no_candidate") })
                try await nodes[2].start()
                try await expectKeys(100, at: nodes)
            }
        }

        @Test(.needsRootToMount)
        func `a full primary keeps what it has acknowledged, and hands its shard over`()
            async throws
        {
            try await withShard { nodes in
                // The first node comes back as a replica, on a small disk.
                let small = nodes[0]
                let folder = nodes[0].data + "/keys"
                _ = try await small.terminate()
                _ = try await shell("mount -t tmpfs -o size=8m x \(folder)")
                defer { _ = umount2(folder, Int32(MNT_DETACH)) }
                try await small.start()
                try await Cluster.wait(nodes.map(\.client), "--healthy")
                #expect(try await small.client.redis("CLUSTER", "FAILOVER") == "OK")
                #expect(try await currentPrimary(among: nodes) === small)
                let count = try await fill(small.client, count: 500, size: 10_000)
                #expect((100..<500).contains(count))
                // This cluster does not settle, because the full node cannot follow its successor.
                let next = try await eventually("another node is the primary") { () -> TestNode? in
                    for node in nodes[1...]
                    where try await node.client.get("/role/primary").status == 200 { return node }
                    return nil
                }
                #expect(try await next.client.redis("DBSIZE") == "\(count)")
                #expect(try await next.client.redis("SET", "more", "1") == "OK")
                #expect(try await small.terminate() == .exited(0))
            }
        }
    }
}
