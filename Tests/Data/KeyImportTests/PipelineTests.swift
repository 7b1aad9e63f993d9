import EmberCluster
import Keyspace
import RDBFormat
import RESPCodec
import Testing

@testable import KeyImport

/// What a ``KeyWriter`` sends without waiting for a reply.
@Suite struct PipelineTests {
    private func valkeyWriter() throws -> KeyWriter {
        let info = "redis_version:7.2.4\nvalkey_version:9.1.0\nrole:master\nrun_id:1"
        let report = try SourceReport(of: ImportAddress(host: "s", port: 1), info: info)
        return try connected(KeyWriter(foreign: ExportTarget([report], databaseCount: nil)))
    }

    private func connected(_ new: KeyWriter) throws -> KeyWriter {
        var writer = new
        writer.receive(Array("+OK\r\n:0\r\n".utf8))
        #expect(try writer.next() == nil)
        return writer
    }

    /// Each as its name and its key.
    private func requests(of writer: inout KeyWriter) throws -> [String] {
        var reader = ReplyReader(stringByteLimit: ValueReader.valueByteLimit)
        reader.append(try writer.takeRequests())
        var heads: [String] = []
        while let words = try reader.next()?.strings {
            let texts = words.prefix(2).map { String(decoding: $0, as: UTF8.self) }
            heads.append(texts.joined(separator: " "))
        }
        return heads
    }

    private func string(_ name: String, byteCount: Int) -> ImportedKey {
        let value = [UInt8](repeating: 120, count: byteCount)
        return ImportedKey(
            Array(name.utf8), payload: value.withUnsafeBytes { ValuePayload.dump($0) })
    }

    private func expiringHash(
        _ name: String, expiry: Int64 = 0, fieldCount: Int = 1
    ) throws -> ImportedKey {
        let world = LargeKeyWorld(seed: 1)
        for field in 0..<fieldCount {
            world.askTarget("HSETEX {t}k PXAT 9000 FIELDS 1 field\(field) value")
        }
        var reader = ReplyReader()
        reader.append(world.askTarget(bytes: "DUMP {t}k"))
        guard case .bulk(let payload?)? = try reader.next() else {
            throw ImportError.protocolBroken
        }
        return ImportedKey(Array(name.utf8), payload: payload, expiry: expiry)
    }

    @Test func `hashes with expiring fields go to Valkey in pipelined transactions`() throws {
        var writer = try valkeyWriter()
        writer.write(try expiringHash("a"))
        writer.write(try expiringHash("b", expiry: 8_000))
        writer.write(string("c", byteCount: 900_000))
        #expect(
            try requests(of: &writer) == [
                "MULTI", "DEL a", "HSET a", "HPEXPIREAT a", "EXEC",
                "MULTI", "DEL b", "HSET b", "HPEXPIREAT b", "PEXPIREAT b", "EXEC", "RESTORE c",
            ])
        #expect(writer.backlog == 3)
        writer.receive(
            Array("+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n:0\r\n:1\r\n*1\r\n:1\r\n".utf8))
        guard case .taken(let name)? = try writer.next() else { throw ImportError.protocolBroken }
        #expect(name.bytes == Array("a".utf8))
        #expect(writer.reset("closed").count == 2)
    }

    @Test func `no request or transaction exceeds the lowest limit of a query buffer`() throws {
        let longName = String(repeating: "k", count: 1_000)
        let keys = [
            string("a", byteCount: (1 << 20) - 20), try expiringHash(longName, fieldCount: 1_000),
        ]
        for key in keys {
            var writer = try valkeyWriter()
            writer.write(key)
            #expect(try requests(of: &writer).first?.hasPrefix("DEL ember-import") == true)
        }
    }

    @Test(arguments: [
        ("+OK\r\n+QUEUED\r\n-OOM full\r\n+QUEUED\r\n-EXECABORT discarded\r\n", "OOM"),
        ("+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n-TRYAGAIN later\r\n", "TRYAGAIN"),
        ("+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n:0\r\n-OOM full\r\n*1\r\n:-2\r\n", "OOM"),
    ])
    func `a hash whose transaction fails is returned`(replies: String, expected: String) throws {
        var writer = try valkeyWriter()
        writer.write(try expiringHash("a"))
        _ = try writer.takeRequests()
        writer.receive(Array(replies.utf8))
        guard case .returned(_, let reason)? = try writer.next() else {
            throw ImportError.protocolBroken
        }
        #expect(reason.hasPrefix(expected))
        #expect(writer.isIdle && writer.pendingByteCount == 0)
    }

    @Test func `other keys overtake a large value, but a later value of its key does not`() throws {
        var writer = try connected(KeyWriter())
        writer.write(string("large", byteCount: 200_000))
        writer.write(string("small", byteCount: 1))
        writer.write(string("large", byteCount: 1))
        #expect(try requests(of: &writer).filter { $0.hasPrefix("RESTORE") } == ["RESTORE small"])
        #expect(writer.backlog == 3 && writer.pendingNames.count == 3)
        var broken = writer
        #expect(broken.reset("closed").count == 3)

        // The replies to DEL, APPEND, twice EXPIRE, and RESTORE.
        writer.receive(Array(":0\r\n:200000\r\n:1\r\n:1\r\n+OK\r\n".utf8))
        for _ in 0..<5 { _ = try writer.next() }
        #expect(try requests(of: &writer).suffix(2) == ["EXEC", "RESTORE large"])
    }
}
