import DurableLog
import EmberCluster
import KeyStorage
import Keyspace
import Testing

@testable import ShardReplication
@testable import Simulator

/// Wrong bytes before the last flush are no torn end (see "What is on disk" in
/// KeyStorage/DESIGN.md).
@Suite struct DamageTests {
    enum Corruption: CaseIterable { case bit, version, cut, lastFile, allFiles }

    private let volume = SimVolume()

    /// A primary whose last record was flushed, with no write after it.
    private func primary(isFollowed: Bool = false) throws -> KeptStore {
        let kept = try KeptStore(volume)
        kept.lead(since: 1, isFollowed: isFollowed)
        try kept.fill(100)
        return kept
    }

    private func apply(_ corruption: Corruption, to kept: KeptStore) throws {
        let name = try #require(kept.segments.last)
        let size = try #require(try volume.root.byteCount(of: name))
        switch corruption {
        case .bit: try volume.root.write([0xFF], to: name, at: size - 5)
        case .version: try volume.root.write([3], to: name, at: 8)
        case .cut: try volume.root.truncate(name, to: size - 5)
        case .lastFile: try volume.root.remove(name)
        case .allFiles: for name in kept.segments { try volume.root.remove(name) }
        }
        for name in kept.segments { try volume.root.flush(name) }
        try volume.root.flushDirectory()
    }

    private func contents() throws -> [[UInt8]] {
        try volume.root.list().map { try volume.root.read($0, from: 0, count: 1 << 20) }
    }

    @Test(arguments: Corruption.allCases)
    func `a lone node stops, names the file and changes nothing`(corruption: Corruption) throws {
        try apply(corruption, to: primary())
        let before = try contents()
        let error = #expect(throws: AppendOnlyLogError.self) { try KeptStore(volume) }
        let start = corruption == .allFiles ? "all append-only log files are missing" : "keys-0"
        #expect(error?.description.hasPrefix(start) == true)
        #expect(error?.description.contains("--repair-keys") == true)
        #expect(try contents() == before)
    }

    @Test func `an operator goes on with the keys before the damage, and the rest is kept`() throws
    {
        let first = try primary()
        try volume.root.write([0xFF], to: first.segments[1], at: 500)
        let size = first.log.byteCount
        let repaired = try KeptStore(volume, acceptsLoss: true)
        #expect(!repaired.store.isDamaged)
        #expect(repaired.store.keptBoot == .none)
        #expect(repaired.setAside.map(\.id.reason) == [.damaged])
        #expect(repaired.setAside[0].byteCount + repaired.log.byteCount == size)
        repaired.lead(since: 2)
        #expect((10..<30).contains(repaired.store.keyspace.storedKeyCount()))
        try repaired.flush()
        #expect(try KeptStore(volume).digest == repaired.digest)
        // Only the write in the damaged record is lost.
        let salvaged = try repaired.restoringSetAside().store.keyspace.storedKeyCount()
        #expect(salvaged + repaired.store.keyspace.storedKeyCount() == 99)
        try repaired.setAside[0].remove(from: volume.root)
        #expect(repaired.setAside == [])
    }

    @Test(arguments: Corruption.allCases)
    func `a member with peers starts, and knows of the damage whenever it crashes`(
        corruption: Corruption
    )
        throws
    {
        try apply(corruption, to: primary(isFollowed: true))
        var generator = SplitMix64(seed: 3)
        for operations in 0..<30 {
            volume.operationsUntilCrash = operations
            try? KeptStore(volume).flush()
            volume.losePower(using: &generator)
            volume.operationsUntilCrash = nil
            #expect(try KeptStore(volume.platter()).store.isDamaged, "after \(operations)")
        }
        let kept = try KeptStore(volume)
        kept.lead(since: 2)
        #expect(kept.failure?.contains("--repair-keys") == true)
        #expect(kept.send("GET", "{t0}1").hasPrefix("-LOADING"))
    }

    private func loseCheckpoint(isZeroed: Bool) throws {
        guard isZeroed else { return try volume.root.remove("checkpoint") }
        try volume.root.write([UInt8](repeating: 0, count: 24), to: "checkpoint", at: 0)
    }

    @Test(arguments: [Corruption.bit, .cut], [false, true])
    func `a bad end beside a lost checkpoint is damage`(corruption: Corruption, isZeroed: Bool)
        throws
    {
        try apply(corruption, to: primary(isFollowed: true))
        try loseCheckpoint(isZeroed: isZeroed)
        let kept = try KeptStore(volume)
        #expect(kept.store.isDamaged && kept.store.cutBefore == .max)
        #expect(try KeptStore(volume).store.isDamaged)
    }

    @Test func `a lone node with a bad end and a lost checkpoint stops`() throws {
        try apply(.cut, to: primary())
        try loseCheckpoint(isZeroed: false)
        let kept = try KeptStore(volume)
        kept.lead(since: 2)
        #expect(kept.failure?.contains("--repair-keys") == true)
        #expect(kept.send("GET", "{t0}1").hasPrefix("-LOADING"))
    }

    @Test(arguments: [false, true])
    func `a log without its checkpoint may lack its last file, and is served`(isZeroed: Bool) throws
    {
        try apply(.lastFile, to: primary())
        try loseCheckpoint(isZeroed: isZeroed)
        // This process flushes before it has written anything, and ends.
        var log = try KeptStore(volume).log
        if let flush = log.beginFlush() { try AppendOnlyLog.carryOut(flush, on: volume.root) }
        let kept = try KeptStore(volume)
        #expect(kept.store.cutBefore == .max && kept.store.keptBoot == .none)
        kept.lead(since: 2)
        #expect(kept.send("GET", "{t0}1").hasPrefix("$50"))
        try kept.flush()
        let next = try KeptStore(volume)
        #expect(next.store.cutBefore == 2 && next.repair == nil)
    }

    /// A process that cannot make a checkpoint writes records that do not claim one.
    @Test func `a torn log that never had a checkpoint is repaired`() throws {
        volume.byteCountLimit = 0
        let kept = try KeptStore(volume)
        volume.byteCountLimit = nil
        kept.lead(since: 1)
        try kept.fill(100)
        try loseCheckpoint(isZeroed: false)
        try apply(.cut, to: kept)
        let next = try KeptStore(volume)
        #expect(next.repair?.contains("was truncated") == true)
        #expect(!next.store.isDamaged && next.store.cutBefore == 0)
    }

    @Test func `a segment of a later version is no damage`() throws {
        let name = try #require(try primary(isFollowed: true).segments.last)
        try volume.root.write([2, 0, 0, 0, 0, 0, 0, 0, 1, 2, 3, 4], to: name, at: 8)
        #expect(throws: AppendOnlyLogError.unknownFormat(file: name, offset: 8)) {
            try KeptStore(volume, acceptsLoss: true)
        }
    }

    @Test func `of a damaged base only whole slots are left`() throws {
        let kept = try primary()
        for tag in ["t1", "t2"] { try kept.fill(100, tag: tag) }
        #expect(kept.store.beginBase())
        while kept.store.copyNext(byteLimit: 1_000) {
            if kept.store.waitingByteCount > 0 { try kept.commit() }
        }
        try kept.flush()
        let name = kept.segments[kept.segments.count / 2]
        try volume.root.write([0xFF], to: name, at: 100)
        let repaired = try KeptStore(volume, acceptsLoss: true)
        let counts = KeptStore.slots.sorted().map { repaired.store.keyspace.keyCount(in: $0) }
        #expect(counts == [100, 0, 0])
        #expect(repaired.store.offset == 0)
        try repaired.flush()
        #expect(try KeptStore(volume).digest == repaired.digest)
        // A replica does not serve them, and still stands for them.
        repaired.store.follow(primaryOf: KeptStore.shard)
        #expect(repaired.send("DBSIZE").hasPrefix("-LOADING"))
        #expect(repaired.store.completeData(of: KeptStore.shard)?.position.offset == 0)
    }

    @Test func `a torn end is repaired, and the node knows that it may lack writes`() throws {
        let kept = try primary()
        kept.send("SET", "{t0}unflushed", "1")
        try kept.commit()
        try apply(.cut, to: kept)
        let next = try KeptStore(volume)
        #expect(next.repair?.contains("was truncated") == true)
        #expect(!next.store.isDamaged && next.setAside == [])
        #expect(next.store.keptBoot == .none)
    }
}
