import CommandGrammar
import EmberCluster
import Keyspace
import RESPCodec
import TestKit
import Testing

/// Streams that are larger than those of ``DifferentialTests``, and what Redis cannot show.
@Suite struct StreamTests {
    @Test func `long lists of chunks and pending entries answer as in Redis`() throws {
        let pair = try ServerPair()
        var random = SplitMix64(seed: 1)
        func ids(_ count: Int) -> String {
            (0..<count).map { _ in "\(1 + random.below(900))" }.joined(separator: " ")
        }
        try pair.send("config set stream-node-max-entries 2")
        try pair.send((1...900).map { "xadd s \($0) f \($0)" })
        try pair.send("xgroup create s g 0", "xreadgroup group g a count 700 streams s >")
        for round in 0..<6 {
            try pair.send(
                "xclaim s g c\(round % 2) 0 \(ids(150)) force justid", "xdel s \(ids(30))",
                "xack s g \(ids(60 * round + 1))", "xpending s g",
                "xautoclaim s g b 0 \(ids(1)) count 20", "xpending s g \(ids(1)) + 40 c0",
                "xrevrange s \(ids(1)) - count 20", "xreadgroup group g a count 9 streams s 300")
            if round == 0 { try pair.expectPayloadsTravel() }
        }
        try pair.send(
            "xgroup delconsumer s g c1", "xtrim s minid 600", "xinfo stream s full count 0")
    }

    @Test func `approximate trimming stops at the borders of Redis' nodes`() throws {
        let pair = try ServerPair()
        var random = SplitMix64(seed: 2)
        try pair.send(
            (1...400).map { number in
                let text = String(
                    repeating: "v", count: 1 + random.below(number % 9 > 0 ? 140 : 900))
                let value = random.below(3) == 0 ? "\(Int64(1) << random.below(63))" : text
                return "xadd s \(number * number)-\(random.below(200)) f\(number % 7 / 6) \(value)"
            })
        try pair.send((0..<50).map { "xtrim s maxlen ~ \(400 - 8 * $0)" })
        // The node keeps its position, although it has no entries left.
        try pair.send(
            "config set stream-node-max-entries 3", "xadd t 1 f v", "xadd t 5 f v", "xdel t 5",
            "xtrim t minid 3", "xinfo stream t", "xadd t 6 f v", "xadd t 7 f v",
            "xtrim t maxlen ~ 1", "xrange t - +")
    }

    @Test func `an entry takes fewer bytes than in Redis, and an emptied stream gives them back`() {
        var store = StoreHarness()
        _ = store.send("XADD", "s", "*", "field-of-16-byte", "value-of-16-byte")
        #expect(usage(store) < 500)
        for _ in 1..<2_000 {
            store.now += 3
            _ = store.send("XADD", "s", "*", "field-of-16-byte", "value-of-16-byte")
        }
        #expect(20 * 2_000..<24 * 2_000 ~= usage(store))
        _ = store.send("XGROUP", "CREATE", "s", "g", "0")
        _ = store.send(line: "XREADGROUP GROUP g c STREAMS s >")
        #expect(usage(store) > 70 * 2_000)
        _ = store.send("XTRIM", "s", "MAXLEN", "0")
        _ = store.send("XGROUP", "DELCONSUMER", "s", "g", "c")
        #expect(usage(store) < 600)
        store.checkInvariants()
    }

    private func usage(_ store: borrowing StoreHarness) -> Int {
        Int(store.send("MEMORY", "USAGE", "s").filter(\.isNumber))!
    }

    @Test func `a consumer named STREAMS does not hide the keys`() {
        let request = Request(line: "xreadgroup count 1 group g streams streams a b > >")
        let positions = withCommandFrame(request) { frame in
            CommandTable.standard.command(for: frame)?.keyPositions(in: frame)
        }
        #expect(positions == [7, 8])
    }

    @Test func `a group delivers no more than fits into the reply`() {
        let store = StoreHarness()
        for _ in 0..<50 { _ = store.send("XADD", "s", "*", "f", String(repeating: "v", count: 99)) }
        _ = store.send("XGROUP", "CREATE", "s", "g", "0")
        var reply = ReplyWriter()
        reply.byteLimit = 2_000
        withCommandFrame(Request(line: "xreadgroup group g c streams s >")) { frame in
            let command = CommandTable.standard.resolve(frame, into: &reply)!
            let call = KeyspaceCall(command, frame, slot: keySlot(frame[5]), now: store.now)
            store.keyspace.execute(call, into: &reply)
        }
        let hasOverflowed = reply.hasOverflowed
        let text = String(decoding: reply.bytes, as: UTF8.self)
        let delivered = bulks(text).count { $0 == "f" }
        #expect(!hasOverflowed && 1..<50 ~= delivered)
        #expect(store.send("XPENDING", "s", "g").hasPrefix("*4\r\n:\(delivered)\r\n"))
    }

    @Test func `the added forms of XSETID change nothing when they are wrong`() {
        let store = StoreHarness()
        #expect(store.send(line: "XSETID s 1 GROUP g 0") == "-ERR no such key\r\n")
        _ = store.send("XADD", "s", "5", "f", "v")
        let before = store.send("DUMP", "s")
        for arguments in [
            "4 STATE 1 0", "5 STATE 0 0", "5 STATE 1 x", "5 STATE 1", "1 GROUP g x", "1 GROUP g",
            "1 GROUP g 0 c", "1 GROUP g 0 c 1 5-0 1", "1 GROUP g 0 c 1 5-0 1 1 + 1 1",
        ] {
            #expect(store.send(line: "XSETID s \(arguments)").hasPrefix("-ERR"), "\(arguments)")
        }
        #expect(store.send("DUMP", "s") == before)
    }
}

/// A store and a `redis-server` whose clocks stand at the same time.
private struct ServerPair {
    private let ours = StoreServer()
    private let theirs: ServerConnection
    private let process: Process

    private final class Process {
        let clock: FrozenClock
        let redis: RedisServer

        init(now: Int64) throws {
            clock = try FrozenClock(milliseconds: now - 9_000)
            redis = try RedisServer(clock: clock)
        }

        deinit { redis.crash() }
    }

    init() throws {
        let now = ours.store.now
        let process = try Process(now: now)
        self.process = process
        theirs = try ServerConnection(port: process.redis.port)
        try theirs.takeAllSlots { try process.clock.set(milliseconds: now) }
    }

    func send(_ lines: String...) throws { try send(lines) }

    func send(_ lines: [String]) throws {
        let requests = lines.map { Request(line: $0) }
        let replies = zip(try ours.replies(to: requests), try theirs.replies(to: requests))
        for (request, (own, expected)) in zip(requests, replies) {
            let difference = Difference(request, own, expected, of: .redis7)
            try #require(!own.isError && difference == nil, "\(request.commandLine)")
            try #require(own.chunkCounts == expected.chunkCounts)
        }
    }

    /// Each server restores the other's payload of `s`.
    func expectPayloadsTravel() throws {
        let info = { (key: String) in Request(line: "xinfo stream \(key) full count 0") }
        let servers: [any ComparedServer] = [ours, theirs]
        for (source, target) in zip(servers, servers.reversed()) {
            let original = try source.replies(to: [Request(line: "dump s"), info("s")])
            let restore = Request(line: "restore copy 0") + [original[0].bytes!]
            let copy = try target.replies(to: [restore, info("copy")])[1]
            #expect(Difference(info("s"), copy, original[1], of: .redis7) == nil)
            #expect(copy.chunkCounts == original[1].chunkCounts)
        }
    }
}

extension Reply {
    /// `radix-tree-keys` of `XINFO STREAM`; empty for other replies.
    fileprivate var chunkCounts: [Reply] {
        zip(elements, elements.dropFirst()).filter { $0.0.text == "radix-tree-keys" }.map(\.1)
    }
}

extension Request {
    fileprivate init(line: String) { self = line.split(separator: " ").map { [UInt8]($0.utf8) } }
}
