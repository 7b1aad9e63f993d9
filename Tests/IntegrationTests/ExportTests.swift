import TestKit
import Testing

extension RealProcesses {
    /// Exports to Debian's Redis 7.0. `Tests/System/Clients/test_export.py` has other targets, and
    /// faults.
    @Suite struct Export {
        private let imports = Import()
        private let override = "?override=loses_keys"

        @Test func `a cutover makes the target equal, and closes the cluster to writes`()
            async throws
        {
            let redis = try RedisServer(isCluster: false)
            defer { redis.crash() }
            let target = Int(redis.port)
            try await withNodes(2) { nodes in
                let clients = nodes.map(\.client)
                let ports = clients.map(\.port)
                try await Cluster.bootstrap(clients)
                try await imports.fill(through: ports, count: 2_000)
                let id = try await begin(to: target, clients[0])
                let writer = ClusterWriter(number: 0, through: ports)
                #expect(try await clients[0].redisCluster("del", "key:1") == "1")
                let library = "#!lua name=l\nredis.register_function('f', function() return 7 end)"
                #expect(try await clients[0].redis("function", "load", library) == "l")
                try await eventually("the target follows") {
                    try await imports.ask(target, "get {tag1}0-49") == "49"
                }

                try await imports.cutOver(id, clients[1])
                let refusal = try await clients[0].redisCluster("set", "late", "1")
                #expect(refusal.contains("closed to writes by operation \(id)"), "\(refusal)")
                #expect(try await clients[0].redisCluster("get", "key:2") == "2")
                _ = await writer.stop()
                try await imports.expectSameKeys(in: [target], and: clients)
                #expect(try await imports.ask(target, "fcall f 0") == "7")

                let open = ["slots", "open", "--yes", "--endpoints", clients[0].url]
                let output = try await run([Tool.built("emberctl")] + open)
                #expect(output.succeeded, "\(output)")
                try await waitForWrites(clients[0])
            }
        }

        @Test func `cancelling a cutover opens the slots again`() async throws {
            try await withTarget { node, target in
                let client = node.client
                let id = try await begin(to: target, client)
                #expect(try await client.redis("set", "last", "1") == "OK")
                try await eventually("the target follows") {
                    try await imports.ask(target, "get last") == "1"
                }
                // The comparison finds a difference whose repair the target holds back. So the
                // cutover closes the slots, and cannot end.
                #expect(try await imports.ask(target, "set last 2") == "OK")
                #expect(try await imports.ask(target, "client pause 600000 write") == "OK")
                let path = "/v1/operations/\(id)/cutover"
                #expect(try await client.send("POST", path, #"{"verify":true}"#).status == 202)
                try await eventually("the slots are closed") {
                    try await client.redis("del", "absent").contains("closed to writes")
                }
                let reply = try await client.send("POST", "/v1/operations/\(id)/cancel")
                #expect(try reply.json["state"].string == "cancelled", "\(reply.text)")
                try await waitForWrites(client)
            }
        }

        @Test func `a target with keys needs the override, and keeps its other databases`()
            async throws
        {
            try await withTarget { node, target in
                let client = node.client
                try await imports.fill(through: [client.port], count: 10)
                try await imports.ask(target, "mset key:1 old key:2 old a 1 b 1 c 1")
                try await imports.ask(target, "-n 3 mset key:1 other d other")
                let plan = try await request(to: target, client, "?dry_run").json
                #expect(plan["export"]["keys_deleted"].int == 3, "\(plan)")
                #expect(plan["export"]["keys_replaced"].int == 2, "\(plan)")
                let refused = try await request(to: target, client)
                #expect(refused.status == 422, "\(refused.text)")
                #expect(refused.text.contains("loses_keys"), "\(refused.text)")
                #expect(try await imports.ask(target, "dbsize") == "5")

                let id = try await begin(to: target, client, override)
                #expect(try await client.redis("flushall") == "OK")
                try await imports.fill(through: [client.port], count: 2)
                try await imports.cutOver(id, client)
                try await imports.expectSameKeys(in: [target], and: [client])
                #expect(try await imports.ask(target, "-n 3 mget key:1 d") == "other\nother")
            }
        }

        @Test func `the dry run and the request name what is in the way`() async throws {
            try await withTarget { node, target in
                let client = node.client
                func expectRefusal(_ port: Int, _ reason: String) async throws {
                    let plan = try await request(to: port, client, override + "&dry_run")
                    #expect(try plan.json["blockers"].description.contains(reason), "\(plan.text)")
                    let reply = try await request(to: port, client, override)
                    #expect(reply.status >= 400 && reply.text.contains(reason), "\(reply.text)")
                }
                try await expectRefusal(client.port, "is a node of this cluster")

                try await imports.ask(target, "client pause 600000 write")
                try await expectRefusal(target, "CLIENT UNPAUSE")
                try await imports.ask(target, "client unpause")

                try await imports.ask(client.port, "hset fields a 1")
                #expect(try await imports.ask(client.port, "hexpire fields 900 fields 1 a") == "1")
                // The Redis of Debian 13 has them.
                if RedisServer.isVersion70 { try await expectRefusal(target, "expiring fields") }
                #expect(try await client.redis("flushall") == "OK")

                let id = try await imports.begin(#"{"source":"127.0.0.1:\#(target)"}"#, client)
                try await imports.wait(for: "following", id, client)
                try await expectRefusal(target, id)
                let exports = try await client.all("operations", of: "/v1/exports")
                #expect(exports.isEmpty)
            }
        }

        @Test func `a shard that restarts empty fails the export, and the target keeps its keys`()
            async throws
        {
            let redis = try RedisServer(isCluster: false)
            defer { redis.crash() }
            let target = Int(redis.port)
            try await withNodes(2, options: ["--persistence", "none"]) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                try await imports.fill(through: clients.map(\.port), count: 500)
                let id = try await begin(to: target, clients[0])
                try await eventually("all keys have arrived") {
                    try await imports.ask(target, "dbsize") == "500"
                }
                try await nodes[1].kill()
                try await nodes[1].start()
                try await expectFailure("has restarted empty", of: id, clients[0])
                #expect(try await imports.ask(target, "dbsize") == "500")
            }
        }

        @Test func `each database is exported, unless the target lacks it`() async throws {
            let redis = try RedisServer(isCluster: false, options: ["--databases", "8"])
            defer { redis.crash() }
            let target = Int(redis.port)
            try await withNodes(1) { nodes in
                let client = nodes[0].client
                try await Cluster.bootstrap([client], keyspace: "databases")
                func send(_ commands: String...) async throws {
                    for command in commands {
                        #expect(["OK", "1"].contains(try await imports.ask(client.port, command)))
                    }
                }
                try await send("mset a 0 b 0", "-n 1 mset a 1 c 1", "-n 5 set gone 5")
                try await imports.ask(target, "-n 6 set outdated 6")
                var id = try await begin(to: target, client, override)
                try await send("-n 9 set far 9")
                try await expectFailure("database 9", of: id, client)
                let plan = try await request(to: target, client, override + "&dry_run").text
                #expect(plan.contains("keys in database 9"), "\(plan)")

                try await send("-n 9 flushdb")
                id = try await begin(to: target, client, override)
                try await send("del b", "-n 3 set d 3", "-n 5 flushdb", "-n 5 set new 5")
                try await imports.cutOver(id, client)
                var found: [String] = []
                for number in 0..<8 {
                    let keys = try await imports.ask(target, "-n \(number) keys *")
                    for key in keys.split(separator: "\n").sorted() {
                        let value = try await imports.ask(target, "-n \(number) get \(key)")
                        found.append("\(number) \(key)=\(value)")
                    }
                }
                #expect(found == ["0 a=0", "1 a=1", "1 c=1", "3 d=3", "5 new=5"])
            }
        }

        /// Runs the body with a cluster of one node, and the port of a standalone Redis.
        private func withTarget(_ body: (TestNode, Int) async throws -> Void) async throws {
            let redis = try RedisServer(isCluster: false)
            defer { redis.crash() }
            try await withNodes(1) { nodes in
                try await Cluster.bootstrap([nodes[0].client])
                try await body(nodes[0], Int(redis.port))
            }
        }

        private func request(
            to port: Int, _ client: NodeClient, _ query: String = ""
        ) async throws -> Loopback.Reply {
            try await client.send(
                "POST", "/v1/exports" + query, #"{"target":"127.0.0.1:\#(port)"}"#)
        }

        /// Returns the id of the export when it follows the cluster.
        private func begin(
            to port: Int, _ client: NodeClient, _ query: String = ""
        ) async throws -> String {
            let reply = try await request(to: port, client, query)
            let id = try #require(try reply.json["id"].string, "\(reply.text)")
            try await imports.wait(for: "following", id, client)
            return id
        }

        private func waitForWrites(_ client: NodeClient) async throws {
            try await eventually("the cluster takes writes") {
                try await client.redisCluster("set", "late", "1") == "OK"
            }
        }

        private func expectFailure(_ reason: String, of id: String, _ client: NodeClient)
            async throws
        {
            let path = "/v1/exports/\(id)"
            try await eventually("the export ends") {
                try await client.get(path).json["state"].string != "running"
            }
            let reply = try await client.get(path)
            #expect(try reply.json["state"].string == "failed", "\(reply.text)")
            #expect(reply.text.contains(reason), "\(reply.text)")
        }
    }
}
