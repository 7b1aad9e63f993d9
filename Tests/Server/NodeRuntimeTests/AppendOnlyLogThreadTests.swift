import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Foundation
import KeyStorage
import Keyspace
import NodeDriver
import RESPAdapter
import RESPCodec
import ShardReplication
import Synchronization
import TestKit
import Testing
import WireCodec

@testable import NodeRuntime

/// The keys of a node on a real disk, without the node around them.
@Suite struct AppendOnlyLogThreadTests {
    private static let segmentByteLimit = 50_000

    private struct Store {
        let keyspace = NodeKeyspace(LockedPartitions(seed: HashSeed(low: 1, high: 2)))
        let replication: ReplicationService<LockedPartitions>
        let keyDisk: any KeyPersistence
        let progress = EffectProgress()

        /// Small files, so that they are soon worth replacing.
        private static var settings: AppendOnlyLogSettings {
            var settings = AppendOnlyLogSettings()
            settings.segmentByteLimit = segmentByteLimit
            settings.baseByteLimit = 200_000
            settings.checkInterval = 1
            return settings
        }

        init(
            in directory: DataDirectory, _ flushing: PersistenceStatus.Flushing = .everysec
        ) async throws {
            replication = ReplicationService(
                keyspace, backlogByteLimit: 1 << 20, effects: progress, log: quietLog)
            keyDisk = try replication.keep(in: directory, flushing, Self.settings)
            await isLoaded()
        }

        init(on disk: ScriptedDisk, _ flushing: PersistenceStatus.Flushing) async throws {
            replication = ReplicationService(
                keyspace, backlogByteLimit: 1 << 20, effects: progress, log: quietLog)
            keyDisk = replication.keep(on: disk, at: .unknown, flushing, Self.settings)
            await isLoaded()
        }

        private func isLoaded() async {
            await withCheckedContinuation { continuation in
                replication.whenLoaded { continuation.resume() }
            }
        }

        /// What this node may acknowledge as a replica.
        var kept: UInt64 { replication.keyDisk.withLock { $0?.kept ?? 0 } }

        /// The log has made this node a primary without replicas.
        func lead(
            as boot: Boot, report: @escaping @Sendable (DataReport) -> Void = { _ in }
        ) async throws {
            let shard = ShardID(high: 1, middle: 2, low: 3)
            replication.start(
                as: NodeID(high: 1, middle: 1, low: 1), boot: boot,
                control: DataControl(plan: { $2(nil) }, propose: { _, _ in }, report: report))
            let assignment = ReplicationAssignment(
                .primary(isFollowed: false), of: shard, since: boot.epoch, as: boot)
            replication.send(.follow(MemberAssignment(assignment)))
            try await eventually(
                "the store serves", holds: { send("GET", "a").first != "-" })
        }

        @discardableResult
        func send(_ words: String...) -> String {
            var reply = ReplyWriter()
            withCommandFrame(words.map { Array($0.utf8) }) { frame in
                guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
                keyspace.execute(
                    KeyspaceCall(id, frame, slot: keySlot(words[1]), now: 0), into: &reply)
            }
            return String(decoding: reply.bytes, as: UTF8.self)
        }
    }

    @Test(arguments: [false, true])
    func `a missing keys directory is damage, unless persistence was off`(wasOff: Bool) async throws
    {
        let folder = try TemporaryDirectory()
        let directory = try DataDirectory(folder("node"))
        let first = try await Store(in: directory)
        #expect(!first.keyDisk.isDamaged)
        try await first.lead(as: Boot(epoch: 1, nonce: 1))
        await first.replication.stop()
        if wasOff {
            _ = try directory.putKeysAside(before: Boot(epoch: 2, nonce: 1))
        } else {
            try FileManager.default.removeItem(atPath: folder("node/keys"))
        }
        let second = try await Store(in: directory)
        #expect(second.keyDisk.isDamaged != wasOff)
        await second.replication.stop()
    }

    @Test func `a dangling link to the keys directory is explained`() throws {
        let folder = try TemporaryDirectory()
        let directory = try DataDirectory(folder("node"))
        try FileManager.default.createSymbolicLink(
            atPath: folder("node/keys"), withDestinationPath: folder("volume"))
        let error = #expect(throws: DataDirectoryError.self) { _ = try directory.openKeys() }
        #expect(error?.description.hasPrefix(folder("node/keys") + " is a symbolic link") == true)
    }

    /// Their connections would be closed when another node is the primary.
    @Test func `a handover waits for replies that wait for the disk`() async throws {
        let folder = try TemporaryDirectory()
        let store = try await Store(in: try DataDirectory(folder("node")), .always)
        let reports = Mutex<[StreamReport]>([])
        try await store.lead(as: Boot(epoch: 1, nonce: 1)) {
            if case .paused(_, let report) = $0 { reports.withLock { $0.append(report) } }
        }
        store.send("SET", "a", "1")
        store.progress.noteWaiting(1)
        let request = QuiesceRequest(shard: ShardID(high: 1, middle: 2, low: 3), primarySince: 1)
        store.replication.send(.pause(PauseRequest(request, as: DataPauseID(rawValue: 1))))
        try await eventually("replies need no lease") { store.progress.marks.handedOver > 0 }
        #expect(reports.withLock { $0.isEmpty })
        store.progress.noteWaiting(-1)
        try await eventually("it reports its offset") { reports.withLock { !$0.isEmpty } }
        let offset = reports.withLock { $0.first?.position?.offset }
        #expect(offset == store.progress.writtenOffset)
        store.replication.send(.resume)
        try await eventually("replies need a lease again") { store.progress.marks.handedOver == 0 }
        await store.replication.stop()
    }

    @Test func `files that hold mostly old values are replaced, and no key is lost`()
        async throws
    {
        let folder = try TemporaryDirectory()
        let directory = try DataDirectory(folder("node"))
        let store = try await Store(in: directory)
        try await store.lead(as: Boot(epoch: 1, nonce: 1))
        let value = String(repeating: "x", count: 10_000)
        // Twenty megabytes are written, and half of one is left.
        for round in 0..<2_000 {
            store.send("SET", "key\(round % 50)", "\(round)\(value)")
            store.keyDisk.commit()
        }
        // A base includes the writes that arrive meanwhile, so it may stay up to this size.
        let limit = 4 * store.keyspace.copyByteCount + Self.segmentByteLimit
        try #require(limit < 10_000_000)
        try await eventually("a base has replaced the old files") {
            let status = store.keyDisk.status
            return status.byteCount < limit && !status.isBaseUnderWay
        }
        store.send("SET", "last", "1")
        await store.replication.stop()

        let next = try await Store(in: directory)
        try await next.lead(as: Boot(epoch: 2, nonce: 2))
        #expect(next.keyspace.storedKeyCount() == 51)
        #expect(next.send("GET", "key49").hasPrefix("$10004\r\n1999x"))
        await next.replication.stop()
    }

    @Test func `a small log is rewritten on request`() async throws {
        let folder = try TemporaryDirectory()
        let store = try await Store(in: try DataDirectory(folder("node")))
        try await store.lead(as: Boot(epoch: 1, nonce: 1))
        for _ in 0..<10 { store.send("SET", "key", String(repeating: "x", count: 10_000)) }
        store.keyDisk.commit()
        try #require(store.keyDisk.status.byteCount > 100_000)
        try store.keyDisk.requestBase()
        try await eventually("a base has replaced the old files") {
            let status = store.keyDisk.status
            return status.byteCount < 20_000 && !status.isBaseUnderWay
        }
        await store.replication.stop()
    }

    @Test func `an effect is safe when the disk has it`() async throws {
        let folder = try TemporaryDirectory()
        let disk = ScriptedDisk(try FileDisk("keys", in: folder))
        let store = try await Store(on: disk, .always)
        try await store.lead(as: Boot(epoch: 1, nonce: 1))
        disk.flushing.withLock { _ in
            store.send("SET", "a", "1")
            store.keyDisk.commit()
            #expect(store.progress.safeOffset < store.progress.writtenOffset)
        }
        try await eventually("the disk has it") {
            store.progress.safeOffset >= store.progress.writtenOffset
        }
        await store.replication.stop()
    }

    @Test func `no write waits for the flush of the checkpoint`() async throws {
        let folder = try TemporaryDirectory()
        let disk = ScriptedDisk(try FileDisk("keys", in: folder))
        let store = try await Store(on: disk, .always)
        try await store.lead(as: Boot(epoch: 1, nonce: 1))
        func write(until isDone: () -> Bool) -> Bool {
            let end = ContinuousClock.now.advanced(by: .seconds(60))
            while !isDone(), ContinuousClock.now < end {
                store.send("SET", "a", "1")
                store.keyDisk.commit()
                Thread.sleep(forTimeInterval: 0.01)
            }
            return isDone()
        }
        disk.flushingCheckpoint.withLock { _ in
            let isHeld = write { disk.waitingCheckpointCount.load(ordering: .acquiring) > 0 }
            let offset = store.progress.writtenOffset
            let isSafe = write { store.progress.safeOffset > offset }
            #expect(isHeld && isSafe)
        }
        await store.replication.stop()
    }

    @Test(arguments: PersistenceStatus.Flushing.allCases)
    func `with always, nothing is kept before the disk has it`(
        flushing: PersistenceStatus.Flushing
    ) async throws {
        let folder = try TemporaryDirectory()
        let disk = ScriptedDisk(try FileDisk("keys", in: folder))
        let store = try await Store(on: disk, flushing)
        try await store.lead(as: Boot(epoch: 1, nonce: 1))
        store.send("SET", "a", "1")
        store.keyDisk.commit()
        try await eventually("everything is kept") {
            store.kept == store.replication.backlog.journaled
        }
        let before = store.kept
        disk.flushing.withLock { _ in
            store.send("SET", "a", "2")
            store.keyDisk.commit()
            #expect((store.kept == before) == (flushing == .always))
            // Other threads take the writer for a moment, and that counts as writing.
            let end = ContinuousClock.now.advanced(by: .seconds(60))
            var isAsExpected = false
            while !isAsExpected, ContinuousClock.now < end {
                Thread.sleep(forTimeInterval: 0.001)
                isAsExpected =
                    disk.waitingFlushCount.load(ordering: .acquiring) > 0
                    && (store.replication.writingSince != nil) == (flushing == .always)
                    && store.replication.diskActivity.flushingSince != nil
            }
            #expect(isAsExpected, "clients wait for a flush with always only")
        }
        try await eventually("everything is kept, and nobody waits") {
            store.kept == store.replication.backlog.journaled
                && store.replication.writingSince == nil
        }
        await store.replication.stop()
    }

    @Test func `files are not written anew without room`() async throws {
        let folder = try TemporaryDirectory()
        let disk = ScriptedDisk(try FileDisk("keys", in: folder))
        // A little more than the Raft log keeps.
        disk.leave(68 << 20 + 450_000)
        let store = try await Store(on: disk, .everysec)
        try await store.lead(as: Boot(epoch: 1, nonce: 1))
        let value = String(repeating: "x", count: 1_000)
        for round in 0..<400 { store.send("SET", "key\(round % 200)", "\(round)\(value)") }
        #expect(store.keyDisk.commit())
        let count = disk.checkCount.load(ordering: .relaxed)
        try await eventually("it measures again") {
            disk.checkCount.load(ordering: .relaxed) >= count + 2
        }
        #expect(store.progress.refusesWrites)
        #expect(!store.keyDisk.status.isBaseUnderWay)
        #expect(store.keyDisk.status.byteCount > 400_000)
        disk.leave(nil)
        try await eventually("a base has replaced the old files") {
            store.keyDisk.status.byteCount < 300_000 && !store.progress.refusesWrites
        }
        #expect(await store.replication.stop() == 0)
    }

    @Test func `a commit and a stop say that the disk has not taken a write`() async throws {
        let folder = try TemporaryDirectory()
        let disk = ScriptedDisk(try FileDisk("keys", in: folder))
        let store = try await Store(on: disk, .everysec)
        try await store.lead(as: Boot(epoch: 1, nonce: 1))
        disk.leave(10 << 20)
        store.send("SET", "a", "1")
        #expect(!store.keyDisk.commit())
        #expect(store.progress.diskAdmission == .stalled)
        #expect(await store.replication.stop() > 0)
    }
}
