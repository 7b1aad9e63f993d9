import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import RDBFormat
import RESPAdapter
import RESPCodec
import Testing

/// No request ends or stalls a node, or takes memory out of proportion.
@Suite struct RequestCostTests {
    private static let tooLarge = "-ERR the reply exceeds the limit for one request"
    private let value = String(repeating: "v", count: 400 << 10)

    private func smallReplies(_ settings: inout RESPServerSettings) {
        settings.outputPauseBytes = 1 << 10
        settings.replyByteLimit = 100 << 10
    }

    /// Sends the commands as a transaction, and returns the reply to `EXEC`.
    private func exec(_ commands: [String], on client: RESPClient) async throws -> String {
        client.pour("MULTI\r\n" + commands.map { $0 + "\r\n" }.joined() + "EXEC\r\n")
        for _ in 0...commands.count { _ = try await client.reply() }
        return try await client.reply()
    }

    // MARK: Transactions

    /// As the files of a real node, these ask the store.
    private struct StoreFiles: KeyFiles {
        let keyspace: NodeKeyspace
        var status: SaveStatus { SaveStatus(lastSuccess: 7) }
        var blocker: KeyFilesError? { keyspace.isWhole ? nil : .loading }
        func checkDump() {}
        func save() async throws(KeyFilesError) {}
        func copy() async throws(KeyFilesError) -> any KeyFile { throw .noRoom }
    }

    @Test func `a command of the server may use the store within a transaction`() async throws {
        let keyspace = NodeKeyspace(LockedPartitions(seed: HashSeed(low: 1, high: 2)))
        let node = try await TestNode.start(
            keyspace: keyspace, keyFiles: StoreFiles(keyspace: keyspace))
        let reply = try? await exec(
            ["SET k 1", "BGSAVE", "DBSIZE", "ECHO a", "PING", "GET k"], on: node.client())
        await node.stop()
        #expect(
            reply == "*6\r\n+OK\r\n+Background saving scheduled\r\n:1\r\n$1\r\na\r\n+PONG\r\n"
                + "$1\r\n1\r\n")
    }

    @Test func `nothing in a transaction answers later, also not behind UNWATCH`() async throws {
        try await withNode { _, client in
            let reply = try await exec(["UNWATCH", "WAIT 1 0", "WAIT 1 0"], on: client)
            #expect(reply == "*3\r\n+OK\r\n:0\r\n:0\r\n")
            try await client.expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `HELLO in a transaction switches the protocol at its position`() async throws {
        try await withNode { _, client in
            let commands = ["GET k", "CLIENT GETNAME", "HELLO 3", "GET k", "HELLO 2 x", "GET k"]
            let reply = try await exec(commands, on: client)
            #expect(reply.hasPrefix("*6\r\n$-1\r\n$-1\r\n%7\r\n"))
            #expect(reply.hasSuffix("*0\r\n_\r\n-ERR Syntax error in HELLO option 'x'\r\n_\r\n"))
            try await client.expect("GET", "k", is: "_\r\n")
        }
    }

    @Test func `a transaction that is overdue executes its writes and no slow reads`() async throws
    {
        try await withNode(configure: { $0.transactionTimeLimit = .zero }) { _, client in
            let late =
                "-ERR the transaction has taken too long, so this command was skipped; "
                + "send it outside MULTI/EXEC\r\n"
            let reply = try await exec(["KEYS *", "SET k 1", "CLIENT LIST", "GET k"], on: client)
            #expect(reply == "*4\r\n\(late)+OK\r\n\(late)$1\r\n1\r\n")
        }
    }

    @Test func `fast commands count as slow if a transaction names very many fields`() async throws
    {
        try await withNode(configure: { $0.transactionTimeLimit = .zero }) { _, client in
            let command = "HDEL k" + String(repeating: " f", count: 1_000)
            #expect(try await exec([command, command], on: client) == "*2\r\n:0\r\n:0\r\n")
            let reply = try await exec(Array(repeating: command, count: 70), on: client)
            #expect(reply.hasPrefix("-EXECABORT") && reply.contains("has taken too long"))
        }
    }

    @Test func `the time limit holds for a transaction that trims many streams`() async throws {
        try await withNode(configure: { $0.transactionTimeLimit = .zero }) { _, client in
            let adds = Array(repeating: "XADD k * f v", count: 20)
            let reply = try await exec(adds, on: client)
            #expect(reply.hasPrefix("*20"))
            let trims = Array(repeating: "XADD k MAXLEN 0 * f v", count: 20)
            #expect(try await exec(trims, on: client).hasPrefix("-EXECABORT"))
        }
    }

    @Test func `a transaction whose slow write is overdue is undone`() async throws {
        try await withNode(configure: { $0.transactionTimeLimit = .zero }) { _, client in
            let reply = try await exec(["SET k 1", "CLIENT SETNAME n", "COPY k {k}2"], on: client)
            #expect(reply.hasPrefix("-EXECABORT") && reply.contains("has taken too long"))
            // Such a sum can have thousands of digits.
            let sums = ["HSET k f 1e4000", "HINCRBYFLOAT k f 1"]
            #expect(try await exec(sums, on: client).hasPrefix("-EXECABORT"))
            try await client.expect("DBSIZE", is: ":0\r\n")
            try await client.expect("CLIENT", "GETNAME", is: "$-1\r\n")
        }
    }

    @Test func `a transaction that outgrows the memory is undone`() async throws {
        try await withNode(configure: { $0.memoryLimit = 8 << 20 }) { _, client in
            let copies = (1...9).map { "COPY k {k}\($0)" }
            let reply = try await exec(["SETRANGE k 2000000 x"] + copies, on: client)
            #expect(reply.hasPrefix("-EXECABORT Transaction discarded because of: OOM"))
            try await client.expect("DBSIZE", is: ":0\r\n")
        }
    }

    @Test func `a script that outgrows the disk is undone`() async throws {
        try await withNode { node, client in
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            let disk = DiskAdmission(requestByteLimit: 2 << 20, admitsDeletions: true)
            node.control.published.serving.effects.admit(disk)
            let script = "local v = ('x'):rep(1e5) for i = 1, 99 do redis.call('SET', 'k', v) end"
            try await client.expect("EVAL", script, "1", "k", begins: "-MISCONF")
            try await client.expect("STRLEN", "k", is: ":409600\r\n")
        }
    }

    @Test func `the limit of a reply follows maxmemory`() async throws {
        try await withNode { _, client in
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            try await client.expect("CONFIG", "SET", "maxmemory", "1mb", is: "+OK\r\n")
            try await client.expect("MGET", "k", "k", "k", "k", "k", begins: Self.tooLarge)
            try await client.expect("CONFIG", "SET", "maxmemory", "0", is: "+OK\r\n")
            try await client.expect("MGET", "k", "k", "k", "k", "k", begins: "*5")
        }
    }

    @Test func `a command of a script has the limit of a reply`() async throws {
        try await withNode(configure: smallReplies) { _, client in
            try await client.expect("SADD", "k", value, is: ":1\r\n")
            let script = "return #redis.call('SRANDMEMBER', 'k', -9)"
            try await client.expect("EVAL", script, "1", "k", begins: "-ERR the script was stopped")
        }
    }

    @Test func `a script whose reply is too large is undone`() async throws {
        try await withNode(configure: smallReplies) { _, client in
            try await client.expect("RPUSH", "k", value, value, is: ":2\r\n")
            let script = "return {redis.call('LPOP', 'k'), redis.call('LPOP', 'k')}"
            try await client.expect("EVAL", script, "1", "k", begins: "-ERR the script was stopped")
            try await client.expect("LLEN", "k", is: ":2\r\n")
        }
    }

    @Test(arguments: ["FLUSHALL", "CLUSTER DELSLOTSRANGE 0 16383"])
    func `a transaction takes few commands that visit every slot`(command: String) async throws {
        try await withNode { _, client in
            let reply = try await exec(Array(repeating: command, count: 129), on: client)
            #expect(reply.hasPrefix("-EXECABORT"))
        }
    }

    @Test func `compressed values count for a transaction with their full size`() async throws {
        // One literal byte, and 10,000 times 264 more: 2,640,001 bytes from 30,002.
        let head: [UInt8] = [0xC3, 0x80, 0, 0, 0x75, 0x32, 0x80, 0, 0x28, 0x48, 0x81, 0, 0x61]
        let encoded = head + (0..<10_000).flatMap { _ -> [UInt8] in [0xE0, 255, 0] }
        let payload = encoded.withUnsafeBytes { ValuePayload.payload(of: .string, $0, version: 10) }
        let escaped = payload.map { ($0 < 16 ? #"\x0"# : #"\x"#) + String($0, radix: 16) }.joined()
        try await withNode(
            configure: {
                $0.heldInputLimit = 4 << 20
                $0.requestLimits.lineByteLimit = 1 << 20
            }
        ) { _, client in
            let restore = "RESTORE k 0 \"\(escaped)\" REPLACE"
            let once = try await exec([restore], on: client)
            let twice = try await exec([restore, restore], on: client)
            #expect(once == "*1\r\n+OK\r\n" && twice.hasPrefix("-EXECABORT"))
        }
    }

    @Test func `the watches of all clients have a limit`() async throws {
        try await withNode(
            configure: {
                $0.heldInputLimit = 1 << 20
                $0.totalHeldInputLimit = 1 << 20
            }
        ) { node, client in
            let watch = ["WATCH"] + Array(repeating: "k", count: 10_000)
            let other = try await node.client()
            for (sender, reply) in [(other, "+OK"), (client, "-ERR the watched keys exceed")] {
                try await sender.send(words: watch)
                #expect(try await sender.reply().hasPrefix(reply))
            }
            try await client.expect("WATCH", "k", is: "+OK\r\n")
            try await other.expect("UNWATCH", is: "+OK\r\n")
            try await client.send(words: watch)
            try await client.expectReply(is: "+OK\r\n")
        }
    }

    /// With a scan for each watch, this takes many minutes.
    @Test func `a key may be watched a hundred thousand times`() async throws {
        try await withNode { node, client in
            try await client.send(words: ["WATCH"] + Array(repeating: "k", count: 99_000))
            try await client.expectReply(is: "+OK\r\n")
            let others = (0..<20_000).map { "GET \($0)" }
            #expect(try await exec(others, on: client).hasPrefix("-CROSSSLOT"))
            #expect(node.watchCount == 0)
        }
    }

    // MARK: Arguments

    @Test func `a pattern that takes pattern times key is given up`() async throws {
        try await withNode { _, client in
            let run = String(repeating: "a", count: 200_000)
            try await client.expect("SET", run + run, "v", is: "+OK\r\n")
            let refusal = "-ERR the pattern takes too long to match; use a shorter one\r\n"
            try await client.expect("KEYS", "*\(run)b", is: refusal)
            try await client.expect("SCAN", "0", "MATCH", "*[\(run)]b", is: refusal)
            try await client.expect("KEYS", "*ab", is: "*0\r\n")
        }
    }

    @Test func `requests without keys and values have limits of their own`() async throws {
        try await withNode { _, client in
            let long = String(repeating: "a", count: 2 << 20)
            try await client.expect("INFO", long, begins: "-ERR the request is too large;")
            try await client.expect("ECHO", long, begins: "$2097152\r\n")
            try await client.expect(
                "CLIENT", "SETNAME", String(long.prefix(1_025)),
                is: "-ERR Client names cannot be longer than 1024 bytes.\r\n")
            try await client.send(
                words: ["COMMAND", "INFO"] + Array(repeating: "cluster", count: 1_025))
            try await client.expectReply(is: "-ERR COMMAND INFO takes at most 1024 names\r\n")
        }
    }

    @Test func `large requests that never end have a limit for all clients`() async throws {
        try await withNode(
            configure: {
                $0.heldInputLimit = 1 << 20
                $0.totalHeldInputLimit = 1 << 20
            }
        ) { node, client in
            let long = String(repeating: "a", count: 2 << 20)
            try await client.expect("SET", "k", long, is: "+OK\r\n")
            var senders: [RESPClient] = []
            for _ in 0..<4 { senders.append(try await node.client()) }
            try await client.wait { node.server.connections == 5 }
            for sender in senders { sender.pour("*2\r\n$4\r\nECHO\r\n$9000000\r\n" + long) }
            try await client.wait { node.server.connections == 2 }
            try await client.expect("SET", "k", "small", is: "+OK\r\n")
        }
    }

    // MARK: Replies

    @Test func `one value always fits into a reply, and many get an error`() async throws {
        try await withNode(configure: smallReplies) { _, client in
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            try await client.expect("GET", "k", begins: "$409600\r\n")
            // Forty gigabytes.
            try await client.send(words: ["MGET"] + Array(repeating: "k", count: 100_000))
            #expect(try await client.reply().hasPrefix(Self.tooLarge))
            for tail in ["a", "b"] {
                try await client.expect("SET", "{k}" + value + tail, "v", is: "+OK\r\n")
            }
            for command in ["KEYS *", "SCAN 0 COUNT 100", "CLUSTER GETKEYSINSLOT 7629 9"] {
                try await client.expectInline(command, begins: Self.tooLarge)
            }
            try await client.expect("MGET", "{k}x", "{k}y", is: "*2\r\n$-1\r\n$-1\r\n")
        }
    }

    @Test func `a transaction whose replies are too large loses no write and no value`()
        async throws
    {
        try await withNode(configure: smallReplies) { _, client in
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            let commands = ["GET k", "GET k", "DUMP k", "INCR {k}n"]
            let lines = try await exec(commands, on: client).split(separator: "\r\n")
            try #require(lines.count == 6)
            #expect(lines[2] == value)
            #expect(lines[3].hasPrefix(Self.tooLarge) && lines[4].hasPrefix(Self.tooLarge))
            #expect(lines[5] == ":1")
            #expect(try await exec(commands + ["GETDEL k"], on: client).hasPrefix("-EXECABORT"))
            try await client.expect("EXISTS", "k", is: ":1\r\n")
            try await client.expect("GET", "{k}n", is: "$1\r\n1\r\n")
        }
    }

    @Test func `large replies that nobody reads have a limit for all clients`() async throws {
        try await withNode(
            configure: {
                $0.heldInputLimit = 1 << 20
                $0.totalHeldInputLimit = 50 << 20
                $0.stallLimit = .seconds(600)
            }
        ) { node, client in
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            var readers: [RESPClient] = []
            for _ in 0..<4 { readers.append(try await node.client(reads: false)) }
            try await client.wait { node.server.connections == 5 }
            for reader in readers {
                reader.pour(reader.request(["MGET"] + Array(repeating: "k", count: 100)))
            }
            try await client.wait { node.server.connections == 2 }
        }
    }

    @Test func `nothing is popped for a reply that the memory of all clients cannot take`()
        async throws
    {
        try await withNode(
            configure: {
                $0.heldInputLimit = 1 << 20
                $0.totalHeldInputLimit = 1 << 20
                $0.outputPauseBytes = 1 << 10
                $0.stallLimit = .seconds(600)
            }
        ) { node, client in
            try await client.expect("RPUSH", "list", value, is: ":1\r\n")
            try await client.expect("SET", "k", value, is: "+OK\r\n")
            let reader = try await node.client(reads: false)
            reader.pour(reader.request(["MGET"] + Array(repeating: "k", count: 100)))
            try await client.wait { node.server.unreadByteCount > 1 << 20 }
            try await client.expect("LPOP", "list", begins: "-ERR the command was not executed")
            try await client.expect("LLEN", "list", is: ":1\r\n")
        }
    }

    // MARK: Clients that close while they wait

    @Test func `a killed client has no more requests executed`() async throws {
        let node = try await TestNode.start(replicas: AbsentReplicas())
        await #expect(throws: Never.self) {
            let old = try await node.client()
            let new = try await node.client()
            let other = try await node.client()
            try await new.expect("CLIENT", "SETNAME", "n", is: "+OK\r\n")
            try await old.send("CLIENT SETNAME n\r\nWAIT 1 0\r\nSET k 1\r\n")
            try await old.expectReply(is: "+OK\r\n")
            try await new.send("CLIENT KILL NAME n\r\nCLIENT KILL NAME n\r\nGET k\r\n")
            for reply in [":1\r\n", ":0\r\n", "$-1\r\n"] { try await new.expectReply(is: reply) }
            try await old.waitForClose()
            try await other.expect("GET", "k", is: "$-1\r\n")
        }
        await node.stop()
    }

    @Test func `WAIT ends with the input of its client`() async throws {
        let node = try await TestNode.start(replicas: AbsentReplicas()) {
            $0.halfClosedTimeout = .seconds(600)
        }
        await #expect(throws: Never.self) {
            let client = try await node.client()
            try await client.send("PING\r\nWAIT 1 0\r\nWAIT 1 0\r\n")
            try await client.expectReply(is: "+PONG\r\n")
            try await client.closeOutput()
            for _ in 0..<2 { try await client.expectReply(is: ":0\r\n") }
            try await client.waitForClose()
        }
        await node.stop()
    }

    @Test func `a client that closes behind a long pipeline ends its WAIT`() async throws {
        let node = try await TestNode.start(replicas: AbsentReplicas())
        await #expect(throws: Never.self) {
            let client = try await node.client()
            let echo = client.request(["SET", "k", value])
            client.pour("WAIT 1 0\r\n" + String(repeating: echo, count: 50))
            try await client.send("PING\r\n")
            try await client.closeOutput()
            try await client.expectReply(is: ":0\r\n")
        }
        await node.stop()
    }

    enum Wait: CaseIterable {
        case lease, heldReply, backPressure, change
    }

    @Test(arguments: Wait.allCases, [0, 12_000])
    func `a client that closes while it waits frees its connection`(
        wait: Wait, pingsBehind: Int
    ) async throws {
        try await withNode(
            .alone(slots: [(1, 16_383)]), configure: { $0.halfClosedTimeout = .milliseconds(50) },
            script: { (_) throws(ClusterError) in
                try? await Task.sleep(for: .seconds(600))
                throw .outcomeUnknown
            }
        ) { node, client in
            let published = node.control.published
            let leaver = try await node.client()
            try await leaver.expect("PING", is: "+PONG\r\n")
            if wait == .lease { published.publishLease(until: .zero, orWaitUntil: .distantFuture) }
            if wait == .backPressure { published.effects.limitWrites(to: 0) }
            if wait == .heldReply {
                published.effects.release(through: 0)
                published.effects.write(through: 1)
            }
            let request = wait == .change ? "CLUSTER ADDSLOTS 0\r\n" : "SET k 1\r\n"
            try await leaver.send(request + String(repeating: "PING\r\n", count: pingsBehind))
            try await leaver.close()
            try await client.wait { node.server.connections == 1 }
        }
    }
}
