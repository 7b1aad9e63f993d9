import ClusterService
import DataPath
import EmberCluster
import KeyStorage
import RESPAdapter
import RESPCodec
import ShardReplication
import Synchronization
import TestKit
import Testing

@testable import Keyspace
@testable import NodeRuntime

/// Several threads make the same store of a log as one.
@Suite struct RecoveryTests {
    private typealias Store = ReplicatedStore<LockedPartitions, GuardedBacklog>

    private static func store() -> Store {
        ReplicatedStore(
            keyspace: NodeKeyspace(LockedPartitions(seed: HashSeed(low: 1, high: 2))),
            log: GuardedBacklog(byteLimit: 1 << 20, effects: EffectProgress()))
    }

    /// A primary, and the files of its keys.
    private struct Writer {
        let store = RecoveryTests.store()
        private var log: AppendOnlyLog<FileDisk>

        init(to disk: FileDisk) throws {
            log = try AppendOnlyLog.recover(on: disk, settings: settings, into: .ignoring).log
            store.endRecovery()
            let shard = ShardID(high: 1, middle: 2, low: 3)
            store.lead(
                History(shard: shard, since: 1, boot: Boot(epoch: 1, nonce: 1)), isFollowed: false)
        }

        /// Writes a record.
        mutating func commit() throws {
            var batch = StoreJournal.Batch()
            store.log.withBacklog { $0.journal?.take(&batch, end: $0.end) }
            try log.write(batch)
        }

        /// - Parameter slot: That of all keys; nil for several slots.
        func send(in slot: HashSlot? = nil, of database: Database? = nil, _ commands: [String]...) {
            store.keyspace.withUnit(slot.map { .slot($0) } ?? .allSlots) { unit in
                for words in commands {
                    withCommandFrame(words.map { Array($0.utf8) }) { frame in
                        var reply = ReplyWriter()
                        let command = CommandTable.standard.resolve(frame, into: &reply)!
                        let slot =
                            command.isKeyed
                            ? keySlot(Array(words[1].utf8), in: database) : HashSlot(0)!
                        unit.execute(
                            KeyspaceCall(command, frame, slot: slot, in: database, now: 0),
                            into: &reply)
                    }
                }
            }
        }

        /// Journals a unit that the store has not executed.
        func forge(_ effect: String, in slot: HashSlot) {
            let head = EffectHead(.commands, slot: slot, bodyByteCount: effect.utf8.count)
            let unit = withUnsafeBytes(of: head.word) { Array($0) } + Array(effect.utf8)
            unit.withUnsafeBytes { unit in _ = store.log.withBacklog { $0.append(unit) } }
        }

        /// Many small values whose order matters.
        mutating func fill(_ count: Int, using generator: inout SplitMix64) throws {
            for number in 0..<count {
                let key = "key\(Int.random(in: 0..<300, using: &generator))"
                let value = String(
                    repeating: "\(number),", count: Int.random(in: 0..<800, using: &generator))
                switch Int.random(in: 0..<8, using: &generator) {
                case 0: send(in: keySlot(key), ["DEL", key])
                case 1: send(in: keySlot(key), ["SET", key, value], ["APPEND", key, "x"])
                default: send(in: keySlot(key), ["APPEND", key, value])
                }
                if Int.random(in: 0..<10, using: &generator) == 0 { try commit() }
            }
            try commit()
        }
    }

    /// A file has several batches for each worker.
    private static var settings: AppendOnlyLogSettings {
        var settings = AppendOnlyLogSettings()
        settings.segmentByteLimit = 4 << 20
        return settings
    }

    private func recover(
        from disk: FileDisk, skip: ((SkippedEffects) -> Void)? = nil
    ) throws(AppendOnlyLogError) -> Store {
        let store = Self.store()
        store.keyspace.takeRecovered(in: nil)
        _ = try store.recover(from: disk, Self.settings, skip: skip, isEnded: { false })
        return store
    }

    private func recoverAlone(from disk: FileDisk) throws(AppendOnlyLogError) -> Store {
        let store = Self.store()
        store.keyspace.takeRecovered(in: nil)
        _ = try AppendOnlyLog.recover(
            on: disk, settings: Self.settings, into: AppendOnlyLogSink(store))
        return store
    }

    /// Slots whose keys or generation are not the same.
    private func differences(_ one: Store, _ other: Store) -> [Int] {
        (0..<HashSlot.count).filter { content(of: $0, in: one) != content(of: $0, in: other) }
    }

    /// All keys as a replica would get them.
    private func content(of slot: Int, in store: Store) -> [UInt8] {
        var copy: [UInt8] = []
        var cursor = SlotCursor()
        while !cursor.isAtEnd {
            _ = store.keyspace.copyKeys(
                of: HashSlot(slot)!, from: &cursor, byteLimit: .max, withGeneration: true,
                into: &copy)
        }
        return copy
    }

    @Test func `effects of all kinds take their turn`() throws {
        let folder = try TemporaryDirectory()
        let disk = try FileDisk("keys", in: folder)
        var writer = try Writer(to: disk)
        var generator = SplitMix64(seed: 1)
        try writer.fill(3_000, using: &generator)
        writer.send(["FLUSHALL"])
        try writer.fill(3_000, using: &generator)
        writer.send(["SET", "key1", "1"], ["APPEND", "key2", "2"], ["APPEND", "key1", "3"])
        writer.send(in: keySlot("key3"), ["SET", "key3", String(repeating: "x", count: 1 << 20)])
        writer.send(in: keySlot("key3"), ["APPEND", "key3", "y"])
        for (key, isEmptied) in [("key4", true), ("key5", false)] {
            let keyspace = writer.store.keyspace
            let slot = keySlot(key)
            keyspace.partitions.withPartition(keyspace.layout.partition(of: slot)) {
                $0.apply(generation: 7, of: slot, isEmptied: isEmptied)
            }
        }
        try writer.fill(3_000, using: &generator)
        #expect(try disk.list().count > 3)

        let alone = try recoverAlone(from: disk)
        #expect(differences(alone, writer.store) == [])
        let store = try recover(from: disk)
        #expect(differences(alone, store) == [])
        #expect(store.position == alone.position)
    }

    @Test func `so do the effects on databases`() throws {
        let folder = try TemporaryDirectory()
        let disk = try FileDisk("keys", in: folder)
        var writer = try Writer(to: disk)
        writer.store.keyspace.follow(.everySlot(in: .databases), at: .zero)
        for number in 0..<600 {
            let database = Database(number % 20)!
            let append = ["APPEND", "key", "\(number),"]
            switch number {
            case 100: writer.send(of: database, append, ["FLUSHALL"], append)
            case _ where number % 47 == 0: writer.send(of: database, ["FLUSHDB"], append)
            default: writer.send(in: database.slot, of: database, append)
            }
        }
        try writer.commit()
        let store = try recover(from: disk)
        #expect(store.keyspace.storedKeyCount() == 20 && differences(store, writer.store) == [])
    }

    @Test(arguments: ["*2\r\n$4\r\nINCR\r\n$4\r\ntext\r\n", "*2\r\n$4\r\nINCR\r\n", "?"])
    func `an effect that cannot be executed ends the recovery, and its file is named`(
        effect: String
    ) throws {
        let folder = try TemporaryDirectory()
        let disk = try FileDisk("keys", in: folder)
        var writer = try Writer(to: disk)
        var generator = SplitMix64(seed: 2)
        writer.send(in: keySlot("text"), ["SET", "text", "a"])
        try writer.fill(4_000, using: &generator)
        writer.forge(effect, in: keySlot("text"))
        try writer.fill(4_000, using: &generator)

        let alone = #expect(throws: AppendOnlyLogError.self) { _ = try recoverAlone(from: disk) }
        guard case .contradictory(let file, let offset, let why) = alone else {
            Issue.record("\(String(describing: alone))")
            return
        }
        #expect(try [disk.list().first, disk.list().last].contains(file) == false)
        let error = #expect(throws: AppendOnlyLogError.self) { _ = try recover(from: disk) }
        guard case .contradictory(file, let faultOffset, why) = error else {
            Issue.record("\(String(describing: error)), and not \(String(describing: alone))")
            return
        }
        #expect(faultOffset >= offset)
    }

    /// The slots of the keys `b`, `c` and `a` are in this order. The effect comes when the base has
    /// copied `b` and `c`, or after its end.
    @Test(arguments: [("a", false, false), ("b", false, true), ("a", true, true)])
    func `an effect may fail only on a slot that the base has not reached`(
        key: String, isAfterBase: Bool, isFault: Bool
    ) throws {
        let folder = try TemporaryDirectory()
        let disk = try FileDisk("keys", in: folder)
        var writer = try Writer(to: disk)
        for key in ["a", "b", "c"] { writer.send(in: keySlot(key), ["RPUSH", key, "1"]) }
        let failing = "*4\r\n$4\r\nLSET\r\n$1\r\n\(key)\r\n$1\r\n9\r\n$1\r\nx\r\n"
        #expect(writer.store.beginBase())
        for _ in 0..<10_000 { _ = writer.store.copyNext(byteLimit: 1_000) }
        if !isAfterBase { writer.forge(failing, in: keySlot(key)) }
        for _ in 0..<10_000 { _ = writer.store.copyNext(byteLimit: 1_000) }
        if isAfterBase { writer.forge(failing, in: keySlot(key)) }
        try writer.commit()

        if isFault {
            let error = #expect(throws: AppendOnlyLogError.self) { _ = try recover(from: disk) }
            #expect(error?.description.contains("index out of range") == true)
        }
        var skipped: [String] = []
        let store = try recover(from: disk) { skipped = $0.descriptions }
        #expect(store.keyspace.storedKeyCount() == 3)
        let description = "lset in slot \(keySlot(key)): ERR index out of range"
        #expect(skipped == (isFault ? [description] : []))
    }

    @Test func `a repair also skips a failing effect when the files are read again`() async throws {
        let folder = try TemporaryDirectory()
        let disk = try FileDisk("keys", in: folder)
        var writer = try Writer(to: disk)
        writer.send(in: keySlot("a"), ["SET", "a", "1"])
        writer.forge("*2\r\n$4\r\nLPOP\r\n$1\r\na\r\n", in: keySlot("a"))
        try writer.commit()

        let keyspace = NodeKeyspace(LockedPartitions(seed: HashSeed(low: 1, high: 2)))
        let replication = ReplicationService(
            keyspace, backlogByteLimit: 1 << 20, effects: EffectProgress(), log: quietLog)
        _ = replication.keep(on: disk, at: .unknown, .everysec, Self.settings, acceptsLoss: true)
        await withCheckedContinuation { continuation in
            replication.whenLoaded {
                replication.keyDisk.withLock { $0 }?.reload()
                continuation.resume()
            }
        }
        #expect(keyspace.storedKeyCount() == 1)
        _ = await replication.stop()
    }

    @Test func `a recovery that nobody needs ends`() throws {
        let folder = try TemporaryDirectory()
        let disk = try FileDisk("keys", in: folder)
        var writer = try Writer(to: disk)
        var generator = SplitMix64(seed: 3)
        try writer.fill(1_000, using: &generator)
        var count = 0
        #expect(throws: AppendOnlyLogError.self) {
            _ = try Self.store().recover(
                from: disk, Self.settings,
                isEnded: {
                    count += 1
                    return count == 50
                })
        }
        #expect(count == 50)
    }
}
