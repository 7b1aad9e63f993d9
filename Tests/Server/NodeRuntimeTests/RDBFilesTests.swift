import ClusterService
import DurableLog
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
        let dump = DumpFile(on: disk, boot: 1, log: quietLog) { _ in }
        files = try RDBFiles(keyspace, on: disk, dump, log: quietLog)
    }

    /// The files as a later process on the same directory has them.
    private func restart(
        boot: UInt64, report: @escaping @Sendable (HostCondition) -> Void = { _ in }
    ) throws -> any KeyFiles {
        let dump = DumpFile(on: disk, boot: boot, log: quietLog, report: report)
        return try RDBFiles(keyspace, on: disk, dump, log: quietLog)
    }

    /// A file of this release or of an earlier one, which this node has not written.
    private var emberFile: [UInt8] {
        var bytes = Array("REDIS0010".utf8) + [0xFA, 10]
        bytes += Array("redis-bits".utf8) + [0xC0, 64, 0xFE, 0, 0xFF]
        return bytes + [1, 2, 3, 4, 5, 6, 7, 8]
    }

    @Test func `a foreign dump is reported and never replaced`() async throws {
        let redis = Array("REDIS0011\u{FA}redis-ver and more".utf8)
        let reports = Mutex<[Bool]>([])
        let files = try restart(boot: 2) { report in reports.withLock { $0.append(report.isWell) } }
        for foreign in [redis, emberFile, []] {
            try await files.save()
            files.checkDump()
            try folder.write(foreign, to: "node/dump.rdb")
            files.checkDump()
            files.checkDump()
            let blocker = try #require(files.blocker)
            #expect("\(blocker)".contains("emberctl import --file"))
            await #expect(throws: blocker) { try await files.save() }
            _ = try await files.copy()
            #expect(try folder.bytes(of: "node/dump.rdb") == foreign)
            try disk.remove("dump.rdb")
        }
        #expect(reports.withLock { $0 } == [false, true, false, true, false])
    }

    @Test func `a dump that arrives during a save is kept`() async throws {
        disk.beforeWrite.withLock { [folder] in
            $0 = { try? folder.write([1, 2, 3], to: "node/dump.rdb") }
        }
        await #expect(throws: KeyFilesError.self) { try await files.save() }
        #expect(try folder.bytes(of: "node/dump.rdb") == [1, 2, 3])
        #expect(try folder.names(in: "node") == [".ember-dump", "dump.rdb"])
    }

    @Test func `a node knows its own dump after a restart, and that of an earlier release`()
        async throws
    {
        try await files.save()
        #expect(try restart(boot: 2).blocker == nil)
        try folder.write(emberFile, to: "node/dump.rdb")
        #expect(try restart(boot: 3).blocker != nil)
        // An earlier release has run as boot 4, after a downgrade.
        #expect(try restart(boot: 5).blocker == nil)
        // Only earlier releases have run so far.
        try disk.remove(".ember-dump")
        #expect(try restart(boot: 6).blocker == nil)
        try await restart(boot: 7).save()
        // A new node has written nothing.
        try disk.remove(".ember-dump")
        #expect(try restart(boot: 1).blocker != nil)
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
        #expect(try folder.names(in: "node") == [".ember-dump", "dump.rdb"])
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
        #expect(try folder.names(in: "node").count == 4)
        _ = try restart(boot: 2)
        #expect(try folder.names(in: "node") == [".ember-dump"] + foreign)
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
        #expect(try folder.names(in: "node") == [".ember-dump"])
    }
}
