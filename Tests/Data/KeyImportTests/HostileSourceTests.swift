import EmberCluster
import RDBFormat
import Testing

@testable import KeyImport

/// Numbers and lengths that no server writes.
@Suite struct HostileSourceTests {
    /// Reads the file in a partial import, and returns how that ended, if it did.
    private func read(_ file: [UInt8]) throws -> (ImportProgress, ImportAction?) {
        let session = ImportSession(fileOf: file.count, isPartial: true)
        session.follow(ImportRoutes(try oneNode()))
        let time = ImportTime(Instant(nanoseconds: 1), unixMilliseconds: 1)
        var actions = session.tick(at: time)
        if case .openFile(let link)? = actions.first {
            actions = session.received(file, on: link, at: time)
        }
        return (session.progress, actions.last)
    }

    @Test func `key counts do not overflow`() throws {
        var sample = RDBSample()
        sample.add(0xFB, [0x81, 0x7F] + [UInt8](repeating: 0xFF, count: 7) + [0])
        for _ in 0..<3 { sample.add(0xFB, [0x81, 0, 0, 1, 0, 0, 0, 0, 0, 0]) }
        let (progress, end) = try read(sample.file)
        #expect(end == nil)
        #expect(progress.totalKeyCount == RDBStream.keyCountLimit)
    }

    @Test func `the list of what is left out has a limit`() throws {
        var sample = RDBSample()
        for database in 1...63 as ClosedRange<UInt8> {
            sample.add(0xFE, [database])
            sample.addKey("k", sample.string("1"))
        }
        #expect(try read(sample.file).0.leftOut.count == 32)
    }

    @Test func `commands behind the RDB data of a file are named`() throws {
        let file = RDBSample().file
        let commands = request("SET", "k", "1")
        #expect(try read(file + commands).0.leftOut == [LeftOut(.appendedBytes(commands.count))])
        #expect(try read(file + [UInt8](repeating: 0x61, count: 40)).0.leftOut.isEmpty)
    }

    @Test(arguments: ["$5", "$EOF:mark"])
    func `a snapshot must end as the source has announced`(head: String) {
        let stream = SourceStream()
        _ = stream.greeting(nil, at: .zero)
        stream.receive(Array("+OK\r\n+FULLRESYNC h 1\r\n\(head)\r\n".utf8))
        stream.receive(RDBSample().file + Array("*1\r\n".utf8))
        #expect(throws: ImportError.rdb(.damaged(offset: RDBSample().file.count))) {
            while try stream.next() != nil {}
        }
    }

    @Test func `a reply without an end is refused`() {
        for bytes in [[UInt8](repeating: 0x2B, count: 70_000), Array("$2000000000\r\n".utf8)] {
            var reader = ReplyReader()
            reader.append(bytes)
            #expect(throws: ImportError.protocolBroken) { try reader.next() }
        }
    }

    @Test func `the longest time to live does not overflow`() throws {
        let now = ImportTime(.zero, unixMilliseconds: 5)
        var reader = ValueReader()
        reader.add(KeyName([1]))
        _ = reader.takeRequests(at: .zero)
        reader.receive(Array("$1\r\nv\r\n-ERR unknown command PEXPIRETIME\r\n".utf8))
        #expect(try reader.next(at: now) == nil)
        _ = reader.takeRequests(at: .zero)
        reader.receive(Array("$1\r\nv\r\n:\(Int64.max)\r\n".utf8))
        let key = ImportedKey([1], payload: [0x76], expiry: .max)
        #expect(try reader.next(at: now) == .key(key, isAsking: false, sentAt: .zero))
    }
}
