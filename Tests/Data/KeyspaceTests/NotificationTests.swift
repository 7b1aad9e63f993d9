import CommandGrammar
import EmberCluster
import Keyspace
import RESPCodec
import TestKit
import Testing

/// The notifications of a store as `event key`. One thread uses it (hence unchecked).
private final class NotificationTape: KeyEventSink, @unchecked Sendable {
    private var lines: [String] = []

    init(_ keyspace: EmbeddedKeyspace<UnguardedPartitions>, _ letters: String = "EAmn") {
        keyspace.reportEvents(
            to: self, notifying: NotificationClasses(letters: letters)!, tracksKeys: false)
    }

    func append(_ events: KeyEvents) {
        events.forEach { event, key in
            guard case .notification(let name, _) = event else { return }
            lines.append("\(name) \(String(decoding: key, as: UTF8.self))")
        }
    }

    func take() -> [String] { exchange(&lines, with: []) }
}

@Suite struct NotificationTests {
    // MARK: Beside Redis

    /// `EMBER_TEST_ROUNDS` makes the run longer, and `EMBER_TEST_SEED` makes another one.
    @Test(.enabled(if: RedisServer.isVersion70, "it needs Redis 7.0"))
    func `random requests make the events of redis-server, in its order`() throws {
        let ours = StoreServer()
        let tape = NotificationTape(ours.keyspace)
        let clock = try FrozenClock(milliseconds: ours.store.now - 9_000)
        let redis = try RedisServer(options: ["--enable-debug-command", "yes"], clock: clock)
        defer { redis.crash() }
        try ServerConnection(port: redis.port).takeAllSlots {
            try clock.set(milliseconds: ours.store.now)
        }
        // `XTRIM ~` removes whole nodes, and the two servers need different bytes for an entry.
        let limit = Request(words: "CONFIG", "SET", "stream-node-max-bytes", "0")
        _ = try ours.replies(to: [limit])
        _ = try redis.replies(to: [
            limit, Request(words: "CONFIG", "SET", "notify-keyspace-events", "EAmn"),
            Request(words: "DEBUG", "SET-ACTIVE-EXPIRE", "0"), Request(words: "HELLO", "3"),
            Request(words: "PSUBSCRIBE", "*"),
        ])
        var names: Set<Substring> = []
        for round in 0..<testRoundCount(1) * CommandFamily.all.count {
            let family = CommandFamily.all[round % CommandFamily.all.count]
            var generator = CommandGenerator(seed: testSeed + UInt64(round), families: [family])
            var history = [Request(words: "FLUSHALL")]
            _ = try (ours.replies(to: history), redis.replies(to: history))
            batches: for _ in 0..<4 {
                ours.store.now += 1_500
                generator.now = ours.store.now
                try clock.set(milliseconds: generator.now)
                let requests = (0..<100).flatMap { _ in Self.steps(for: generator.next()) }
                let sent = try requests.map { request in
                    let reply = try ours.replies(to: [request])[0]
                    let version = PeerVersion.redis7
                    let isLacked = version.lacks(reply, to: request)
                    let steps = [request] + version.followUps(of: request, answered: reply)
                    return (found: tape.take(), steps: isLacked ? [] : steps)
                }
                var events = try Self.events(of: sent.flatMap(\.steps), at: redis)[...]
                for (request, (found, steps)) in zip(requests, sent) where !steps.isEmpty {
                    let expected = steps.flatMap { _ in events.removeFirst() }
                    history.append(request)
                    names.formUnion(found.map { $0.prefix { $0 != " " } })
                    guard !Self.agree(found, expected, request) else { continue }
                    let before = history.suffix(6).map(\.commandLine).joined(separator: "\n")
                    Issue.record("\(found), and Redis \(expected), at the end of\n\(before)")
                    break batches
                }
            }
        }
        #expect(names.count >= 45, "only these events have happened: \(names.sorted())")
    }

    /// The requests that both servers get in place of a drawn one.
    private static func steps(for request: Request) -> [Request] {
        let name = request.name
        // Commands without keys find expired keys in the order of a hash table.
        if ["keys", "scan", "randomkey"].contains(name) { return [] }
        // Redis 7.0 measures a key that has expired, and does not remove it.
        if name == "memory" { return [] }
        // Redis 7.0 has no expiry of fields.
        let newer = ["hexpire", "hpe", "httl", "hpttl", "hgetdel", "hgetex", "hsetex"]
        if newer.contains(where: { name.hasPrefix($0) }) { return [] }
        if AllowedDifference.isLeftOut(request) || PeerVersion.redis7.lacks(request) { return [] }
        // The servers pop different members.
        if name == "spop", request.count > 1 {
            return [request, Request(words: "DEL") + [request[1]]]
        }
        // `SORT` of Redis 7.0 reads the `errno` of an earlier command. Parsing a cursor clears it.
        return name.hasPrefix("sort") ? [Request(words: "SSCAN", "none", "0"), request] : [request]
    }

    /// The events of each request. The connection has subscribed to all of them.
    private static func events(of requests: [Request], at redis: RedisServer) throws -> [[String]] {
        let multi = Request(words: "MULTI")
        let exec = Request(words: "EXEC")
        var sent = [Request(words: "CLIENT", "REPLY", "OFF")]
        for request in requests {
            sent.append(Request(words: "PUBLISH", "next", ""))
            sent += request.mayBlock ? [multi, request, exec] : [request]
        }
        sent.append(Request(words: "CLIENT", "REPLY", "ON"))
        var reader = ReplyReader(try redis.replies(to: sent))
        var events: [[String]] = []
        while !reader.isAtEnd {
            let words = try reader.next().elements.map(\.text)
            guard words.count == 4 else { continue }
            if words[2] == "next" {
                events.append([])
            } else {
                let name = words[2].dropFirst("__keyevent@0__:".count)
                events[events.count - 1].append("\(name) \(words[3])")
            }
        }
        #expect(events.count == requests.count)
        return events
    }

    private static func agree(_ ours: [String], _ theirs: [String], _ request: Request) -> Bool {
        switch request.name {
        // Redis looks up each key twice.
        case "xread": Set(ours) == Set(theirs)
        // Redis 7.0 gets some consumers by further requests.
        case "xreadgroup": ours.sorted() == theirs.sorted()
        // Redis looks up the key before it refuses wrong arguments.
        case "xautoclaim": ours == theirs || ours.isEmpty && theirs.allSatisfy(isOfLookup)
        // Redis replaces a key that has expired without the event for that.
        case "restore", "restore-asking":
            ours.filter { !isOfLookup($0) } == theirs.filter { !isOfLookup($0) }
        default: ours == theirs
        }
    }

    private static func isOfLookup(_ event: String) -> Bool {
        event.hasPrefix("keymiss ") || event.hasPrefix("expired ")
    }

    // MARK: Beyond Redis 7.0, and beyond one command

    @Test func `fields that expire make the events of Redis 7.4`() {
        var store = StoreHarness()
        let tape = NotificationTape(store.keyspace, "EA")
        let steps: [(line: String, events: [String])] = [
            ("HSET h a 1 b 2 c 3 d 4", ["hset"]), ("HEXPIRE h 100 FIELDS 1 a", ["hexpire"]),
            ("HPERSIST h FIELDS 1 a", ["hpersist"]), ("HPERSIST h FIELDS 1 a", []),
            ("HEXPIRE h 0 FIELDS 1 a", ["hdel"]), ("HGETEX h EX 1 FIELDS 1 b", ["hexpire"]),
            ("HGETDEL h FIELDS 1 c", ["hdel"]),
            ("HSETEX h EX 2 FIELDS 1 d 1", ["hset", "hexpire"]),
        ]
        for (line, events) in steps {
            _ = store.send(line: line)
            #expect(tape.take() == events.map { "\($0) h" }, "\(line)")
        }
        for events in [["hexpired h"], ["hexpired h", "del h"]] {
            store.now += 1_001
            _ = store.keyspace.expireSome(now: store.now, limit: 10)
            #expect(tape.take() == events)
        }
    }

    @Test(arguments: [
        ("DEL k", "HSETEX k PXAT 1 FIELDS 1 f v", ["new", "hset", "hdel", "del"]),
        ("HSET k f 1", "HSETEX k EX 0 FIELDS 1 f v", ["hset", "hdel", "del"]),
        ("HSET k g 1", "HSETEX k EX 0 FIELDS 1 f v", ["hset", "hdel"]),
        ("HSET k f 1", "HGETEX k PXAT 1 FIELDS 1 f", ["hdel", "del"]),
        ("DEL k", "HSETEX k FXX EX 0 FIELDS 1 f v", []),
        ("SET k v", "DELEX k IFEQ v", ["del"]), ("SET k v", "DELEX k IFNE v", []),
        ("DEL k", "DELEX k IFEQ v", ["keymiss"]), ("DEL k", "DIGEST k", ["keymiss"]),
        ("SET k v", "DELIFEQ k v", ["del"]), ("DEL k", "DELIFEQ k v", []),
    ])
    func `past times and conditional removals make their events`(
        before: String, line: String, events: [String]
    ) {
        let store = StoreHarness()
        _ = store.send(line: before)
        let tape = NotificationTape(store.keyspace, "EAnm")
        _ = store.send(line: line)
        #expect(tape.take() == events.map { "\($0) k" })
    }

    @Test func `a waiter's events follow those of the write that serves it`() {
        let store = StoreHarness()
        let tape = NotificationTape(store.keyspace, "EAn")
        let waiter = Waiter(isConnected: { true }, wake: {})
        _ = store.reply(to: Request(words: "BRPOPLPUSH", "{t}a", "{t}b", "0"), waiter: waiter)
        _ = store.send("RPUSH", "{t}a", "x")
        #expect(
            tape.take() == [
                "new {t}a", "rpush {t}a", "new {t}b", "lpush {t}b", "rpop {t}a", "del {t}a",
            ])
        store.keyspace.release(waiter)
    }

    @Test func `a unit's events leave at its end`() {
        let store = StoreHarness()
        let tape = NotificationTape(store.keyspace, "E$")
        var reply = ReplyWriter()
        store.keyspace.withUnit(.allSlots) { unit in
            for key in ["c", "b", "a"] {
                withCommandFrame(Request(words: "SET", key, "1")) { frame in
                    let id = CommandTable.standard.command(named: frame[0])!
                    let call = KeyspaceCall(id, frame, slot: keySlot(frame[1]), now: 1)
                    unit.execute(call, into: &reply)
                }
            }
            #expect(tape.take() == [])
        }
        #expect(tape.take() == ["set c", "set b", "set a"])
    }

    @Test(arguments: [StoreRole.replica, .loading, .recovered, .primary])
    func `effects make events on a replica, and not where keys only arrive`(role: StoreRole) throws
    {
        let source = StoreHarness()
        let target = StoreHarness()
        let effects = EffectTape()
        source.keyspace.setSink(effects)
        _ = source.send("SADD", "s", "a")
        _ = source.send("SPOP", "s")
        target.keyspace.take(role)
        let tape = NotificationTape(target.keyspace)
        var reader = EffectReader()
        _ = try effects.bytes.withUnsafeBytes { try reader.apply($0, to: target.keyspace) }
        #expect(tape.take() == (role == .replica ? ["new s", "sadd s", "srem s", "del s"] : []))
    }

    @Test func `classes are written as Redis writes them, and need a kind of channel`() {
        let pairs = ["KEg": "gKE", "Kg$lshzxetd": "AK", "mnEA": "AnEm", "": ""]
        for (given, shown) in pairs {
            #expect(NotificationClasses(letters: given)?.letters == shown)
        }
        #expect(NotificationClasses(letters: "Kq") == nil)
        let store = StoreHarness()
        let tape = NotificationTape(store.keyspace, "A")
        _ = store.send("SET", "a", "1")
        #expect(tape.take() == [])
    }
}
