import EmberCluster
import Keyspace
import RESPCodec
import TestKit
import Testing

@testable import RESPAdapter

@Suite struct CommandTableTests {
    private let table = ServerCommand.table

    /// The full name of the command that a request asks for.
    private func resolve(_ words: String...) -> String? {
        var reply = ReplyWriter()
        return withCommandFrame(words.map { Array($0.utf8) }) { frame in
            table.resolve(frame, into: &reply).map { table[$0].fullName }
        }
    }

    private func spec(_ fullName: String) -> CommandSpec {
        table.all.first { $0.fullName == fullName }!
    }

    private func describe(_ fullName: String, _ version: RESPVersion = .two) -> String {
        var reply = ReplyWriter(version: version)
        table.describe(spec(fullName).id, into: &reply)
        return String(decoding: reply.bytes, as: UTF8.self)
    }

    @Test func `every command stands at its position and is found in either case`() {
        for spec in table.all {
            let id = spec.id
            #expect(table[id].fullName == spec.fullName)
            for name in [spec.name.description, spec.name.description.uppercased()] {
                let found = Array(name.utf8).withUnsafeBytes { name in
                    if let container = spec.container {
                        return table.subcommand(named: name, of: self.spec("\(container)").id)
                    }
                    return table.command(named: name)
                }
                #expect(found == (spec.isListed ? id : nil), "\(name)")
            }
        }
    }

    @Test func `what is no command is not found`() {
        for name in [
            "", "g", "ge", "gett", "ge\u{14}", "set ", "sett", "info1", "flushal", "randomkeys",
            "aaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "G\u{5}T", "a\u{0}b",
        ] {
            #expect(Array(name.utf8).withUnsafeBytes { table.command(named: $0) } == nil, "\(name)")
        }
    }

    @Test func `subcommands resolve to themselves, a lone container to its arity error`() {
        #expect(resolve("cluster", "KeySlot", "x") == "cluster|keyslot")
        #expect(resolve("Command") == "command")
        #expect(resolve("COMMAND", "count") == "command|count")
        #expect(resolve("CLIENT", "SETINFO", "LIB-NAME", "x") == "client|setinfo")
        #expect(resolve("CLUSTER") == nil)
        #expect(resolve("CLUSTER", "KEYSLOT") == nil)
        #expect(resolve("GET", "a") == "get")
        #expect(resolve("GET") == nil)
    }

    /// Recorded from Redis 7.0.15.
    @Test(arguments: [
        ("CLUSTER KEYSLOT", "wrong number of arguments for 'cluster|keyslot' command"),
        ("CLUSTER KEYSLOT a b", "wrong number of arguments for 'cluster|keyslot' command"),
        (
            "cluster Count-Failure-Reports",
            "wrong number of arguments for 'cluster|count-failure-reports' command"
        ),
        ("CLIENT nosuch", "unknown subcommand 'nosuch'. Try CLIENT HELP."),
        ("CLIENT", "wrong number of arguments for 'client' command"),
        ("CLIENT SETNAME", "wrong number of arguments for 'client|setname' command"),
        ("CONFIG nosuch", "unknown subcommand 'nosuch'. Try CONFIG HELP."),
        ("CONFIG GET", "wrong number of arguments for 'config|get' command"),
        ("COMMAND nosuch", "unknown subcommand 'nosuch'. Try COMMAND HELP."),
        ("COMMAND GETKEYS GET", "wrong number of arguments for 'command|getkeys' command"),
        ("SELECT", "wrong number of arguments for 'select' command"),
        ("ECHO", "wrong number of arguments for 'echo' command"),
        ("READONLY x", "wrong number of arguments for 'readonly' command"),
    ])
    func `a request that fits no row gets the error of Redis`(request: String, error: String) {
        var reply = ReplyWriter()
        let id = withCommandFrame(request.split(separator: " ").map { Array($0.utf8) }) {
            table.resolve($0, into: &reply)
        }
        #expect(id == nil)
        #expect(String(decoding: reply.bytes, as: UTF8.self) == "-ERR \(error)\r\n")
    }

    @Test func `COMMAND describes commands as Redis 7.0.15 does`() {
        #expect(
            describe("get")
                == "*10\r\n$3\r\nget\r\n:2\r\n*2\r\n+readonly\r\n+fast\r\n:1\r\n:1\r\n:1\r\n*3\r\n"
                + "+@read\r\n+@string\r\n+@fast\r\n*0\r\n*1\r\n*6\r\n$5\r\nflags\r\n*2\r\n+RO\r\n"
                + "+access\r\n$12\r\nbegin_search\r\n*4\r\n$4\r\ntype\r\n$5\r\nindex\r\n$4\r\n"
                + "spec\r\n*2\r\n$5\r\nindex\r\n:1\r\n$9\r\nfind_keys\r\n*4\r\n$4\r\ntype\r\n"
                + "$5\r\nrange\r\n$4\r\nspec\r\n*6\r\n$7\r\nlastkey\r\n:0\r\n$7\r\nkeystep\r\n"
                + ":1\r\n$5\r\nlimit\r\n:0\r\n*0\r\n")
        #expect(
            describe("mset")
                == "*10\r\n$4\r\nmset\r\n:-3\r\n*2\r\n+write\r\n+denyoom\r\n:1\r\n:-1\r\n:2\r\n"
                + "*3\r\n+@write\r\n+@string\r\n+@slow\r\n*2\r\n$26\r\nrequest_policy:multi_shard"
                + "\r\n$29\r\nresponse_policy:all_succeeded\r\n*1\r\n*6\r\n$5\r\nflags\r\n*2\r\n"
                + "+OW\r\n+update\r\n$12\r\nbegin_search\r\n*4\r\n$4\r\ntype\r\n$5\r\nindex\r\n"
                + "$4\r\nspec\r\n*2\r\n$5\r\nindex\r\n:1\r\n$9\r\nfind_keys\r\n*4\r\n$4\r\ntype"
                + "\r\n$5\r\nrange\r\n$4\r\nspec\r\n*6\r\n$7\r\nlastkey\r\n:-1\r\n$7\r\nkeystep"
                + "\r\n:2\r\n$5\r\nlimit\r\n:0\r\n*0\r\n")
        #expect(
            describe("keys")
                == "*10\r\n$4\r\nkeys\r\n:2\r\n*1\r\n+readonly\r\n:0\r\n:0\r\n:0\r\n*4\r\n"
                + "+@keyspace\r\n+@read\r\n+@slow\r\n+@dangerous\r\n*2\r\n$25\r\n"
                + "request_policy:all_shards\r\n$29\r\nnondeterministic_output_order\r\n*0\r\n"
                + "*0\r\n")
        #expect(
            describe("cluster|getkeysinslot")
                == "*10\r\n$21\r\ncluster|getkeysinslot\r\n:4\r\n*1\r\n+stale\r\n:0\r\n:0\r\n:0\r\n"
                + "*1\r\n+@slow\r\n*1\r\n$23\r\nnondeterministic_output\r\n*0\r\n*0\r\n")
    }

    @Test func `flags have the order of Redis`() {
        #expect(describe("shutdown").contains("+stale\r\n+no_multi\r\n+allow_busy\r\n"))
    }

    @Test func `RESP3 clients get sets and maps, and subcommands as an array`() {
        #expect(
            describe("quit", .three)
                == "*10\r\n$4\r\nquit\r\n:-1\r\n~6\r\n+noscript\r\n+loading\r\n+stale\r\n+fast\r\n"
                + "+no_auth\r\n+allow_busy\r\n:0\r\n:0\r\n:0\r\n~2\r\n+@fast\r\n+@connection\r\n"
                + "~0\r\n~0\r\n~0\r\n")
        #expect(describe("get", .three).contains("~1\r\n%3\r\n$5\r\nflags\r\n~2\r\n+RO\r\n"))
        #expect(describe("config", .three).contains("~0\r\n~0\r\n*5\r\n*10\r\n$10\r\nconfig|get"))
    }

    @Test func `the whole table is one array of the top-level commands`() {
        var reply = ReplyWriter()
        table.describeAll(into: &reply)
        let text = String(decoding: reply.bytes, as: UTF8.self)
        let topLevel = table.all.filter { $0.container == nil && $0.isListed }
        #expect(text.hasPrefix("*\(topLevel.count)\r\n*10\r\n$4\r\nping\r\n"))
        #expect(text.split(separator: "*10\r\n").count - 1 == table.all.count(where: \.isListed))
    }

    @Test func `requests go where their keys are`() {
        func route(_ words: String...) -> KeyRouting {
            withCommandFrame(words.map { Array($0.utf8) }) { frame in
                var reply = ReplyWriter()
                guard let id = table.resolve(frame, into: &reply) else { return .anywhere }
                return table.routing(of: frame, for: id, in: nil)
            }
        }
        #expect(route("PING") == .anywhere)
        #expect(route("KEYS", "a") == .anywhere)
        #expect(route("GET", "a") == .slot(keySlot("a")))
        #expect(route("SET", "a", "b", "EX", "1") == .slot(keySlot("a")))
        #expect(route("DEL", "{t}a", "{t}b") == .slot(keySlot("t")))
        #expect(route("DEL", "a", "b") == .crossSlot)
        #expect(route("MGET", "a", "a", "b") == .crossSlot)
        #expect(route("MSET", "a", "b", "{a}1", "c") == .slot(keySlot("a")))
        #expect(route("MSET", "a", "1", "b", "2") == .crossSlot)
        // The missing value is the store's error; the keys are checked before (as in Redis).
        #expect(route("MSET", "a", "1", "b") == .crossSlot)
    }

    @Test func `the keyspace executes what has a position in a family, the adapter the others`() {
        let own = table.all.filter { !$0.id.isExecutedByKeyspace }
        #expect(own.map(\.id.serverIndex) == Array(ServerCommand.all.indices))
        #expect(own.map(\.fullName) == ServerCommand.all.map(\.spec.fullName))
        for spec in table.all {
            // These name keys, but the connection executes them.
            let isOwn = ["watch", "migrate"].contains(spec.fullName) || spec.script != nil
            let hasKeys = spec.namesKeys && !isOwn
            #expect(spec.id.isKeyed == hasKeys, "\(spec.fullName)")
            #expect(spec.id.isWrite == spec.flags.contains(.write), "\(spec.fullName)")
            guard spec.id.isExecutedByKeyspace else { continue }
            #expect(CommandTable.standard[spec.id].fullName == spec.fullName)
        }
        #expect(spec("migrate").id.isWrite && !spec("migrate").id.isKeyspaceWrite)
        #expect(spec("scan").id.touchesAllKeys && !spec("dbsize").id.touchesAllKeys)
        #expect(spec("append").id.mayTakeLong && !spec("get").id.mayTakeLong)
    }

    @Test func `no two rows have the same name`() {
        #expect(Set(table.all.map(\.fullName)).count == table.all.count)
    }

    @Test func `a command that always answers later is never queued like others`() {
        for command in ServerCommand.all where command.spec.isListed {
            guard case .later = command.handler else { continue }
            let spec = command.spec
            #expect(
                spec.inTransaction != .queued || spec.flags.contains(.noMulti), "\(spec.fullName)")
        }
    }

    // MARK: Key specifications

    /// Positions of the keys of a request to a command with these specifications.
    private func positions(_ keys: [KeySpec], _ request: String) -> [Int]? {
        let words = request.split(separator: " ").map { Array($0.utf8) }
        let spec = CommandSpec("test", -1, [], keys: keys, [])
        return withCommandFrame(words) { spec.keyPositions(in: $0) }
    }

    private static let counted = KeySpec(
        .index(2), .counted(count: 0, first: 1, step: 1), [.readWrite, .access, .update])
    private static let streams = KeySpec(
        .keyword("STREAMS", from: 1), .range(last: -1, step: 1, limit: 2), [.readOnly, .access])
    private static let migrated = [
        KeySpec.at(3, [.readWrite, .access, .delete]),
        KeySpec(
            .keyword("KEYS", from: -2), .range(last: -1, step: 1, limit: 0),
            [.readWrite, .access, .delete, .incomplete]),
    ]

    @Test func `keys stand at fixed positions, behind their number, or behind a keyword`() {
        #expect(positions(spec("mset").keys, "mset a 1 b 2 c") == [1, 3, 5])
        #expect(positions(spec("del").keys, "del a b c") == [1, 2, 3])
        #expect(positions(spec("get").keys, "get a") == [1])
        #expect(positions([], "ping a") == [])
        #expect(positions([Self.counted], "eval x 2 a b c") == [3, 4])
        #expect(positions([Self.counted], "eval x 0") == [])
        #expect(positions([Self.counted], "eval x 3 a b") == nil)
        #expect(positions([Self.counted], "eval x -1 a") == nil)
        #expect(positions([Self.counted], "eval x 9223372036854775807 a") == nil)
        #expect(positions([Self.counted], "eval x") == nil)
        #expect(positions([Self.streams], "xread COUNT 2 streams a b 1 2") == [4, 5])
        #expect(positions([Self.streams], "xread COUNT 2") == [])
        #expect(positions(Self.migrated, "migrate h 1 k 0 5") == [3])
        #expect(positions(Self.migrated, "migrate h 1 _ 0 5 KEYS a b") == [3, 7, 8])
    }

    @Test func `only keys at fixed positions have a range for old clients`() {
        func range(_ keys: KeySpec...) -> [Int] {
            let spec = CommandSpec("test", -1, [], keys: keys, [])
            return [spec.keyRange?.first, spec.keyRange?.last, spec.keyRange?.step]
                .map { $0 ?? 0 } + [spec.hasMovableKeys ? 1 : 0]
        }
        #expect(range(.at(1, through: -1, step: 2, [])) == [1, -1, 2, 0])
        #expect(range(.at(1, []), .at(2, through: -1, [])) == [1, -1, 1, 0])
        #expect(range(.at(1, []), Self.counted) == [1, 1, 1, 1])
        #expect(range(Self.counted) == [0, 0, 0, 1])
        #expect(range(.at(1, []), .at(3, [])) == [1, 1, 1, 1])
    }

    // MARK: redis-server

    /// Commands of later versions than 7.0 and of Valkey, and those that have got more arguments.
    private static let newer: Set<String> = [
        "client|setinfo", "cluster|myshardid", "cluster|cancelslotmigrations",
        "cluster|getslotmigrations", "cluster|migrateslots", "cluster|migration",
        "cluster|slot-stats", "clusterscan", "waitaof", "client|no-touch", "msetex", "zrank",
        "zrevrank", "delex", "delifeq", "digest", "changedkeys",
        "commandlog|get", "commandlog|help", "commandlog|len", "commandlog|reset",
        "hexpire", "hexpireat", "hexpiretime", "hgetdel", "hgetex",
        "hpersist", "hpexpire", "hpexpireat", "hpexpiretime", "hpttl", "hsetex", "httl",
    ]

    @Test(.enabled(if: RedisServer.isVersion70, "it needs Redis 7.0"))
    func `redis-server describes every command with the same bytes`() throws {
        let redis = try RedisServer()
        // Not: those whose tips or flags Redis lists in another order, and containers, which show
        // their subcommands.
        let reordered = ["randomkey", "shutdown", "slowlog|get", "slowlog|len"]
        let known = table.all.filter { spec in
            !Self.newer.contains(spec.fullName) && !reordered.contains(spec.fullName)
                && spec.isListed && table.subcommands(of: spec.id).isEmpty
        }
        for spec in known {
            let request = ["COMMAND", "INFO", spec.fullName].map { Array($0.utf8) }
            let reply = String(decoding: try redis.replies(to: [request]), as: UTF8.self)
            #expect(reply == "*1\r\n" + describe(spec.fullName), "\(spec.fullName)")
        }
    }

    @Test(.enabled(if: RedisServer.isVersion70, "it needs Redis 7.0"))
    func `redis-server describes keys that move with the same bytes`() throws {
        let redis = try RedisServer()
        for (name, keys) in [("xread", [Self.streams]), ("migrate", Self.migrated)] {
            let request = ["COMMAND", "INFO", name].map { Array($0.utf8) }
            let reply = String(decoding: try redis.replies(to: [request]), as: UTF8.self)
            for spec in keys {
                var own = ReplyWriter()
                spec.describe(into: &own)
                #expect(reply.contains(String(decoding: own.bytes, as: UTF8.self)), "\(name)")
            }
        }
    }
}
