import EmberCluster
@testable import Keyspace
import RDBFormat
import RESPCodec
import Testing

/// Each test runs with a packed hash and with a table. Expected replies are those of Redis 8.8.
@Suite struct FieldExpiryTests {
    /// A store at the time 1000 with the hash `h` of the fields `a`, `b` and `c`.
    private final class Client {
        var store = StoreHarness(partitionCount: 1)
        private let tape = EffectTape()
        private var text = TapeText()

        init(isPacked: Bool) {
            store.usesOneSlot = true
            store.now = 1_000
            var limits = EncodingLimits()
            if !isPacked { limits.hashEntries = 0 }
            store.keyspace.setEncodingLimits(limits)
            _ = store.send(line: "HSET h a 1 b 2 c 3")
            store.keyspace.setSink(tape)
        }

        /// The reply on one line, without the lengths of strings and arrays.
        @discardableResult
        func callAsFunction(_ request: String) -> String {
            store.send(line: request).split(separator: "\r\n")
                .filter { $0 == "$-1" || !"$*".contains($0.first!) }
                .map { $0 == "$-1" ? "nil" : String($0) }.joined(separator: " ")
        }

        /// The units since the last call.
        func effects() -> [String] {
            text.next(tape).map { String($0.drop { $0 != " " }.dropFirst()) }
        }

        func expire(limit: Int = 100) -> Int {
            defer { store.checkInvariants() }
            return store.keyspace.expireSome(now: store.now, limit: limit)
        }

        var indexedCount: Int {
            store.keyspace.partitions.withPartition(0) { $0.contents.expiringHashes?.count ?? 0 }
        }
    }

    @Test(arguments: [true, false])
    func `replies and effects`(isPacked: Bool) {
        let client = Client(isPacked: isPacked)
        for (request, reply, effect) in [
            ("HEXPIRE h 100 GT FIELDS 2 a z", ":0 :-2", nil),
            ("HEXPIRE h 100 XX FIELDS 1 a", ":0", nil),
            ("HEXPIRE h 100 LT FIELDS 3 a b z", ":1 :1 :-2", "HPEXPIREAT h 101000 FIELDS 2 a b"),
            ("HPEXPIRE h 1400 NX FIELDS 2 a c", ":0 :1", "HPEXPIREAT h 2400 FIELDS 1 c"),
            ("HEXPIREAT h 101 FIELDS 2 a c GT", ":0 :1", "HPEXPIREAT h 101000 FIELDS 1 c"),
            ("HPEXPIREAT h 2001 FIELDS 1 c", ":1", "HPEXPIREAT h 2001 FIELDS 1 c"),
            ("HPERSIST h FIELDS 3 b b z", ":1 :-1 :-2", "HPERSIST h FIELDS 1 b"),
            ("HTTL h FIELDS 4 a b c z", ":100 :-1 :2 :-2", nil),
            ("HPTTL h FIELDS 1 c", ":1001", nil),
            ("HEXPIRETIME h FIELDS 1 c", ":3", nil),
            ("HINCRBY h a 1", ":2", "HINCRBY h a 1"),
            ("HINCRBYFLOAT h a .5", "2.5", "HSETEX h KEEPTTL FIELDS 1 a 2.5"),
            ("HSETEX h FXX KEEPTTL FIELDS 1 a 7", ":1", "HSETEX h KEEPTTL FIELDS 1 a 7"),
            ("HSET h c 4", ":0", "HSET h c 4"),
            ("HPEXPIRETIME h FIELDS 2 a c", ":101000 :-1", nil),
            ("HSETEX h FNX FIELDS 2 d 1 a 1", ":0", nil),
            ("HSETEX h FXX FIELDS 2 d 1 a 1", ":0", nil),
            ("HSETEX h NX FIELDS 1 d 1", ":0", nil),
            ("HSETEX h FNX EX 5 FIELDS 1 d 5", ":1", "HSETEX h PXAT 6000 FIELDS 1 d 5"),
            ("HGETEX h FIELDS 2 d z", "5 nil", nil),
            ("HGETEX h PX 7 FIELDS 1 b", "2", "HPEXPIREAT h 1007 FIELDS 1 b"),
            ("HGETEX h PERSIST FIELDS 2 c d", "4 5", "HPERSIST h FIELDS 1 d"),
            ("HGETEX h EX 0 FIELDS 2 b b", "2 nil", "HDEL h b"),
            ("HSETEX h PXAT 1000 FIELDS 2 d 1 z 1", ":1", "HDEL h d"),
            ("HEXPIRE h 0 FIELDS 2 c c", ":2 :-2", "HDEL h c"),
            ("HGETDEL h FIELDS 2 z a", "nil 7", "HDEL h a"),
            ("HEXPIRE h 1 FIELDS 2 a b", ":-2 :-2", nil),
            ("HSETEX h EX 0 FIELDS 1 a 1", ":1", nil),
            ("HSETEX h XX FIELDS 1 a 1", ":0", nil),
            ("EXISTS h", ":0", nil),
        ] as [(String, String, String?)] {
            #expect(client(request) == reply, "\(request)")
            #expect(client.effects() == (effect.map { [$0] } ?? []), "\(request)")
        }
        #expect(client.indexedCount == 0)
    }

    @Test func `wrong arguments are refused`() {
        let client = Client(isPacked: true)
        let long = String(repeating: "x", count: 300)
        for (request, error) in [
            ("HEXPIRE h x FIELDS 1 a", "value is not an integer or out of range"),
            ("HEXPIRE h -1 FIELDS 1 a", "invalid expire time, must be >= 0"),
            ("HEXPIRE h \(Int64.max) FIELDS 1 a", "invalid expire time in 'hexpire' command"),
            ("HPEXPIREAT h \(1 << 46) FIELDS 1 a", "invalid expire time in 'hpexpireat' command"),
            ("HEXPIRE h 1 NX XX FIELDS 1 a", "Multiple condition flags specified"),
            ("HEXPIRE h 1 FIELDS 0 a", "Parameter `numFields` should be greater than 0"),
            ("HEXPIRE h 1 FIELDS 2 a", "wrong number of arguments"),
            ("HEXPIRE h 1 FIELDS 1 a b", "unknown argument: b"),
            ("HGETEX h \(long) FIELDS 1 a", "unknown argument: \(long)"),
            (
                "HEXPIRE h 1 NX NX FIELDS",
                "FIELDS requires at least numfields and one field argument"
            ),
            ("HTTL h x 1 a", "Mandatory argument FIELDS is missing or not at the right position"),
            ("HPERSIST h FIELDS 0 a", "Number of fields must be a positive integer"),
            (
                "HGETDEL h FIELDS 2 a",
                "The `numfields` parameter must match the number of arguments"
            ),
            ("HGETEX h FIELDS 1 a EX", "missing expire time"),
            ("HGETEX h KEEPTTL FIELDS 1 a", "unknown argument: KEEPTTL"),
            ("HGETEX h FIELDS 1 a FIELDS 1 b", "FIELDS keyword specified multiple times"),
            ("HSETEX h FIELDS \(1 << 62) a 1", "invalid number of fields"),
            ("HSETEX h FNX FXX FIELDS 1 a 1", "Only one of FXX or FNX arguments can be specified"),
            (
                "HSETEX h EX 1 KEEPTTL FIELDS 1 a 1",
                "Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified"
            ),
        ] {
            #expect(client(request) == "-ERR \(error)", "\(request)")
        }
        #expect(client.effects() == [])
    }

    @Test(arguments: [true, false], [StoreRole.primary, .replica])
    func `reads hide expired fields, and change nothing`(isPacked: Bool, role: StoreRole) {
        let client = Client(isPacked: isPacked)
        client("HPEXPIRE h 5 FIELDS 2 a c")
        client.store.keyspace.take(role)
        _ = client.effects()
        client.store.now += 5
        #expect(client("HLEN h") == ":3")
        client.store.now += 1
        for (request, reply) in [
            ("HLEN h", ":1"), ("HMGET h a b", "nil 2"), ("HEXISTS h a", ":0"),
            ("HSTRLEN h a", ":0"),
            ("HGETALL h", "b 2"), ("HSCAN h 0", "0 b 2"), ("HSCAN h 0 NOVALUES", "0 b"),
            ("HRANDFIELD h", "b"), ("HRANDFIELD h 3", "b"), ("HRANDFIELD h -4", "b b b b"),
            ("HTTL h FIELDS 1 a", ":-2"),
        ] {
            #expect(client(request) == reply, "\(request)")
        }
        #expect(client.effects() == [])
    }

    @Test(arguments: [true, false])
    func `a write first removes the expired fields that it names`(isPacked: Bool) {
        let client = Client(isPacked: isPacked)
        client("HPEXPIRE h 5 FIELDS 2 a c")
        _ = client.effects()
        client.store.now += 6
        #expect(client("HINCRBY h a 5") == ":5")
        #expect(client("HDEL h c") == ":0")
        #expect(client.effects() == ["HDEL h a; HINCRBY h a 5", "HDEL h c"])
        #expect(client("HTTL h FIELDS 1 a") == ":-1")
        #expect(
            client.store.keyspace.partitions.withPartition(0) { $0.counters.expiredFields } == 2)
    }

    @Test(arguments: [true, false])
    func `a hash whose fields have all expired is absent`(isPacked: Bool) {
        let client = Client(isPacked: isPacked)
        client("HPEXPIRE h 5 FIELDS 3 a b c")
        client.store.keyspace.take(.replica)
        _ = client.effects()
        client.store.now += 6
        #expect([client("EXISTS h"), client("TYPE h"), client("KEYS *")] == [":0", "+none", ""])
        #expect(client.expire() == 0)
        client.store.keyspace.take(.primary)
        #expect(client("SADD h m") == ":1")
        #expect(client.effects() == ["DEL h; SADD h m"])
    }

    @Test(arguments: [true, false])
    func `the active cycle removes fields in bounded steps`(isPacked: Bool) {
        let client = Client(isPacked: isPacked)
        client("HPEXPIRE h 50 FIELDS 1 c")
        client("HPEXPIRE h 5 FIELDS 2 a b")
        _ = client.effects()
        #expect(client.store.keyspace.nextExpiry() == 1_005)
        client.store.now += 6
        client.store.keyspace.setExpiryPaused(true)
        #expect(client.expire() == 0)
        client.store.keyspace.setExpiryPaused(false)
        #expect([client.expire(limit: 1), client.expire(), client.expire()] == [1, 1, 0])
        #expect(client.store.keyspace.nextExpiry() == 1_050)
        client.store.now += 50
        #expect(client.expire() == 1)
        #expect(client.effects() == ["HDEL h a", "HDEL h b", "DEL h"])
        #expect(client.store.keyspace.nextExpiry() == nil)
    }

    @Test(arguments: [true, false])
    func `a promoted replica removes the fields that came as effects`(isPacked: Bool) throws {
        let primary = Client(isPacked: isPacked)
        let replica = Client(isPacked: !isPacked)
        let tape = EffectTape()
        primary.store.keyspace.setSink(tape)
        primary.store.usesOneSlot = false
        primary("HSET k a 1 b 2")
        primary("HPEXPIRE k 5 FIELDS 1 a")
        replica.store.keyspace.take(.replica)
        replica.store.now += 6
        var reader = EffectReader()
        _ = try reader.apply(tape.bytes, to: replica.store)
        #expect(replica.store.keyspace.nextExpiry() == nil)
        replica.store.keyspace.take(.primary)
        #expect(replica.expire() == 1)
        #expect(replica.effects().last == "HDEL k a")
    }

    @Test(arguments: [true, false])
    func `expiry times follow a hash to another key`(isPacked: Bool) {
        let client = Client(isPacked: isPacked)
        client("HPEXPIRE h 5 FIELDS 1 a")
        let dump = client.store.reply(to: [Array("DUMP".utf8), Array("h".utf8)])
        let payload = Array(dump.drop { $0 != 0x0A }.dropFirst().dropLast(2))
        #expect(payload[0] == 24 && ValuePayload.version(of: payload) == 12)
        _ = client.store.send(
            bytes: ["RESTORE", "restored", "0"].map { Array($0.utf8) } + [payload])
        client("COPY h copied")
        client("RENAME h renamed")
        _ = client.effects()
        client.store.now += 6
        _ = client.expire()
        #expect(
            client.effects().sorted() == ["HDEL copied a", "HDEL renamed a", "HDEL restored a"])
    }

    @Test func `keys that are gone do not pile up in the index`() {
        let client = Client(isPacked: true)
        for number in 0..<200 {
            client("HSETEX k\(number) EX 9999 FIELDS 1 a 1")
            client("SET k\(number) text")
        }
        #expect(client.indexedCount == 0)
        client.store.now += 10_000_000
        _ = client.expire()
        #expect(client("GET k199") == "text")
        #expect(client.indexedCount == 0)
        client("HEXPIRE h 1 FIELDS 1 a")
        client("FLUSHALL")
        #expect(client.store.keyspace.nextExpiry() == nil)
    }

    @Test func `the fields of an arriving slot stay until it has arrived`() {
        let client = Client(isPacked: true)
        client("HPEXPIRE h 5 FIELDS 1 a")
        _ = client.effects()
        func setGeneration(_ generation: Revision) {
            client.store.keyspace.partitions.withPartition(0) {
                $0.keeping.records[0] = SlotKeeping.Record(generation: generation)
            }
        }
        setGeneration(SlotKeeping.arriving)
        client.store.now += 6
        #expect(client.expire() < 100)
        #expect(client.effects() == [])
        setGeneration(1)
        client.store.now += 101
        _ = client.expire()
        #expect(client.effects() == ["HDEL h a"])
    }
}
