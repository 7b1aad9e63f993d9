import AccessControl
import ClusterService
import EmberCluster
import Keyspace
import TestKit
import Synchronization
import Testing

@testable import RESPAdapter

/// What a user may send. The tests of all commands are made from the table.
@Suite struct PermissionTests {
    private let ok = "+OK\r\n"
    private let noKey =
        "-NOPERM this user has no permissions to access one of the keys used as arguments\r\n"

    /// Every command and subcommand that needs a login, with its shortest request.
    private static let requests: [(spec: CommandSpec, words: [String])] = ServerCommand.table.all
        .filter { $0.arity == -1 || ServerCommand.table.subcommands(of: $0.id).isEmpty }
        .filter { !$0.flags.contains(.noAuth) && !$0.isOfSentinel }
        .map { spec in
            let name = spec.fullName.split(separator: "|").map(String.init)
            // The keys of these stand behind a keyword.
            if name == ["xread"] { return (spec, name + ["STREAMS", "1", "1"]) }
            if spec.script != nil { return (spec, name + ["1", "1", "1"]) }
            if name == ["xreadgroup"] {
                return (spec, name + ["GROUP", "1", "1", "STREAMS", "1", "1"])
            }
            return (spec, name + repeatElement("1", count: max(0, abs(spec.arity) - name.count)))
        }

    private func reply(to words: [String], on client: RESPClient) async throws -> String {
        try await client.send(words: words)
        return try await client.reply()
    }

    // MARK: Every command

    @Test func `every command is refused without a login, and without its right`() async throws {
        try await SecuredCluster.run(configure: { $0.authenticationTimeout = .seconds(600) }) {
            cluster, admin in
            try await admin.expectInline("CONFIG SET requirepass x", is: ok)
            try await admin.setUser("u", "role=admin")
            let anonymous = try await cluster.nodes[0].client()
            let user = try await cluster.client(of: "u")
            #expect(Self.requests.count > 100)
            for (spec, words) in Self.requests {
                let name = spec.fullName
                let first = try await reply(to: words, on: anonymous)
                #expect(first.hasSuffix("NOAUTH Authentication required.\r\n"), "\(name)")
                try await admin.setUser("u", "~* &* +@all -\(name)")
                let refusal = "NOPERM this user has no permissions to run the '\(name)' command\r\n"
                #expect(try await reply(to: words, on: user).hasSuffix(refusal), "\(name)")
                guard spec.isListed, !["multi", "exec"].contains(name) else { continue }
                try await user.expect("MULTI", is: ok)
                #expect(try await reply(to: words, on: user) == "-" + refusal)
                try await user.expect("EXEC", begins: "-EXECABORT")
            }
        }
    }

    @Test func `every command on keys is refused for a key of somebody else`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("u", "~app:* +@all role=admin")
            let user = try await cluster.client(of: "u")
            for (spec, words) in Self.requests where spec.namesKeys {
                #expect(try await reply(to: words, on: user) == noKey, "\(spec.fullName)")
            }
            try await user.expectInline("MSET app:{a} 1 {a} 2", is: noKey)
            try await user.expectInline("MIGRATE h 1 \"\" 0 1 KEYS other KEYS app:1", is: noKey)
            try await user.expectInline("MIGRATE h 1 other 0 1 AUTH KEYS COPY", is: noKey)
            try await user.expectInline("SET app:1 v", is: ok)
        }
    }

    @Test func `every command of redis-server gets its verdict there and here`() async throws {
        let redis = try RedisServer()
        func ask(_ words: [String]) throws -> String {
            String(decoding: try redis.replies(to: [words.map { Array($0.utf8) }]), as: UTF8.self)
        }
        let known = try ask(["COMMAND", "LIST"])
        let requests = Self.requests.filter { known.contains("\n\($0.spec.fullName)\r") }
        let rules = CommandCategories.allNames.map { "~* +@\($0)" } + ["%R~1 +@all", "%W~1 +@all"]
        try await SecuredCluster.run { _, admin in
            for rule in rules {
                let change =
                    ["ACL", "SETUSER", "u", "reset"] + rule.split(separator: " ").map { "\($0)" }
                #expect(try await reply(to: change, on: admin) == ask(change))
                for (spec, words) in requests {
                    // Some unlisted rows take fewer arguments than in Redis.
                    let request = ["ACL", "DRYRUN", "u"] + words
                    let expected = try ask(request)
                    if !spec.isListed, expected.contains("wrong number") { continue }
                    #expect(try await reply(to: request, on: admin) == expected, "\(rule) \(words)")
                }
            }
        }
    }

    // MARK: Roles

    @Test func `changes of the cluster need an operator, and those of users an admin`()
        async throws
    {
        let own = "\(ClusterFixture.first)"
        let other = "\(ClusterFixture.second)"
        let forOperators = [
            "CLUSTER ADDSLOTS 1", "CLUSTER ADDSLOTSRANGE 1 2", "CLUSTER DELSLOTS 1",
            "CLUSTER DELSLOTSRANGE 1 2", "CLUSTER BUMPEPOCH", "CLUSTER FLUSHSLOTS",
            "CLUSTER MEET 127.0.0.1 7002", "CLUSTER FORGET \(other)", "CLUSTER REPLICATE \(other)",
            "CLUSTER FAILOVER", "CLUSTER RESET", "CLUSTER SETSLOT 1 STABLE",
            "CLUSTER SETSLOT 1 NODE \(own)", "CLUSTER CANCELSLOTMIGRATIONS",
            "CLUSTER MIGRATESLOTS SLOTSRANGE 1 2 NODE \(own)", "CLUSTER MIGRATION IMPORT 1 2",
            "CLUSTER MIGRATION CANCEL ALL", "CONFIG SET slowlog-max-len 7", "SHUTDOWN",
        ]
        let forAdmins = [
            "FUNCTION LOAD x", "FUNCTION RESTORE x", "FUNCTION DELETE x", "FUNCTION FLUSH",
            "ACL SETUSER u role=admin", "ACL DELUSER u", "CONFIG SET requirepass x", "SYNC",
            "MIGRATE example.org 7001 k 0 1", "MIGRATE 127.0.0.1 6379 k 0 1",
        ]
        // All commands that answer later change the cluster, except for `SAVE`.
        for command in ServerCommand.all where command.spec.fullName != "save" {
            guard case .later = command.handler, !command.spec.isOfSentinel else { continue }
            let name = command.spec.fullName.uppercased().replacing("|", with: " ")
            let isTried = (forOperators + forAdmins).contains { $0.hasPrefix(name) }
            #expect(isTried, "\(name) is not tried")
        }
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("u", "~* +@all role=viewer")
            let user = try await cluster.client(of: "u")
            let control = cluster.nodes[0].control
            let calls = control.calls.count
            let needs = "-NOPERM this command needs a user with the role"
            for line in forOperators {
                #expect(try await user.askInline(line) == "\(needs) operator\r\n", "\(line)")
            }
            user.pour("MULTI\r\nCLUSTER DELSLOTS 1\r\nEXEC\r\n")
            for _ in 0..<2 { _ = try await user.reply() }
            #expect(try await user.reply().contains(needs))
            #expect(control.calls.count == calls)

            try await admin.expectInline("ACL SETUSER u role=operator", is: ok)
            try await user.expectInline("CLUSTER MEET 127.0.0.1 7002", is: ok)
            try await user.expectInline("MIGRATE 127.0.0.1 7001 k 0 1", is: "+NOKEY\r\n")
            for line in forAdmins { try await user.expectInline(line, is: "\(needs) admin\r\n") }
            try await admin.expectInline("ACL LOG 1", shows: "migrate")
            try await admin.expectInline("MIGRATE example.org 7001 k 0 1", is: "+NOKEY\r\n")
        }
    }

    // MARK: Commands that wait

    @Test func `a queued command is checked again at EXEC`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("u", "~* +@all role=admin")
            let user = try await cluster.client(of: "u")
            func exec(_ commands: [String], after change: String) async throws -> String {
                for line in ["MULTI"] + commands { try await user.expectInline(line, begins: "+") }
                try await admin.expectInline("ACL SETUSER u \(change)", is: ok)
                return try await user.askInline("EXEC")
            }
            let changed =
                "NOPERM ACLs rules changed between the moment the transaction was accumulated and "
                + "the EXEC call. This command is no longer allowed for the following reason: no "
                + "permission to"
            let command = "\(changed) execute the command or subcommand"
            let key = "\(changed) touch the specified keys"
            let reply = try await exec(
                ["SET {a} 1", "SET {a}b 2", "ECHO x", "GET {a}"], after: "resetkeys ~{a} -echo")
            #expect(reply == "*4\r\n+OK\r\n-\(key)\r\n-\(command)\r\n$1\r\n1\r\n")
            let slots = try await exec(["CLUSTER DELSLOTS 1"], after: "-cluster")
            #expect(slots == "-EXECABORT Transaction discarded because of: \(command)\r\n")
            #expect(try await exec(["SET {a} 3"], after: "-exec").hasPrefix("-EXECABORT"))
            try await user.expectInline("GET {a}", is: "$1\r\n1\r\n")
            try await admin.expectInline("EXISTS {a}b", is: ":0\r\n")
        }
    }

    @Test func `a postponed command is checked again`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("u", "~* +@all")
            let user = try await cluster.client(of: "u")
            let node = cluster.nodes[0]
            node.control.published.publishLease(until: .zero, orWaitUntil: .distantFuture)
            user.pour("PING\r\nSET k v\r\n")
            try await user.expectReply(is: "+PONG\r\n")
            try await admin.expectInline("ACL SETUSER u resetkeys", is: ok)
            node.control.published.publishLease(until: .distantFuture)
            try await user.expectReply(is: noKey)
        }
    }

    // MARK: Revocation

    @Test(arguments: ["DELUSER u", "SETUSER u off", "SETUSER u >new <\(SecuredCluster.password)"])
    func `what is revoked ends idle and waiting connections on all nodes`(change: String)
        async throws
    {
        try await SecuredCluster.run(nodes: 2) { cluster, admin in
            for name in ["u", "other"] { try await admin.setUser(name, "~* +@all") }
            let idle = try await cluster.client(of: "u")
            let waiting = try await cluster.client(of: "u", at: 1)
            let other = try await cluster.client(of: "other", at: 1)
            waiting.pour("PING\r\nWAIT 1 0\r\nSET k v\r\n")
            try await waiting.expectReply(is: "+PONG\r\n")
            #expect(try await [ok, ":1\r\n"].contains(admin.askInline("ACL \(change)")))
            try await idle.waitForClose()
            try await waiting.waitForClose()
            try await other.expectInline("EXISTS k", is: ":0\r\n")
        }
    }

    @Test func `CLIENT KILL finds the connections of one user`() async throws {
        try await SecuredCluster.run { cluster, admin in
            for name in ["u", "other"] { try await admin.setUser(name, "+ping") }
            let user = try await cluster.client(of: "u")
            let other = try await cluster.client(of: "other")
            try await admin.expectInline("CLIENT KILL USER u", is: ":1\r\n")
            try await user.waitForClose()
            try await other.expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `the audit has who pauses or kills clients, and who copies the keys`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("u", "+ping")
            let user = try await cluster.client(of: "u")
            let details = Mutex<[String]>([])
            cluster.nodes[0].audit.observe { record in
                details.withLock { $0.append("\(record.user): \(record.detail)") }
            }
            for line in [
                "CLIENT UNPAUSE", "CLIENT PAUSE 600000 WRITE", "CLIENT UNPAUSE",
                "CLIENT KILL ID 999", "CLIENT KILL USER u",
            ] {
                _ = try await admin.askInline(line)
            }
            try await user.waitForClose()
            _ = try? await admin.askInline("SYNC")
            let recorded = details.withLock { $0 }
            #expect(
                recorded == [
                    "default: pause_clients commands=write ms=600000", "default: unpause_clients",
                    "default: close_clients count=1", "default: copy_keys",
                ])
        }
    }

    @Test func `the audit has who flushes, also in a transaction or a script`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("u", "~* +@all")
            let user = try await cluster.client(of: "u")
            let records = Mutex<[String]>([])
            cluster.nodes[0].audit.observe { record in
                records.withLock { $0.append("\(record.user): \(record.action): \(record.detail)") }
            }
            for line in [
                "MSET {a}1 1 {a}2 2", "FLUSHALL", "FLUSHALL", "SET a 1", "FLUSHALL NOW",
                "SCRIPT FLUSH", "MULTI", "FLUSHALL", "DISCARD", "MULTI", "FLUSHDB", "SCRIPT FLUSH",
                "EXEC", "SET b 1", "EVAL \"redis.call('FLUSHALL', 'ASYNC')\" 0",
            ] {
                _ = try await user.askInline(line)
            }
            let shard = try #require(SecuredCluster.lone.state.shards.first).id.short
            let keys = "flush_keys shard=\(shard) keys="
            let scripts = "u: SCRIPT FLUSH: flush_scripts"
            let recorded = records.withLock { $0 }
            #expect(
                recorded == [
                    "u: FLUSHALL: \(keys)2", scripts, scripts, "u: FLUSHDB: \(keys)1",
                    "u: FLUSHALL: \(keys)1",
                ])
        }
    }

    @Test func `a user that deletes itself gets the reply, and no more`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("u", "~* +@all role=admin")
            let user = try await cluster.client(of: "u")
            user.pour("ACL DELUSER u\r\nSET k v\r\n")
            try await user.expectReply(is: ":1\r\n")
            try await user.waitForClose()
            try await admin.expectInline("EXISTS k", is: ":0\r\n")
        }
    }

    // MARK: B46

    @Test func `one rule allows every handshake, and a refused step ends none`() async throws {
        let handshake = [
            "CLIENT SETINFO LIB-NAME x", "CLIENT SETNAME n", "CLIENT ID", "PING", "INFO",
            "CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES", "CLUSTER MYID", "COMMAND",
            "COMMAND DOCS", "READONLY", "ASKING", "SELECT 0", "HELLO 2",
        ]
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("app", "~app:* +@read +@write -@dangerous")
            let client = try await cluster.client(of: "app")
            try await client.expectInline("CLIENT SETINFO LIB-NAME x", begins: "-NOPERM")
            try await client.expectInline("SET app:1 v", is: ok)
            try await admin.expectInline("ACL SETUSER app +@handshake", is: ok)
            for line in handshake {
                #expect(try await !client.askInline(line).hasPrefix("-"), "\(line)")
            }
            for line in ["CLIENT LIST", "CLUSTER GETKEYSINSLOT 1 1", "FLUSHALL", "CONFIG GET *"] {
                try await client.expectInline(line, begins: "-NOPERM")
            }
        }
    }
}
