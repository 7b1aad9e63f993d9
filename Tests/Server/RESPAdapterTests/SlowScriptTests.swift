import ClusterEngine
import ClusterService
import Dispatch
import EmberCluster
import Keyspace
import LuaSandbox
import NIOCore
import Synchronization
import TestKit
import Testing
import TransportSecurity

@testable import DataPath
@testable import RESPAdapter

/// Scripts that do not end, or that are too many or too large.
@Suite struct SlowScriptTests {
    private let ok = "+OK\r\n"
    private let loop = "while true do pcall(function() while true do end end) end"
    private let stopped = "-ERR the script was stopped"

    /// Starts a script, and returns when it keeps the node busy.
    private func start(_ words: [String], by client: RESPClient, at node: TestNode) async throws {
        try await client.send(words: words)
        try await waitUntilBusy(node)
    }

    private func waitUntilBusy(_ node: TestNode) async throws {
        let scripts = node.control.published.serving.scripts
        try await wait { scripts.slow.busy(at: node.control.now(), scripts.settings) != nil }
    }

    /// It sends nothing, because a script may keep the node from answering.
    private func wait(until isSo: () -> Bool) async throws {
        let end = ContinuousClock.now.advanced(by: .seconds(60))
        while !isSo() {
            try #require(ContinuousClock.now < end, "the script does not get that far")
            await Task.yield()
        }
    }

    /// The time limit stays far away until a test lowers it.
    private func soonBusy(_ settings: inout RESPServerSettings) {
        settings.scripts.busyMilliseconds = 2
        settings.scripts.limitMilliseconds = 120_000
    }

    /// Releases the lock even if the body throws. Otherwise the node could not stop.
    private func withLock<Result>(
        ofPartition index: Int, at node: TestNode, _ body: () async throws -> Result
    ) async throws -> Result {
        _ = node.keyspace.partitions.lock(index)
        defer { node.keyspace.partitions.unlock(index) }
        return try await body()
    }

    /// Another thread may answer once more before it learns of the script.
    private func expectBusy(_ client: RESPClient, _ words: String...) async throws {
        for _ in 0..<10_000 {
            try await client.send(words: words)
            if try await client.reply().hasPrefix("-BUSY") { return }
        }
        Issue.record("\(words) is still executed")
    }

    @Test(arguments: [false, true])
    func `a script gives way to a step that waits for its keys, and no later step begins`(
        isInTransaction: Bool
    ) async throws {
        try await withNode(configure: soonBusy) { node, client in
            let scripts = node.control.published.serving.scripts.slow
            try #require(scripts.beginStep(at: node.control.now()))
            let script = "redis.call('SET', KEYS[1], 1) " + loop
            let words = ["EVAL", script, "1", "k"]
            if isInTransaction {
                try await client.expect("MULTI", is: ok)
                try await client.expect("INCR", "k", is: "+QUEUED\r\n")
                try await client.expect("EVAL", script, "1", "k", is: "+QUEUED\r\n")
            }
            try await start(isInTransaction ? ["EXEC"] : words, by: client, at: node)
            let first = try #require(scripts.oldest)
            try await wait { !scripts.isRunning(first) }
            scripts.endStep()
            #expect(scripts.unlessStalling(at: first.startedAt) { true } == nil)
            try await wait { scripts.isStalling(at: node.control.now()) }
            node.control.published.serving.scripts.settings.limitMilliseconds = 1
            #expect(try await client.reply().contains("the script was stopped"))
            try await client.expect("EXISTS", "k", is: ":0\r\n")
        }
    }

    @Test func `a transaction of many scripts gives way once, and then ends`() async throws {
        try await withNode { node, client in
            let scripts = node.control.published.serving.scripts.slow
            try #require(scripts.beginStep(at: node.control.now()))
            defer { scripts.endStep() }
            let script = """
                local function now() local t = redis.call('TIME') return t[1] * 1e6 + t[2] end
                local start = now()
                while now() - start < 1e5 do end
                return redis.call('INCR', KEYS[1])
                """
            try await client.expect("MULTI", is: ok)
            for _ in 1...6 { try await client.expect("EVAL", script, "1", "k", is: "+QUEUED\r\n") }
            try await client.expect("EXEC", is: "*6\r\n" + (1...6).map { ":\($0)\r\n" }.joined())
        }
    }

    @Test func `a transaction that is refused after FLUSHALL is undone whole`() async throws {
        try await withNode(configure: { $0.scriptEffectByteLimit = 1_000 }) { _, client in
            try await client.expect("SET", "k", "old", is: ok)
            try await client.expect("MULTI", is: ok)
            for line in ["FLUSHALL", "SET k new"] {
                try await client.expectInline(line, is: "+QUEUED\r\n")
            }
            let script = "while true do redis.call('APPEND', KEYS[1], 'x') end"
            try await client.expect("EVAL", script, "1", "k", is: "+QUEUED\r\n")
            try await client.expect("EXEC", begins: "-EXECABORT")
            try await client.expect("GET", "k", is: "$3\r\nold\r\n")
        }
    }

    @Test(arguments: [1, 3])
    func `clients of every thread get BUSY, and a new one kills the script`(
        threads: Int
    ) async throws {
        try await withNode(configure: {
            soonBusy(&$0)
            $0.threads = threads
        }) { node, client in
            var others: [RESPClient] = []
            for _ in 0..<4 { try await others.append(node.client()) }
            for other in others { try await other.expect("MULTI", is: ok) }
            for other in others { try await other.expect("DISCARD", is: ok) }
            try await start(["EVAL", loop, "1", "k"], by: client, at: node)
            for other in others { try await expectBusy(other, "PING") }
            try await others[0].expect("GET", "k", begins: "-BUSY")
            try await others[0].expect("MULTI", is: ok)
            try await others[0].expect("INCR", "k", begins: "-BUSY")
            try await others[0].expect("EXEC", begins: "-EXECABORT")
            try await others[1].expect("FUNCTION", "KILL", shows: "only call SCRIPT KILL")
            // It would wait for the partition, so it waits for the end of the script.
            try await others[2].send("WATCH k\r\nGET k\r\n")
            let late = try await node.client()
            try await late.expect("HELLO", "3", begins: "%")
            try await late.expect("SCRIPT", "KILL", is: ok)
            #expect(try await client.reply().hasPrefix("-ERR Script killed by user"))
            try await others[2].expectReply(is: ok)
            try await others[2].expectReply(is: "$-1\r\n")
            for other in others + [late] { try await other.expect("PING", is: "+PONG\r\n") }
        }
    }

    @Test func `a thread that waits for the script's partition answers its other clients`()
        async throws
    {
        try await withNode(configure: {
            soonBusy(&$0)
            $0.threads = 2
        }) { node, _ in
            // The connections go to the two threads in turn.
            var clients: [RESPClient] = []
            for _ in 0..<3 { try await clients.append(node.client()) }
            for client in clients { try await client.expect("PING", is: "+PONG\r\n") }
            let slow = node.control.published.serving.scripts.slow
            let script = SlowScript(
                isFunction: false, command: [], startedAt: .zero, hasWritten: false)
            let index = node.keyspace.layout.partition(of: keySlot("k"))
            try await withLock(ofPartition: index, at: node) {
                try await clients[0].send(words: ["GET", "k"])
                slow.add(script)
                defer { slow.remove(script) }
                try await expectBusy(clients[2], "PING")
            }
            #expect(try await ["$-1", "-BU"].contains(clients[0].reply().prefix(3)))
        }
    }

    /// A debug build traps here if the responder uses the writer that the script holds.
    @Test func `BUSY replies leave the unfinished replies of the script's client alone`()
        async throws
    {
        try await withNode(configure: {
            soonBusy(&$0)
            $0.outputPauseBytes = 1 << 10
        }) { node, client in
            let other = try await node.client()
            try await other.expect("PING", is: "+PONG\r\n")
            try await client.send("ECHO before\r\nEVAL \"\(loop)\" 0\r\nGET k\r\n")
            try await waitUntilBusy(node)
            try await other.expect("HELLO", "3", begins: "%")
            // The replies pass the channel's water marks, while half a request waits.
            try await other.send(String(repeating: "PING\r\n", count: 300) + "SCRIPT")
            for _ in 0..<300 { #expect(try await other.reply().hasPrefix("-BUSY")) }
            try await other.expectInline(" KILL", is: ok)
            try await client.expectReply(is: "$6\r\nbefore\r\n")
            #expect(try await client.reply().hasPrefix("-ERR Script killed by user"))
            try await client.expectReply(is: "$-1\r\n")
        }
    }

    /// A debug build traps here if the thread changes its gate in place while it waits.
    @Test func `a thread that waits for a partition to follow a topology answers BUSY`()
        async throws
    {
        try await withNode(configure: soonBusy) { node, client in
            try await client.expect("PING", is: "+PONG\r\n")
            let slow = node.control.published.serving.scripts.slow
            let script = SlowScript(
                isFunction: false, command: [], startedAt: .zero, hasWritten: false)
            var next = ClusterFixture.alone()
            next.revision += 1
            // The thread publishes the topology itself, so it follows it before its next poll.
            // A connection that it has only half accepted would wait for the lock too. The test
            // awaits no future, because a thread that waits for the lock completes none.
            let loop = node.server.context.acceptors.withLock { $0.loops[0] }
            let isLocked = DispatchSemaphore(value: 0)
            let stepCount = Mutex(0)
            loop.execute { [next] in
                stepCount.withLock { $0 += 1 }
                _ = isLocked.wait(timeout: .now() + .seconds(60))
                node.publish(next)
                stepCount.withLock { $0 += 1 }
            }
            try await eventually { stepCount.withLock { $0 == 1 } }
            let late = try await withLock(ofPartition: 0, at: node) {
                slow.add(script)
                defer { slow.remove(script) }
                isLocked.signal()
                try await eventually { stepCount.withLock { $0 == 2 } }
                let late = try await node.client()
                try await late.expect("PING", begins: "-BUSY")
                return late
            }
            try await late.expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `a request that arrives together with the script gets BUSY once`() async throws {
        try await withNode(configure: soonBusy) { node, client in
            let other = try await node.client()
            let blocker = try await node.client()
            for each in [client, other, blocker] { try await each.expect("PING", is: "+PONG\r\n") }
            // The thread waits for this lock, and then finds both requests in one poll.
            let index = node.keyspace.layout.partition(of: keySlot("k"))
            try await withLock(ofPartition: index, at: node) {
                try await blocker.send(words: ["GET", "k"])
                try await client.send(words: ["EVAL", loop, "0"])
                try await other.send("PING\r\nECHO half")
            }
            #expect(try await ["-BUSY", "+PONG"].contains(other.reply().prefix(5)))
            try await waitUntilBusy(node)
            let late = try await node.client()
            try await expectBusy(late, "PING")
            try await late.expect("SCRIPT", "KILL", is: ok)
            #expect(try await client.reply().hasPrefix("-ERR Script killed by user"))
            try await other.expectInline("way", is: "$7\r\nhalfway\r\n")
        }
    }

    @Test func `a client that connects together with the script gets BUSY`() async throws {
        try await withNode(configure: {
            soonBusy(&$0)
            $0.threads = 1
        }) { node, client in
            try await client.expect("PING", is: "+PONG\r\n")
            // The thread is held until the script and the connection are there for one poll.
            let loop = node.server.context.acceptors.withLock { $0.loops[0] }
            let arrival = DispatchSemaphore(value: 0)
            await withCheckedContinuation { (held: CheckedContinuation<Void, Never>) in
                loop.scheduleTask(in: .milliseconds(1)) {
                    held.resume()
                    _ = arrival.wait(timeout: .now() + .seconds(60))
                }
            }
            try await client.send(words: ["EVAL", self.loop, "0"])
            let late = try await node.client()
            arrival.signal()
            try await late.expect("PING", begins: "-BUSY")
            try await late.expect("SCRIPT", "KILL", is: ok)
            #expect(try await client.reply().hasPrefix("-ERR Script killed by user"))
            try await node.client().expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `the control plane gives up a read when a script gets in its way`() async throws {
        try await withNode { node, _ in
            let service = node.server.context.service
            let keys = node.server.context.service.keys
            let slow = node.control.published.serving.scripts.slow
            let young = SlowScript(
                isFunction: false, command: [], startedAt: .distantFuture, hasWritten: false)
            _ = node.keyspace.partitions.lock(0)
            slow.add(young)
            #expect(keys.unlessStalled { keys.totalKeyCount } == nil)
            slow.remove(young)
            node.keyspace.partitions.unlock(0)
            #expect(keys.unlessStalled { keys.totalKeyCount } == 0)
            let busy = SlowScript(
                isFunction: false, command: [], startedAt: Instant(nanoseconds: -60_000_000_000),
                hasWritten: false)
            slow.add(busy)
            defer { slow.remove(busy) }
            await #expect(throws: ClusterError.slowScript) { try await service.withKeys { 1 } }
        }
    }

    /// The callers share the thread for reads, so each wait delays all reads of the REST API.
    @Test func `a read of the store gives up behind a long command, and works again after it`()
        async throws
    {
        try await withNode { node, _ in
            let keys = KeyspaceSlotKeys(node.keyspace, following: node.control.published)
            _ = node.keyspace.partitions.lock(0)
            #expect(keys.unlessStalled { keys.totalKeyCount } == nil)
            #expect(keys.unlessStalled { keys.totalKeyCount } == nil)
            node.keyspace.partitions.unlock(0)
            try await eventually { keys.unlessStalled { keys.totalKeyCount } == 0 }
        }
    }

    @Test func `a new client kills a script over TLS`() async throws {
        let ca = try CertificateAuthority()
        let server = try TLSContext(TLSSettings(showing: ca.issue("node")))
        let trust = try TLSContext(TLSSettings(showing: nil, trusting: ca.file))
        try await withNode(configure: {
            soonBusy(&$0)
            $0.tls = TLSListening(server, separatePort: 0)
        }) { node, client in
            try await start(["EVAL", loop, "0"], by: client, at: node)
            let late = try await RESPClient.connect(port: node.server.tlsPort ?? 0) {
                try $0.addHandler(TLSHandler(connectingTo: ["127.0.0.1"], trust))
            }
            try await late.expect("PING", begins: "-BUSY")
            try await late.expect("SCRIPT", "KILL", is: ok)
            #expect(try await client.reply().hasPrefix("-ERR Script killed by user"))
        }
    }

    @Test func `a script that has written is undone at its time limit`() async throws {
        try await withNode(configure: soonBusy) { node, client in
            let other = try await node.client()
            let subscriber = try await node.client()
            try await other.expect("SET", "k", "old", "EX", "1000", is: ok)
            try await other.expect("CONFIG", "SET", "notify-keyspace-events", "KA", is: ok)
            _ = try await subscriber.ask("PSUBSCRIBE", "*")
            let writes = """
                redis.call('SET', 'k', 'new') redis.call('RPUSH', '{k}list', 1)
                redis.call('PUBLISH', 'c', 'never')
                """
            try await start(["EVAL", writes + loop, "0"], by: client, at: node)
            try await other.expect("SCRIPT", "KILL", begins: "-UNKILLABLE")
            // The script answers the watchdog in place of the threads.
            let scripts = node.control.published.serving.scripts
            await withCheckedContinuation { continuation in
                _ = scripts.slow.sharing({ continuation.resume() }, of: .data)
            }
            scripts.settings.limitMilliseconds = 1
            #expect(try await client.reply().hasPrefix(stopped))
            try await other.expect("GET", "k", is: "$3\r\nold\r\n")
            try await other.expect("PERSIST", "k", is: ":1\r\n")
            try await other.expect("DBSIZE", is: ":1\r\n")
            #expect(try await subscriber.reply().contains("persist"))
        }
    }

    @Test func `a stopped script takes its transaction with it`() async throws {
        try await withNode(configure: { $0.scripts.limitMilliseconds = 10 }) { _, client in
            let requests = [
                ["MULTI"], ["INCR", "k"], ["EVAL", "redis.call('INCR', 'k') " + loop, "0"],
                ["INCR", "k"], ["EVAL", loop, "0"],
            ]
            for words in requests {
                try await client.send(words: words)
                _ = try await client.reply()
            }
            try await client.expect("EXEC", begins: "-EXECABORT")
            try await client.expect("EXISTS", "k", is: ":0\r\n")
            try await client.expect("EVAL", "return 1", "0", is: ":1\r\n")
        }
    }

    @Test func `too many effects stop a script, and all its writes are undone`() async throws {
        try await withNode(configure: { $0.scriptEffectByteLimit = 1_000 }) { _, client in
            let script = "while true do redis.pcall('APPEND', KEYS[1], 'x') end"
            try await client.expect("WATCH", "new", is: ok)
            try await client.expect("EVAL", script, "1", "new", begins: stopped)
            try await client.expect("MULTI", is: ok)
            try await client.expect("EXISTS", "new", is: "+QUEUED\r\n")
            try await client.expect("EXEC", is: "*1\r\n:0\r\n")
            let append = "while true do redis.call('XADD', 's', '*', 'a', 1) end"
            try await client.expect("XADD", "s", "1-1", "a", "1", begins: "$3")
            try await client.expect("EVAL", append, "0", begins: stopped)
            try await client.expect("XLEN", "s", is: ":1\r\n")
            try await client.expect("SETRANGE", "large", "99999", "x", is: ":100000\r\n")
            try await client.expect("EVAL", script, "1", "large", begins: stopped)
            try await client.expect("STRLEN", "large", is: ":100000\r\n")
            let flush = "redis.call('FLUSHALL') while true do redis.call('SET', 'k', 1) end"
            try await client.expect("EVAL", flush, "0", begins: stopped)
            try await client.expect("EXISTS", "k", is: ":0\r\n")
            try await client.expect("STRLEN", "large", is: ":100000\r\n")
            try await client.expect("XLEN", "s", is: ":1\r\n")
        }
    }

    @Test(arguments: ["grow()", "pcall(grow)"])
    func `a script that exceeds the Lua memory limit is rolled back`(call: String) async throws {
        try await withNode(configure: { $0.scripts.memoryLimit = 8 << 20 }) { _, client in
            let script = """
                redis.call('SET', 'k', 'new') redis.call('RPUSH', '{k}list', 1)
                local function grow() local text = 'x' for i = 1, 25 do text = text .. text end end
                \(call)
                """
            try await client.expect("SET", "k", "old", is: ok)
            try await client.expect("EVAL", script, "0", begins: "-ERR Script exceeded the memory")
            try await client.expect("GET", "k", is: "$3\r\nold\r\n")
            try await client.expect("DBSIZE", is: ":1\r\n")
            try await client.expect("EVAL", "return 1", "0", is: ":1\r\n")
        }
    }

    @Test func `a full cache drops the scripts of EVAL first`() {
        let cache = ScriptCache(byteLimit: 10_000)
        let digests = (0..<100).map { number in
            let source = Array("return \(number)".utf8)
            let digest = source.withUnsafeBytes { ScriptDigest(of: $0) }
            cache.insert(.init(source: source, flags: nil), as: digest, isLoaded: number < 10)
            return digest
        }
        #expect(cache.usage.byteCount <= 10_000 && cache.generation > 1)
        #expect((digests.prefix(10) + digests.suffix(1)).allSatisfy { cache[$0] != nil })
        #expect(cache[digests[10]] == nil)
    }
}
