import Foundation
import KeyArchive
import ObjectStorage
import TestKit
import Testing

/// Marks what it has encoded, as a key would.
private struct InvertingCodec: FrameCodec {
    func encode(_ plain: [UInt8], context: [UInt8]) -> (bytes: [UInt8], key: UInt64) {
        (plain.map { ~$0 }, 1)
    }

    func accepts(key: UInt64) -> Bool { key == 1 }

    func decode(_ stored: [UInt8], key: UInt64, context: [UInt8], byteCount: Int) -> [UInt8]? {
        stored.map { ~$0 }
    }
}

/// A disk with one file, which the test can see. Confined to the thread of its test.
private final class OpenDisk: ScratchDisk, ScratchFile, @unchecked Sendable {
    var content: [UInt8] = []

    func makeFile() -> (any ScratchFile)? { self }
    func read(_ range: Range<Int>) -> [UInt8]? { Array(content[range]) }

    func append(_ bytes: [UInt8]) -> Bool {
        content += bytes
        return true
    }
}

@Suite struct ScratchTests {
    @Test func `a spool has no name in the directory, and keeps to its limit`() throws {
        let directory = try TemporaryDirectory()
        let disk = ScratchDirectory(directory.path)
        let spool = try #require(Spool(on: disk, codec: ObjectCodec(keys: nil)))
        let records: [[UInt8]] = [[1, 2], [], Array(repeating: 7, count: 5 << 20)]
        for record in records { #expect(spool.append(record, byteLimit: .max)) }
        let isEqual = try spool.indices.map { try spool.record(at: $0) } == records
        #expect(isEqual && !spool.append([1], byteLimit: spool.byteCount))
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path).isEmpty)
        #expect(ScratchDirectory(directory.path + "/absent").makeFile() == nil)
    }

    @Test func `a spool is encrypted like the archive, and its damage is not the archive's`() throws
    {
        let disk = OpenDisk()
        let spool = try #require(Spool(on: disk, codec: InvertingCodec()))
        let secret = Array("secret".utf8)
        #expect(spool.append(secret, byteLimit: .max))
        #expect(try spool.record(at: 0) == secret && disk.content.firstRange(of: secret) == nil)
        disk.content[24] ^= 1
        let error = #expect(throws: ArchiveError.self) { try spool.record(at: 0) }
        #expect(error?.isRetryable == true)
    }
}
