import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Glibc
import Keyspace
import NIOCore
import RESPCodec
import Synchronization
import Testing

@testable import RESPAdapter

/// Every parameter that `CONFIG GET` reports is in force. A new one needs a proof here.
@Suite struct ConfigInForceTests {
    /// Shows that a node does what the value of a parameter says.
    struct Proof: Sendable, CustomTestStringConvertible {
        let name: String
        /// Nil for a parameter that `CONFIG SET` cannot change.
        var setting: String?
        let reported: String
        let check: @Sendable (TestNode, RESPClient) async throws -> Void

        var testDescription: String { name }
    }

    @Test func `every parameter has a proof`() {
        let proven = Set(Self.proofs.map(\.name) + Self.provenElsewhere.keys)
        #expect(proven == Set(ConfigParameter.all.map { "\($0.names[0])" }))
    }

    @Test(arguments: proofs)
    func `the node does what CONFIG GET says`(proof: Proof) async throws {
        try await withNode(configure: Self.configure) { node, client in
            if let setting = proof.setting {
                try await client.expect("CONFIG", "SET", proof.name, setting, is: "+OK\r\n")
            }
            try await client.expect("CONFIG", "GET", proof.name, shows: "\r\n\(proof.reported)\r\n")
            try await proof.check(node, client)
        }
    }

    /// These need a cluster, a disk, a slow script or certificates.
    private static let provenElsewhere = [
        "appendfsync": "PersistenceTests", "busy-reply-threshold": "SlowScriptTests",
        "availability-zone": "TopologyReplyTests",
        "cluster-allow-replica-migration": "ServerCommandTests",
        "cluster-require-full-coverage": "ServedSlotTests", "port": "TLSTests",
        "requirepass": "AuthenticationTests", "sanitize-dump-payload": "RDBEncodingTests",
        "timeout": "AdminCommandTests", "tls-auth-clients": "TLSTests",
        "tls-auth-clients-user": "TLSTests", "tls-port": "TLSTests",
    ]

    private static let proofs = store + encodings + server + connections

    private static func configure(_ settings: inout RESPServerSettings) {
        settings.threads = 2
        settings.connectionLimit = 2
        settings.backlog = 77
        settings.leaseLength = .milliseconds(700)
        settings.requestLimits.bulkByteLimit = 1_000
        settings.requestLimits.requestByteLimit = 1_500
        settings.heldInputLimit = 1_200
        settings.totalHeldInputLimit = 20_000
    }

    private static let store: [Proof] = [
        Proof(name: "activedefrag", setting: "no", reported: "no") { node, _ in
            #expect(!node.server.context.defragmenter.mayMove)
        },
        set("maxmemory", "1", "SET k v", shows: "-OOM"),
        set("maxmemory-policy", "allkeys-lfu", "SET k v", "OBJECT FREQ k", shows: ":5"),
        Proof(name: "maxmemory-samples", setting: "1000", reported: "64") { node, _ in
            #expect(node.keyspace.eviction.samples == 64)
        },
        Proof(name: "lfu-decay-time", setting: "7", reported: "7") { node, _ in
            #expect(node.keyspace.eviction.decayMinutes == 7)
        },
        set(
            "lfu-log-factor", "0", "CONFIG SET maxmemory-policy allkeys-lfu lfu-decay-time 0",
            "SET k v", "GET k", "GET k", "GET k", "GET k", "OBJECT FREQ k", shows: ":9"),
        fixed("appendonly", "no", "INFO persistence", shows: "aof_enabled:0"),
        fixed("save", "", "INFO persistence", shows: "rdb_saves:0"),
        fixed("databases", "1", "SELECT 1", shows: "-ERR"),
    ]

    private static let encodings: [Proof] = [
        encoding("hash-max-listpack-entries", "1", "HSET k a 1 b 2", becomes: "hashtable"),
        encoding("hash-max-listpack-value", "1", "HSET k a 12", becomes: "hashtable"),
        encoding("set-max-intset-entries", "1", "SADD k 1 2", becomes: "hashtable"),
        encoding("set-max-listpack-entries", "1", "SADD k a b", becomes: "hashtable"),
        encoding("set-max-listpack-value", "1", "SADD k ab", becomes: "hashtable"),
        encoding("zset-max-listpack-entries", "1", "ZADD k 1 a 2 b", becomes: "skiplist"),
        encoding("zset-max-listpack-value", "1", "ZADD k 1 ab", becomes: "skiplist"),
        set("hll-sparse-max-bytes", "1", "PFADD k a", "STRLEN k", shows: ":12304"),
        Proof(name: "list-max-listpack-size", setting: "1", reported: "1") { _, client in
            try await client.run("RPUSH k a b c")
            let usage = try await client.askInline("MEMORY USAGE k").dropFirst().dropLast()
            #expect(try #require(Int(usage)) > 200)
        },
        Proof(name: "list-compress-depth", setting: "1", reported: "0") { _, _ in },
        set(
            "stream-node-max-entries", "1", "XADD k * a 1", "XADD k * a 2", "XTRIM k MAXLEN ~ 1",
            shows: ":1"),
        set(
            "stream-node-max-bytes", "1", "XADD k * a 1", "XADD k * a 2", "XTRIM k MAXLEN ~ 1",
            shows: ":1"),
        Proof(name: "stream-node-max-bytes", setting: "0", reported: "32768") { node, _ in
            #expect(node.keyspace.encodingLimits.streamNodeBytes == 32 << 10)
        },
    ]

    private static let server: [Proof] = [
        fixed("daemonize", "no", "INFO server", shows: "process_id:\(getpid())\r\n"),
        Proof(name: "cluster-node-timeout", reported: "700") { node, client in
            var fixture = ClusterFixture.alone()
            fixture.leaseLength = .seconds(4)
            node.publish(fixture)
            try await client.expectInline("CONFIG GET cluster-node-timeout", shows: "\r\n4000\r\n")
        },
        fixed("cluster-enabled", "yes", "CLUSTER KEYSLOT k", shows: ":7629"),
        Proof(name: "cluster-allow-pubsubshard-when-down", reported: "yes") { node, client in
            node.control.published.publishLease(until: .zero)
            try await client.expectInline("SPUBLISH c m", is: ":0\r\n")
        },
        Proof(name: "cluster-allow-reads-when-down", setting: "yes", reported: "yes") {
            $0.control.published.publishLease(until: .zero)
            try await $1.expectInline("GET k", is: "$-1\r\n")
        },
        Proof(name: "io-threads", reported: "2") { node, _ in
            #expect(node.server.context.acceptors.withLock { $0.loops.count } == 2)
        },
        set(
            "latency-monitor-threshold", "1", "EVAL \"for i = 1, 3e6 do end\" 0", "LATENCY LATEST",
            shows: "command"),
        fixed("latency-tracking", "yes", "LATENCY HISTOGRAM", shows: "config|get"),
        fixed(
            "latency-tracking-info-percentiles", "50 99 99.9", "INFO latencystats",
            shows: "p99.9="),
        set(
            "commandlog-request-larger-than", "22", "PING", "ECHO 12345678901234567890",
            "CONFIG SET commandlog-request-larger-than -1", "COMMANDLOG GET 1 LARGE-REQUEST",
            shows: "12345678901234567890"),
        set(
            "commandlog-reply-larger-than", "9", "ECHO 123", "COMMANDLOG GET 1 LARGE-REPLY",
            shows: "\r\n123\r\n"),
        set(
            "commandlog-large-request-max-len", "1", "CONFIG SET commandlog-request-larger-than 0",
            "PING", "PING", "COMMANDLOG LEN LARGE-REQUEST", shows: ":1"),
        set(
            "commandlog-large-reply-max-len", "1", "CONFIG SET commandlog-reply-larger-than 0",
            "PING", "PING", "COMMANDLOG LEN LARGE-REPLY", shows: ":1"),
        set(
            "script-time-limit", "100", "EVAL \"while true do end\" 0",
            shows: "-ERR the script was stopped at script-time-limit"),
        set("slowlog-log-slower-than", "0", "ECHO slow", "SLOWLOG GET", shows: "slow\r\n"),
        set(
            "slowlog-max-len", "1", "CONFIG SET slowlog-log-slower-than 0", "PING", "PING",
            "SLOWLOG LEN", shows: ":1"),
        set(
            "tracking-table-max-keys", "1", "CLIENT TRACKING ON", "GET a", "GET b", "INFO stats",
            shows: "tracking_total_keys:1\r\n"),
        Proof(name: "notify-keyspace-events", setting: "$E", reported: "$E") { node, client in
            let subscriber = try await node.client()
            try await subscriber.run("SUBSCRIBE __keyevent@0__:set")
            try await client.run("SET k v")
            #expect(try await subscriber.reply().hasSuffix("\r\nk\r\n"))
        },
    ]

    private static let connections: [Proof] = [
        fixed("bind", "127.0.0.1", "CLIENT INFO", shows: "laddr=127.0.0.1:"),
        fixed("proto-max-bulk-len", "1000", "*1\r\n$1001", shows: "invalid bulk length"),
        Proof(name: "client-query-buffer-limit", reported: "1500") { _, client in
            let key = text(400)
            let value = text(1_000)
            try await client.expect("SET", key, value, is: "+OK\r\n")
            try await client.expect("SET", value, value, begins: "-ERR Protocol error")
        },
        Proof(
            name: "client-output-buffer-limit", setting: "pubsub 1kb 0 0",
            reported: "normal 0 0 0 slave 0 0 0 pubsub 1024 0 0"
        ) { node, client in
            #expect(!node.server.context.pushLimits.admits(1_024))
            try await client.expect(
                "CONFIG", "SET", "client-output-buffer-limit", "replica 1mb 0 0",
                shows: "--replication-backlog-size")
        },
        Proof(name: "maxclients", setting: "3", reported: "3") { node, _ in
            let others = [try await node.client(), try await node.client()]
            for other in others { try await other.expect("PING", is: "+PONG\r\n") }
            #expect(try await node.client().reply().hasPrefix("-ERR max number of clients"))
        },
        Proof(name: "maxmemory-clients", reported: "20000") { _, client in
            for _ in 0..<18 { try await client.expect("WATCH", text(1_000), is: "+OK\r\n") }
            try await client.expect("WATCH", "k", begins: "-ERR the watched keys exceed")
        },
        Proof(name: "tcp-backlog", reported: "77") { node, _ in
            let listener = node.server.context.acceptors.withLock { $0.listeners[0].1 }
            let backlog = try await listener.getOption(.backlog).get()
            #expect(backlog == 77)
        },
        Proof(name: "tcp-keepalive", reported: "300") { node, _ in
            let options = try await keepAlive(of: node)
            #expect(options == [1, 300, 100, 3])
        },
        Proof(name: "tcp-keepalive", setting: "60", reported: "60") { node, _ in
            let options = try await keepAlive(of: node)
            #expect(options == [1, 60, 20, 3])
        },
        Proof(name: "tcp-keepalive", setting: "0", reported: "0") { node, _ in
            let options = try await keepAlive(of: node)
            #expect(options.first == 0)
        },
    ]

    /// After the commands, the last reply shows the text.
    private static func set(
        _ name: String, _ value: String, _ commands: String..., shows text: String
    ) -> Proof {
        Proof(name: name, setting: value, reported: value) { _, client in
            for command in commands.dropLast() { try await client.run(command) }
            try await client.expectInline(commands[commands.count - 1], shows: text)
        }
    }

    private static func fixed(
        _ name: String, _ value: String, _ command: String, shows text: String
    ) -> Proof {
        Proof(name: name, reported: value) { try await $1.expectInline(command, shows: text) }
    }

    private static func encoding(
        _ name: String, _ value: String, _ write: String, becomes encoding: String
    ) -> Proof {
        set(name, value, write, "OBJECT ENCODING k", shows: encoding)
    }

    private static func text(_ count: Int) -> String { String(repeating: "x", count: count) }

    /// What the kernel has for the first client: on or off, idle time, interval and probes.
    private static func keepAlive(of node: TestNode) async throws -> [Int] {
        let channel = node.server.context.registry.clients[0].channel
        var values = [try await channel.getOption(.socketOption(.so_keepalive)).get()]
        for name in [TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT] {
            values.append(try await channel.getOption(.tcpOption(.init(rawValue: name))).get())
        }
        return values.map { Int($0) }
    }
}
