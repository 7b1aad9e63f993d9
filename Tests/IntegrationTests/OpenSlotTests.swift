import Foundation
import Glibc
import TestKit
import Testing

/// Slot 5061 between two nodes. It has the keys `{bar}0` to `{bar}9`, each with its number.
private struct HalfMovedSlot {
    let source: NodeClient
    let target: NodeClient

    /// Opens the slot and moves the first so many keys.
    init(from source: NodeClient, to target: NodeClient, moved: Int = 4) async throws {
        self.source = source
        self.target = target
        for number in 0..<10 {
            #expect(try await source.redisCluster("SET", "{bar}\(number)", "\(number)") == "OK")
        }
        #expect(
            try await target.redis("CLUSTER", "SETSLOT", "5061", "IMPORTING", source.id) == "OK")
        #expect(
            try await source.redis("CLUSTER", "SETSLOT", "5061", "MIGRATING", target.id) == "OK")
        for number in 0..<moved { #expect(try await migrate(number) == "OK") }
        try await Cluster.wait([source, target], "--allow-operations")
    }

    func migrate(_ number: Int, host: String = "127.0.0.1", timeout: Int = 30_000) async throws
        -> String
    {
        try await source.redis(
            "MIGRATE", host, "\(target.port)", "{bar}\(number)", "0", "\(timeout)")
    }

    /// The id of the job that keeps the slot open.
    var job: String {
        get async throws {
            let jobs = try await source.get("/v1/operations?state=running").json["operations"].list
            return try #require(jobs.first { $0["phase"].string == "open" }?["id"].string)
        }
    }
}

extension NodeClient {
    /// Writes 2,000,001 bytes, and returns the reply.
    fileprivate func setLargeValue(for key: String) async throws -> String {
        let set = "head -c 2000001 /dev/zero | redis-cli -x -p \(port) SET \(key)"
        return try await run(["bash", "-c", set]).line
    }

    fileprivate func expectClosed(withKeys count: Int) async throws {
        try await Cluster.wait([self], "--allow-down")
        #expect(try await !redis("CLUSTER", "NODES").contains("["))
        #expect(try await redis("CLUSTER", "COUNTKEYSINSLOT", "5061") == "\(count)")
    }

    /// A client that begins here finds every key, once the cluster has settled.
    fileprivate func expectKeys() async throws {
        try await Cluster.wait([self], "--allow-down", "--allow-operations")
        for number in 0..<10 {
            #expect(try await redisCluster("GET", "{bar}\(number)") == "\(number)")
        }
    }
}

extension RealProcesses {
    /// Slots whose keys move one by one.
    @Suite struct OpenSlots {
        private func withThree(
            options: [String] = [], _ body: ([TestNode]) async throws -> Void
        ) async throws {
            try await withNodes(3, options: options) { nodes in
                try await Cluster.bootstrap(nodes.map(\.client))
                try await body(nodes)
            }
        }

        @Test func `random commands get the replies of a cluster of redis-server`() async throws {
            let servers = try (0..<3).map { _ in try RedisServer() }
            try await withThree { nodes in
                let ports = nodes.map { "\($0.client.port)" } + servers.map { "\($0.port)" }
                let script = try await runPython(
                    "open_slots", ["1", "500"] + ports)
                #expect(script.succeeded, "\(script)")
                #expect(script.line == "ASK BUSYKEY MOVED NOKEY TRYAGAIN")
            }
        }

        @Test func `a cancelled job brings the keys back, and a migration finishes one`()
            async throws
        {
            try await withThree { nodes in
                let source = nodes[0].client
                let target = nodes[1].client
                var slot = try await HalfMovedSlot(from: source, to: target)
                #expect(try await slot.migrate(4, host: "localhost") == "OK")
                #expect(try await source.redisCluster("SET", "{bar}new", "made there") == "OK")
                #expect(try await target.redis("CLUSTER", "COUNTKEYSINSLOT", "5061") == "6")
                #expect(
                    try await source.redis("CLUSTER", "DELSLOTS", "5061").contains("conflicts"))
                let job = try await slot.job
                #expect(try await source.send("POST", "/v1/operations/\(job)/cancel").status == 200)
                try await source.expectClosed(withKeys: 11)
                #expect(try await source.redis("GET", "{bar}new") == "made there")
                try await target.expectClosed(withKeys: 0)
                #expect(
                    try await source.get("/v1/operations/\(job)").json["state"].string
                        == "cancelled")

                slot = try await HalfMovedSlot(from: source, to: target)
                func migrate(to client: NodeClient) async throws -> Loopback.Reply {
                    let shard = try await Cluster.shard(of: client.id, seenFrom: source)
                    let request = #"{"slots":["5060-5062"],"target_shard_id":"\#(shard)"}"#
                    return try await source.send("POST", "/v1/migrations?wait=60s", request)
                }
                #expect(try await migrate(to: nodes[2].client).status == 409)
                let reply = try await migrate(to: target)
                #expect(try reply.json["state"].string == "succeeded", "\(reply.text)")
                try await target.expectClosed(withKeys: 11)
                try await source.expectKeys()
            }
        }

        /// The tool makes the node with more keys the owner.
        @Test(arguments: [0, 3, 8])
        func `redis-cli fixes a slot that a script has left open`(moved: Int) async throws {
            try await withThree { nodes in
                let clients = nodes.map(\.client)
                _ = try await HalfMovedSlot(from: clients[0], to: clients[1], moved: moved)
                let check = ["redis-cli", "--cluster", "check", clients[2].address]
                #expect(try await !run(check).succeeded)
                let fix = try await run(["redis-cli", "--cluster", "fix", clients[2].address])
                #expect(fix.succeeded, "\(fix)")
                try await Cluster.wait(clients)
                #expect(try await run(check).succeeded)
                try await clients[2].expectKeys()
                var count = 0
                for client in clients { count += Int(try await client.redis("DBSIZE")) ?? 0 }
                #expect(count == 10)
            }
        }

        @Test func `a key that a crash leaves on both sides does not come back`() async throws {
            try await withThree { nodes in
                let source = nodes[0].client
                let target = nodes[1].client
                let slot = try await HalfMovedSlot(from: source, to: target)
                try await nodes[1].suspend()
                #expect(try await slot.migrate(9, timeout: 200).hasPrefix("IOERR"))
                #expect(try await source.redisCluster("GET", "{bar}9") == "9")
                try await nodes[0].kill()
                nodes[1].send(SIGCONT)
                try await nodes[0].start()
                try await Cluster.wait(nodes.map(\.client), "--allow-operations")
                try await source.expectKeys()
                #expect(try await source.redis("DEL", "{bar}9") == "1")
                #expect(try await source.redisCluster("EXISTS", "{bar}9") == "0")
                #expect(try await source.redisCluster("SET", "{bar}9", "9") == "OK")
                try await nodes[1].kill()
                try await nodes[1].start()
                try await Cluster.wait(nodes.map(\.client), "--allow-operations")
                try await source.expectKeys()
                #expect(try await target.redis("CLUSTER", "COUNTKEYSINSLOT", "5061") == "5")
            }
        }

        @Test func `an open slot outlives the failover of both sides`() async throws {
            try await withReplicas { nodes in
                _ = try await HalfMovedSlot(from: nodes[0].client, to: nodes[1].client)
                let source = nodes[3].client
                let target = nodes[4].client
                // A replica has no answer for a key that it lacks.
                let reader = ClusterConnections([source.port])
                let redirected = ClusterConnections([source.port])
                #expect(redirected.ask(["READONLY"], in: "") == "+OK")
                #expect(redirected.ask(["GET", "{bar}0"], in: "") == "0")
                #expect(redirected.redirects == 2)
                #expect(reader.ask(["READONLY"], in: "") == "+OK")
                #expect((reader.ask(["GET", "{bar}9"], in: ""), reader.redirects) == ("9", 0))
                for (old, new) in [(nodes[0], source), (nodes[1], target)] {
                    try await old.kill()
                    try await source.expectKeys()
                    #expect(try await new.redis("CLUSTER", "NODES").contains("[5061-"))
                    try await old.start()
                    try await Cluster.wait(nodes.map(\.client), "--allow-operations")
                }
                let id = try await target.id
                let refusal = try await target.redis("CLUSTER", "SETSLOT", "5061", "NODE", id)
                #expect(refusal.hasPrefix("ERR Can't assign hashslot 5061"))
                for number in 4..<10 {
                    let reply = try await source.redis(
                        "MIGRATE", "127.0.0.1", "\(target.port)", "{bar}\(number)", "0", "30000")
                    #expect(reply == "OK")
                }
                #expect(try await target.redis("CLUSTER", "SETSLOT", "5061", "NODE", id) == "OK")
                try await target.expectClosed(withKeys: 10)
                try await target.expectKeys()
            }
        }

        @Test(arguments: [(gone: 0, left: 4), (gone: 1, left: 6)])
        func `the slot of a side that is gone is closed by force`(gone: Int, left: Int) async throws
        {
            try await withThree { nodes in
                let job = try await HalfMovedSlot(from: nodes[0].client, to: nodes[1].client).job
                let client = nodes[1 - gone].client
                let path = "/v1/operations/\(job)"
                #expect(
                    try await client.send("POST", path + "/cancel?unsafe").text.contains("alive"))
                try await nodes[gone].kill()
                try await Cluster.wait([client], "--allow-down", "--allow-operations")
                // The slot stays with a dead owner for as long as that node's lease could last.
                let closed = try await eventually("the lease has ended") { () -> Loopback.Reply? in
                    let reply = try await client.send("POST", path + "/cancel?unsafe")
                    return try reply.json["code"].string == "slot_quarantined" ? nil : reply
                }
                #expect(closed.status == 200, "\(closed.text)")
                #expect(try await client.get(path).text.contains("are lost"))
                try await client.expectClosed(withKeys: left)
                let key = gone == 0 ? 0 : 9
                #expect(try await client.redis("GET", "{bar}\(key)") == "\(key)")
                try await nodes[gone].start()
                try await eventually(
                    "the side that is back has set its keys aside",
                    holds: {
                        try await nodes[gone].client.get("/v1/set_aside").json["set_aside"].list
                            .map { $0["reason"].string } == ["orphaned"]
                    })
                #expect(try await client.get("/v1/set_aside").json["set_aside"].list.isEmpty)
            }
        }

        /// Moves large keys until the target refuses one. That key is served where it was, and
        /// moves when `makeRoom` has made room.
        private func expectRefusal(
            with code: String, in nodes: [TestNode], makeRoom: () async throws -> Void
        ) async throws {
            let source = nodes[0].client
            let target = nodes[1].client
            let slot = try await HalfMovedSlot(from: source, to: target, moved: 0)
            var reply = "OK"
            var moved = -1
            while reply == "OK", moved < 9 {
                moved += 1
                #expect(try await source.setLargeValue(for: "{bar}\(moved)") == "OK")
                reply = try await slot.migrate(moved)
            }
            #expect(reply.hasPrefix("ERR Target instance replied with error: \(code)"), "\(reply)")
            #expect(moved > 0)
            #expect(try await source.redis("STRLEN", "{bar}\(moved)") == "2000001")
            #expect(try await source.redis("CLUSTER", "COUNTKEYSINSLOT", "5061") == "\(10 - moved)")
            #expect(try await target.redis("CLUSTER", "COUNTKEYSINSLOT", "5061") == "\(moved)")
            try await makeRoom()
            try await Cluster.wait(nodes.map(\.client), "--healthy", "--allow-operations")
            #expect(try await slot.migrate(moved) == "OK")
            try await nodes[1].kill()
            try await nodes[1].start()
            try await Cluster.wait(nodes.map(\.client), "--allow-operations")
            #expect(try await source.redisCluster("STRLEN", "{bar}\(moved)") == "2000001")
            #expect(try await source.redis("CLUSTER", "COUNTKEYSINSLOT", "5061") == "\(9 - moved)")
        }

        @Test func `a key that does not fit into the target's memory stays`() async throws {
            try await withThree(options: ["--max-memory", "8000000"]) { nodes in
                try await expectRefusal(with: "OOM", in: nodes) {
                    let deleted = try await nodes[0].client.redisCluster("DEL", "{bar}0")
                    #expect(deleted == "1")
                }
            }
        }

        @Test(.needsRootToMount)
        func `a key that does not fit on the target's disk stays`() async throws {
            try await withThree { nodes in
                let folder = nodes[1].data + "/keys"
                _ = try await nodes[1].terminate()
                let script = """
                    mv \(folder) \(folder).old && mkdir \(folder) &&
                    mount -t tmpfs -o size=16m x \(folder) && cp -a \(folder).old/. \(folder)
                    """
                defer { _ = umount2(folder, Int32(MNT_DETACH)) }
                try #require(try await run(["bash", "-c", script]).succeeded)
                try await nodes[1].start()
                try await Cluster.wait(nodes.map(\.client), "--healthy")
                try await expectRefusal(with: "MISCONF", in: nodes) {
                    let remount = try await run(["mount", "-o", "remount,size=200m", folder])
                    try #require(remount.succeeded, "\(remount)")
                    // A node measures its free space once a second. Small writes have fitted all
                    // along, so the probe is a large write. The key `c` belongs to the target.
                    try await eventually("the target has noticed the free space") {
                        try await nodes[1].client.setLargeValue(for: "c") == "OK"
                    }
                }
            }
        }

        @Test func `redis-py loses nothing while redis-cli reshards`() async throws {
            try await withThree { nodes in
                let source = nodes[0].client
                let target = nodes[1].client
                let ids = [try await source.id, try await target.id]
                let script = try await run(
                    [Environment.python, "-c", Self.reshard, "\(source.port)"] + ids)
                #expect(script.succeeded, "\(script)")
                try await Cluster.wait(nodes.map(\.client))
                #expect(try await source.redis("DBSIZE") == "0")
                #expect(try await target.redis("DBSIZE") == script.line)
                let check = try await run(["redis-cli", "--cluster", "check", source.address])
                #expect(check.text.contains("[OK] All 16384 slots covered."), "\(check)")
            }
        }

        /// Prints the number of keys.
        private static let reshard = """
            import itertools, random, subprocess, sys, threading
            import redis
            from redis.crc import key_slot

            port, source, target = sys.argv[1:]
            tags = {}
            for number in itertools.count():
                if (slot := key_slot(b"%d" % number)) < 5:
                    tags[slot] = "{%d}" % number
                if len(tags) == 5:
                    break
            client = redis.RedisCluster("127.0.0.1", int(port))
            counts = {f"{tag}{n}": 0 for tag in tags.values() for n in range(100)}
            client.mset_nonatomic(counts)
            errors, is_over = [], threading.Event()

            def write(keys):
                own = redis.RedisCluster("127.0.0.1", int(port))
                try:
                    while not is_over.is_set():
                        key = random.choice(keys) + random.choice(["", "", "", "new"])
                        counts[key] = counts.get(key, 0) + 1
                        assert own.incr(key) == counts[key], key
                except Exception as error:
                    errors.append(repr(error))

            keys = list(counts)
            writers = [threading.Thread(target=write, args=(keys[n::3],)) for n in range(3)]
            for writer in writers:
                writer.start()
            tool = subprocess.run(
                ["redis-cli", "--cluster", "reshard", f"127.0.0.1:{port}", "--cluster-from", source,
                 "--cluster-to", target, "--cluster-slots", "5", "--cluster-yes"],
                capture_output=True, text=True)
            is_over.set()
            for writer in writers:
                writer.join()
            assert tool.returncode == 0, tool.stdout[-500:] + tool.stderr
            assert not errors, errors
            found = client.mget_nonatomic(list(counts))
            assert [int(value) for value in found] == list(counts.values())
            print(len(counts))
            """
    }
}
