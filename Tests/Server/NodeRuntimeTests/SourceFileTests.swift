import DurableLog
import Glibc
import KeyImport
import TestKit
import Testing

@testable import NodeRuntime

/// Operators replace files in the data directory while the node runs.
@Suite struct SourceFileTests {
    private let folder: TemporaryDirectory
    private let node: FileDisk
    private let other: FileDisk

    init() throws {
        folder = try TemporaryDirectory()
        other = try FileDisk("node", in: folder)
        node = FileDisk(descriptor: dup(other.descriptor), isShared: true)
    }

    private func publish(_ bytes: [UInt8], on disk: FileDisk) throws {
        try disk.create("new")
        try disk.write(bytes, to: "new", at: 0)
        try disk.rename("new", to: "dump.rdb")
    }

    @Test func `a name means the file that has it now`() throws {
        try publish([1], on: node)
        #expect(try node.read("dump.rdb", from: 0, count: 9) == [1])
        try publish([2, 2], on: other)
        #expect(try node.read("dump.rdb", from: 0, count: 9) == [2, 2])
        #expect(try SourceFile("dump.rdb", on: node).piece(at: 0) == [2, 2])
    }

    @Test func `an import keeps its file when that is replaced, and fails when it is changed`()
        throws
    {
        try publish([1], on: other)
        let first = try SourceFile("dump.rdb", on: node)
        try publish([2], on: other)
        #expect(try first.piece(at: 0) == [1])
        let second = try SourceFile("dump.rdb", on: node)
        try other.write([3], to: "dump.rdb", at: 1)
        #expect(throws: ImportError.self) { try second.piece(at: 0) }
    }

    @Test(arguments: ["", ".", "..", "../node", "dump.rdb\0x", "missing"])
    func `only a plain file of the directory is a source`(name: String) throws {
        try publish([1], on: other)
        #expect(throws: ImportError.noFile(name)) { try SourceFile(name, on: node) }
    }
}
