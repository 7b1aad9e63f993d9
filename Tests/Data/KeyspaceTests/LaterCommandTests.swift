import CommandGrammar
import EmberCluster
import Keyspace
import RESPCodec
import Testing

/// What Redis 7.0 cannot confirm. The replies are those of Redis 8.8; a blank ends each line.
@Suite struct LaterCommandTests {
    private static func send(_ line: Substring, to store: borrowing StoreHarness) -> String {
        let reply = store.send(line.split(separator: " ").map(String.init))
        return reply.split(separator: "\r\n").joined(separator: " ")
    }

    /// Each line is a request, and perhaps `=>` and a part of its reply. `+N` lets N ms pass. A
    /// replica that executes the effects must end with the same data.
    ///
    /// - Returns: The effects.
    @discardableResult private func play(_ text: String) throws -> String {
        let primary = StoreServer()
        let replica = StoreServer(seed: 2)
        let tape = EffectTape()
        primary.keyspace.setSink(tape)
        for line in text.split(separator: "\n") {
            if let milliseconds = Int64(line) {
                primary.store.now += milliseconds
                continue
            }
            let parts = line.split(separator: " => ")
            let reply = Self.send(parts[0], to: primary.store)
            #expect(
                parts.count > 1 ? reply.contains(parts[1]) : reply.first != "-", "\(line): \(reply)"
            )
        }
        replica.keyspace.take(.replica)
        replica.store.now = primary.store.now
        var reader = EffectReader()
        _ = try reader.apply(tape.bytes, to: replica.store)
        #expect(try replica.firstDifference(from: primary) == nil)
        primary.store.checkInvariants()
        return String(decoding: tape.bytes, as: UTF8.self)
    }

    @Test func `a rank comes with its score`() throws {
        try play(
            """
            ZADD z 0.1 a 2 b
            ZRANK z a WITHSCORE => *2 :0 $3 0.1
            ZREVRANK z a withscore => *2 :1 $3 0.1
            ZRANK z c WITHSCORE => *-1
            ZRANK z a WITHSCORES => -ERR syntax error
            ZRANK z a WITHSCORE x => -ERR wrong number of arguments for 'zrank' command
            """)
    }

    @Test func `IFEQ and MSETEX write all or nothing, and propagate plain SETs`() throws {
        let effects = try play(
            """
            SET {t}a 1 IFEQ 1 => $-1
            MSETEX 2 {t}a 1 {t}b 2 NX EX 100 => :1
            MSETEX 2 {t}c 1 {t}b 3 NX => :0
            MSETEX 2 {t}c 1 {t}b 3 XX => :0
            MSETEX 1 {t}b 4 KEEPTTL => :1
            TTL {t}b => :100
            MSETEX 2 {t}a 1 b 2 => -CROSSSLOT
            MSETEX 0 {t}a 1 => -ERR invalid numkeys value
            MSETEX 2 {t}a 1 {t}b => -ERR wrong number of key-value pairs
            MSETEX 1 {t}a 1 GET => -ERR syntax error
            MSETEX 1 {t}a 1 EX 0 => -ERR invalid expire time in 'msetex' command
            SET {t}a 5 IFEQ 2 GET => $1 1
            SET {t}a 5 IFEQ 1 => +OK
            SET {t}a 6 XX IFEQ 5 => -ERR syntax error
            MGET {t}a {t}b {t}c => *3 $1 5 $1 4 $-1
            RPUSH {t}l 1
            SET {t}l 1 IFEQ 1 => -WRONGTYPE
            """)
        #expect(effects.split(separator: "MSETEX").count == 1)
        #expect(effects.split(separator: "IFEQ").count == 1)
    }

    @Test(arguments: [
        ("DELEX k IFEQ V", "DELEX k ifeq v"), ("DELEX k IFNE v", "DELEX k IFNE vv"),
        ("DELEX k IFDEQ 07042be43fb80714", "DELEX k IFDEQ F7042BE43FB80714"),
        ("DELEX k IFDNE f7042be43fb80714", "DELEX k IFDNE zzzzzzzzzzzzzzzz"),
        ("DELIFEQ k vv", "DELIFEQ k v"),
    ])
    func `a removal needs its condition, and propagates DEL`(unmet: String, met: String) throws {
        let effects = try play(
            """
            SET k v
            \(unmet) => :0
            DIGEST k => $16 f7042be43fb80714
            \(met) => :1
            \(met) => :0
            DIGEST k => $-1
            """)
        #expect(effects.split(separator: "DELEX").count == 1)
        #expect(effects.split(separator: "DELIFEQ").count == 1)
    }

    @Test func `DELEX looks at the key before the condition`() throws {
        try play(
            """
            DELEX k IFEQ => -ERR wrong number of arguments for 'delex' command
            DELEX k IF v => :0
            SADD k v
            DELEX k IF v => -ERR Key should be of string type
            DELEX k => :1
            SET k v
            DELEX k IF v => -ERR Invalid condition
            DELEX k IFDNE f7 => -ERR must be exactly 16 hexadecimal characters
            """)
    }

    @Test(
        arguments: [
            ("HEXPIRE h 5 FIELDS 1 g", 1), ("COPY h {h}2", 2), ("RENAME h {h}2", 1), ("DEL h", 0),
            ("HPERSIST h FIELDS 1 f", 0), ("HSET h f 2", 0), ("HDEL h f", 0), ("SET h v", 0),
            ("SADD {h}2 m; SUNIONSTORE h {h}2", 0),
        ], [1, 100])
    func `hashes with expiry times are counted`(step: (String, Int), valueLength: Int) {
        let store = StoreHarness()
        _ = store.send("HSET", "h", "g", String(repeating: "v", count: valueLength))
        _ = store.send(line: "HSETEX h EX 9 FIELDS 1 f 1")
        #expect(store.keyspace.expiringHashCount() == 1)
        for line in step.0.split(separator: "; ") { _ = Self.send(line, to: store) }
        #expect(store.keyspace.expiringHashCount() == step.1)
        store.checkInvariants()
    }

    @Test func `SORT reads the keys of its slot, and propagates the list that it stores`() throws {
        let effects = try play(
            """
            RPUSH {t}l a b c
            MSET {t}w_a 30 {t}w_b 4
            HSET {t}h_b f x
            SORT {t}l BY {t}w_* => *3 $1 c $1 b $1 a
            SORT {t}l BY {t}w_* ALPHA DESC => *3 $1 b $1 a $1 c
            SORT_RO {t}l BY {t}w_* LIMIT 0 2 GET # GET {t}h_*->f => *4 $1 c $-1 $1 b $1 x
            SORT {t}l BY {t}h_*->f => -ERR One or more scores
            SORT {t}l BY w_* => -ERR BY option of SORT denied in Cluster mode when keys formed
            SORT {t}l GET *{t} => -ERR GET option of SORT denied
            SORT {t}l GET {t*} => -ERR GET option of SORT denied
            SORT {t}l GET {u}* => -ERR GET option of SORT denied
            SORT {t}l BY nosort GET {t}w_* STORE {t}l => :3
            LRANGE {t}l 0 -1 => *3 $2 30 $1 4 $0
            """)
        #expect(effects.split(separator: "SORT").count == 1)
    }

    @Test(arguments: ["", " 1", "\0"])
    func `SORT refuses a weight that is no plain number`(text: String) {
        let store = StoreServer()
        _ = store.store.send("RPUSH", "{t}l", "2", text)
        #expect(store.store.send("SORT", "{t}l").hasPrefix("-ERR One or more scores"))
    }

    @Test func `tiny weights and wide indices reach replicas`() throws {
        try play(
            """
            RPUSH {t}l 1 1e-320 0
            SORT {t}l STORE {t}l => :3
            LSET {t}l 4294967296 a
            LSET {t}l 9223372036854775807 b
            LSET {t}l 2147483648 c => -ERR index out of range
            LINDEX {t}l 4294967296 => $-1
            LRANGE {t}l 0 -1 => *3 $1 a $6 1e-320 $1 b
            """)
    }

    @Test func `a deleted id is not used again, and a plus reads the last entry`() throws {
        try play(
            """
            XREAD STREAMS s + => *-1
            XADD s 1-1 f a
            XADD s 1-2 f b
            XADD s 1-3 f c
            XDEL s 1-3
            XSETID s 1-2 => -ERR The ID specified in XSETID is smaller than current max_deleted
            XREAD COUNT 5 STREAMS s + => *1 *2 $1 s *1 *2 $3 1-2
            XGROUP CREATE s g 0
            XREADGROUP GROUP g c STREAMS s + => -ERR The + ID is meaningless
            """)
    }

    @Test func `a consumer is seen when it asks, and active when it gets an entry`() throws {
        try play(
            """
            XGROUP CREATE s g 0 MKSTREAM
            XREADGROUP GROUP g a STREAMS s > => *-1
            +10
            XINFO CONSUMERS s g => idle :10 $8 inactive :-1
            XADD s 1 f v
            XREADGROUP GROUP g a STREAMS s >
            +20
            XREADGROUP GROUP g a STREAMS s 0
            +5
            XINFO CONSUMERS s g => idle :5 $8 inactive :25
            XINFO STREAM s FULL => seen-time :1700000000030 $11 active-time :1700000000010
            XCLAIM s g b 999 1 => *0
            XAUTOCLAIM s g c 0 0
            +1
            XINFO CONSUMERS s g => b $7 pending :0 $4 idle :1 $8 inactive :-1
            XINFO CONSUMERS s g => c $7 pending :1 $4 idle :1 $8 inactive :1
            XINFO GROUPS s => entries-read :1 $3 lag :0
            """)
    }

    @Test func `a consumer that polls in vain is seen, and writes nothing`() throws {
        let server = StoreServer()
        let tape = EffectTape()
        server.keyspace.setSink(tape)
        for line in ["XGROUP CREATE s g 0 MKSTREAM", "XREADGROUP GROUP g a STREAMS s >"] {
            _ = server.store.send(line: line)
        }
        let slot = keySlot("s")
        let effects = tape.bytes
        let digest = server.keyspace.digest(of: slot).digest
        for line in [
            "XREADGROUP GROUP g a STREAMS s >", "XAUTOCLAIM s g a 0 0", "XCLAIM s g a 0 1",
        ] {
            server.store.now += 10
            _ = server.store.send(line: line)
            #expect(Self.send("XINFO CONSUMERS s g", to: server.store).contains("idle :0 "))
            let full = Self.send("XINFO STREAM s FULL", to: server.store)
            #expect(full.contains("seen-time :\(server.store.now)"))
        }
        #expect(tape.bytes == effects)
        #expect(server.keyspace.digest(of: slot).digest == digest)
    }

    @Test func `the lag of a group stays right when its stream is trimmed`() throws {
        try play(
            """
            XGROUP CREATE s g 0 MKSTREAM
            XADD s 1 f v
            XREADGROUP GROUP g a STREAMS s >
            XADD s 2 f v
            XADD s 3 f v
            XADD s MAXLEN 2 4 f v
            XINFO GROUPS s => entries-read :1 $3 lag :2
            XREADGROUP GROUP g a COUNT 1 STREAMS s >
            XINFO GROUPS s => entries-read :3 $3 lag :1
            """)
    }

    @Test func `wrong arguments are refused before the key is looked at`() throws {
        try play(
            """
            BITCOUNT none 0 x => -ERR value is not an integer
            BITPOS none 1 0 1 x => -ERR syntax error
            LPOS none a RANK -9223372036854775808 => -ERR value is out of range
            LREM none -9223372036854775808 a => -ERR value is out of range
            BLPOP none 1e100 => -ERR timeout is out of range
            SCAN 0 NOVALUES => -ERR NOVALUES option can only be used in HSCAN
            """)
    }
}
