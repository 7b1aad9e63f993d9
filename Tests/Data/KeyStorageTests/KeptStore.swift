import DurableLog
import EmberCluster
import KeyStorage
import Keyspace
import RESPCodec
import ShardReplication
@testable import Simulator
import TestKit

/// A store whose journal goes to a simulated disk, as one process has them.
final class KeptStore: AppendOnlyLogHost, FlushControl {
    /// The disk has failed, or does not take the journal.
    struct Failure: Error {
        let message: String
    }

    static let shard = ShardID(high: 1, middle: 2, low: 3)
    /// Slots of all keys that ``write(using:)`` uses.
    static let slots = (0..<3).map { keySlot("t\($0)") }

    let volume: SimVolume
    let store: ReplicatedStore<UnguardedPartitions, UnguardedBacklog>
    let repair: String?
    private(set) var writer: AppendOnlyLogWriter<SimDisk>
    private(set) var failure: String?
    /// The one that the client has selected; nil in the keyspace `slots`.
    var database: Database?
    private let signature: JournalWriter
    private let now: Int64 = 1_700_000_000_000

    /// Small segments and bases, so that a short run has many.
    static var settings: AppendOnlyLogSettings {
        var settings = AppendOnlyLogSettings()
        settings.segmentByteLimit = 2_000
        settings.baseByteLimit = 5_000
        settings.preparedByteLimit = 2_048
        settings.pageByteCount = 512
        return settings
    }

    /// Recovers what the volume has.
    ///
    /// - Parameters:
    ///   - place: Another one for another kernel.
    ///   - flushesFirst: Whether effects are acknowledged only when they are flushed.
    init(
        _ volume: SimVolume, at place: BootPlace = BootPlace(rawValue: 1),
        flushesFirst: Bool = false, acceptsLoss: Bool = false, backlogByteLimit: Int = 1_000
    ) throws(AppendOnlyLogError) {
        self.volume = volume
        let partitions = UnguardedPartitions(
            partitionCount: 2, seed: HashSeed(low: 1, high: UInt64(volume.operationCount)))
        let store = ReplicatedStore(
            keyspace: EmbeddedKeyspace(partitions),
            log: UnguardedBacklog(byteLimit: backlogByteLimit))
        signature = JournalWriter(place: place, flushesFirst: flushesFirst)
        let recovered = try Self.recover(store, from: volume.root, as: signature, acceptsLoss)
        self.store = store
        writer = AppendOnlyLogWriter(
            recovered.log, at: store.offset, on: volume.root, flushesFirst: flushesFirst,
            Self.settings)
        repair = recovered.repair
        store.disk = self
    }

    private static func recover(
        _ store: ReplicatedStore<UnguardedPartitions, UnguardedBacklog>, from disk: SimDisk,
        as signature: JournalWriter, _ acceptsLoss: Bool
    ) throws(AppendOnlyLogError) -> RecoveredAppendOnlyLog<SimDisk> {
        let recovered = try AppendOnlyLog.recover(
            on: disk, settings: settings, acceptsLoss: acceptsLoss, into: AppendOnlyLogSink(store))
        store.endRecovery(as: signature, lacking: recovered.loss, acceptsLoss: acceptsLoss)
        return recovered
    }

    func lead(since: Revision, isFollowed: Bool = false) {
        store.boot = Boot(epoch: since, nonce: 1)
        store.lead(
            History(shard: Self.shard, since: since, boot: store.boot), isFollowed: isFollowed)
    }

    /// The node's cluster has this keyspace. Call it before ``lead(since:isFollowed:)``.
    func use(_ keyspace: KeyspaceKind) {
        store.keyspaceKind = keyspace
        database = keyspace.firstDatabase
        if keyspace == .databases { store.keyspace.follow(.everySlot(in: keyspace), at: .zero) }
    }

    /// The node's cluster has this feature level.
    func use(_ level: FeatureLevel) { journal.withBacklog { $0.level = level } }

    // MARK: The disk

    var disk: SimDisk { volume.root }
    var journal: UnguardedBacklog { store.log }
    var keyByteCount: Int { store.keyspace.copyByteCount }
    var log: AppendOnlyLog<SimDisk> { writer.log }
    var kept: UInt64 { writer.state.kept }
    var flushed: UInt64 { writer.state.flushed }
    var admission: DiskAdmission { writer.state.admission }
    var mayRewrite: Bool { writer.state.mayRewrite }

    func saveOrphans(hasRoom: (Int) -> Bool, write: ([UInt8], UInt64) -> Bool) {
        store.keyspace.saveOrphans(hasRoom: hasRoom, write: write)
    }

    func withWriter<Result: Sendable>(_ body: (inout AppendOnlyLogWriter<SimDisk>) -> Result)
        -> Result
    {
        body(&writer)
    }

    func publish(_ state: KeyDiskState, after old: KeyDiskState) {}
    func scheduleFlush() {}
    func scheduleCheckpointFlush() { flushCheckpoint() }
    func didSetAside(_ id: SetAsideID) {}
    func fail(_ message: String) { failure = message }

    func reload() {
        reload { () throws(AppendOnlyLogError) in
            store.beginRecovery()
            return try Self.recover(store, from: disk, as: signature, false).log
        }
    }

    /// Hands everything to the kernel.
    func commit() throws(Failure) {
        guard failure == nil, writeJournal() else { throw Failure(message: failure ?? "stalled") }
        writer.checkInvariants()
    }

    /// What happens once a second.
    func flush() throws(Failure) {
        tick()
        if failure == nil, let flush = beginFlush() { complete(flush) }
        if let failure { throw Failure(message: failure) }
        prepareSpace()
        writer.checkInvariants()
    }

    /// Goes on with a rewrite for as long as the writer wants one, as the data thread does.
    func rewrite() throws(Failure) {
        while writer.state.mayRewrite, store.isRewriting || store.beginBase() {
            for _ in 0..<2_000 where store.copyNext(byteLimit: 10_000) {}
            try commit()
        }
        try flush()
    }

    var spillFiles: [String] { disk.sizes.keys.filter { $0.hasPrefix(SpillFile.prefix) } }
    var segments: [String] { ((try? disk.list()) ?? []).filter { $0.hasPrefix("keys-") } }
    /// Bytes of the segments behind their records.
    var zeroCount: Int { segments.reduce(-log.byteCount) { $0 + (disk.sizes[$1] ?? 0) } }
    var setAside: [SetAsideFiles] { (try? SetAsideFiles.list(on: disk)) ?? [] }

    /// Sets `count` keys of 50 bytes in one slot, and flushes after each ten.
    func fill(_ count: Int, tag: String = "t0") throws(Failure) {
        for number in 0..<count {
            send("SET", "{\(tag)}\(number)", String(repeating: "x", count: 50))
            try commit()
            if number % 10 == 9 { try flush() }
        }
    }

    // MARK: Clients

    @discardableResult
    func send(_ words: String...) -> String { send(words) }

    @discardableResult
    func send(_ words: [String]) -> String { send(bytes: words.map { Array($0.utf8) }) }

    @discardableResult
    func send(bytes words: [[UInt8]]) -> String {
        var reply = ReplyWriter()
        withCommandFrame(words) { frame in
            let table = CommandTable.standard
            guard let id = table.resolve(frame, into: &reply) else { return }
            var slot = HashSlot(0)!
            if case .slot(let found) = table.routing(of: frame, for: id, in: database) {
                slot = found
            }
            store.keyspace.execute(
                KeyspaceCall(id, frame, slot: slot, in: database, now: now), into: &reply)
        }
        return String(decoding: reply.bytes, as: UTF8.self)
    }

    /// Does what `redis-cli --pipe` does.
    func pipe(_ commands: [UInt8]) {
        commands.withUnsafeBytes { bytes in
            var parser = RequestParser()
            var rest = bytes
            while case .request(let frame, let count) = parser.next(rest) {
                send(bytes: (0..<frame.count).map { Array(frame[$0]) })
                rest = UnsafeRawBufferPointer(rebasing: rest[count...])
            }
        }
    }

    /// A new store with the keys that this one has set aside.
    func restoringSetAside() throws -> KeptStore {
        let blank = try KeptStore(SimVolume())
        for entry in setAside { _ = try entry.export(from: disk, write: blank.pipe) }
        return blank
    }

    /// One random command. Many of them depend on what is there.
    func write(using generator: inout SplitMix64) {
        let key = "{t\(generator.below(3))}\(generator.below(12))"
        let value = String(repeating: "v", count: generator.below(60))
        if database != nil { database = Database(Self.slots[generator.below(3)]) }
        switch generator.below(8) {
        case 0: send("APPEND", key, value)
        case 1: send("INCR", key + "n")
        case 2: send("DEL", key)
        case 3: send("SET", key, value, "PX", "\(1 + generator.below(100_000))")
        case 4 where generator.below(20) == 0: send("FLUSHALL")
        case 4 where database != nil && generator.below(10) == 0: send("FLUSHDB")
        case 5 where generator.below(10) == 0:
            send("SET", "{t0}large", String(repeating: value, count: 200))
        case 6 where generator.below(4) == 0: send("APPEND", "{t0}large", value)
        default: send("SET", key, value)
        }
    }

    /// Two stores with the same keys have the same.
    var digest: SlotDigest {
        Self.slots.reduce(into: SlotDigest()) {
            $0 += store.keyspace.digest(of: $1).digest
        }
    }
}
