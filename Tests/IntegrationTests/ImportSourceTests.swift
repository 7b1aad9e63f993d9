import Foundation
import TestKit
import Testing

/// Sources that fail over, refuse or are newer, and a node that stops.
extension RealProcesses.Import {
    private static let needsServers: Comment =
        "set EMBER_TEST_SERVERS to the paths of other versions of Redis and Valkey, with colons"

    @Test func `an import follows a promoted replica, and a new one continues it`() async throws {
        let primary = try RedisServer(isCluster: false)
        let replica = try RedisServer(
            isCluster: false,
            options: ["--replicaof", "127.0.0.1", "\(primary.port)"])
        let old = Int(primary.port)
        let new = Int(replica.port)
        try await fill(through: [old], count: 300)
        try await eventually(
            "the replica has the keys", holds: { try await ask(new, "dbsize") == "300" })
        let password = "s3cret-of-the-source"
        for port in [old, new] {
            try await ask(
                port,
                "acl setuser u on >\(password) ~* +info +replconf +psync +dump +pexpiretime "
                    + "+scan +client|pause")
        }
        try await withNodes(3) { nodes in
            let clients = nodes.map(\.client)
            try await Cluster.bootstrap(clients)
            let body = #"{"source":"127.0.0.1:\#(old)","username":"u","password":"\#(password)"}"#
            let id = try await begin(body, clients[2])
            try await wait(for: "following", id, clients[2])
            // Both have the same offset only if the primary sends nothing more.
            try await ask(old, "config set repl-ping-replica-period 3600")
            primary.crash()
            try await ask(new, "replicaof no one")
            try await ask(new, "set key:1 promoted")
            try await eventually(
                "the change arrives",
                holds: { try await clients[0].redisCluster("get", "key:1") == "promoted" })
            #expect(try await ask(new, "info stats").contains("sync_full:0"))

            try await ask(new, "acl setuser default -psync")
            try await nodes[2].kill()
            try await ask(new, "del key:2")
            try await nodes[2].start()
            try await Cluster.wait(clients, "--allow-operations")
            try await eventually("the import fails with its node") {
                try await clients[0].get("/v1/operations/\(id)").json["state"].string == "failed"
            }
            #expect(try await clients[0].redisCluster("get", "key:2") == "2")
            let refusal = try await clients[0].redisCluster("set", "key:3", "early")
            #expect(refusal.contains("closed to writes by operation \(id)"), "\(refusal)")

            let next = try await begin(
                body.replacing(":\(old)", with: ":\(new)"), clients[1])
            for client in clients[1...] + clients[..<1] {
                try await wait(for: "following", next, client)
            }
            try await cutOver(next, clients[0])
            try await expectSameKeys(in: [new], and: clients)
            let paths = nodes.flatMap { [$0.data, $0.log] }
            #expect(try await run(["grep", "-rl", password] + paths).text.isEmpty)
        }
    }

    @Test func `a cutover names a replica that it cannot pause, and leaves the primary alone`()
        async throws
    {
        let primary = try RedisServer(isCluster: false)
        let replica = try RedisServer(
            isCluster: false, options: ["--replicaof", "127.0.0.1", "\(primary.port)"])
        let source = Int(primary.port)
        try await ask(Int(replica.port), "acl setuser default -client|pause")
        try await eventually(
            "the replica follows",
            holds: { try await ask(source, "info replication").contains("state=online") })
        try await withNodes(1) { nodes in
            let client = nodes[0].client
            try await Cluster.bootstrap([client])
            let id = try await begin(#"{"source":"127.0.0.1:\#(source)"}"#, client)
            try await wait(for: "following", id, client)
            let failed = try await attemptCutover(id, client, nil)
            #expect("\(failed["blockers"])".contains(":\(replica.port) has refused"), "\(failed)")
            // The import's tests of its permission are calls too, but they fail.
            let line = try await ask(source, "info commandstats")
                .firstMatch(of: /client\|pause:calls=(\d+),.*failed_calls=(\d+)/)
            #expect(line != nil && line?.1 == line?.2)
        }
    }

    @Test func `a dry run names all that would stop the import`() async throws {
        let redis = try RedisServer(isCluster: false)
        let source = Int(redis.port)
        try await ask(source, "setrange large 9000000 x")
        try await ask(source, "rpush list x")
        try await ask(source, "copy list other db 1")
        try await withNodes(1, options: ["--max-memory", "5000000"]) { nodes in
            let client = nodes[0].client
            try await Cluster.bootstrap([client])
            func plan(_ fields: String) async throws -> String {
                let body = #"{"source":"127.0.0.1:\#(source)"\#(fields)}"#
                let reply = try await client.send("POST", "/v1/imports?dry_run", body)
                #expect(reply.status == 200, "\(reply.text)")
                return reply.text
            }
            let first = try await plan("")
            #expect(first.contains("no_memory") && first.contains("unsupported_data"), "\(first)")
            try await ask(source, "del large")
            try await ask(source, "-n 1 flushdb")
            #expect(try await plan("").contains(#""blockers":[]"#))
            func plan(under rules: String) async throws -> String {
                try await ask(source, "acl setuser u reset on >pw ~* +@all \(rules)")
                return try await plan(#","username":"u","password":"pw""#)
            }
            for (rules, need) in [
                ("-dump", "DUMP on all keys"), ("resetkeys ~app:*", "DUMP on all keys"),
                ("-pexpiretime", "PEXPIRETIME"), ("-psync -scan", "SCAN"),
            ] {
                let text = try await plan(under: rules)
                #expect(text.contains("\(need) is required"), "\(text)")
            }
            for (rules, feed, allowsPause) in [
                ("-client|unpause", "tracking", true), ("-client|pause", "tracking", false),
                ("-client|tracking", "replication", true), ("-replconf -client", "none", false),
            ] {
                let found = try JSON(Data(try await plan(under: rules).utf8))
                #expect(found["blockers"].list.isEmpty, "\(found)")
                #expect(found["import"]["feed"].string == feed, "\(rules)")
                #expect(found["import"]["is_pausable"].bool == allowsPause, "\(rules)")
            }
            let replication = #","feed":"replication""#
            #expect(try await plan(replication).contains("a SHUTDOWN may wait for it"))
            try await ask(source, "config set min-replicas-to-write 1")
            #expect(try await plan("").contains(#""blockers":[]"#))
            for fields in [replication, #","merge":true"#] {
                #expect(try await plan(fields).contains("has min-replicas-to-write"))
            }
            for body in [#"{"source":"h:1","feed":"none"}"#, #"{"file":"f","feed":"tracking"}"#] {
                let reply = try await client.send("POST", "/v1/imports?dry_run", body)
                #expect(reply.status != 200 && reply.text.contains("/feed"), "\(reply.text)")
            }
            #expect(try await ask(source, "info stats").contains("sync_full:0"))
        }
    }

    @Test(
        .enabled(if: !RedisServer.otherPrograms.isEmpty, needsServers),
        arguments: RedisServer.otherPrograms)
    func `slots of a newer server move to a new primary`(program: String) async throws {
        let servers = try (0..<3).map { _ in try RedisServer(program: program) }
        let ports = servers.map { Int($0.port) }
        try await formCluster(ports)
        // `{b}` is in slot 3300, and `{a}` in 15495.
        for key in 0..<100 { try await ask(ports[0], "set {b}\(key) old") }
        try await ask(ports[1], "mset {a}0 old {a}1 old")
        try await withNodes(1) { nodes in
            let client = nodes[0].client
            try await Cluster.bootstrap([client])
            let id = try await begin(#"{"source":"127.0.0.1:\#(ports[0])"}"#, client)
            try await wait(for: "following", id, client)
            try await moveKeyByKey(15_495, from: ports[1], to: ports[2])
            let target = try await ask(ports[2], "cluster myid")
            let atomic = "cluster migrateslots slotsrange 3300 3300 node \(target)"
            if try await ask(ports[2], "cluster migration import 3300 3300").hasPrefix("ERR"),
                try await ask(ports[0], atomic).hasPrefix("ERR")
            {
                try await moveKeyByKey(3_300, from: ports[0], to: ports[2])
            }
            try await eventually(
                "the slot has moved", holds: { try await ask(ports[2], "set {b}0 new") == "OK" })
            try await ask(ports[2], "del {b}1 {b}2")
            try await eventually(
                "the change arrives", holds: { try await client.redis("get", "{b}0") == "new" })
            try await cutOver(id, client)
            try await expectSameKeys(in: ports, and: [client])
        }
    }

    /// As `redis-cli --cluster reshard` does it. Valkey sends these steps to its replicas, and
    /// refuses one that they do not acknowledge in time.
    private func moveKeyByKey(_ slot: Int, from: Int, to: Int) async throws {
        func set(_ port: Int, _ step: String) async throws {
            try await eventually(
                "\(port) takes \(step)",
                holds: { try await ask(port, "cluster setslot \(slot) \(step)") == "OK" })
        }
        let old = try await ask(from, "cluster myid")
        let new = try await ask(to, "cluster myid")
        try await set(to, "importing \(old)")
        try await set(from, "migrating \(new)")
        let keys = try await ask(from, "cluster getkeysinslot \(slot) 1000")
        let move = [
            "redis-cli", "-p", "\(from)", "migrate", "127.0.0.1", "\(to)", "", "0", "60000",
        ]
        let names = keys.split(separator: "\n").map(String.init)
        #expect(try await run(move + ["keys"] + names).line == "OK")
        for port in [to, from] { try await set(port, "node \(new)") }
    }

    @Test(
        .enabled(if: !RedisServer.otherPrograms.isEmpty, needsServers),
        arguments: RedisServer.otherPrograms)
    func `the types of a newer server are imported, or left out and named`(program: String)
        async throws
    {
        let redis = try RedisServer(isCluster: false, program: program)
        let source = Int(redis.port)
        // Each server knows some of these.
        for command in [
            "xadd s 1-1 a b", "xgroup create s g 0", "xreadgroup group g c streams s >",
            "xnack s g fail ids 1 1-1", "xadd s idmp p i * a b", "arset a 5 x 1 2.5 long-string",
            "arinsert b x", "vadd v values 2 1 2 e", "hsetex h ex 1000 fields 1 f v",
        ] {
            try await ask(source, command)
        }
        try await fill(through: [source], count: 100)
        try await withNodes(1) { nodes in
            let client = nodes[0].client
            try await Cluster.bootstrap([client])
            let id = try await begin(#"{"source":"127.0.0.1:\#(source)","partial":true}"#, client)
            try await wait(for: "following", id, client)
            let text = try await client.get("/v1/operations/\(id)").text
            let hasVectors = try await ask(source, "exists v") == "1"
            #expect(text.contains("keys of type vectorset") == hasVectors)
            try await eventually("the stream arrives") {
                try await client.redis("type", "s") == "stream"
            }
            try await ask(source, "del s a b v h key:1")
            try await cutOver(id, client)
            try await expectSameKeys(in: [source], and: [client])
        }
    }
}
