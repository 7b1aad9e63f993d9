import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import TestKit
import Testing

@testable import RESPAdapter

/// Scripts on one node. Slots: bar 5061 and b 3300 at the first primary, foo 12182 at the third.
@Suite struct ScriptTests {
    private let ok = "+OK\r\n"
    private let movedFoo = "-MOVED 12182 127.0.0.1:7003\r\n"
    private let setKey = "return redis.call('SET', ARGV[1], 'v')"
    private let getKey = "return redis.call('GET', ARGV[1])"
    private let otherSlot = "-ERR Script attempted to access keys that do not hash to the same slot"

    private static var healthy: ClusterFixture {
        var fixture = ClusterFixture()
        fixture.health = [:]
        return fixture
    }

    // MARK: Replies

    @Test(.enabled(if: RedisServer.isVersion70, "it needs Redis 7.0"), arguments: ["2", "3"])
    func `the replies are those of redis-server`(version: String) async throws {
        let known = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
        let calls = [
            "'SET', 'k', 'v'", "'INCR', 'k'", "'GET'", "'nosuch'", "'MULTI'", "'BLPOP', 'k', 0",
            "'XREAD', 'BLOCK', 0, 'STREAMS', 'k', 0", "'PING'", "'ECHO', 'x'", "'SELECT', 0",
            "'LMPOP', 9, 'k', 'LEFT'", "'BLMPOP', 0, 1, 'none', 'LEFT'", "'PUBLISH', 'c', 'm'",
            "'CLIENT', 'ID'", "'EVAL', 'return 1', 0", "'KEYS', '*'", "'DBSIZE'", "'FLUSHALL'",
        ]
        var requests: [[String]] = [
            ["EVALSHA", known, "0"], ["SCRIPT", "LOAD", "return 1"], ["EVALSHA", known, "0"],
            ["EVALSHA_RO", known.uppercased(), "0"], ["EVALSHA", "short", "0"],
            ["SCRIPT", "EXISTS", known, "x"], ["SCRIPT", "FLUSH", "NOW"], ["SCRIPT", "FLUSH"],
            ["SCRIPT", "EXISTS", known], ["EVALSHA", known, "0"], ["SCRIPT", "KILL"],
            ["SCRIPT", "LOAD", "return ("], ["SCRIPT", "DEBUG", "NO"], ["SCRIPT", "DEBUG", "x"],
            ["EVAL", "return 1", "-1"], ["EVAL", "return 1", "2", "k"], ["EVAL", "return 1", "x"],
            ["EVAL", "return 1", "9223372036854775807"], ["FCALL", "f", "0"], ["FUNCTION", "KILL"],
            ["FUNCTION", "STATS"], ["EVAL", "return {KEYS, ARGV}", "1", "k", "a", "b"],
            ["EVAL", "#!lua flags=what\n", "0"], ["EVAL_RO", "#!lua\nreturn 1", "0"],
            ["EVAL_RO", "return redis.call('DEL', 'k')", "0"],
            ["EVAL", "#!lua flags=no-writes\nreturn redis.call('PUBLISH', 'c', 'm')", "0"],
            ["COMMAND", "GETKEYS", "EVAL", "x", "0"],
            ["COMMAND", "GETKEYS", "FCALL", "f", "1", "k"],
            ["COMMAND", "GETKEYSANDFLAGS", "SET", "k", "v"],
            ["COMMAND", "GETKEYSANDFLAGS", "SET", "k", "v", "GET"],
            ["COMMAND", "GETKEYSANDFLAGS", "LMOVE", "a", "b", "LEFT", "LEFT"],
            ["COMMAND", "GETKEYSANDFLAGS", "SORT", "a", "STORE", "b"],
            ["COMMAND", "GETKEYSANDFLAGS", "BITFIELD", "a", "GET", "u8", "0"],
            ["COMMAND", "GETKEYSANDFLAGS", "BITFIELD", "a", "SET", "u8", "0", "1"],
        ]
        requests += calls.map { ["EVAL", "return redis.call(\($0))", "0"] }
        let redis = try RedisServer(isCluster: false)
        _ = try redis.replies(to: [["HELLO", version].map { Array($0.utf8) }])
        try await withNode { _, client in
            _ = try await client.ask("HELLO", version)
            for words in requests {
                let expected = try redis.replies(to: [words.map { Array($0.utf8) }])
                try await client.send(words: words)
                let reply = try await client.reply()
                #expect(reply == String(decoding: expected, as: UTF8.self), "\(words)")
            }
        }
    }

    @Test func `commands of a script are counted, and its error counts once`() async throws {
        try await withNode { _, client in
            let script = "redis.call('SET', 'k', 'v') return redis.call('INCR', 'k')"
            try await client.expect("EVAL", script, "0", begins: "-ERR value is not an integer")
            let info = try await client.ask("INFO", "commandstats", "errorstats")
            for (name, failed) in [("set", 0), ("incr", 1), ("eval", 1)] {
                let line = info.split(separator: "\r\n").first { $0.hasPrefix("cmdstat_\(name):") }
                #expect(line?.hasPrefix("cmdstat_\(name):calls=1,") == true, "\(name)")
                #expect(line?.hasSuffix("rejected_calls=0,failed_calls=\(failed)") == true)
            }
            #expect(info.contains("errorstat_ERR:count=1\r\n"))
        }
    }

    // MARK: Slots

    @Test func `a script without keys takes the slot of its first key`() async throws {
        try await withNode(Self.healthy) { _, client in
            try await client.expect("EVAL", "return 1", "1", "foo", is: movedFoo)
            try await client.expect("EVAL", "return 1", "2", "b", "bar", begins: "-CROSSSLOT")
            try await client.expect("EVAL", setKey, "0", "bar", is: ok)
            try await client.expect("EVAL", setKey, "1", "bar", "{bar}2", is: ok)
            let catching = "redis.pcall('GET', 'foo') return 'caught'"
            try await client.expect("EVAL", catching, "0", is: movedFoo)
            let listing = "redis.call('KEYS', '*') " + catching
            try await client.expect("EVAL", listing, "0", shows: "non local key")
            try await client.expect("EVAL", setKey, "1", "bar", "b", begins: otherSlot)
            try await client.expect("EVAL", setKey, "1", "bar", "foo", begins: otherSlot)
            let crossing = "#!lua flags=allow-cross-slot-keys\n" + setKey
            try await client.expect("EVAL", crossing, "1", "bar", "b", is: ok)
            try await client.expect("EVAL", crossing, "1", "bar", "foo", shows: "non local key")
            try await client.expect("EVAL", "#!lua flags=no-cluster\n", "0", shows: "no-cluster")
        }
    }

    @Test func `a script meets the lease and a held slot at its first key`() async throws {
        try await withNode { node, client in
            let published = node.control.published
            published.publishLease(until: .zero)
            try await client.expect("EVAL", "return 1", "0", is: ":1\r\n")
            try await client.expect("EVAL", getKey, "0", "k", begins: "-CLUSTERDOWN")
            try await client.expect("EVAL", "redis.call('KEYS', '*')", "0", begins: "-CLUSTERDOWN")
            published.publishLease(until: .distantFuture)
            let subscriber = try await node.client()
            let other = try await node.client()
            _ = try await subscriber.ask("SUBSCRIBE", "c")
            #expect(await published.serving.hold(keySlot("k")))
            let script = "redis.call('PUBLISH', 'c', 'once') return redis.call('INCR', 'k')"
            try await client.send(words: ["EVAL", script, "0"])
            while try await !other.ask("INFO", "commandstats").contains("cmdstat_publish") {}
            #expect(node.keyspace.totalKeyCount() == 0)
            published.serving.release(keySlot("k"))
            try await client.expectReply(is: ":1\r\n")
            try await other.expect("PUBLISH", "c", "last", is: ":1\r\n")
            #expect(try await subscriber.reply().contains("once"))
            #expect(try await subscriber.reply().contains("last"))
        }
    }

    @Test func `commands on all keys see the slot of the script, or the node before`() async throws
    {
        try await withNode { _, client in
            for key in ["{bar}1", "foo", "b"] { try await client.expect("SET", key, "v", is: ok) }
            let script = """
                return {redis.call('DBSIZE'), #redis.call('KEYS', '*'),
                    #redis.call('SCAN', 0, 'COUNT', 100)[2]}
                """
            try await client.expect("EVAL", script, "0", is: "*3\r\n:3\r\n:3\r\n:3\r\n")
            try await client.expect("EVAL", script, "1", "bar", is: "*3\r\n:1\r\n:1\r\n:1\r\n")
            let random = "return redis.call('RANDOMKEY')"
            try await client.expect("EVAL", random, "1", "bar", is: "$6\r\n{bar}1\r\n")
            try await client.expect("EVAL", "redis.call('FLUSHALL')", "1", "b", begins: otherSlot)
        }
    }

    @Test func `a script without flags may use the keys that it has found`() async throws {
        try await withNode { _, client in
            for key in ["bar", "foo", "b"] { try await client.expect("SET", key, "v", is: ok) }
            let script =
                "for _, key in ipairs(redis.call('KEYS', ARGV[1])) do "
                + "redis.call('DEL', key) end return redis.call('DBSIZE')"
            try await client.expect("EVAL", script, "0", "b*", is: ":1\r\n")
            try await client.run("SET b v", "SET bar v", "MULTI")
            try await client.expect("EVAL", script, "0", "b*", is: "+QUEUED\r\n")
            try await client.expect("EXEC", is: "*1\r\n:1\r\n")
            try await client.expect("SET", "b", "v", is: ok)
            try await client.expect("EVAL", "#!lua\n" + script, "0", "*", begins: otherSlot)
        }
    }

    @Test func `a set is sorted for a script, also BY nosort`() async throws {
        try await withNode { _, client in
            try await client.expect("SADD", "k", "b", "c", "a", is: ":3\r\n")
            let script = "return table.concat(redis.call('SORT_RO', KEYS[1], 'BY', 'nosort'))"
            try await client.expect("EVAL", script, "1", "k", is: "$3\r\nabc\r\n")
        }
    }

    @Test func `no command waits for the partition of its own script`() async throws {
        let script = "redis.pcall(unpack(ARGV)) return 1"
        try await withNode { _, client in
            for spec in ServerCommand.table.all where !spec.id.isKeyed {
                let name = spec.fullName.split(separator: "|").map(String.init)
                let rest = repeatElement("0", count: max(0, abs(spec.arity) - name.count))
                try await client.send(words: ["EVAL", script, "1", "k"] + name + rest)
                try await client.expectReply(is: ":1\r\n")
            }
            let info = "return redis.call('INFO', 'everything')"
            try await client.expect("EVAL", info, "1", "k", shows: "redis_version")
            try await client.expect("EVAL", info, "0", shows: "used_memory")
        }
    }

    @Test func `a replica runs reads after READONLY, and sends writes to its primary`() async throws
    {
        var fixture = Self.healthy
        fixture.selfID = ClusterFixture.replica
        fixture.selfAddress = ClusterFixture.address(3)
        try await withNode(fixture) { node, client in
            node.control.published.publishLease(until: .zero)
            node.keyspace.take(.loading)
            let moved = "-MOVED 5061 127.0.0.1:7001\r\n"
            try await client.expect("READONLY", is: ok)
            try await client.expect("EVAL_RO", getKey, "1", "bar", "bar", is: moved)
            node.keyspace.take(.replica)
            try await client.expect("EVAL_RO", getKey, "1", "bar", "bar", is: "$-1\r\n")
            try await client.expect("EVAL", getKey, "0", "bar", is: "$-1\r\n")
            try await client.expect("EVAL", setKey, "1", "bar", "bar", is: moved)
            try await client.expect("EVAL", "#!lua\nreturn 1", "1", "bar", is: moved)
            try await client.expect("EVAL", "#!lua\nreturn 1", "0", begins: "-READONLY")
            try await client.expect("READWRITE", is: ok)
            try await client.expect("EVAL_RO", getKey, "0", "bar", is: moved)
        }
    }

    @Test func `in an open slot, an absent undeclared key undoes the script`() async throws {
        let fixture = Self.healthy
        let slot = keySlot("bar")
        try await withNode(fixture) { node, client in
            try await client.expect("MSET", "bar", "1", "{bar}here", "1", is: ok)
            try await client.expect("SETRANGE", "{bar}large", "99999", "x", is: ":100000\r\n")
            var fixture = fixture
            fixture.revision += 1
            var state = fixture.state
            var random = SplitMix64(seed: 1)
            state.openSlots[slot] = OpenSlot(
                slot, opening: 41, job: JobID(at: 0, using: &random),
                from: ShardID(ofFirstPrimary: ClusterFixture.first),
                to: ShardID(ofFirstPrimary: ClusterFixture.second))
            node.keyspace.setRules(OpenSlotRules(opening: 41, mode: .migrating), of: slot)
            node.control.published.publish(fixture.view(of: state), at: NodeClock.now())
            let script = """
                redis.call('DEL', KEYS[1], '{bar}large')
                redis.call('SET', KEYS[1], 'new')
                return redis.call('INCR', ARGV[1])
                """
            let ask = "-ASK 5061 127.0.0.1:7002\r\n"
            try await client.expect("EVAL", "return 1", "1", "{bar}gone", is: ask)
            try await client.expect("EVAL", getKey, "0", "{bar}gone", is: ask)
            try await client.expect("EVAL", script, "1", "bar", "{bar}gone", begins: "-TRYAGAIN")
            try await client.expect("GET", "bar", is: "$1\r\n1\r\n")
            try await client.expect("STRLEN", "{bar}large", is: ":100000\r\n")
            try await client.expect("EVAL", script, "1", "bar", "{bar}here", is: ":2\r\n")
        }
    }

    // MARK: Limits of the node

    @Test func `only the first write meets full memory, a full disk and missing replicas`()
        async throws
    {
        try await withNode { node, client in
            func expectRefusal(_ code: String) async throws {
                try await client.expect("EVAL", getKey, "1", "k", "k", is: "$1\r\nv\r\n")
                try await client.expect("EVAL", setKey, "1", "k", "k", begins: code)
                try await client.expect("EVAL", "#!lua\nreturn 1", "1", "k", begins: code)
            }
            try await client.expect("SET", "k", "v", is: ok)
            node.control.published.effects.admit(.stalled)
            try await expectRefusal("-MISCONF")
            node.control.published.effects.admit(.unlimited)
            node.keyspace.setLacksReplicas(true)
            try await expectRefusal("-NOREPLICAS")
            node.keyspace.setLacksReplicas(false)
            try await client.expect("CONFIG", "SET", "maxmemory", "1", is: ok)
            try await expectRefusal("-OOM")
            try await client.expect("EVAL", "#!lua flags=allow-oom\n" + setKey, "0", "k", is: ok)
            try await client.expect("EVAL", "redis.call('DEL', 'k') " + setKey, "0", "k", is: ok)
        }
    }

    @Test func `the reply of a script waits for replicas, even if it is an error`() async throws {
        try await withNode { node, client in
            let effects = node.control.published.effects
            effects.release(through: 0)
            effects.write(through: 1)
            try await client.expect("EVAL", "return 1", "0", is: ":1\r\n")
            try await client.send(words: ["EVAL", "redis.call('INCR', 'k') error('late')", "0"])
            try await node.client().wait { effects.hasWaiting }
            effects.releaseReads(abandoningAfter: 0)
            try await client.waitForClose()
            #expect(client.unreadByteCount == 0)
        }
    }

    @Test func `a pause of writes holds back the scripts that may write`() async throws {
        try await withNode { node, client in
            let other = try await node.client()
            try await client.expect("CLIENT", "PAUSE", "600000", "WRITE", is: ok)
            try await other.send(words: ["EVAL", "return 1", "0"])
            try await client.wait { node.server.blockedConnections == 1 }
            try await client.expect("EVAL_RO", "return 2", "0", is: ":2\r\n")
            try await client.expect("EVAL", "#!lua flags=no-writes\nreturn 3", "0", is: ":3\r\n")
            try await client.expect("CLIENT", "UNPAUSE", is: ok)
            try await other.expectReply(is: ":1\r\n")
        }
    }

    // MARK: Units

    @Test func `a waiter is served after the script, and no key expires within it`() async throws {
        try await withNode { node, client in
            let waiter = try await node.client()
            try await waiter.send(words: ["BLPOP", "q", "0"])
            try await client.wait { node.server.blockedConnections == 1 }
            let script = """
                redis.call('RPUSH', 'q', 'a', 'b')
                redis.call('SET', '{q}brief', 'v', 'PX', 1)
                local function now() local t = redis.call('TIME') return t[1] * 1e6 + t[2] end
                local start = now()
                while now() < start + 3000 do end
                return {redis.call('LPOP', 'q'), redis.call('PTTL', '{q}brief')}
                """
            try await client.expect("EVAL", script, "0", is: "*2\r\n$1\r\na\r\n:1\r\n")
            try await waiter.expectReply(is: "*2\r\n$1\r\nq\r\n$1\r\nb\r\n")
        }
    }

    @Test func `a script runs in order with the commands of its transaction`() async throws {
        try await withNode(Self.healthy) { _, client in
            func execute(_ requests: [String]...) async throws -> String {
                try await client.expect("MULTI", is: ok)
                for words in requests {
                    try await client.send(words: words)
                    try await client.expectReply(is: "+QUEUED\r\n")
                }
                return try await client.ask("EXEC")
            }
            let count = ["EVAL", "return redis.call('INCR', ARGV[1])", "0"]
            let mixed = try await execute(["INCR", "b"], ["PING"], count + ["b"], ["INCR", "b"])
            #expect(mixed == "*4\r\n:1\r\n+PONG\r\n:2\r\n:3\r\n")
            let keyless = try await execute(count + ["b"], count + ["bar"], count + ["foo"])
            // The other two are undone, and the owner of the last key could not run them.
            #expect(keyless.hasPrefix("-EXECABORT") && keyless.contains("a non local key"))
            try await client.expect("GET", "b", is: "$1\r\n3\r\n")
            #expect(try await execute(count + ["foo"]) == "*1\r\n" + movedFoo)
            #expect(try await execute(["GET", "b"], count + ["bar"]).contains(otherSlot))
            let digest = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
            let loaded = try await execute(
                ["SCRIPT", "LOAD", "return 1"], ["EVALSHA", digest, "0"])
            #expect(loaded == "*2\r\n$40\r\n\(digest)\r\n:1\r\n")
        }
    }

    // MARK: Access

    @Test func `the rules of the user hold inside a script`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("u", "~{u}* &news +@scripting +get +publish")
            let user = try await cluster.client(of: "u")
            let refused = "-ERR The user executing the script can't "
            try await user.expect("EVAL", getKey, "0", "{u}1", is: "$-1\r\n")
            try await user.expect("EVAL", getKey, "1", "k", "{u}1", begins: "-NOPERM")
            try await user.expect("EVAL", getKey, "0", "k", begins: refused + "access")
            try await user.expect("EVAL", "redis.call('PUBLISH', 'x', 1)", "0", begins: refused)
            try await user.expect("EVAL", setKey, "0", "{u}1", begins: refused + "run")
            try await admin.expect("ACL", "LOG", "1", shows: "context\r\n$3\r\nlua\r\n")
            let check = "return {redis.acl_check_cmd('GET', '{u}'), redis.acl_check_cmd('GET', 1)}"
            try await user.expect("EVAL", check, "0", is: "*2\r\n:1\r\n$-1\r\n")
        }
    }

    @Test func `FCALL follows the libraries of the cluster`() async throws {
        try await SecuredCluster.run { cluster, client in
            for step in [1, 10] {
                let code = """
                    #!lua name=counters
                    redis.register_function('add', function(keys)
                        return redis.call('INCRBY', keys[1], \(step))
                    end)
                    """
                try await client.expect("FUNCTION", "LOAD", "REPLACE", code, begins: "$8")
                try await client.expect("FCALL", "ADD", "1", "k\(step)", is: ":\(step)\r\n")
            }
            try await client.expect("FCALL_RO", "add", "1", "k", shows: "write flag")
            try await client.expect("FCALL", "add", "x", shows: "Bad number of keys")
            let reading = """
                #!lua name=g
                redis.register_function{function_name='g', callback=function() end,
                    flags={'no-writes'}}
                """
            let other = try await cluster.nodes[0].client()
            try await other.expect("FUNCTION", "LOAD", reading, begins: "$1")
            try await client.expect("MULTI", is: ok)
            try await client.expect("FCALL", "g", "0", is: "+QUEUED\r\n")
            let writing = reading.replacing("'no-writes'", with: "")
            try await other.expect("FUNCTION", "LOAD", "REPLACE", writing, begins: "$1")
            try await client.expect("EXEC", begins: "*1\r\n-ERR The function was replaced")
            try await client.expect("FUNCTION", "FLUSH", is: ok)
            try await client.expect("FCALL", "add", "1", "k", is: "-ERR Function not found\r\n")
        }
    }

    @Test func `a node whose scripts are off compiles nothing`() async throws {
        try await withNode(configure: { $0.scripts.isEnabled = false }) { _, client in
            for line in ["EVAL x 0", "EVALSHA_RO x 0", "FCALL f 0", "SCRIPT LOAD x"] {
                try await client.expectInline(line, is: "-\(ScriptRegistry.disabledError)\r\n")
            }
        }
    }
}
