import EmberCluster
import Keyspace
import RDBFormat
import RDBSpecimens
import RESPCodec
import Testing

@testable import KeyImport

@Suite struct ValueDigestTests {
    private static let now: Int64 = 1_000_000

    /// The key `k` as this cluster dumps it after the commands.
    private func key(_ commands: [String], expiry: Int64 = 0) throws -> ImportedKey {
        let store = EmbeddedKeyspace(
            UnguardedPartitions(partitionCount: 1, seed: HashSeed(low: 1, high: 2)))
        var replies = ReplyReader()
        for command in commands + ["DUMP k"] {
            var reply = ReplyWriter()
            let words = command.split(separator: " ").map { $0 == "\"\"" ? [] : Array($0.utf8) }
            withCommandFrame(words) { frame in
                guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
                let call = KeyspaceCall(id, frame, slot: keySlot("k"), now: Self.now)
                store.execute(call, into: &reply)
            }
            replies.append(Array(reply.bytes))
        }
        for _ in commands { #expect(try replies.next()?.errorText == nil) }
        guard case .bulk(let payload)? = try replies.next() else {
            throw ImportError.protocolBroken
        }
        return ImportedKey([], payload: payload, expiry: expiry)
    }

    private func key(_ script: String, expiry: Int64 = 0) throws -> ImportedKey {
        try key(script.split(separator: ";").map(String.init), expiry: expiry)
    }

    private func key(_ specimen: RDBSpecimen) -> ImportedKey {
        var payload = [specimen.type] + specimen.bytes
        ValuePayload.seal(&payload, specimen.version)
        return ImportedKey([], payload: payload)
    }

    private func match(_ one: ImportedKey, _ other: ImportedKey) -> Bool {
        #expect(one.matches(other, at: Self.now) == other.matches(one, at: Self.now))
        return one.matches(other, at: Self.now)
    }

    @Test(
        arguments: RDBSpecimen.lists + RDBSpecimen.sets + RDBSpecimen.sortedSets
            + RDBSpecimen.hashes)
    func `a value matches itself in another encoding`(specimen: RDBSpecimen) throws {
        #expect(try match(key(specimen), key(specimen.commands)))
    }

    @Test func `a stream and a string match themselves in every encoding`() throws {
        for specimen in RDBSpecimen.streams {
            #expect(match(key(specimen), key(RDBSpecimen.streams[0])), "\(specimen)")
        }
        for encoded: [UInt8] in [[0xC0, 7], [1, 0x37]] {
            let payload = encoded.withUnsafeBytes {
                ValuePayload.payload(of: .string, $0, version: 9)
            }
            #expect(try match(ImportedKey([], payload: payload), key("SET k 7")))
        }
    }

    @Test func `counting a HyperLogLog does not make it differ`() throws {
        let counted = try key("PFADD k a;PFCOUNT k")
        #expect(try match(counted, key("PFADD k a")))
        #expect(try !match(counted, key("PFADD k b;PFCOUNT k")))
    }

    @Test func `each kind of difference is seen`() throws {
        let stream = "XADD k 1-1 f v;XGROUP CREATE k g 0"
        let read = "\(stream);XREADGROUP GROUP g c STREAMS k >"
        let scripts = [
            "DEL k", "SET k a", "SET k b", "SET k \"\"", "RPUSH k a", "RPUSH k a b", "RPUSH k b a",
            "RPUSH k ab", "RPUSH k a a", "SADD k a", "SADD k a b", "ZADD k 0 a", "ZADD k 1 a",
            "ZADD k 1 a 2 b", "ZADD k 2 a 1 b", "HSET k a b", "HSET k b a", "HSET k ab \"\"",
            "HSET k a b;HPEXPIRE k 9000 FIELDS 1 a", "HSET k a b;HPEXPIRE k 90000 FIELDS 1 a",
            "XADD k 1-1 f v", "XADD k 1-2 f v", "XADD k 1-1 f w", "XADD k 1-1 g v",
            "XADD k 1-1 f v;XSETID k 5-5", "XADD k 1-1 f v;XDEL k 1-1", stream,
            "XADD k 1-1 f v;XGROUP CREATE k h 0", read, "\(read);XACK k g 1-1",
            "\(read);XCLAIM k g c 0 1-1", "\(read);XCLAIM k g d 0 1-1 JUSTID",
        ]
        let keys = try scripts.map { try key($0) }
        for one in keys.indices {
            for other in 0..<one {
                #expect(!match(keys[one], keys[other]), "\(scripts[one]) and \(scripts[other])")
            }
        }
    }

    @Test func `a consumer without pending entries is no difference`() throws {
        let stream = "XADD k 1-1 f v;XGROUP CREATE k g 0"
        #expect(try match(key(stream), key("\(stream);XGROUP CREATECONSUMER k g c")))
    }

    @Test func `expiry times may differ by two seconds, and what expires by then is gone`() throws {
        func string(expiringIn time: Int64) throws -> ImportedKey {
            try key("SET k a", expiry: Self.now + time)
        }
        #expect(try match(string(expiringIn: 9_000), string(expiringIn: 11_000)))
        #expect(try !match(string(expiringIn: 9_000), string(expiringIn: 11_001)))
        #expect(try !match(string(expiringIn: 9_000), key("SET k a")))
        #expect(try !match(string(expiringIn: 1_000), key("SET k a")))
        #expect(try match(string(expiringIn: 2_000), key("DEL k")))
        #expect(try !match(string(expiringIn: 2_001), key("DEL k")))
        #expect(try match(key("HSET k a 1 b 2;HPEXPIRE k 9 FIELDS 1 a"), key("HSET k b 2")))
        #expect(try match(key("HSET k a 1;HPEXPIRE k 9 FIELDS 1 a"), key("DEL k")))
    }

    @Test func `a damaged value matches no other`() throws {
        let whole = try key("SADD k a")
        #expect(!match(whole, ImportedKey([], payload: whole.payload?.dropLast())))
    }
}
