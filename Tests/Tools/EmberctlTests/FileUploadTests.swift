import APIDocuments
import EmberCluster
import Foundation
import RDBFormat
import Testing

@testable import emberctl

final class FileUploadTests {
    private let folder = FileManager.default.temporaryDirectory.path + "/upload-\(UUID())"

    init() throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    /// An RDB file with a string of so many bytes under each name.
    private func rdb(_ names: String..., size: Int = 1, database: Int = 0) throws -> [UInt8] {
        var file = RDBFile(now: 1)
        file.append(RDBFile.selection(of: try #require(Database(database))))
        for name in names {
            var record = [RDBType.string.rawValue]
            Array(name.utf8).withUnsafeBytes { RDBString.append($0, to: &record) }
            RDBString.appendLength(size, to: &record)
            var pattern = Array(UInt8.zero..<251)
            while pattern.count < size { pattern += pattern }
            file.append(record + pattern.prefix(size))
        }
        return file.finish()
    }

    private func upload(_ contents: [UInt8]..., databaseCount: Int? = nil) throws -> FileUpload {
        let files = try contents.enumerated().map { number, bytes in
            try Data(bytes).write(to: URL(fileURLWithPath: "\(folder)/\(number)"))
            return try LocalRDBFile("\(folder)/\(number)")
        }
        return try FileUpload(verifying: files, databaseCount: databaseCount)
    }

    @Test func `pieces cross the ends of files, and lack what follows the RDB data`() throws {
        let files = [try rdb("a", size: 2_500_000), try rdb(), try rdb("b", size: 2_000_000)]
        let mark = Array(String(repeating: "0a", count: 20).utf8)
        let upload = try upload(files[0] + mark, files[1] + Array("*1\r\n".utf8), files[2])
        #expect(upload.parts.map { $0.leftOut.map(\.kind) } == [[], [.appendedBytes(4)], []])
        let all = files.reduce([], +)
        let border = files[0].count
        #expect(upload.document.byte_count == all.count && upload.document.key_count == 2)
        for offset in [3_000_000, 0, 17, border, border - 1, all.count - 1, border + 5] {
            let expected = Array(all[offset...].prefix(UploadDocument.pieceByteLimit))
            let isSame = try upload.piece(at: offset) == expected
            #expect(isSame, "at \(offset)")
        }
    }

    @Test func `only the same bytes give an upload the same name`() throws {
        let name = try upload(rdb("a")).document.name
        #expect(try upload(rdb("a")).document.name == name)
        #expect(try upload(rdb("b")).document.name != name)
    }

    @Test func `a key is a duplicate only under the same name in the same database`() throws {
        #expect(try upload(rdb("{t}a"), rdb("{t}b")).findDuplicate() == nil)
        let apart = try upload(rdb("a"), rdb("a", database: 1), databaseCount: 2)
        #expect(try apart.findDuplicate() == nil)
        let found = try #require(try upload(rdb("a"), rdb("b"), rdb("c", "b")).findDuplicate())
        #expect(found.name == Array("b".utf8))
        #expect(found.paths == (folder + "/1", folder + "/2"))
    }

    @Test func `a file that is cut anywhere is refused`() throws {
        let file = try rdb("a")
        for count in file.indices {
            let error = #expect(throws: CommandError.self) { try upload(Array(file[..<count])) }
            #expect(error?.message.contains("is truncated") == true, "after \(count) bytes")
        }
    }

    @Test func `a damaged value is found although the checksum is right`() throws {
        var file = RDBFile(now: 1)
        // A set that has the same member twice.
        file.append([RDBType.set.rawValue, 1, 0x6B, 2, 1, 0x61, 1, 0x61])
        let bytes = file.finish()
        let error = #expect(throws: CommandError.self) { try upload(bytes) }
        #expect(error?.message.contains("the value of the key 'k' is damaged") == true)
    }

    @Test func `a file may be replaced during the upload, but not changed`() throws {
        let file = try rdb("a")
        let replaced = try upload(file)
        try Data([1]).write(to: URL(fileURLWithPath: folder + "/0"), options: .atomic)
        #expect(try replaced.piece(at: 0) == file)
        let changed = try upload(file)
        try Data(file + [10]).write(to: URL(fileURLWithPath: folder + "/0"))
        #expect(throws: CommandError.self) { try changed.piece(at: 0) }
    }
}
