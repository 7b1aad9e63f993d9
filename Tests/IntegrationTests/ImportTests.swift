import TestKit
import Testing

extension RealProcesses {
    @Suite struct Import {
        @Test(arguments: ["tracking", "replication"])
        func `a Redis is taken over while clients write, although a primary dies`(feed: String)
            async throws
        {
            let redis = try RedisServer(isCluster: false)
            let source = Int(redis.port)
            try await fill(through: [source], count: 3_000)
            try await withNodes(2) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                let writers = (0..<2).map { ClusterWriter(number: $0, through: [source]) }
                let body = #"{"source":"127.0.0.1:\#(source)","feed":"\#(feed)"}"#
                let id = try await begin(body, clients[0])
                try await wait(for: "following", id, clients[0])
                try await nodes[1].kill()
                try await nodes[1].start()
                try await Cluster.wait(clients, "--allow-operations")
                // The copy begins anew, because the node may have lost keys.
                try await waitForCopies(2, of: source)
                try await wait(for: "following", id, clients[0])

                try await cutOver(id, clients[1])
                try await Cluster.wait(clients, "--healthy")
                try await expectSameKeys(in: [source], and: clients)
                _ = try await run(["redis-cli", "-p", "\(source)", "client", "unpause"])
                // Some commands were held back for too long.
                for writer in writers { _ = await writer.stop() }
            }
        }

        @Test func `all primaries of a Redis Cluster are sources`() async throws {
            let servers = try (0..<2).map { _ in try RedisServer() }
            let ports = servers.map { Int($0.port) }
            try await formCluster(ports)
            try await fill(through: ports, count: 500)
            try await withNodes(1) { nodes in
                let client = nodes[0].client
                try await Cluster.bootstrap([client])
                let id = try await begin(#"{"source":"127.0.0.1:\#(ports[1])"}"#, client)
                try await wait(for: "following", id, client)
                try await cutOver(id, client)
                try await expectSameKeys(in: ports, and: [client])
            }
        }

        @Test func `a node reads its own RDB file`() async throws {
            try await withNodes(1) { nodes in
                let client = nodes[0].client
                try await Cluster.bootstrap([client])
                try await fill(through: [client.port], count: 200)
                #expect(try await client.redis("save") == "OK")
                #expect(try await client.redis("flushall") == "OK")
                _ = try await begin(#"{"file":"dump.rdb"}"#, client, "?wait=30s")
                #expect(try await client.redis("dbsize") == "200")
                let again = try await client.send(
                    "POST", "/v1/imports?wait=30s", #"{"file":"dump.rdb"}"#)
                #expect(again.text.contains("already contains 200 keys"), "\(again.text)")
            }
        }

        @Test func `a file with a fault at its end is refused before a key is written`()
            async throws
        {
            try await withNodes(1) { nodes in
                let client = nodes[0].client
                let file = "\(nodes[0].data)/dump.rdb"
                try await Cluster.bootstrap([client])
                // The import writes the first pieces of a file before it reads the last one.
                let script = """
                    for i = 1, 20000 do
                    redis.call('set', '{k}' .. i, redis.sha1hex(i) .. redis.sha1hex(-i)) end
                    """
                _ = try await client.redis("eval", script, "1", "k")
                #expect(try await client.redis("dbsize") == "20000")
                #expect(try await client.redis("save") == "OK")
                #expect(try await client.redis("flushall") == "OK")
                _ = try await run(["truncate", "--size", "+100", file])
                for body in [#"{"file":"dump.rdb","merge":true}"#, #"{"file":"dump.rdb"}"#] {
                    let reply = try await client.send("POST", "/v1/imports?wait=30s", body)
                    #expect(reply.text.contains("100 bytes after its RDB data"), "\(reply.text)")
                    #expect(try await client.redis("dbsize") == "0")
                }
                #expect(try await client.redis("set", "k", "1") == "OK")
            }
        }

        @Test func `a file that was replaced is read anew`() async throws {
            // The node does not reach itself at the address that it announces.
            try await withNodes(1, options: ["--announce-port", "1"]) { nodes in
                let client = nodes[0].client
                let data = nodes[0].data
                #expect(try await client.redis("cluster", "addslotsrange", "0", "16383") == "OK")
                try await Cluster.wait([client], "--healthy")
                for (value, name) in [("new", "newer.rdb"), ("old", nil)] {
                    #expect(try await client.redis("set", "k", value) == "OK")
                    #expect(try await client.redis("save") == "OK")
                    if let name {
                        _ = try await run(["mv", "\(data)/dump.rdb", "\(data)/\(name)"])
                    }
                }
                #expect(try await client.redis("flushall") == "OK")
                _ = try await begin(#"{"file":"dump.rdb"}"#, client, "?dry_run")
                _ = try await run(["mv", "\(data)/newer.rdb", "\(data)/dump.rdb"])
                _ = try await begin(#"{"file":"dump.rdb"}"#, client, "?wait=30s")
                #expect(try await client.redis("get", "k") == "new")
            }
        }

        @Test func `a cancelled import writes no more keys`() async throws {
            let redis = try RedisServer(isCluster: false)
            let source = "\(redis.port)"
            let script =
                "for i = 1, 200000 do redis.call('set', 'key:' .. i, string.rep('x', 500)) end"
            _ = try await run(["redis-cli", "-p", source, "eval", script, "0"])
            try await withNodes(1) { nodes in
                let client = nodes[0].client
                try await Cluster.bootstrap([client])
                let id = try await begin(#"{"source":"127.0.0.1:\#(source)"}"#, client)
                try await eventually(
                    "keys come", holds: { Int(try await client.redis("dbsize")) ?? 0 > 10_000 })
                // It stands for a connection whose requests the primary has not executed yet.
                let slow = ClusterConnections([client.port])
                #expect(slow.ask(["CLIENT", "SETNAME", "ember-import"], in: "") == "+OK")
                let reply = try await client.send("POST", "/v1/operations/\(id)/cancel")
                #expect(try reply.json["state"].string == "cancelled", "\(reply.text)")
                #expect(slow.ask(["CLIENT", "GETNAME"], in: "") != "ember-import")
                #expect(try await client.redis("flushall").contains("closed to writes"))
                #expect(try await client.send("DELETE", "/v1/slots/closures").status == 200)
                try await eventually(
                    "the slots are open", holds: { try await client.redis("flushall") == "OK" })
                for _ in 0..<20 { #expect(try await client.redis("dbsize") == "0") }
            }
        }

        @Test(arguments: [false, true])
        func `a cancelled import keeps its key count`(isSourceFlushed: Bool) async throws {
            let redis = try RedisServer(isCluster: false)
            let source = Int(redis.port)
            try await fill(through: [source], count: 200)
            try await withNodes(1) { nodes in
                let client = nodes[0].client
                try await Cluster.bootstrap([client])
                let id = try await begin(#"{"source":"127.0.0.1:\#(source)"}"#, client)
                func shownCount() async throws -> Int? {
                    try await client.get("/v1/operations/\(id)").json["import"]["keys_copied"].int
                }
                try await eventually(
                    "all keys are copied", holds: { try await shownCount() == 200 })
                if isSourceFlushed {
                    try await ask(source, "flushall")
                    try await eventually("the import stops copying") {
                        try await client.get("/v1/operations/\(id)").text
                            .contains("has lost most of its keys")
                    }
                }

                let reply = try await client.send("POST", "/v1/operations/\(id)/cancel")
                #expect(try reply.json["state"].string == "cancelled", "\(reply.text)")
                #expect(try await shownCount() == 200)
                let list = try await client.get("/v1/operations?kind=import")
                #expect(try list.json["operations"][0]["import"]["keys_copied"].int == 200)
                #expect(try await client.redis("dbsize") == "200")
            }
        }

        /// The first server gets the slots up to 5000, and the second one the others.
        func formCluster(_ ports: [Int]) async throws {
            #expect(try await ask(ports[0], "cluster addslotsrange 0 5000") == "OK")
            #expect(try await ask(ports[1], "cluster addslotsrange 5001 16383") == "OK")
            for port in ports.dropFirst() {
                let own = try await ask(port, "cluster nodes")
                let bus = own.split(separator: "@")[1].prefix { $0.isNumber }
                #expect(try await ask(ports[0], "cluster meet 127.0.0.1 \(port) \(bus)") == "OK")
            }
            for port in ports {
                try await eventually(
                    "the Redis Cluster serves",
                    holds: {
                        let info = try await ask(port, "cluster info")
                        return info.contains("cluster_state:ok")
                            && info.contains("cluster_known_nodes:\(ports.count)")
                    })
            }
        }

        @discardableResult
        func ask(_ port: Int, _ command: String) async throws -> String {
            try await run(
                ["redis-cli", "-p", "\(port)"] + command.split(separator: " ").map(String.init)
            ).line
        }

        func begin(
            _ body: String, _ client: NodeClient, _ query: String = ""
        ) async throws -> String {
            let reply = try await client.send("POST", "/v1/imports" + query, body)
            #expect(reply.status == (query.isEmpty ? 202 : 200), "\(reply.text)")
            return try reply.json["id"].string ?? ""
        }

        func wait(for phase: String, _ id: String, _ client: NodeClient) async throws {
            try await eventually(
                "the import is \(phase)",
                holds: {
                    let progress = try await client.get("/v1/operations/\(id)")
                    guard try progress.json["state"].string == "running" else {
                        throw TestFailure(progress.text)
                    }
                    return try progress.json["phase"].string == phase
                })
        }

        /// A phase may be too short to be seen. The source counts the feeds that have begun: each
        /// takes a snapshot, or subscribes.
        func waitForCopies(_ count: Int, of source: Int) async throws {
            try await eventually(
                "the source has begun \(count) copies",
                holds: {
                    let counts = try await ask(source, "info all")
                        .matches(of: /(?:sync_full:|cmdstat_subscribe:calls=)(\d+)/)
                    return counts.compactMap { Int($0.1) }.reduce(0, +) >= count
                })
        }

        /// Returns the operation when the cutover has succeeded or was abandoned.
        func attemptCutover(_ id: String, _ client: NodeClient, _ body: String?) async throws
            -> JSON
        {
            try await client.send("POST", "/v1/operations/\(id)/cutover?wait=30s", body).json
        }

        @discardableResult
        func cutOver(_ id: String, _ client: NodeClient, _ body: String? = nil) async throws -> JSON
        {
            let operation = try await attemptCutover(id, client, body)
            #expect(operation["state"].string == "succeeded", "\(operation)")
            return operation
        }

        func fill(through ports: [Int], count: Int) async throws {
            let connections = ClusterConnections(ports)
            for number in 0..<count {
                let expiry = number % 3 == 0 ? ["PXAT", "\(4_000_000_000_000 + number)"] : []
                let reply = connections.ask(
                    ["SET", "key:\(number)", "\(number)"] + expiry, in: "\(number)")
                try #require(reply == "+OK")
            }
        }

        func expectSameKeys(in ports: [Int], and clients: [NodeClient]) async throws {
            var keys: [Substring] = []
            for port in ports {
                let scan = try await run(["redis-cli", "-p", "\(port)", "--scan"])
                keys += scan.text.split(separator: "\n")
            }
            let source = ClusterConnections(ports)
            let cluster = ClusterConnections(clients.map(\.port))
            let different = keys.map(String.init).filter { key in
                [["GET", key], ["PTTL", key]].contains { words in
                    let old = source.ask(words, in: key)
                    let new = cluster.ask(words, in: key)
                    guard words[0] == "PTTL", let old = Int(old.dropFirst()), old > 0 else {
                        return old != new
                    }
                    return abs(old - (Int(new.dropFirst()) ?? 0)) > 5_000
                }
            }
            #expect(different.isEmpty, "\(different.count) keys, such as \(different.prefix(3))")
            var count = 0
            for client in clients { count += Int(try await client.redis("dbsize")) ?? -1 }
            #expect(count == keys.count)
        }
    }
}
