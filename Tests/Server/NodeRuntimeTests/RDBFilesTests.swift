import ClusterService
import EmberCluster
import Keyspace
import RESPAdapter
import RESPCodec
import Synchronization
import TestKit
import Testing

@testable import NodeRuntime

/// The files for Redis' tools must not take the space that the node needs for itself.
@Suite struct RDBFilesTests {
    private let folder: TemporaryDirectory
    private let disk: ScriptedDisk
    private let keyspace = NodeKeyspace(LockedPartitions(seed: HashSeed(low: 1, high: 2)))
    private let files: any KeyFiles

    init() throws {
        folder = try TemporaryDirectory()
        disk = ScriptedDisk(try FileDisk("node", in: folder))
        files = try RDBFiles(keyspace, on: disk, log: quietLog)
    }

    @Test func `no file is begun in the space that is kept for the log`() async throws {
        try await files.save()
        disk.leave(127 << 20)
        #expect(files.blocker == .noRoom)
        await #expect(throws: KeyFilesError.noRoom) { try await files.save() }
        await #expect(throws: KeyFilesError.noRoom) { _ = try await files.copy() }
        #expect(!files.status.hasSucceeded)
        disk.leave(200 << 20)
        try await files.save()
        #expect(try folder.names(in: "node") == ["dump.rdb"])
    }

    @Test func `a part of a primary's keys is not saved`() async throws {
        keyspace.beginLoading()
        #expect(files.blocker == .loading)
        await #expect(throws: KeyFilesError.loading) { try await files.save() }
        await #expect(throws: KeyFilesError.loading) { _ = try await files.copy() }
        keyspace.take(.replica)
        try await files.save()
    }

    /// The file gets its first piece within this value.
    private func setLargeValue() {
        let words = [Array("SET".utf8), Array("k".utf8), [UInt8](repeating: 1, count: 3 << 20)]
        withCommandFrame(words) { frame in
            var reply = ReplyWriter()
            let id = CommandTable.standard.resolve(frame, into: &reply)!
            keyspace.execute(KeyspaceCall(id, frame, slot: keySlot("k"), now: 0), into: &reply)
        }
    }

    @Test func `a flush during a save leaves no part of a value in the file`() async throws {
        let emptyByteCount = try await files.copy().byteCount
        setLargeValue()
        disk.beforeWrite.withLock { [keyspace] in $0 = { keyspace.removeAll() } }
        try await files.save()
        #expect(try folder.bytes(of: "node/dump.rdb").count == emptyByteCount)
    }

    @Test func `a save fails if a whole copy replaces the keys meanwhile`() async throws {
        setLargeValue()
        disk.beforeWrite.withLock { [keyspace] in
            $0 = {
                keyspace.beginLoading()
                keyspace.take(.replica)
            }
        }
        await #expect(throws: KeyFilesError.loading) { try await files.save() }
    }

    @Test func `a start removes the copies of a former process, and no other file`() async throws {
        let foreign = ["copy-1.rdb", "copy-of-prod.rdb"]
        for name in foreign { try folder.write([1], to: "node/\(name)") }
        let left = try await files.copy()
        #expect(try folder.names(in: "node").count == 3)
        _ = try RDBFiles(keyspace, on: disk, log: quietLog)
        #expect(try folder.names(in: "node") == foreign)
        #expect(try folder.bytes(of: "node/copy-1.rdb") == [1])
        withExtendedLifetime(left) {}
    }

    @Test func `a start leaves directories alone that only look like logs`() throws {
        _ = try DataDirectory(folder("data")).start()
        _ = try FileDisk("data/log-2024", in: folder)
        try folder.write([1], to: "data/log-2024/notes")
        _ = try DataDirectory(folder("data")).start()
        #expect(try folder.names(in: "data/log-2024") == ["notes"])
    }

    @Test func `few readers at a time have a copy, which goes with them`() async throws {
        var copies: [any KeyFile] = []
        for _ in 0..<4 { copies.append(try await files.copy()) }
        await #expect(throws: KeyFilesError.tooManyCopies(4)) { _ = try await files.copy() }
        copies.removeLast()
        copies.append(try await files.copy())
        copies = []
        #expect(try folder.names(in: "node") == [])
    }
}
